//! Delays a new plan until HA, which the last change disarmed, is active again.
//!
//! Proxmox VE's CRM and LRMs poll every 10 s, one after the other (pve.md 7). Until a watchdog runs
//! again, every host reports that it cannot be fenced. A plan made in that time would not disarm
//! HA, so its risky stages would wait forever or trigger the watchdog.

use std::time::Duration;

use pvecm_core::change::Risk;
use pvecm_crds::PveChange;
use pvecm_crds::change::Action;

/// The longest time that re-arming takes, with a margin over the measured 25 s.
const ARMS_WITHIN: Duration = Duration::from_secs(45);

/// Returns how much longer a plan of this risk has to wait. `last` is the newest change, `age` is
/// the time since it ended, and `is_back` is true if a watchdog runs.
pub(super) fn left(
    (last, age): (&PveChange, Duration),
    is_back: bool,
    risk: Risk,
) -> Option<Duration> {
    let stages = last.spec.plan.stages.iter();
    let mut actions = stages.flat_map(|stage| &stage.actions).flat_map(|host| &host.actions);
    let was_disarmed = actions.any(|action| matches!(action, Action::DisarmHa {}));
    let left = ARMS_WITHIN.checked_sub(age).filter(|left| !left.is_zero())?;
    (was_disarmed && !is_back && risk > Risk::Live).then_some(left)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn change(action: &str) -> PveChange {
        let stage = json!({
            "summary": "", "risk": "Live", "course": "Local", "confirmTimeoutSeconds": 5,
            "actions": [{"host": "n1", "actions": [{action: {}}]}],
            "config": {"version": 1, "digest": "", "text": ""},
        });
        let spec = json!({
            "clusterRef": {"name": "prod", "uid": "1"}, "number": 1,
            "plan": {"generation": 1, "summary": "", "risk": "NodeRestart", "stages": [stage]},
        });
        PveChange::new("prod-1", serde_json::from_value(spec).unwrap())
    }

    /// Otherwise a retry after five seconds would restart corosync under a re-armed watchdog.
    #[test]
    fn a_risky_plan_waits_until_the_watchdogs_run_again() {
        let (disarmed, other) = (change("disarmHa"), change("reload"));
        let after = |change, secs, is_back, risk| {
            left((change, Duration::from_secs(secs)), is_back, risk).map(|left| left.as_secs())
        };
        assert_eq!(after(&disarmed, 5, false, Risk::NodeRestart), Some(40));
        assert_eq!(after(&disarmed, 5, true, Risk::NodeRestart), None, "it is disarmed again");
        assert_eq!(after(&disarmed, 5, false, Risk::Live), None);
        assert_eq!(after(&disarmed, 45, false, Risk::NodeRestart), None);
        assert_eq!(after(&other, 5, false, Risk::NodeRestart), None);
    }
}
