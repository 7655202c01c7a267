//! Decides whether a repair is due.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use super::pause::{Pause, Work};
use super::rearm::{RearmAction, RearmContext, duty};
use super::table::Repair;
use crate::change::StageKind;
use crate::ids::{ChangeNumber, HostName, NodeId};
use crate::node::boot_check::Idle;
use crate::node::conf_file::ConfFile;
use crate::node::ledger::{BootTime, Disarmed, Ledger, Pending};
use crate::node::state::{HostState, QDEVICE_MODEL};
use crate::protocol::{Phase, Record};

/// A corosync whose version lags its file for this long has missed the reload (facts/pmxcfs.md 2).
const STALE: Duration = Duration::from_secs(3);
/// The same for a partition without quorum. Its pmxcfs daemons first synchronise their files.
const STALE_WITHOUT_QUORUM: Duration = Duration::from_secs(20);
/// How long corosync may lack quorum before the boot check runs again. A starting corosync needs
/// about two seconds to join. After ten seconds, a host that rebooted during a stage rolls that
/// stage back, so the check must come earlier.
const WITHOUT_QUORUM: Duration = Duration::from_secs(3);
/// How long corosync-qdevice may stay unregistered. systemd restarts it a tenth of a second after a
/// crash.
const UNREGISTERED: Duration = Duration::from_secs(3);
/// How long a registered corosync-qdevice may send no heartbeat. It sends none for 8 s after its
/// start if the witness is unreachable, and that must not cause a restart (measured).
const NO_HEARTBEAT: Duration = Duration::from_secs(15);
/// How long the expected votes stay lowered while the agent waits for the next stage. The operator
/// normally needs a second or two.
const LOWERED_MS: u64 = 60_000;

/// What an agent knows about a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ChangeState {
    /// It has no outcome yet.
    Open,
    /// The operator has written its outcome.
    Ended,
    /// The API server does not have it.
    Missing,
    /// The agent has not received the list of changes since its start.
    Unknown,
}

/// Values that few decisions need, and that are read only for those.
pub trait Lookup {
    /// The current time.
    fn now(&self) -> BootTime;
    /// Whether this host holds Proxmox VE's lock on corosync.conf and has failed to release it.
    fn owes_lock(&self) -> bool;
    /// The state of a change of the cluster with this UID, or of any cluster for `None`. Each
    /// cluster numbers its own changes.
    fn change_state(&self, change: ChangeNumber, cluster_uid: Option<&str>) -> ChangeState;
}

/// The input of [`verdict`].
#[derive(Debug, Clone, Copy)]
pub struct Situation<'a> {
    pub me: &'a HostName,
    pub state: &'a HostState,
    pub ledger: &'a Ledger,
    /// Whether it is paused.
    pub pause: Pause,
    /// The UID of the cluster that manages it, if known.
    pub cluster_uid: Option<&'a str>,
    /// The nodes whose agents are in the agents' corosync process group.
    pub agents: &'a BTreeSet<NodeId>,
    /// How long after the last stage high availability is re-armed.
    pub rearm_after: Duration,
}

/// What to do about a repair.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    /// Nothing. The repair's timers start again when it is needed.
    NotNeeded,
    /// Nothing for now. The repair's timers keep running.
    Wait,
    /// Attempt the repair, subject to its backoff.
    Due {
        /// How long this verdict must have held before the first attempt.
        after: Duration,
    },
    /// Update the ledger. The repair's timers keep running.
    Record(Note),
    /// The repair has succeeded. Update the ledger, and proceed as for `NotNeeded`.
    Resolved(Note),
}

const DUE: Verdict = Verdict::Due { after: Duration::ZERO };

/// An update of the ledger that follows from an observation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Note {
    /// The new value of [`Ledger::disarmed`].
    Disarmed(Option<Disarmed>),
    /// The expected votes match the nodelist again.
    VotesRestored,
    /// The new value of [`Ledger::node_addresses`].
    NodeAddresses(BTreeMap<String, IpAddr>),
    /// The host has no cluster to share its SSH keys with.
    Standalone,
    /// The host is in a cluster again, whose other nodes are no leftovers.
    MemberAgain,
}

impl Note {
    /// Makes the update.
    pub fn apply(self, ledger: &mut Ledger) {
        match self {
            Self::Disarmed(disarmed) => ledger.disarmed = disarmed,
            Self::VotesRestored => ledger.lowered = None,
            Self::NodeAddresses(addresses) => ledger.node_addresses = addresses,
            Self::Standalone => (ledger.unshared, ledger.sharing_error) = (None, None),
            Self::MemberAgain => ledger.separation_error = None,
        }
    }
}

/// Decides what to do about a repair. While a stage is unfinished, call it only for repairs whose
/// policy allows that.
pub fn verdict(repair: Repair, situation: &Situation<'_>, lookup: &dyn Lookup) -> Verdict {
    let work = repair.policy().work;
    let is_paused = situation.pause.forbids(work);
    // An administrator may have stopped the daemon during the pause, so its time does not count.
    if is_paused && work == Work::RestoreQuorum {
        return Verdict::NotNeeded;
    }
    match situation.need(repair, lookup) {
        Verdict::Due { .. } if is_paused => Verdict::Wait,
        verdict => verdict,
    }
}

const fn due_if(is_needed: bool, after: Duration) -> Verdict {
    if is_needed { Verdict::Due { after } } else { Verdict::NotNeeded }
}

impl Situation<'_> {
    fn need(&self, repair: Repair, lookup: &dyn Lookup) -> Verdict {
        let Self { state, ledger, .. } = self;
        let at_once = |is_needed| due_if(is_needed, Duration::ZERO);
        match repair {
            Repair::MissedReload => self.missed_reload(),
            Repair::OutdatedConfig => at_once(self.is_outrun()),
            Repair::Rejoin => {
                let is_controlled = |pending| self.controls_corosync(pending, lookup);
                let is_alone = state.corosync.is_some() && !state.quorate();
                due_if(
                    is_alone && !ledger.pending.as_ref().is_some_and(is_controlled),
                    WITHOUT_QUORUM,
                )
            }
            Repair::LeakedLock => at_once(state.writable && lookup.owes_lock()),
            Repair::StagedAuthkey => at_once(self.is_over(ledger.laid, lookup)),
            Repair::ReceivedAuthkey => at_once(self.is_over(ledger.received, lookup)),
            Repair::RearmHa => self.rearm_ha(lookup),
            Repair::LrmStatus => at_once(!ledger.tombstones.is_empty() && self.can_write()),
            Repair::ImportGuests if state.has_staged_files && !state.writable => Verdict::Wait,
            Repair::ImportGuests => at_once(state.has_staged_files),
            Repair::ShareSshKeys => self.share_ssh_keys(),
            Repair::FinishSeparation => self.finish_separation(),
            Repair::NodeAddresses => self.node_addresses(),
            Repair::RestoreExpectedVotes => self.restore_expected_votes(lookup),
            Repair::RestartQdevice => self.restart_qdevice(),
        }
    }

    /// /etc/pve is read-only without quorum.
    fn can_write(&self) -> bool {
        self.state.quorate() && self.state.writable
    }

    fn missed_reload(&self) -> Verdict {
        let state = self.state;
        if state.missed_a_reload() {
            return due_if(!self.rolls_back_an_authkey(), STALE);
        }
        // An unfinished stage may have left different files on the other members' disks.
        due_if(self.ledger.pending.is_none() && state.all_missed_a_reload(), STALE_WITHOUT_QUORUM)
    }

    /// A reload also rereads the authkeys, which may differ between nodes while a key exchange is
    /// rolled back.
    fn rolls_back_an_authkey(&self) -> bool {
        let rolls_back = |record: &Record| matches!(record.phase, Phase::RollingBack { .. });
        self.ledger.pending.as_ref().is_some_and(|pending| {
            pending.stage.exchanges_authkey() && pending.record.as_ref().is_some_and(rolls_back)
        })
    }

    /// An unfinished stage has its own new and rollback configurations. If the cluster runs a later
    /// version than both, this host needs the cluster's file to learn how the stage ended.
    fn is_outrun(&self) -> bool {
        let back = self.ledger.pending.as_ref().and_then(|pending| pending.stage.back.as_ref());
        let at_hand = back.map_or(0, |back| back.version.0);
        matches!(self.state.idle, Some(Idle::Outrun { theirs, .. }) if theirs > at_hand)
    }

    /// Whether a pending stage stops and starts corosync on this host, or has not reached its
    /// deadline yet.
    fn controls_corosync(&self, pending: &Pending, lookup: &dyn Lookup) -> bool {
        let stage = &pending.stage;
        let restarts = matches!(stage.kind(), StageKind::Local | StageKind::RestartAll)
            || stage.kind().forms()
            || stage.joining.values().any(|host| host == self.me);
        let record = pending.record_at(&lookup.now());
        restarts || record.is_none_or(|record| record.remaining_ms.is_some_and(|left| left > 0))
    }

    /// Whether a change that this host accepted is known to be no longer open.
    fn is_over(&self, change: Option<ChangeNumber>, lookup: &dyn Lookup) -> bool {
        let state = change.map(|change| lookup.change_state(change, self.ledger.cluster_uid()));
        matches!(state, Some(ChangeState::Ended | ChangeState::Missing))
    }

    /// Whether the operator has written an outcome for this change of the managing cluster.
    fn has_ended(&self, change: ChangeNumber, lookup: &dyn Lookup) -> bool {
        self.cluster_uid.is_some()
            && lookup.change_state(change, self.cluster_uid) == ChangeState::Ended
    }

    const fn is_standalone(&self) -> bool {
        self.state.mounted && self.state.pmxcfs_conf.is_none() && self.state.disk_conf.is_none()
    }

    fn rearm_ha(&self, lookup: &dyn Lookup) -> Verdict {
        let state = self.state;
        let Some(mut note) = self.ledger.disarmed.clone() else { return Verdict::Wait };
        // A host that has left the cluster does not re-arm HA. The remaining members do.
        if self.is_standalone() {
            return Verdict::Record(Note::Disarmed(None));
        }
        note.overdue |= self.has_ended(note.change, lookup);
        let lower = |own: NodeId| self.agents.range(..own).count();
        let rank = state.corosync.as_ref().and_then(|corosync| corosync.local).map_or(0, lower);
        let moment = RearmContext {
            now: &lookup.now(),
            grace: self.rearm_after,
            rank: u32::try_from(rank).unwrap_or(u32::MAX),
            able: self.can_write() && !self.pause.forbids(Work::Other),
        };
        match duty(&note, state.ha, moment) {
            RearmAction::Nothing => Verdict::Wait,
            RearmAction::Keep(note) => Verdict::Record(Note::Disarmed(Some(note))),
            RearmAction::Forget => Verdict::Record(Note::Disarmed(None)),
            RearmAction::Arm => DUE,
        }
    }

    fn share_ssh_keys(&self) -> Verdict {
        match self.ledger.unshared {
            None => Verdict::NotNeeded,
            Some(_) if self.is_standalone() => Verdict::Resolved(Note::Standalone),
            Some(_) if self.state.pmxcfs_conf.is_some() && self.can_write() => DUE,
            Some(_) => Verdict::Wait,
        }
    }

    /// A host that has not become standalone waits for the operator's next attempt.
    const fn finish_separation(&self) -> Verdict {
        match self.ledger.separation_error {
            None => Verdict::NotNeeded,
            Some(_) if self.state.corosync.is_some() => Verdict::Resolved(Note::MemberAgain),
            Some(_) if self.is_standalone() && self.state.writable => DUE,
            Some(_) => Verdict::Wait,
        }
    }

    /// A node that is off has no address in /etc/pve, and keeps its stored one while it is in the
    /// nodelist. On a standalone host the stored addresses show a manual separation, and are kept
    /// until its cluster has released it.
    fn node_addresses(&self) -> Verdict {
        let current = &self.state.others;
        let stored = &self.ledger.node_addresses;
        let is_released = self.cluster_uid.is_none() && self.pause == Pause::Active;
        if is_released && self.is_standalone() && !stored.is_empty() {
            return Verdict::Record(Note::NodeAddresses(BTreeMap::new()));
        }
        if current.iter().all(|(name, address)| stored.get(name) == Some(address)) {
            return Verdict::NotNeeded;
        }
        let Some(config) = self.state.pmxcfs_conf.as_ref().and_then(ConfFile::config) else {
            return Verdict::Wait;
        };
        let mut addresses = stored.clone();
        addresses.extend(current.clone());
        addresses.retain(|name, _| config.nodes.iter().any(|node| node.name.as_str() == name));
        Verdict::Record(Note::NodeAddresses(addresses))
    }

    fn restore_expected_votes(&self, lookup: &dyn Lookup) -> Verdict {
        let Some(note) = &self.ledger.lowered else { return Verdict::NotNeeded };
        match is_lowered(self.state) {
            None => return Verdict::Wait,
            Some(false) => return Verdict::Resolved(Note::VotesRestored),
            Some(true) => {}
        }
        let now = lookup.now();
        let is_late =
            now.boot_id != note.since.boot_id || now.millis >= note.since.millis + LOWERED_MS;
        let is_due = note.overdue || is_late || self.has_ended(note.change, lookup);
        if is_due { DUE } else { Verdict::Wait }
    }

    /// A unit that an administrator or a stage has disabled stays off. A recovery from lost quorum
    /// has stopped the daemon on purpose, and corosync counts none of its votes.
    fn restart_qdevice(&self) -> Verdict {
        let Some(corosync) = &self.state.corosync else { return Verdict::NotNeeded };
        let is_expected = self.state.device_enabled
            && corosync.values.contains_key(QDEVICE_MODEL)
            && self.ledger.lowered.is_none();
        let patience = if corosync.device.registered { NO_HEARTBEAT } else { UNREGISTERED };
        due_if(is_expected && !corosync.device.alive, patience)
    }
}

/// Whether corosync expects fewer votes than its nodelist has, or a `two_node` member was given
/// quorum on its own. `None` if unknown.
fn is_lowered(state: &HostState) -> Option<bool> {
    let corosync = state.corosync.as_ref()?;
    let ids = corosync.values.keys().filter_map(|key| key.strip_suffix(".nodeid"));
    let nodes = ids.filter(|node| node.starts_with("nodelist.node."));
    let votes = nodes.map(|node| match corosync.values.get(&format!("{node}.quorum_votes")) {
        Some(votes) => votes.parse().unwrap_or(0),
        None => 1,
    });
    let listed: u32 = votes.sum();
    let votes = corosync.votes?;
    let is_given = corosync.has_two_node() && corosync.quorate && votes.total < listed;
    Some(votes.expected < listed || is_given)
}
