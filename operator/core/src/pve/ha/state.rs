//! The HA files of a host, and the states that follow from them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::ids::HostName;

/// The contents of the HA files on one host.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HaFiles {
    /// `ha/manager_status`, if it exists.
    pub manager_status: Option<String>,
    /// `ha/crm_commands`: the commands that the CRM has not processed yet, one per line.
    pub crm_commands: Option<String>,
    /// `nodes/<host>/lrm_status`, or `None` if no LRM ever ran on this host.
    pub lrm_status: Option<String>,
    /// `priv/lock/ha_agent_<host>_lock` exists. This host's LRM holds it while its watchdog is
    /// open.
    pub agent_lock: bool,
    /// `priv/lock/ha_manager_lock` exists. The CRM master holds it.
    pub manager_lock: bool,
    /// The node name of this host.
    pub node: String,
    /// The host's clock, in seconds since 1970. Without it, no status file counts as outdated.
    pub now_secs: Option<i64>,
}

/// Why `disarm-ha` would not finish, as one host sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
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
    pub fn message(self, host: &HostName) -> String {
        let run = self.command().map(|command| format!("run `{command}` on {host}"));
        self.before_command(host) + &run.unwrap_or_default()
    }

    /// The command that starts the missing daemon.
    pub(crate) const fn command(self) -> Option<&'static str> {
        match self {
            Self::LrmStopped => Some("systemctl start pve-ha-lrm"),
            Self::CrmStopped => Some("systemctl start pve-ha-crm"),
            Self::ResourcesBusy => None,
        }
    }

    /// The message up to that command.
    pub(crate) fn before_command(self, host: &HostName) -> String {
        match self {
            Self::LrmStopped => format!("pve-ha-lrm is not running on {host}; "),
            Self::CrmStopped => format!(
                "{host} sees no CRM master; wait two minutes if the master has just failed, or "
            ),
            Self::ResourcesBusy => format!(
                "{host} sees an HA resource that is migrating or waits for recovery; wait until \
                 `ha-manager status` shows that it has finished"
            ),
        }
    }
}

/// The HA state of one host.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum HaState {
    /// No LRM has ever run on this host.
    Absent,
    /// No watchdog is open or about to be opened, so a loss of quorum does not reset the host.
    Idle,
    /// The LRM or the CRM master has its watchdog open, or is about to open it. A stall of one
    /// minute resets the host.
    Active,
    /// HA is disarmed in the whole cluster, and this host's watchdog is released.
    Disarmed,
    /// The files cannot be parsed, or the agent has not reported them.
    #[default]
    Unknown,
}

impl HaState {
    /// Whether a loss of quorum may reset the host. An unknown state is treated as unsafe.
    pub const fn may_reset(self) -> bool {
        match self {
            Self::Active | Self::Unknown => true,
            Self::Absent | Self::Idle | Self::Disarmed => false,
        }
    }

    /// Whether a watchdog may be open now, or after HA has been armed again.
    pub const fn is_in_use(self) -> bool {
        self.may_reset() || matches!(self, Self::Disarmed)
    }
}

/// Whether HA is armed. The CRM keeps this state for the whole cluster.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Arming {
    /// HA is armed, or not in use.
    #[default]
    Armed,
    /// Watchdogs are being released. Deferred while guests are fenced, recovered or migrated.
    Disarming,
    /// All watchdogs are released.
    Disarmed,
}

/// A node and the maintenance mode of HA.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Evacuation {
    /// Whether HA manages any guest of the cluster.
    pub has_resources: bool,
    /// Whether the mode is on, or will be once the CRM has read its commands.
    pub is_requested: bool,
    /// The HA resources that run on the node or move to it.
    pub remaining: Vec<String>,
    /// Whether the CRM still lists the node in that mode, or moves a resource to it.
    pub is_unsettled: bool,
}
