//! The parts of a machine's state.

use crate::protocol::message::{AuthkeyState, Key, Keys, Phase};
use crate::protocol::setup::WhichConfig;

/// This host's write of the stage's file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ForwardWrite {
    /// This run of the agent has not tried to write.
    NotStarted {
        /// The agent voted to start the stage before it restarted. Its rename of the new file into
        /// place may still be pending in the kernel.
        maybe_pending: bool,
    },
    InFlight,
    /// The write has returned. Even after an error, the file may have been replaced.
    Attempted,
}

impl ForwardWrite {
    pub const fn has_started(self) -> bool {
        !matches!(self, Self::NotStarted { .. })
    }

    /// Whether the new file may be in place, or may still arrive there.
    pub const fn may_take_effect(self) -> bool {
        !matches!(self, Self::NotStarted { maybe_pending: false })
    }
}

/// This host's write of the rollback configuration. It is repeated until it succeeds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RollbackWrite {
    Idle { not_before: u64 },
    InFlight,
}

/// A failure after the start of the stage, such as a lost member.
#[derive(Debug, Clone)]
pub(super) struct Fault {
    pub what: String,
    /// This or an earlier failure was local, so the other hosts may not have noticed it.
    pub local_only: bool,
}

/// Proxmox VE's lock on corosync.conf.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Lock {
    Free,
    Asked,
    Held,
}

/// This host's state in a rotation.
#[derive(Debug, Clone)]
pub(super) struct Exchange {
    pub keys: Keys,
    /// The installed key. `None` if it is unknown because an installation failed.
    pub lies: Option<Key>,
    pub lock: Lock,
    pub lock_again_at: u64,
    /// Whether a key is being installed.
    pub installing: bool,
    pub install_again_at: u64,
    /// Whether corosync has yet to read the final key, and no other reload will follow.
    pub late: bool,
    /// When the hosts were asked to install the new key.
    pub asked_at: Option<u64>,
    /// When the old key was installed here again.
    pub back_at: Option<u64>,
    /// The last state that was sent.
    pub sent: Option<AuthkeyState>,
}

impl Exchange {
    pub(super) fn new(keys: Keys) -> Self {
        Self {
            keys,
            lies: keys.lies,
            lock: Lock::Free,
            lock_again_at: 0,
            installing: false,
            install_again_at: 0,
            late: false,
            asked_at: None,
            back_at: None,
            sent: None,
        }
    }
}

/// What this host is doing with corosync.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum DaemonAction {
    Free,
    Starts,
    /// The outcome was reported, and the state machine no longer controls corosync.
    Off,
}

/// This host's state in a full restart.
#[derive(Debug, Clone)]
pub(super) struct FullRestart {
    /// Whether all agents voted to start the stage, so that this host stopped corosync or is about
    /// to.
    pub stopped: bool,
    /// The configuration on the local disk, if corosync runs it. It is `Other` from a start until
    /// the next observation.
    pub runs: WhichConfig,
    /// Whether the stage's checks (probes) passed in their last round. They do not cover /etc/pve.
    pub probes_passed: bool,
    pub action: DaemonAction,
    /// The configuration of the last start. It may be retried at `start_again_at`.
    pub started: Option<WhichConfig>,
    pub start_again_at: u64,
    /// The outcome to report once corosync runs the matching configuration.
    pub unreported: Option<Phase>,
}

impl FullRestart {
    pub(super) fn new(runs: WhichConfig, stopped: bool) -> Self {
        Self {
            stopped,
            runs,
            probes_passed: false,
            action: DaemonAction::Free,
            started: None,
            start_again_at: 0,
            unreported: None,
        }
    }
}

/// This host's progress through its actions in a new cluster.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum FormationStep {
    #[default]
    Starting,
    /// A joiner runs corosync, but not pmxcfs.
    AwaitsFirstNode,
    FetchesDatabase,
    Done,
}

/// This host's state while a cluster forms.
#[derive(Debug, Clone, Default)]
pub(super) struct Formation {
    pub step: FormationStep,
    /// On the first node: a joiner may have verified the stage, and then waits for the outcome.
    pub joiners_may_wait: bool,
    /// On the first node: until when it announces a rollback before it stops corosync.
    pub announces_until: Option<u64>,
}
