//! High availability as Proxmox VE keeps it in files below /etc/pve: what it does on one host, and
//! whether its watchdogs are released for maintenance.
//!
//! Owns the reading of those files (facts: pve.md 7; their form is that of pve-ha-manager 5.2.0). Never
//! decides about a change: that is [`crate::guard`]'s and [`crate::plan`](mod@crate::plan)'s business.
//! Both daemons write a timestamp every few seconds. Only its age is used, so the result stays the same
//! while they run.

mod limits;
mod status;

use serde::{Deserialize, Serialize};

pub use limits::{MAX_CONFIRM_TIMEOUT_SECS, MAX_STALL_MILLIS, endangers_return, stall_millis};
use status::Status;

use crate::ids::HostName;

/// The first pve-ha-manager that knows `disarm-ha` and `arm-ha` (pve.md 7).
pub const DISARM_SINCE: &str = "5.1.3";

/// How to close every watchdog without `disarm-ha`. The LRMs go first, because they need the CRM to
/// freeze their guests.
pub(crate) const STOP_BY_HAND: &str = "run `systemctl stop pve-ha-lrm` on all nodes and then `systemctl stop \
     pve-ha-crm` on all nodes, and start both again after the change";

/// The texts as one host finds them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HaFiles {
    /// `ha/manager_status`; `None`: there is none.
    pub manager_status: Option<String>,
    /// `ha/crm_commands`: what was asked for and not taken up yet, one command a line.
    pub crm_commands: Option<String>,
    /// `nodes/<host>/lrm_status`; `None`: no LRM ever ran on this host.
    pub lrm_status: Option<String>,
    /// `priv/lock/ha_agent_<host>_lock` is there: this host's LRM holds it while its watchdog runs.
    pub agent_lock: bool,
    /// `priv/lock/ha_manager_lock` exists. The CRM master holds it.
    pub manager_lock: bool,
    /// The node name of this host.
    pub node: String,
    /// The host's clock, in seconds since 1970. Without it, no status file counts as outdated.
    pub now_secs: Option<i64>,
}

impl HaFiles {
    /// Whether the LRM of this host runs and is not shutting down.
    #[must_use]
    pub fn lrm_runs(&self) -> bool {
        Status::parse(self).is_some_and(|status| status.lrm_runs())
    }

    /// Whether the CRM lists a node; `None` if the files cannot be parsed. The CRM lists a removed
    /// node for another hour.
    #[must_use]
    pub fn crm_lists(&self, node: &str) -> Option<bool> {
        Status::parse(self).map(|status| status.node_state(node).is_some())
    }
}

/// Why `disarm-ha` would not finish, as one host sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DisarmObstacle {
    /// The LRM of this host does not run. The CRM waits for the LRM of every online node.
    LrmStopped,
    /// There are HA resources, and no CRM master has been active for a minute.
    CrmStopped,
    /// An HA resource is being fenced, recovered or migrated.
    ResourcesBusy,
}

impl DisarmObstacle {
    /// The cause and the remedy, for the host that reports the obstacle.
    #[must_use]
    pub fn message(self, host: &HostName) -> String {
        match self {
            Self::LrmStopped => format!(
                "pve-ha-lrm is not running on {host}; run `systemctl start pve-ha-lrm` there"
            ),
            Self::CrmStopped => format!(
                "{host} sees no CRM master; wait two minutes if the master has just failed, or run \
                 `systemctl start pve-ha-crm` on all nodes"
            ),
            Self::ResourcesBusy => format!(
                "{host} sees an HA resource that is migrating or waits for recovery; wait until \
                 `ha-manager status` shows that it has finished"
            ),
        }
    }
}

/// What high availability does on one host.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum HaState {
    /// Its LRM never ran here.
    Absent,
    /// No watchdog is open or about to be opened, so a loss of quorum does not reset the host.
    Idle,
    /// The LRM or the CRM master has its watchdog open, or is about to open it. A stall of one minute
    /// resets the host.
    Active,
    /// Somebody had the whole cluster disarmed, and this host's watchdog is released.
    Disarmed,
    /// The files are not understood, or nobody has reported them.
    #[default]
    Unknown,
}

impl HaState {
    /// Whether a loss of quorum may reset the host. What is not understood may.
    #[must_use]
    pub const fn may_reset(self) -> bool {
        match self {
            Self::Active | Self::Unknown => true,
            Self::Absent | Self::Idle | Self::Disarmed => false,
        }
    }

    /// Whether a watchdog may be open now, or after HA has been armed again.
    #[must_use]
    pub const fn is_in_use(self) -> bool {
        self.may_reset() || matches!(self, Self::Disarmed)
    }
}

/// Whether the cluster's high availability is armed: one word for all hosts, kept by the CRM.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Arming {
    /// It is, as far as it is in use at all.
    #[default]
    Armed,
    /// Watchdogs are being released. Deferred while guests are fenced, recovered or migrated.
    Disarming,
    /// All are released.
    Disarmed,
}

/// What was asked of the CRM last and was not taken up yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Asked {
    /// `disarm-ha`.
    Disarm,
    /// `arm-ha`.
    Arm,
}

/// The files, read.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Ha {
    /// On this host.
    pub state: HaState,
    /// In the cluster.
    pub arming: Arming,
    /// What waits for the CRM.
    pub asked: Option<Asked>,
    /// Why disarming would not finish now.
    pub obstacle: Option<DisarmObstacle>,
}

impl Ha {
    /// Reads the files of one host.
    #[must_use]
    pub fn read(files: &HaFiles) -> Self {
        let asked = files.crm_commands.as_deref().and_then(last_asked);
        let read = Status::parse(files).and_then(|status| {
            let arming = status.arming()?;
            let (state, obstacle) = (status.state(arming)?, status.obstacle(arming));
            Some(Self { state, arming, asked, obstacle })
        });
        read.unwrap_or(Self { asked, ..Self::default() })
    }

    /// Whether it is armed, and nobody has asked for anything else.
    #[must_use]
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

/// Whether a pve-ha-manager of this version knows `disarm-ha`; a version that is not understood does
/// not.
#[must_use]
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
    fn an_lrm_whose_watchdog_still_runs_is_active_whatever_it_is_called() {
        for (state, agent_lock) in [("maintenance", true), ("lost_agent_lock", false)] {
            let lrm = ACTIVE.replace(r#":"active","t"#, &format!(r#":"{state}","t"#));
            let files = HaFiles { agent_lock, ..files(&manager(""), &lrm) };
            assert_eq!(Ha::read(&files).state, HaState::Active, "{state}");
        }
        assert_eq!(state_of(&manager("disarmed"), ACTIVE), HaState::Active);
    }

    /// It says so until the maintenance ends, and nobody is to wait for that.
    #[test]
    fn an_lrm_in_maintenance_is_idle_once_its_last_guest_is_gone() {
        let resting = r#"{"mode":"maintenance","state":"maintenance","timestamp":1}"#;
        assert_eq!(state_of(&manager(""), resting), HaState::Idle);
        assert_eq!(state_of(&manager("disarmed"), resting), HaState::Disarmed);
    }

    #[test]
    fn an_lrm_that_was_stopped_in_good_order_is_idle_though_its_file_says_active() {
        let stopped = ACTIVE.replace(r#""mode":"active""#, r#""mode":"restart""#);
        let mut files = files(&manager(""), &stopped);
        assert_eq!(Ha::read(&files).state, HaState::Active);
        files.agent_lock = false;
        assert_eq!(Ha::read(&files).state, HaState::Idle);
    }

    #[test]
    fn disarmed_is_what_the_crm_calls_so_and_the_lrm_has_followed() {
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

    #[test]
    fn what_is_not_understood_may_reset_a_host() {
        for (manager, lrm) in [("{", WAITING), (&manager("odd"), WAITING), ("", "{}x")] {
            assert_eq!(state_of(manager, lrm), HaState::Unknown);
        }
        assert_eq!(state_of("", r#"{"state":"new"}"#), HaState::Unknown);
        assert!(HaState::Unknown.may_reset() && HaState::Active.may_reset());
        assert!(!HaState::Idle.may_reset() && !HaState::Disarmed.may_reset());
    }

    #[test]
    fn the_last_command_that_the_crm_has_not_taken_up_counts() {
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
    fn a_stamp_that_moves_makes_no_difference() {
        let later = ACTIVE.replace("1774567000", "1774567010");
        assert_eq!(Ha::read(&files("", ACTIVE)), Ha::read(&files("", &later)));
    }

    #[test]
    fn only_a_version_from_5_1_3_on_knows_the_command() {
        for version in ["5.1.3", "5.1.10", "5.2.0", "6.0", "5.1.3+standin"] {
            assert!(knows_disarm(version), "{version}");
        }
        for version in ["5.1.2", "5.1", "4.0.7", "", "x"] {
            assert!(!knows_disarm(version), "{version}");
        }
    }
}
