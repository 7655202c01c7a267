//! The rule for `spec.paused` of the PveHost.
//!
//! The agent starts no work on a paused host. It still reports, and it finishes or rolls back a
//! stage that has begun. Its state file (ledger) keeps the last value that it saw, so a pause lasts
//! across restarts.
//!
//! There is one exception. The API server may run in a guest of this cluster, and that guest cannot
//! start without quorum. If the agent still has not seen its PveHost some time after its start, it
//! may bring corosync back.

use std::time::Duration;

/// How long a paused agent waits for its PveHost from the API server before it may restore quorum
/// despite the pause.
const API_WAIT: Duration = Duration::from_secs(30);

/// What the agent knows about `spec.paused`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pause {
    /// The host is not paused.
    Active,
    /// The host is paused.
    Paused,
    /// The host is not paused, but its PveHost has a field that this agent cannot decode. Work may
    /// depend on that field.
    Unreadable,
    /// The agent has not seen its PveHost since its start.
    Unknown {
        /// The value in the ledger.
        was_paused: bool,
        /// The time since the agent's start.
        waited: Duration,
    },
}

/// What the agent is about to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Work {
    /// Start or reload a daemon that the host needs for quorum.
    RestoreQuorum,
    /// Make any other change to the host.
    Other,
    /// Write only to the agent's own ledger.
    Bookkeeping,
    /// Complete a join that has begun, by putting the host's guests back into /etc/pve.
    FinishJoin,
}

impl Pause {
    /// Whether the agent must not start this work.
    pub fn forbids(self, work: Work) -> bool {
        match (self, work) {
            (Self::Active, _)
            | (_, Work::Bookkeeping | Work::FinishJoin)
            | (Self::Unreadable, Work::RestoreQuorum) => false,
            (Self::Paused, _) | (Self::Unreadable, Work::Other) => true,
            (Self::Unknown { was_paused, .. }, Work::Other) => was_paused,
            (Self::Unknown { was_paused, waited }, Work::RestoreQuorum) => {
                was_paused && waited < API_WAIT
            }
        }
    }
}
