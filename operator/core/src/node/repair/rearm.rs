//! The rule for re-arming HA after a change, which the hosts apply even without the operator.
//!
//! HA is re-armed when no stage has followed for 5 minutes and the cluster is quorate and writable.

use std::time::Duration;

use crate::node::ledger::{BootTime, Disarmed};
use crate::pve::ha::{Arming, Asked, Ha};

/// The default delay from the last stage until high availability is re-armed.
pub const REARM_AFTER: Duration = Duration::from_secs(300);
/// The extra delay for each agent with a lower node ID, so that normally only one sends the
/// command.
const TURN: Duration = Duration::from_secs(15);

/// The circumstances of the decision.
#[derive(Debug, Clone, Copy)]
pub struct RearmContext<'a> {
    pub now: &'a BootTime,
    /// The delay after the last stage.
    pub grace: Duration,
    /// How many agents with a lower node ID are in the agents' corosync process group.
    pub rank: u32,
    /// This host is quorate and not paused, and /etc/pve is writable.
    pub able: bool,
}

/// What to do about the note in the agent's state file (ledger) that HA is disarmed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RearmAction {
    /// Nothing now.
    Nothing,
    /// Replace the record with this one.
    Keep(Disarmed),
    /// HA is armed, so remove the record.
    Forget,
    /// Send the `arm-ha` command.
    Arm,
}

/// Decides the next action. Do not call it while a stage runs.
pub fn duty(note: &Disarmed, ha: Ha, moment: RearmContext<'_>) -> RearmAction {
    let RearmContext { now, grace, rank, able } = moment;
    if now.boot_id != note.since.boot_id {
        // The host has rebooted and its downtime is unknown. Restart the delay, because the others
        // may be in the next stage.
        return RearmAction::Keep(Disarmed { since: now.clone(), ..note.clone() });
    }
    if ha.arming != Arming::Armed && !note.seen {
        return RearmAction::Keep(Disarmed { seen: true, ..note.clone() });
    }
    // Once the change has stopped, an armed HA needs nothing more. That is current only with quorum.
    if ha.is_armed() && (note.seen || note.overdue && able) {
        return RearmAction::Forget;
    }
    let grace = if note.overdue { Duration::ZERO } else { grace };
    let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    let due_ms = note.since.millis.saturating_add(millis(grace + TURN * rank));
    if !able || now.millis < due_ms {
        return RearmAction::Nothing;
    }
    match ha.asked {
        // The CRM never picked up the disarm command, or HA was re-armed before this host noticed.
        _ if ha.is_armed() => RearmAction::Forget,
        Some(Asked::Arm) => RearmAction::Nothing,
        Some(Asked::Disarm) | None => RearmAction::Arm,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::ChangeNumber;
    use crate::pve::ha::HaState;

    fn at(millis: u64) -> BootTime {
        BootTime { boot_id: "boot".to_owned(), millis }
    }

    fn note(overdue: bool, seen: bool) -> Disarmed {
        Disarmed { change: ChangeNumber(3), since: at(1_000), seen, overdue }
    }

    fn ha(arming: Arming, asked: Option<Asked>) -> Ha {
        Ha { state: HaState::Idle, arming, asked, obstacle: None }
    }

    fn duty_at(note: &Disarmed, ha: Ha, millis: u64, rank: u32, able: bool) -> RearmAction {
        duty(note, ha, RearmContext { now: &at(millis), grace: REARM_AFTER, rank, able })
    }

    #[test]
    fn the_lowest_node_rearms_after_five_minutes_and_the_next_one_later() {
        let note = note(false, true);
        let ha = ha(Arming::Disarmed, None);
        assert_eq!(duty_at(&note, ha, 300_999, 0, true), RearmAction::Nothing);
        assert_eq!(duty_at(&note, ha, 301_000, 0, true), RearmAction::Arm);
        assert_eq!(duty_at(&note, ha, 301_000, 1, true), RearmAction::Nothing);
        assert_eq!(duty_at(&note, ha, 316_000, 1, true), RearmAction::Arm);
    }

    #[test]
    fn rearms_immediately_after_a_failed_stage() {
        let ha = ha(Arming::Disarmed, None);
        assert_eq!(duty_at(&note(true, true), ha, 1_001, 0, true), RearmAction::Arm);
    }

    #[test]
    fn does_not_rearm_without_quorum() {
        let ha = ha(Arming::Disarmed, None);
        assert_eq!(duty_at(&note(true, true), ha, 900_000, 0, false), RearmAction::Nothing);
    }

    #[test]
    fn does_not_repeat_a_queued_command() {
        let ha = ha(Arming::Disarmed, Some(Asked::Arm));
        assert_eq!(duty_at(&note(true, true), ha, 900_000, 0, true), RearmAction::Nothing);
    }

    #[test]
    fn forgets_the_record_once_ha_is_armed() {
        let armed = ha(Arming::Armed, None);
        assert_eq!(duty_at(&note(false, true), armed, 1_001, 0, true), RearmAction::Forget);
        // HA may still become disarmed, because the command is queued for the CRM.
        assert_eq!(duty_at(&note(false, false), armed, 1_001, 0, true), RearmAction::Nothing);
        assert_eq!(duty_at(&note(false, false), armed, 301_000, 0, true), RearmAction::Forget);
        assert_eq!(duty_at(&note(true, false), armed, 1_001, 3, true), RearmAction::Forget);
        let asked = ha(Arming::Armed, Some(Asked::Disarm));
        assert_eq!(duty_at(&note(false, false), asked, 301_000, 0, true), RearmAction::Arm);
    }

    #[test]
    fn records_the_disarmed_state_and_restarts_the_delay_after_a_reboot() {
        let disarmed = ha(Arming::Disarming, None);
        let seen = RearmAction::Keep(note(false, true));
        assert_eq!(duty_at(&note(false, false), disarmed, 1_001, 0, true), seen);
        let now = BootTime { boot_id: "next".to_owned(), millis: 7 };
        let moment = RearmContext { now: &now, grace: REARM_AFTER, rank: 0, able: true };
        let kept = RearmAction::Keep(Disarmed { since: now.clone(), ..note(false, true) });
        assert_eq!(duty(&note(false, true), disarmed, moment), kept);
    }
}
