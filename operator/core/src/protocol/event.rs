//! The inputs and outputs of the state machine.

use std::collections::BTreeSet;

use super::message::{Key, Message, Record};
use super::setup::WhichConfig;
use crate::ids::NodeId;

/// A snapshot of the state of corosync and pmxcfs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct View {
    /// Whether this host is quorate.
    pub quorate: bool,
    /// Whether /etc/pve is writable.
    pub writable: bool,
    /// Node ids in the corosync membership.
    pub members: BTreeSet<NodeId>,
    /// Node ids in the process group: members whose agent runs.
    pub agents: BTreeSet<NodeId>,
}

/// An input to the state machine, reported by the agent code that runs its effects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    /// Time passed. Send this about every 500 ms until the outcome.
    Tick,
    /// The membership, the process group, quorum or writability changed, or is known for the first
    /// time. Every change of the process group must be reported, in order with the messages.
    View(View),
    /// A message was delivered. This includes the host's own messages.
    Delivered(Message),
    /// [`Effect::RunChecks`] finished. An error may also arrive later, while this host waits for
    /// the others.
    Checks(Result<(), String>),
    /// [`Effect::RunChecks`] failed, because a measured network path or an address is unusable.
    UnusablePath(String),
    /// [`Effect::Write`] finished. `Ok` means that the new configuration was read back.
    Written(Result<(), String>),
    /// A round of the checks that the stage took effect (probes) finished on this host. An error is
    /// the message of the first failed check.
    Probes(Result<(), String>),
    /// /etc/pve/corosync.conf changed and now has this content.
    InForce(WhichConfig),
    /// [`Effect::Act`] or [`Effect::FetchDatabase`] finished.
    Acted(Result<(), String>),
    /// [`Effect::WriteBack`] finished with this content in the file. After an error it is retried.
    WrittenBack(Result<WhichConfig, String>),
    /// [`Effect::WriteBack`] or [`Effect::Undo`] did nothing, because a host's quorum now depends
    /// on the new configuration or on the joining host.
    MustStay,
    /// [`Effect::Undo`] finished.
    Undone(Result<(), String>),
    /// [`Effect::Lock`] finished. `Ok` means that this host has the lock.
    Locked(Result<(), String>),
    /// The installation of an authkey finished. `Ok` names the installed key.
    Laid(Result<Key, String>),
    /// In a full restart: the configuration on the local disk if corosync runs it, or else `Other`.
    /// Sent after each change and after each [`Event::Started`].
    Runs(WhichConfig),
    /// [`Effect::StartWith`] finished. An error says why corosync did not start.
    Started(Result<(), String>),
    /// The control plane relays that a member rolled back or aborted the stage, with the reason.
    Told(String),
    /// The control plane ended the change without this host's result, with the reason.
    GivenUp(String),
}

/// An action for the agent to run. Effects run in order. Each must finish before the next starts,
/// unless it answers with an event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Effect {
    /// Run the pre-flight checks and `corosync -t`, and check that all copies of the file are still
    /// the one from before the stage. Answer: [`Event::Checks`].
    RunChecks,
    /// Write this record to the agent's state file (ledger) and fsync it. If that fails, the agent
    /// must stop.
    Persist(Record),
    /// Multicast this to the process group. It may be dropped before the group is joined.
    Send(Message),
    /// Under the locks, check that the file is still the one from before the stage, replace it and
    /// read it back. Succeeds if the file is already the new one. Reuses and keeps a lock from
    /// [`Effect::Lock`]. Answer: [`Event::Written`].
    Write,
    /// Check repeatedly that the stage took effect (its probes), until the outcome is known.
    /// Answers: [`Event::Probes`].
    StartProbing,
    /// Run the actions of a joining or restarting host, or of the first node of a new cluster.
    /// Answer: [`Event::Acted`].
    Act,
    /// On a joiner of a new cluster, start pmxcfs and wait for the first node's database. Answer:
    /// [`Event::Acted`].
    FetchDatabase,
    /// Under the locks, replace the stage's configuration with the rollback configuration. Any
    /// other content stays, except with `over_parent`. Answer: [`Event::WrittenBack`] or
    /// [`Event::MustStay`].
    WriteBack {
        /// Also replace the file from before the stage (the parent), because a write of the new
        /// configuration may still be in flight.
        over_parent: bool,
    },
    /// Write the rollback configuration to the local disk and reload only this host's corosync. In
    /// an authkey rotation, skip this if the host has regained quorum.
    RestoreOwnDisk,
    /// Copy the cluster's file to the local disk and reload. This is needed if this host rolled
    /// back alone and the others committed. It is also needed if corosync has yet to read the old
    /// authkey, because the last write preceded the key's installation.
    TakeClusterFile,
    /// Roll back [`Effect::Act`] and [`Effect::FetchDatabase`]. Answer: [`Event::Undone`] or
    /// [`Event::MustStay`].
    Undo,
    /// Acquire the locks and keep them. Answer: [`Event::Locked`].
    Lock,
    /// Release the locks that [`Effect::Lock`] acquired or is acquiring.
    Unlock,
    /// Install this key where corosync reads it, without a reload. Keep the other key. Answer:
    /// [`Event::Laid`].
    Lay(Key),
    /// On an isolated host, install this key and reload locally, unless quorum has returned.
    /// Answer: [`Event::Laid`], with the installed key.
    TryKey(Key),
    /// Ensure that this key is installed, and delete the staged copies of both. Answer:
    /// [`Event::Laid`].
    KeepKey(Key),
    /// Stop corosync, write this configuration to the local disk and start corosync. Answer:
    /// [`Event::Started`].
    StartWith(WhichConfig),
    /// Report the outcome. Keep the state machine until the next attempt, because it answers hosts
    /// that missed the outcome.
    Done(Outcome),
}

/// The result of an attempt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// The stage is applied on all hosts.
    Confirmed,
    /// The stage was rolled back, for this reason.
    RolledBack(String),
    /// The stage never started, for this reason.
    Refused(String),
    /// The stage was neither committed nor rolled back, for this reason.
    Failed(String),
}
