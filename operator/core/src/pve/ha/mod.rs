//! Reads the state of Proxmox VE's high availability (HA) from its files in /etc/pve: whether a
//! host has an open watchdog, and whether HA is disarmed.
//!
//! The file formats are those of pve-ha-manager 5.2.8 (pve.md 7). Decisions about changes are made
//! in [`crate::guard`] and [`crate::plan`](mod@crate::plan).
//!
//! Both daemons write a timestamp every few seconds. Only its age is used, so the result stays the
//! same while they run.

mod standing;
mod state;
mod status;
mod unreached;

pub use crate::conf::stall::MAX_STALL_MILLIS;
pub use standing::Standing;
pub use state::{Arming, DisarmObstacle, Evacuation, HaFiles, HaState};
use status::Status;
pub use unreached::{Unreached, unreached};

/// The first pve-ha-manager version with `disarm-ha` and `arm-ha` (pve.md 7).
pub const DISARM_SINCE: &str = "5.1.3";

/// The longest time that hosts may wait for a reload to be confirmed while HA is armed. It leaves
/// 10 s of [`MAX_STALL_MILLIS`] for the rollback and the new membership.
pub const MAX_CONFIRM_TIMEOUT_SECS: u32 = 40;

/// How to close every watchdog without `disarm-ha`. The LRMs go first, because they need the CRM to
/// freeze their guests.
pub(crate) const STOP_BY_HAND: &str = "run `systemctl stop pve-ha-lrm` on all nodes and then \
                                       `systemctl stop pve-ha-crm` on all nodes, and start both \
                                       again after the change";

impl HaFiles {
    /// This node and the maintenance mode of HA; `None` if a file cannot be parsed.
    pub fn evacuation(&self) -> Option<Evacuation> {
        Status::parse(self).map(|status| status.evacuation())
    }

    /// Whether the LRM of this host runs and is not shutting down.
    pub fn lrm_runs(&self) -> bool {
        Status::parse(self).is_some_and(|status| status.lrm_runs())
    }

    /// Whether a status file cannot be parsed, or the LRM of this host has stopped writing its own.
    pub fn is_stalled(&self) -> bool {
        Status::parse(self).is_none_or(|status| !status.has_fresh_lrm())
    }

    /// Whether the CRM manages a guest; `None` if a file cannot be parsed.
    pub fn crm_manages(&self, guest: u32) -> Option<bool> {
        let status = Status::parse(self)?;
        Some(["vm", "ct"].iter().any(|kind| status.service(&format!("{kind}:{guest}")).is_some()))
    }

    /// Whether the CRM lists a node; `None` if its file is missing or cannot be parsed. The CRM
    /// lists a removed node for another hour.
    pub fn crm_lists(&self, node: &str) -> Option<bool> {
        // The file is missing for a moment while the CRM replaces it (pmxcfs.md 3).
        self.manager_status.as_ref()?;
        Status::parse(self).map(|status| status.node_state(node).is_some())
    }
}

/// The last arming command that the CRM has not processed yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Asked {
    /// `disarm-ha`.
    Disarm,
    /// `arm-ha`.
    Arm,
}

/// The HA state that the files show.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Ha {
    /// The state of this host.
    pub state: HaState,
    /// The state of the cluster.
    pub arming: Arming,
    /// The pending arming command.
    pub asked: Option<Asked>,
    /// Why disarming would not finish now.
    pub obstacle: Option<DisarmObstacle>,
}

impl Ha {
    /// Reads the files of one host.
    pub fn read(files: &HaFiles) -> Self {
        let asked = files.crm_commands.as_deref().and_then(last_asked);
        let read = Status::parse(files).and_then(|status| {
            // The CRM that the next HA resource wakes up reads the queued command first.
            let arms_on_waking = asked == Some(Asked::Arm) && status.is_dormant();
            let arming = if arms_on_waking { Arming::Armed } else { status.arming()? };
            let state = status.state(arming)?;
            let obstacle = status.obstacle(arming);
            Some(Self { state, arming, asked, obstacle })
        });
        read.unwrap_or(Self { asked, ..Self::default() })
    }

    /// Whether HA is armed and no `disarm-ha` is pending.
    pub fn is_armed(&self) -> bool {
        self.arming == Arming::Armed
            && self.state != HaState::Unknown
            && self.asked != Some(Asked::Disarm)
    }
}

fn last_asked(commands: &str) -> Option<Asked> {
    commands.lines().rev().find_map(|line| match line.split_whitespace().next()? {
        "disarm-ha" => Some(Asked::Disarm),
        "arm-ha" => Some(Asked::Arm),
        _ => None,
    })
}

/// Whether this pve-ha-manager version supports `disarm-ha`. False if the version cannot be parsed.
pub fn knows_disarm(version: &str) -> bool {
    let numbers = |text: &str| -> Option<Vec<u32>> {
        let upstream = text.split(['-', '~', '+']).next()?;
        upstream.split('.').map(|part| part.parse().ok()).collect()
    };
    numbers(version).is_some_and(|found| Some(found) >= numbers(DISARM_SINCE))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ACTIVE: &str =
        r#"{"mode":"active","results":{},"state":"active","timestamp":1774567000}"#;
    const WAITING: &str = r#"{"mode":"active","state":"wait_for_agent_lock","timestamp":1}"#;
    const RELEASED: &str = r#"{"mode":"disarm","state":"wait_for_agent_lock","timestamp":1}"#;

    fn files(manager: &str, lrm: &str) -> HaFiles {
        let text = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        HaFiles {
            manager_status: text(manager),
            lrm_status: text(lrm),
            agent_lock: lrm.contains(r#""active""#),
            ..HaFiles::default()
        }
    }

    fn manager(disarm: &str) -> String {
        let disarm = match disarm {
            "" => String::new(),
            state => format!(r#""disarm":{{"mode":"freeze","state":"{state}"}},"#),
        };
        format!(
            r#"{{{disarm}"master_node":"n1","node_status":{{"n1":"online"}},"service_status":{{}},"timestamp":5}}"#
        )
    }

    fn state_of(manager: &str, lrm: &str) -> HaState {
        Ha::read(&files(manager, lrm)).state
    }

    #[test]
    fn a_host_without_an_lrm_has_no_high_availability() {
        assert_eq!(state_of("", ""), HaState::Absent);
        assert_eq!(state_of(&manager(""), ""), HaState::Absent);
    }

    #[test]
    fn an_lrm_that_waits_for_guests_is_idle_and_one_with_its_lock_is_active() {
        assert_eq!(state_of(&manager(""), WAITING), HaState::Idle);
        assert_eq!(state_of("", WAITING), HaState::Idle);
        assert_eq!(state_of(&manager(""), ACTIVE), HaState::Active);
    }

    #[test]
    fn an_lrm_with_an_open_watchdog_is_active_in_any_state() {
        for (state, agent_lock) in [("maintenance", true), ("lost_agent_lock", false)] {
            let lrm = ACTIVE.replace(r#":"active","t"#, &format!(r#":"{state}","t"#));
            let files = HaFiles { agent_lock, ..files(&manager(""), &lrm) };
            assert_eq!(Ha::read(&files).state, HaState::Active, "{state}");
        }
        assert_eq!(state_of(&manager("disarmed"), ACTIVE), HaState::Active);
    }

    /// The LRM reports `maintenance` until maintenance ends, and a change must not wait for that.
    #[test]
    fn an_lrm_in_maintenance_is_idle_once_its_last_guest_is_gone() {
        let resting = r#"{"mode":"maintenance","state":"maintenance","timestamp":1}"#;
        assert_eq!(state_of(&manager(""), resting), HaState::Idle);
        assert_eq!(state_of(&manager("disarmed"), resting), HaState::Disarmed);
    }

    #[test]
    fn a_cleanly_stopped_lrm_is_idle_although_its_file_says_active() {
        let stopped = ACTIVE.replace(r#""mode":"active""#, r#""mode":"restart""#);
        let mut files = files(&manager(""), &stopped);
        assert_eq!(Ha::read(&files).state, HaState::Active);
        files.agent_lock = false;
        assert_eq!(Ha::read(&files).state, HaState::Idle);
    }

    #[test]
    fn disarmed_needs_both_the_crm_state_and_a_released_lrm() {
        let read = |disarm: &str| Ha::read(&files(&manager(disarm), RELEASED));
        assert_eq!(
            (read("disarming").state, read("disarming").arming),
            (HaState::Idle, Arming::Disarming)
        );
        assert_eq!(
            (read("disarmed").state, read("disarmed").arming),
            (HaState::Disarmed, Arming::Disarmed)
        );
        assert!(!read("disarmed").is_armed() && read("").is_armed());
    }

    /// That happens when the last master has left a cluster that has no HA resources.
    #[test]
    fn a_queued_arm_counts_if_there_is_neither_a_master_nor_a_resource() {
        let crm_commands = Some("arm-ha\n".to_owned());
        let dormant = HaFiles { crm_commands, ..files(&manager("disarmed"), RELEASED) };
        assert!(Ha::read(&dormant).is_armed());
        assert_eq!(Ha::read(&dormant).state, HaState::Idle);

        let with_master = HaFiles { manager_lock: true, ..dormant.clone() };
        let frozen = r#""service_status":{"vm:100":{"node":"n2","state":"freeze"}}"#;
        let manager_status = Some(manager("disarmed").replace(r#""service_status":{}"#, frozen));
        let with_resource = HaFiles { manager_status, ..dormant.clone() };
        let last_master = HaFiles { node: "n1".to_owned(), ..dormant.clone() };
        let not_asked = HaFiles { crm_commands: None, ..dormant };
        for files in [with_master, with_resource, last_master, not_asked] {
            assert_eq!(Ha::read(&files).arming, Arming::Disarmed, "{files:?}");
        }
    }

    #[test]
    fn an_unknown_state_may_reset_a_host() {
        for (manager, lrm) in [("{", WAITING), (&manager("odd"), WAITING), ("", "{}x")] {
            assert_eq!(state_of(manager, lrm), HaState::Unknown);
        }
        assert_eq!(state_of("", r#"{"state":"new"}"#), HaState::Unknown);
        assert!(HaState::Unknown.may_reset() && HaState::Active.may_reset());
        assert!(!HaState::Idle.may_reset() && !HaState::Disarmed.may_reset());
    }

    #[test]
    fn the_last_pending_crm_command_counts() {
        let read = |commands: &str| {
            let crm_commands = Some(commands.to_owned());
            Ha::read(&HaFiles { crm_commands, ..files("", WAITING) })
        };
        assert_eq!(read("").asked, None);
        assert_eq!(read("migrate vm:100 n2\n").asked, None);
        assert_eq!(read("disarm-ha freeze\n").asked, Some(Asked::Disarm));
        assert_eq!(read("disarm-ha freeze\narm-ha\n").asked, Some(Asked::Arm));
        assert!(!read("disarm-ha freeze\n").is_armed());
    }

    #[test]
    fn a_newer_timestamp_does_not_change_the_state() {
        let later = ACTIVE.replace("1774567000", "1774567010");
        assert_eq!(Ha::read(&files("", ACTIVE)), Ha::read(&files("", &later)));
    }

    #[test]
    fn disarm_is_supported_from_version_5_1_3() {
        for version in ["5.1.3", "5.1.10", "5.2.0", "6.0", "5.1.3+standin"] {
            assert!(knows_disarm(version), "{version}");
        }
        for version in ["5.1.2", "5.1", "4.0.7", "", "x"] {
            assert!(!knows_disarm(version), "{version}");
        }
    }
}
