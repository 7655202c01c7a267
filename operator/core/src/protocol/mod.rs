//! The protocol by which the hosts of a cluster agree on one stage without the control plane.
//!
//! A [`Machine`] is the state machine of one host in one [`Attempt`]. It does no I/O and reads no
//! clock: it consumes [`Event`]s and returns [`Effect`]s. `Local` stages need no machine.
//!
//! # Voting
//!
//! corosync delivers messages to all members in the same order, but without safe delivery. A host
//! may receive a message that no other host gets, be cut off, and still believe that it is quorate.
//! The quorum service and the process group are also separate connections with no common order, so
//! "quorate at delivery" is a different moment on each host. Delivery alone therefore cannot decide
//! anything.
//!
//! Instead, the n hosts in `group` vote on two questions:
//!
//! | Question | Yes | Needs | No | Needs |
//! |---|---|---|---|---|
//! | Start? | `Going` | more than n/2 | `GaveUp` | n/2 or more, or one host's failed checks |
//! | Commit? | `Sealed` | more than n/2 | `RollingBack` | n/2 or more |
//!
//! A host persists its vote before sending it, and changes it only after the question is decided.
//! Yes and no can therefore never both win, despite lost or reordered messages, partitions and
//! restarts. Once all hosts have voted, one side has won, because a tie counts as no. All hosts see
//! messages in the same order, so they nearly always vote alike. The second round costs about a
//! millisecond (corosync.md 7.1).
//!
//! A host whose checks fail aborts the stage on its own. This is safe because no host votes `Going`
//! until all are prepared.
//!
//! Every quorate partition has at least n/2 hosts, even with one temporary extra vote, or with one
//! QDevice vote and an even number of hosts. It can therefore decide to roll back. It must wait for
//! the other hosts only in these cases:
//!
//! - Some of its hosts have already voted to commit.
//! - It is the last survivor with a last-man-standing QDevice.
//! - It is quorate only through the joiner, or through an away host that returned during the stage.
//!
//! Once most voters are declared dead, the control plane ends the wait ([`Event::GivenUp`]).
//!
//! Both questions can end in no, for example if one of two hosts voted to start and the other to
//! abort. The first reports "rolled back" and the second "refused". Both mean that the stage is not
//! applied.
//!
//! A host without an outcome repeats its state every two seconds, and hosts with an outcome reply.
//! The repetition is needed because the process group's report of a quick agent restart can be lost
//! in a ring change.
//!
//! # The writer
//!
//! The writer is the host with the lowest ID that reported a writable /etc/pve in `Prepared`. These
//! messages never change and precede every vote to start, so each attempt has one writer and no
//! successor. It writes only after the vote to start is won. It votes to roll back only while it
//! has no write in flight.
//!
//! If the writer has tried to write, or is unreachable, the rollback configuration is written even
//! over the parent (the configuration before the stage). An error does not show whether the rename
//! happened, and a host that sees the parent may have a stale view. The rollback's higher version
//! then fences a late write, because a writer compares the file with the parent under the lock.
//!
//! # Joining and restarting hosts
//!
//! In a `Start` stage a host joins. In a `Restart` stage a member stops and returns. Neither votes,
//! because the group must be able to decide without it. A joiner acts on its own. A restarting
//! member prepares with the group, which waits for it, and stops only after the vote to start is
//! won. It receives nothing while it is down, so it would otherwise miss an abort and stop for
//! nothing. Its absence does not count as a lost member. If its probes do not pass in time, both
//! sides roll back to the same configuration.
//!
//! A joiner that is cut off after its probes passed waits, because its `Holds` may have been the
//! last one that the group needed. If the members committed, they list the joiner, and it learns
//! the outcome when it reconnects. If they rolled back, they no longer list it and cannot reach it,
//! so the control plane relays the outcome. The joiner then rolls back, but only if it has no
//! quorum ten seconds after the deadline. With quorum, it learns the outcome from the members.
//!
//! # Without quorum
//!
//! Ten seconds after the deadline, a host without quorum votes to roll back and writes the rollback
//! configuration to its local disk. After that vote it never counts towards a commit. A host that
//! voted `Sealed` does not do this: the probes passed on all hosts, so the new configuration did
//! not cut it off. If the others committed, their messages make the restored host copy the
//! cluster's file again.
//!
//! If a majority dies during the stage, the survivors can decide nothing. An administrator then
//! declares those hosts dead, and the control plane ends the change. A host without quorum ends the
//! stage as failed and uses the file in /etc/pve.
//!
//! # Full restart
//!
//! Some settings cannot be reloaded and must match on all hosts, so an `Outage` stage restarts all
//! hosts at once. When all have voted to start, each host persists that and stops corosync. The new
//! configuration goes to each local disk before it goes to /etc/pve, because pmxcfs would trigger a
//! reload:
//!
//! | Direction | Target | Condition |
//! |---|---|---|
//! | forward | local disk, restart | all voted to start, before the deadline |
//! | forward | /etc/pve | the writer has seen all hosts run it |
//! | rollback | local disk, restart | rollback decided, or no quorum 2 s after the deadline |
//! | rollback | /etc/pve | the leader runs the rollback configuration and is quorate |
//!
//! Hosts with different configurations may not reach each other. A host that is isolated after its
//! deadline therefore alternates between both until it learns the decision. It uses the one that it
//! voted for in two turns out of three. Both have the same nodes and votes, so the two sides never
//! both have a majority. A host reports the outcome once corosync runs the matching configuration,
//! and leaves corosync alone afterwards.
//!
//! # Authkey rotation
//!
//! corosync reads its authkey at every reload, and daemons with different keys cannot communicate
//! (facts/corosync.md 5.5). No host may therefore reload until all have installed the same key
//! where corosync reads it. The host with Proxmox VE's lock on corosync.conf tells the others which
//! key to install:
//!
//! | Step | Forward | Rollback |
//! |---|---|---|
//! | install the key | all voted to start | rollback decided, and all members voted for it |
//! | write and reload | all report the new key | all members report the old key |
//!
//! The writer votes to roll back only with no write in flight, so no write lands in between. If
//! nothing was written, nothing reloads, and each host installs the old key as soon as the rollback
//! is decided.
//!
//! An isolated host may run with a different key than the others, and so miss their decision. If it
//! has no quorum ten seconds after the deadline, it alternates between both keys until it
//! reconnects.
//!
//! # datacenter.cfg
//!
//! A `Datacenter` stage writes a file that exists only in /etc/pve and has no version. Its rollback
//! writes the old bytes again, so `Parent` and `Back` look alike. A host that reads the old file
//! sees `Parent`, and the host that restored it reports `Back`. No host restores its local disk.
//! A late write is not fenced, and need not be. The file is then one of two verified versions,
//! quorum does not depend on it, and the next plan starts from it.

mod machine;
mod message;
mod tally;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use crate::change::Course;
use crate::ids::{HostName, NodeId};

pub use machine::Machine;
pub use message::{Attempt, AuthkeyState, Key, Keys, Message, Phase, Record};

#[allow(deprecated, reason = "keeps the paths of the first release")]
#[doc(hidden)]
pub use crate::compat::{InForce, KeyWord};

/// The inputs that a host needs to take part in an attempt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Setup {
    /// This host.
    pub me: NodeId,
    /// The attempt.
    pub attempt: Attempt,
    /// The stage type. Never `Local`, in which hosts act without coordination.
    pub course: Course,
    /// The members whose agents prepare the stage, vote on it and confirm it. Never empty.
    pub group: BTreeSet<NodeId>,
    /// Hosts that start corosync in this stage and confirm it, but have no say in the agents' votes
    /// on it.
    pub joining: BTreeSet<NodeId>,
    /// Host names for messages. A host without one appears as `host` and its node ID.
    pub names: BTreeMap<NodeId, HostName>,
    /// Whether the stage has a rollback configuration.
    pub has_back: bool,
    /// The time from the start of the stage until it is rolled back, in milliseconds.
    pub confirm_timeout_ms: u64,
    /// The current content of the file that the stage writes.
    pub in_force: WhichConfig,
    /// The old and the new authkey, if the stage rotates it.
    pub keys: Option<Keys>,
    /// The configuration on the local disk if corosync runs it, or else `Other`. Only a full
    /// restart uses this.
    pub runs: WhichConfig,
    /// The record of this attempt in the agent's state file (ledger), after an agent restart.
    pub recovered: Option<Record>,
}

impl Setup {
    /// Returns a host's name for messages.
    fn name(&self, id: NodeId) -> String {
        self.names.get(&id).map_or_else(|| format!("host {id}"), HostName::to_string)
    }
}

/// Which of a stage's known versions a corosync.conf or datacenter.cfg matches, byte for byte.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WhichConfig {
    /// The configuration before the stage.
    Parent,
    /// The stage's configuration. In a `Start` stage it equals the previous one (`Parent`), and
    /// takes precedence.
    New,
    /// The rollback configuration.
    Back,
    /// An unknown or missing file.
    Other,
}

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
    /// [`Effect::Write`] finished. `Ok` means that the new configuration was read back.
    Written(Result<(), String>),
    /// A round of the checks that the stage took effect (probes) finished on this host. An error is
    /// the message of the first failed check.
    Probes(Result<(), String>),
    /// /etc/pve/corosync.conf changed and now has this content.
    InForce(WhichConfig),
    /// [`Effect::Act`] finished.
    Acted(Result<(), String>),
    /// [`Effect::WriteBack`] finished with this content in the file. After an error it is retried.
    WrittenBack(Result<WhichConfig, String>),
    /// [`Effect::WriteBack`] wrote nothing, because a host's quorum now depends on the new
    /// configuration.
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
    /// Run the actions of a joining or restarting host. Answer: [`Event::Acted`].
    Act,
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
    /// Roll back the actions of a joining or restarting host. Answer: [`Event::Undone`].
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
