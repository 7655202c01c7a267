//! The entries of the ledger. Their serialized form is that of `ledger.json`.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::change::{Parent, Stage, StageResult};
use crate::ids::{ChangeNumber, Digest, HostName};
use crate::node::root_keys::RootKey;
use crate::protocol::{Attempt, AuthkeyState, Key, Keys, Message, Phase, Record};

/// A point in time that stays valid across agent restarts, but not across reboots.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BootTime {
    /// The kernel's boot id.
    pub boot_id: String,
    /// `CLOCK_BOOTTIME` in milliseconds.
    pub millis: u64,
}

/// How a host became a member.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Arrival {
    /// It created the cluster.
    Formed,
    /// It joined a cluster, and still has its standalone certificates.
    Joined,
}

/// The spec that asked for a change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AskedBy {
    /// UID of the `PveCluster`.
    pub cluster_uid: String,
    /// Generation of its spec.
    pub generation: i64,
}

/// Records that HA is disarmed, or is about to be, until it is observed armed again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Disarmed {
    pub change: ChangeNumber,
    /// When the last stage of that change began or ended here.
    pub since: BootTime,
    /// HA was observed disarmed or disarming.
    pub seen: bool,
    /// The change has stopped, so HA is re-armed without waiting for another stage.
    pub overdue: bool,
}

/// Records that the expected votes are lowered, or are about to be, until they match the nodelist
/// again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Lowered {
    pub change: ChangeNumber,
    /// When the last stage of that change began or ended here.
    pub since: BootTime,
    /// The change has stopped, so the expected votes are restored without waiting for another
    /// stage.
    pub overdue: bool,
}

/// A corosync process and the values that it started with. cmap cannot provide them: for some keys
/// it shows a reloaded value that corosync ignores (facts/corosync.md 5.3).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Started {
    /// The kernel's boot id.
    pub boot_id: String,
    /// When corosync was started, in clock ticks since boot.
    pub ticks: u64,
    /// The values of the keys that no reload changes.
    pub values: BTreeMap<String, String>,
}

/// A stage in progress.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Pending {
    /// Which attempt.
    pub attempt: Attempt,
    /// A copy of the stage with its configurations, so that it can finish or roll back without the
    /// API server.
    pub stage: Stage,
    /// The configuration that the plan expects before the stage; `None` if the host must not be in
    /// a cluster.
    pub expects: Option<Parent>,
    /// /etc/pve/corosync.conf as it was found before the stage; `None`: there was none.
    pub parent: Option<String>,
    /// /etc/pve/datacenter.cfg as it was found before a stage that changes it. It may hold any
    /// bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub datacenter: Option<Vec<u8>>,
    /// The corosync process that ran before the stage, identified by [`Started::ticks`].
    #[serde(default)]
    pub daemon: Option<u64>,
    /// Whether an authkey existed before the stage. A rollback removes one that the stage created.
    pub had_authkey: bool,
    /// The two authkeys at the start of a stage that exchanges them.
    #[serde(default)]
    pub keys: Option<Keys>,
    /// The values that the stage needs from this host's PveHost, as they were at its start.
    #[serde(default, skip_serializing_if = "ClaimFacts::is_empty")]
    pub claim: ClaimFacts,
    /// This host's progress in the stage, with the time that was left when it was saved.
    pub record: Option<Record>,
    /// When the remaining time was recorded.
    pub recorded_at: BootTime,
}

impl Pending {
    /// Returns the saved progress with the time that remains now. No time remains after a reboot.
    pub fn record_at(&self, now: &BootTime) -> Option<Record> {
        let record = self.record.clone()?;
        let same_boot = now.boot_id == self.recorded_at.boot_id;
        let elapsed = now.millis.saturating_sub(self.recorded_at.millis);
        let left = |millis: u64| if same_boot { millis.saturating_sub(elapsed) } else { 0 };
        Some(Record { remaining_ms: record.remaining_ms.map(left), ..record })
    }

    /// Returns this host's outcome message, once the stage has an outcome.
    pub(super) fn answer(&self, me: &HostName) -> Option<Message> {
        let Self { attempt, stage, keys, record, .. } = self;
        let phase = record.as_ref()?.phase.clone();
        let mut hosts = stage.group.iter().chain(&stage.joining);
        let (&from, _) = hosts.find(|(_, host)| *host == me)?;
        let lies = Some(if phase == Phase::Confirmed { Key::New } else { Key::Old });
        let key = keys.map(|Keys { old, new, .. }| AuthkeyState { old, new, lies, asks: None });
        let answer = Message { key, ..Message::bare(*attempt, from, phase) };
        Some(answer).filter(|answer| answer.phase.is_outcome())
    }
}

/// The result of the last stage.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Last {
    pub change: ChangeNumber,
    /// Digest of its plan.
    pub digest: Digest,
    /// The stage, counted from 1.
    pub stage: u32,
    pub result: StageResult,
    /// A short explanation, which may be empty.
    pub message: String,
    /// Why the stage did not start, if a decision depends on that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<ResultCode>,
}

/// Why a stage did not start, as this host has seen it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ResultCode {
    /// This host has measured an unusable network path, or has found its new address in use.
    UnusablePath,
    /// A host gave up while it waited for the others to prepare.
    GaveUp,
}

/// Values from this host's PveHost that a stage needs and its plan does not contain. They are
/// stored with the pending stage, so that it can finish after a restart without the API server.
///
/// They are not in the plan because an older agent computes a different digest for a plan with a
/// field that it does not know.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ClaimFacts {
    /// The cluster removed this host as dead. The guests in its database are outdated copies.
    pub removed_as_dead: bool,
    /// The known root keys of the cluster's hosts.
    pub root_keys: Vec<RootKey>,
    /// `spec.importGuests`, which only the administrator can set.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub imports_guests: bool,
    /// `spec.acceptedLosses`.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub accepted_losses: BTreeSet<String>,
}

impl ClaimFacts {
    /// Whether there is nothing to store.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}
