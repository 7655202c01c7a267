//! Rollout settings. None of them is written to corosync.conf, so each can have a default.

pub use pvecm_core::situation::desired::{Approval, Drift, MaxRisk, Removal};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How changes are rolled out.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct Rollout {
    /// Whether changes start automatically. `Automatic`: changes up to `maxRisk` start without
    /// approval. `Manual`: every change waits for `kubectl pvecm approve`.
    pub approval: Approval,
    /// The highest risk that starts automatically. A riskier change waits for
    /// `kubectl pvecm approve`. `Live`: nothing stops. `NodeRestart`: corosync stops or restarts on
    /// one host at a time. `Outage`: the whole cluster temporarily loses quorum.
    pub max_risk: MaxRisk,
    /// What to do if a host may lose quorum during a change, and the HA watchdog would then reset
    /// it. `Disarm`: HA is disarmed before the change and re-armed afterwards. This needs
    /// pve-ha-manager 5.1.3 or later on all hosts. `RequireIdle`: the change waits until you stop the
    /// HA daemons or remove all HA resources.
    pub high_availability: HighAvailability,
    /// Timeout in seconds for each stage of a change, 5 to 600. The hosts roll back a stage that is
    /// not confirmed on every host in time. Some stages, such as restarting corosync on all hosts,
    /// automatically get longer. While HA is active, a reload is refused if this is above 40.
    #[schemars(range(min = 5, max = 600))]
    pub confirm_timeout_seconds: i32,
    /// What to do if a managed setting is edited manually, or if a host's local corosync.conf or
    /// running daemon differs from /etc/pve. `Correct`: revert the difference. `Report`: only show
    /// it in the status, until the spec requests a change.
    pub drift: Drift,
    /// What to do if storages, HA rules or HA groups still name a leaving node.
    /// `RefuseIfReferenced`: the removal waits until you remove the node from them.
    /// `CleanReferences`: the operator removes the node from those that also name other nodes. An
    /// entry that names only this node still blocks the removal.
    pub removal: Removal,
    /// Settings that leave the spec. The CRD takes this field's description from [`RemovedSettings`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub removed_settings: Option<RemovedSettings>,
    /// If true, no new change starts. A running change stops after the first stage that leaves no
    /// quorum vote missing. Set by `kubectl pvecm pause` and `kubectl pvecm resume`.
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
            removed_settings: None,
            paused: false,
        }
    }
}

/// How to handle HA before a change that can stall the cluster.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum HighAvailability {
    /// The change waits until no host has an open watchdog.
    RequireIdle,
    /// Run `disarm-ha` before the change and `arm-ha` afterwards.
    #[default]
    Disarm,
}

/// What to do if a setting that the operator has changed leaves the spec. `Revert` (default): an ordinary
/// change restores the earlier value. Addresses are never reverted, and encryption is never switched off.
/// `Keep`: the hosts keep its value, and `status.problems` names it. Only an explicit `Revert` also covers
/// the settings that were kept earlier.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum RemovedSettings {
    /// The hosts keep its value.
    Keep,
    /// A change restores the earlier value.
    Revert,
}

/// What happens to the cluster when its object is deleted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum DeletionPolicy {
    /// It keeps running unchanged.
    #[default]
    Orphan,
    /// Its hosts become standalone, after approval.
    Dissolve,
}
