//! How long a new plan waits for high availability that the last change disarmed: it is not back as soon as that change
//! is over.
//!
//! Proxmox VE's CRM and its LRMs look every 10 s, one after the other (pve.md 7). Until a watchdog runs again, every
//! host reports that nothing can reset it. A plan made in that time would not disarm high availability again, and its
//! risky stages would wait forever, or meet the watchdog.

use std::time::Duration;

use pvecm_core::change::Risk;
use pvecm_crds::PveChange;
use pvecm_crds::change::Action;

/// So long it takes at most, with some room: 25 s were seen.
const ARMS_WITHIN: Duration = Duration::from_secs(45);

/// How long a plan of this risk has yet to wait for it. `last` is the newest change, `age` the time since it ended, and
/// `is_back` says that a watchdog runs.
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

    /// The outage: a retry five seconds later restarts corosync under a watchdog that has just come back.
    #[test]
    fn a_risky_plan_waits_until_the_watchdogs_run_again() {
        let (disarmed, other) = (change("disarmHa"), change("reload"));
        let after = |change, secs, is_back, risk| {
            left((change, Duration::from_secs(secs)), is_back, risk).map(|left| left.as_secs())
        };
        assert_eq!(after(&disarmed, 5, false, Risk::NodeRestart), Some(40));
        assert_eq!(after(&disarmed, 5, true, Risk::NodeRestart), None, "it is disarmed anew");
        assert_eq!(after(&disarmed, 5, false, Risk::Live), None);
        assert_eq!(after(&disarmed, 45, false, Risk::NodeRestart), None);
        assert_eq!(after(&other, 5, false, Risk::NodeRestart), None);
    }
}
