//! The table of self-repairs.

use std::time::Duration;

use super::pause::Work;
use crate::change::Kind;

/// Something that an agent corrects by itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Repair {
    /// Reload a corosync that runs an older version than its current file. Nothing else repeats a
    /// missed reload (facts/pmxcfs.md 2).
    MissedReload,
    /// Fetch corosync.conf and start a corosync that exited because the other nodes run a higher
    /// `config_version`. This happens when a host boots during a change and the boot check runs a
    /// moment too early (ADR 0009).
    OutdatedConfig,
    /// Repeat the boot check while corosync lacks quorum, and restart corosync if the cluster has a
    /// newer file.
    ///
    /// A link may have moved while the host was off, and the boot check was killed or reached no
    /// node. corosync then never meets the other nodes, so it does not exit because of its version,
    /// and pmxcfs gets no newer file. A reload is not enough, because corosync refuses a new
    /// address on an existing link (facts/corosync.md 5.2).
    Rejoin,
    /// Release Proxmox VE's lock on corosync.conf. A writer that is killed, or loses quorum through
    /// its own write, leaves the lock behind. Other hosts and `pvecm` would wait two minutes for it
    /// (facts/pmxcfs.md 3), which is longer than a stage may take. During a stage the lock may
    /// still protect a write.
    LeakedLock,
    /// Remove the authkeys that an ended change staged next to the active one.
    StagedAuthkey,
    /// Remove the authkey that this host received for a cluster that it did not join.
    ReceivedAuthkey,
    /// Re-arm high availability that was disarmed for a change.
    RearmHa,
    /// Delete the `lrm_status` of removed nodes once the CRM has forgotten them.
    LrmStatus,
    /// Write the guests and storages that this host brought into its join into /etc/pve (ADR 24).
    /// During the join's stage a rollback is still possible, which must leave no file behind.
    ImportGuests,
    /// Give the cluster this new member's SSH keys and get its certificate. corosync needs neither,
    /// so the node stays a member if this fails.
    ShareSshKeys,
    /// Archive or erase the files of the cluster that a separation or a removal has left behind.
    FinishSeparation,
    /// Store the other nodes' management addresses, so that at boot this host can ask them whether
    /// corosync.conf has changed. pmxcfs learns the addresses through corosync, so /etc/pve does
    /// not have them at boot.
    NodeAddresses,
    /// Restore the expected votes after a change that lowered them and then stopped.
    ///
    /// The stage that lowers them is confirmed as soon as there is quorum, and only the next stage
    /// removes the dead nodes from the nodelist. Until then, two of them that boot together could
    /// also become quorate. A reload makes corosync count by the nodelist again (facts/corosync.md
    /// 9.2), and so does the next stage.
    RestoreExpectedVotes,
    /// Restart corosync-qdevice if its unit is enabled. systemd restarts one that crashed, but not
    /// one that stopped together with corosync: its unit requires corosync, and nothing starts it
    /// again afterwards (measured).
    RestartQdevice,
}

/// When a repair may run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Policy {
    /// It also runs while a stage is unfinished.
    pub during_stage: bool,
    /// The kind of work, which decides whether a pause forbids it.
    pub work: Work,
    /// The pauses between its attempts.
    pub retry: Retry,
}

/// The pauses between attempts. Each is twice as long as the one before, up to a limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Retry {
    /// The pause after the first attempt.
    pub first: Duration,
    /// The limit.
    pub longest: Duration,
}

impl Retry {
    /// No pause: one attempt in each iteration of the agent's loop.
    pub const ALWAYS: Self = Self::every(0);
    /// The pauses for work that disturbs a daemon.
    pub const USUAL: Self = Self::doubling(10, 60);

    /// A constant pause, in seconds.
    pub const fn every(seconds: u64) -> Self {
        Self::doubling(seconds, seconds)
    }

    /// Pauses from `first` to `longest` seconds.
    pub const fn doubling(first: u64, longest: u64) -> Self {
        Self { first: Duration::from_secs(first), longest: Duration::from_secs(longest) }
    }
}

impl Repair {
    /// All repairs, in the order in which the agent considers them.
    pub const ALL: [Self; 14] = [
        Self::MissedReload,
        Self::OutdatedConfig,
        Self::Rejoin,
        Self::LeakedLock,
        Self::StagedAuthkey,
        Self::ReceivedAuthkey,
        Self::RearmHa,
        Self::LrmStatus,
        Self::ImportGuests,
        Self::ShareSshKeys,
        Self::FinishSeparation,
        Self::NodeAddresses,
        Self::RestoreExpectedVotes,
        Self::RestartQdevice,
    ];

    /// Whether a stage of this kind relies on the repair, which then runs despite its policy.
    /// corosync-qdevice exits with corosync. These stages restart corosync with HA armed, and may then wait
    /// for other nodes for longer than the watchdog allows.
    pub const fn is_needed_by(self, kind: Kind) -> bool {
        matches!((self, kind), (Self::RestartQdevice, Kind::Rescue | Kind::Reunite | Kind::Rejoin))
    }

    /// This repair's row of the table.
    pub const fn policy(self) -> Policy {
        let (during_stage, work, retry) = match self {
            Self::MissedReload | Self::OutdatedConfig | Self::Rejoin => {
                (true, Work::RestoreQuorum, Retry::USUAL)
            }
            Self::LeakedLock | Self::FinishSeparation => (false, Work::Other, Retry::USUAL),
            Self::StagedAuthkey | Self::ReceivedAuthkey | Self::LrmStatus => {
                (false, Work::Other, Retry::ALWAYS)
            }
            // The CRM picks up a command within 10 s, and `ha-manager` needs a few more (pve.md 7).
            Self::RearmHa => (false, Work::Other, Retry::every(30)),
            // The guests cannot be managed meanwhile.
            Self::ImportGuests => (false, Work::FinishJoin, Retry::doubling(1, 30)),
            // The cluster is not Ready meanwhile, so the first retry comes soon. Each attempt may
            // create a certificate, so later ones are rare.
            Self::ShareSshKeys => (false, Work::Other, Retry::doubling(10, 4 * 3600)),
            Self::NodeAddresses => (false, Work::Bookkeeping, Retry::ALWAYS),
            Self::RestoreExpectedVotes => (false, Work::Other, Retry::every(5)),
            Self::RestartQdevice => (false, Work::RestoreQuorum, Retry::USUAL),
        };
        Policy { during_stage, work, retry }
    }
}
