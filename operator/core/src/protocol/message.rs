//! The messages between agents, and the record that each agent writes to its state file (ledger).

use serde::{Deserialize, Serialize};

use super::vote::Vote;
use crate::ids::{ChangeNumber, Fingerprint, NodeId};

/// One host's progress in one attempt at a stage. It is persisted before it is sent.
///
/// The agents decide a stage by votes, which are unrelated to corosync's quorum votes. `Going` and
/// `GaveUp` are the votes on starting. `Sealed` and `RollingBack` are the votes on committing. A
/// host casts one vote of each pair, and changes it only after the decision.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Phase {
    /// The checks passed, and the host is ready to start.
    Prepared {
        /// Whether /etc/pve was writable during the checks. It never changes, because it selects
        /// the host that writes the new file.
        writable: bool,
    },
    /// The agent's vote to abort the stage before it starts.
    GaveUp {
        /// The reason.
        sentence: String,
    },
    /// The agent's vote to start the stage. The deadline now runs on this host's clock.
    Going,
    /// All checks that the stage took effect (probes) have passed once on this host. This is never
    /// withdrawn.
    Holds,
    /// The agent's vote to commit the stage. All hosts have reported that their checks passed.
    Sealed,
    /// The agent's vote to roll back. The host that writes the new file casts it only while it has
    /// no write in flight.
    RollingBack {
        /// The reason.
        sentence: String,
    },
    /// Outcome: aborted, with nothing written. A host whose checks failed decides this alone,
    /// because no host votes to start until all are prepared.
    Unwritten {
        /// The reason.
        sentence: String,
    },
    /// Outcome: committed.
    Confirmed,
    /// Outcome: rolled back, and this host has seen the old content restored.
    RolledBack {
        /// The reason.
        sentence: String,
    },
    /// Outcome: neither committed nor rolled back, for example because the file was edited
    /// manually.
    Failed {
        /// The reason.
        sentence: String,
    },
}

impl Phase {
    pub(super) const fn vote(&self) -> Vote {
        match self {
            Self::Prepared { .. } => Vote::Prepared,
            Self::GaveUp { .. } => Vote::GaveUp,
            Self::Going => Vote::Going,
            Self::Holds => Vote::Holds,
            Self::Sealed => Vote::Sealed,
            Self::RollingBack { .. } => Vote::RollingBack,
            Self::Unwritten { .. } => Vote::Unwritten,
            Self::Confirmed => Vote::Confirmed,
            Self::RolledBack { .. } => Vote::RolledBack,
            Self::Failed { .. } => Vote::Failed,
        }
    }

    /// Whether this phase is final.
    pub const fn is_outcome(&self) -> bool {
        self.vote().is_outcome()
    }

    /// Returns the reason, or an empty string if the phase has none.
    pub fn sentence(&self) -> &str {
        match self {
            Self::GaveUp { sentence }
            | Self::RollingBack { sentence }
            | Self::Unwritten { sentence }
            | Self::RolledBack { sentence }
            | Self::Failed { sentence } => sentence,
            Self::Prepared { .. } | Self::Going | Self::Holds | Self::Sealed | Self::Confirmed => {
                ""
            }
        }
    }
}

/// One of the two authkeys in a rotation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Key {
    /// The key that was active before the stage.
    Old,
    /// The staged key.
    New,
}

/// One host's authkeys in a rotation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Keys {
    /// The key that was active before the stage.
    pub old: Fingerprint,
    /// The staged key.
    pub new: Fingerprint,
    /// The installed key, which corosync reads at its next start or reload. `None` if it is
    /// neither.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lies: Option<Key>,
}

/// A host's report on its authkeys.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AuthkeyState {
    /// The key that was active before the stage.
    pub old: Fingerprint,
    /// The staged key.
    pub new: Fingerprint,
    /// The installed key. `None` while it is changing or unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lies: Option<Key>,
    /// The key that all hosts should install now. The sender has Proxmox VE's lock on
    /// corosync.conf, which keeps other writers from triggering a reload. Alternatively, the sender
    /// has an outcome and reloads once all hosts report this key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub asks: Option<Key>,
}

/// Identifies the attempt at a stage that a message or a persisted record belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Attempt {
    pub change: ChangeNumber,
    /// The stage, counted from 1.
    pub stage: u32,
    /// The attempt, counted from 1.
    pub attempt: u32,
}

/// One host's complete state in an attempt. Messages are idempotent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Message {
    pub attempt: Attempt,
    /// The sender. The receiver drops the message if the process group reports a different sender.
    pub from: NodeId,
    /// The sender's phase.
    pub phase: Phase,
    /// Whether the sender can currently write to /etc/pve.
    pub writable: bool,
    /// The host that writes the new file, once the sender knows it. All hosts agree on it.
    pub writer: Option<NodeId>,
    /// Whether a rollback must write even if the file is still the one from before the stage (the
    /// parent). This is set if the sender may have a write in flight, or has already restored its
    /// local disk.
    pub over_parent: bool,
    /// The sender's authkeys, in a rotation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<AuthkeyState>,
    /// The sender's last failed check of the stage (probe). It is only quoted in the reason for a
    /// rollback.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unheld: Option<String>,
}

impl Message {
    /// Creates a message that carries only a phase.
    pub const fn bare(attempt: Attempt, from: NodeId, phase: Phase) -> Self {
        let writable = false;
        let over_parent = false;
        Self { attempt, from, phase, writable, writer: None, over_parent, key: None, unheld: None }
    }

    /// Whether the sender may be in a stage that other hosts never saw: it has given up waiting for
    /// them to prepare, or it is joining and has heard from no member.
    pub const fn may_be_alone(&self) -> bool {
        match self.phase {
            Phase::GaveUp { .. } => true,
            Phase::Going | Phase::Holds => self.writer.is_none(),
            _ => false,
        }
    }
}

/// The record of an attempt in the agent's state file (ledger). It is fsynced before the next
/// effect runs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Record {
    /// This host's phase.
    pub phase: Phase,
    /// Milliseconds until the deadline, or `None` before the start. The agent's state file stores
    /// it with the boot clock and boot ID, and returns 0 after a reboot.
    pub remaining_ms: Option<u64>,
    /// The writer, once known.
    pub writer: Option<NodeId>,
    /// Whether the rollback configuration was written to the local disk, or was about to be.
    pub restored: bool,
    /// In a full restart: all agents voted to start the stage, so this host stopped corosync or was
    /// about to.
    #[serde(default)]
    pub stopped: bool,
    /// The rollback of a join waits, because quorum depends on the joining host.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub postponed: bool,
}
