//! How changes are rolled out. Nothing here reaches a host, so everything may have a default.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How changes are rolled out.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct Rollout {
    /// Whether changes begin by themselves. `Automatic`: all up to the risk in `maxRisk` do. `Manual`: every change
    /// waits for `kubectl pvecm approve`.
    pub approval: Approval,
    /// The highest risk with which a change begins by itself; a change above it waits for `kubectl pvecm approve`.
    /// `Live`: nothing stops. `NodeRestart`: corosync stops or restarts on one host at a time. `Outage`: the whole
    /// cluster is without quorum for a while.
    pub max_risk: MaxRisk,
    /// What to do before a change during which a host may lose quorum, if the watchdog of Proxmox VE's high
    /// availability would reset that host. `RequireIdle`: the change waits until you have stopped the HA daemons or
    /// removed all HA resources. `Disarm`: high availability is disarmed before the change and armed again after it, which needs
    /// pve-ha-manager 5.1.3 on all hosts.
    pub high_availability: HighAvailability,
    /// Seconds that the hosts have for each stage of a change, 5 to 600. If a stage is not confirmed on every host by
    /// then, the hosts undo it. Some stages, such as a restart of all hosts' corosync, get more time by themselves.
    /// While high availability is active, a reload with more than 40 is refused.
    #[schemars(range(min = 5, max = 600))]
    pub confirm_timeout_seconds: i32,
    /// What to do if somebody edits a managed setting by hand, or if a host's own file or its daemon differs from
    /// /etc/pve. `Correct`: it is put back. `Report`: it is only shown in the status, until the spec asks for a change.
    pub drift: Drift,
    /// What to do if storages, rules or groups of high availability still name a node that is to leave.
    /// `RefuseIfReferenced`: the removal waits until you have taken the node out of them. `CleanReferences`: the node
    /// is taken out of those that name other nodes as well; one that names only this node still blocks the removal.
    pub removal: Removal,
    /// If true, no new change begins, and a change that has begun stops as soon as a stage has ended and no vote is
    /// missing. `kubectl pvecm pause` and `kubectl pvecm resume` set it.
    pub paused: bool,
}

impl Default for Rollout {
    fn default() -> Self {
        Self {
            approval: Approval::default(),
            max_risk: MaxRisk::default(),
            high_availability: HighAvailability::default(),
            confirm_timeout_seconds: 30,
            drift: Drift::default(),
            removal: Removal::default(),
            paused: false,
        }
    }
}

/// Whether changes begin by themselves.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Approval {
    /// Changes up to `maxRisk` begin by themselves.
    #[default]
    Automatic,
    /// Every change waits for `kubectl pvecm approve`.
    Manual,
}

/// The riskiest change that begins by itself.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum MaxRisk {
    /// Nothing stops.
    #[default]
    Live,
    /// corosync restarts host by host.
    NodeRestart,
    /// The whole cluster is without quorum for a while.
    Outage,
}

/// What is done about high availability before a change that can stall the cluster.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum HighAvailability {
    /// The change waits until no guest is under high availability.
    #[default]
    RequireIdle,
    /// `disarm-ha` before, `arm-ha` after.
    Disarm,
}

/// What is done about edits by hand.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Drift {
    /// Managed fields, and what differs between a host's own files and its daemon, are put back.
    #[default]
    Correct,
    /// The difference is shown. Nothing is put back until the spec asks for a change.
    Report,
}

/// What is done about leftovers that still name a node on its way out.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Removal {
    /// They block the removal.
    #[default]
    RefuseIfReferenced,
    /// They are cleaned.
    CleanReferences,
}

/// What becomes of the cluster when its object is deleted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum DeletionPolicy {
    /// It keeps running as it is.
    #[default]
    Orphan,
    /// Its hosts are separated, after approval.
    Dissolve,
}
