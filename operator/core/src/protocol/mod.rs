//! How the hosts of a cluster agree on one stage, with no control plane.
//!
//! Owns the [`Machine`], which is one host in one [`Attempt`]: what it says to the others and what it
//! has the host do. Never reads a clock, a file or the network: events come in, effects go out. `Local`
//! stages need no machine.
//!
//! # Why votes
//!
//! corosync delivers messages in the same order to all members, but not safely: a host may be cut off
//! just after it received a message that no other host got, and still believe itself quorate. The
//! quorum service and the process group are also two connections without a common order, so "quorate at
//! delivery" is not the same moment on every host. A decision can therefore not rest on delivery alone.
//!
//! So the hosts in `group` (n of them) vote on both questions of a stage:
//!
//! | question | yes | decided with | no | decided with |
//! |---|---|---|---|---|
//! | does it begin? | `Going` | more than n/2 | `GaveUp` | n/2 or more, or one host that never prepared |
//! | does it stay? | `Sealed` | more than n/2 | `RollingBack` | n/2 or more |
//!
//! A host persists its vote before it sends it, and changes it only once the question is decided. Yes
//! and no can therefore never both be decided, whatever is lost, cut off, reordered or restarted. Once
//! all have voted, one of them is decided (a tie is a no). Since all hosts see the messages in one
//! order, they cast the same vote in all but rare cases, and the second round costs a millisecond
//! (corosync.md 7.1).
//!
//! A host whose checks fail decides alone: nobody votes `Going` before everybody is prepared, and this
//! host never is.
//!
//! Every quorate partition holds n/2 hosts or more, also with one lent vote, or with one device vote on
//! an even number of hosts. So it can decide to undo, unless some of its hosts have voted otherwise:
//! then it waits for the others. Two more have to wait like that: the last survivor with a
//! last-man-standing device, and a partition that is quorate only by the vote of the joining host, or of
//! a host that was away and came back while the stage ran without it. Once most of the voters are declared
//! dead, the control plane ends that wait ([`Event::GivenUp`]).
//!
//! Both questions may end in no: of two hosts, one voted to begin and the other gave up. The first then
//! reports "rolled back" and the other "refused"; both mean that the stage is not in force.
//!
//! A host without an outcome repeats its state every two seconds, and a host with an outcome answers it.
//! The process group reports a quick restart as a change of its members, but that report can be lost
//! with the ring in which it happened.
//!
//! # Who writes
//!
//! The writer is the host with the lowest id whose `Prepared` said writable. Everybody has these
//! messages before anybody votes to begin, and they never change, so there is one writer per attempt
//! and no successor. It writes only when the vote to begin is won, and votes to undo only with no write
//! in flight.
//!
//! Once the writer has tried to write, or as long as it is silent (crashed, cut off), the back text is
//! written over the parent as well: an error does not tell whether the rename happened, and a host that
//! sees "parent" may have an old view. The higher version of the back text then fences a late rename:
//! inside the lock a writer compares the file with its parent.
//!
//! # Who is away on purpose
//!
//! In a `Start` stage a host joins; in a `Restart` stage a member stops and comes back. Neither votes, because
//! the group has to be able to decide without it. A joiner acts by itself. A restarting member prepares with
//! the group, which does not begin without it, and stops only when the vote to begin is won: it hears nothing
//! while it is away, and a group that gave up meanwhile would be one host short for nothing. Its absence does
//! not count as a loss. If it does not hold in time, both sides go back to the same text.
//!
//! A joiner that held and was then cut off stays as it is, because its `Holds` may have been the last one
//! missing. If the members kept the stage, they list the joiner, and it learns the outcome when it is back. If
//! they undid the stage, they no longer list the joiner, and their daemons never hear it again, so the control
//! plane passes the outcome on. The joiner then gives up, but only if it has no quorum ten seconds after the
//! deadline: a joiner that hears the others needs nobody else.
//!
//! # Without quorum
//!
//! Ten seconds after the deadline, a host without quorum votes to undo and puts the back text on its own disk.
//! After that vote it can never count as one of those that keep the stage. A host that voted `Sealed` does not do
//! this: the stage held on all hosts, so the new text is not what cut it off. If the others kept the stage, the
//! host that went back learns so from their repeated messages and takes the cluster's file.
//!
//! If a majority died during the stage, nothing can be decided any more, and the survivors would wait forever. A
//! person then declares these hosts dead, and the control plane ends the change. A host without quorum then ends
//! the stage as failed and takes the file in /etc/pve.
//!
//! # Outage
//!
//! Some changes are taken by no reload, and no host can have them alone, so all hosts take them at once. Everybody
//! prepares and votes. When all have voted to begin, each host persists that and stops corosync. The text of the stage
//! is put on every host's own disk before it goes into /etc/pve, since pmxcfs would make the daemons read it live:
//!
//! | | forward | back |
//! |---|---|---|
//! | own disk, corosync starts | all voted to begin, before the deadline | undone by vote, or no quorum 2 s after it |
//! | /etc/pve | the writer has seen everybody run it | the leader runs the back text and is quorate with it |
//!
//! Hosts that run different texts may not hear each other. A host that is alone past its deadline therefore tries both
//! texts in turn, in two turns of three the one that it voted for, until it hears what the others decided. Both texts
//! have the same nodes and votes, so the hosts under one text and those under the other never both hold a majority. A
//! host reports the outcome once its daemon runs the text that belongs to it, and does not touch the daemon after that.
//!
//! # The authkey
//!
//! A daemon reads its key at each reload, whoever asked for the reload, and two daemons with different keys do not hear
//! each other (facts/corosync.md 5.5). So either all hosts lay the same key (put it where corosync reads it), or nobody
//! reloads. The holder of Proxmox VE's lock on corosync.conf asks for a key to be laid:
//!
//! | | forward | back |
//! |---|---|---|
//! | a host lays the key | all voted to begin | undoing is decided, and all members voted for it |
//! | the text is written, which reloads | all say that the new key lies | all members say that the old key lies |
//!
//! The writer votes to undo only with no write in flight, so no write lands in between. If nothing was ever written,
//! nobody reloads either: each host lays the old key as soon as undoing is decided.
//!
//! The daemon of a host that is alone may have another key than the others, so it cannot hear what they decided.
//! Without quorum ten seconds after the deadline, the host tries the old key and the new one in turn until it hears
//! them.
//!
//! # datacenter.cfg
//!
//! A `Datacenter` stage also writes a file, but one that lies in /etc/pve alone and has no version. It is undone
//! by writing the old bytes again, so `Parent` and `Back` look alike: a host that reads the old file sees
//! `Parent`, and the host that wrote it back says `Back`. No host restores its own disk. Nothing fences a rename
//! that lands after that, and nothing has to: the file is then one of two proven texts, no host's quorum depends
//! on it, and the next plan starts from it.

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

#[allow(deprecated)]
#[doc(hidden)]
pub use crate::compat::{InForce, KeyWord};

/// All that a host has to know before it takes part.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Setup {
    /// This host.
    pub me: NodeId,
    /// Which attempt.
    pub attempt: Attempt,
    /// `Write`, `Start`, `Restart`, `Outage` or `Datacenter`; a `Local` stage has no use for a machine.
    pub course: Course,
    /// The members that prepare, vote and confirm. Never empty.
    pub group: BTreeSet<NodeId>,
    /// Hosts that start corosync in this stage and confirm, but do not vote.
    pub joining: BTreeSet<NodeId>,
    /// What people call the hosts; one without a name is `host` and its number.
    pub names: BTreeMap<NodeId, HostName>,
    /// Whether there is a text that undoes the stage.
    pub has_back: bool,
    /// From the start of acting until the stage is undone, in milliseconds.
    pub confirm_timeout_ms: u64,
    /// What the file that the stage writes is now.
    pub in_force: WhichConfig,
    /// Where the stage exchanges the authkey: the two keys, as they lie now.
    pub keys: Option<Keys>,
    /// The text on the own disk, if this host's daemon runs it; else `Other`. Only an outage asks.
    pub runs: WhichConfig,
    /// What the ledger holds of this very attempt.
    pub recovered: Option<Record>,
}

impl Setup {
    /// A host as sentences call it.
    fn name(&self, id: NodeId) -> String {
        self.names.get(&id).map_or_else(|| format!("host {id}"), HostName::to_string)
    }
}

/// Which of the texts that a stage knows its file in /etc/pve is, byte for byte: corosync.conf, or datacenter.cfg.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WhichConfig {
    /// The one before the stage.
    Parent,
    /// The stage's own. In a `Start` stage, which writes none, this comes before `Parent`.
    New,
    /// The one that undoes the stage.
    Back,
    /// None of them, or none at all.
    Other,
}

/// What corosync and pmxcfs say at one moment.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct View {
    /// The quorum service says so.
    pub quorate: bool,
    /// /etc/pve takes writes.
    pub writable: bool,
    /// Node ids in the corosync membership.
    pub members: BTreeSet<NodeId>,
    /// Node ids in the process group: members whose agent runs.
    pub agents: BTreeSet<NodeId>,
}

/// What the executor reports.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    /// Time passed. To be sent about every 500 ms until the outcome.
    Tick,
    /// The membership, the process group, quorum or writability changed, or is known for the first
    /// time. Every change of the process group must be reported, in order with the messages.
    View(View),
    /// A message was delivered, this host's own included.
    Delivered(Message),
    /// [`Effect::RunChecks`] ended; an error is one sentence that names what is wrong, also when that came
    /// later, while this host waits for the others.
    Checks(Result<(), String>),
    /// [`Effect::Write`] ended: the new text was read back, or one sentence why not.
    Written(Result<(), String>),
    /// One round of probes on this host: all hold, or the sentence of the first that does not.
    Probes(Result<(), String>),
    /// What is in force, after each change of /etc/pve/corosync.conf.
    InForce(WhichConfig),
    /// [`Effect::Act`] ended, or one sentence why it failed.
    Acted(Result<(), String>),
    /// [`Effect::WriteBack`] ended: what is in force now, or why the attempt failed (it is repeated).
    WrittenBack(Result<WhichConfig, String>),
    /// [`Effect::WriteBack`] wrote nothing: by now some host has quorum only by the stage's own text.
    MustStay,
    /// [`Effect::Undo`] ended, or one sentence why it could not.
    Undone(Result<(), String>),
    /// [`Effect::Lock`] ended: the lock is held, or one sentence why not.
    Locked(Result<(), String>),
    /// A key was laid where corosync reads it, or one sentence why not.
    Laid(Result<Key, String>),
    /// In an outage: the text on the own disk, if the daemon runs it; else `Other`. After each change, and
    /// after each [`Event::Started`] also without one.
    Runs(WhichConfig),
    /// [`Effect::StartWith`] ended, or one sentence why the daemon did not start.
    Started(Result<(), String>),
    /// The control plane passes on that a member has undone the stage, or that it never began, and why.
    Told(String),
    /// The control plane has ended the change without this host's word, and why.
    GivenUp(String),
}

/// What the executor has to do, in the order given, each finished before the next unless it answers
/// by an event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Effect {
    /// Probes before, `corosync -t`, parent equal in all places. Answer: [`Event::Checks`].
    RunChecks,
    /// Put this into the ledger and fsync it. When that fails, the agent must stop, not go on.
    Persist(Record),
    /// Multicast this to the process group; before the group is joined it can be dropped.
    Send(Message),
    /// Under the locks: compare with the parent, rename, read back; fine as well when the new text
    /// is already in force. Answer: [`Event::Written`]. A lock that [`Effect::Lock`] took serves, and
    /// stays.
    Write,
    /// Run the probes again and again until the outcome. Answers: [`Event::Probes`].
    StartProbing,
    /// Joining host: carry out this host's actions. Answer: [`Event::Acted`].
    Act,
    /// Under the locks: write the back text over the stage's own text, and over nothing else except as
    /// said here. Answer: [`Event::WrittenBack`] or [`Event::MustStay`].
    WriteBack {
        /// Write it over the parent too, since a write of the new text may still be under way.
        over_parent: bool,
    },
    /// Put the back text on the own disk and reload only this host's daemon. Where keys are exchanged
    /// nothing of that, if this host has quorum by now.
    RestoreOwnDisk,
    /// Copy the cluster's file over the own disk's and reload: this host restored alone, and the
    /// others kept the stage; or the daemon has yet to read the old authkey, since a person's file, or
    /// the one that undoes the stage, was in force before that lay here.
    TakeClusterFile,
    /// Joining host: undo its actions. Answer: [`Event::Undone`].
    Undo,
    /// Take the locks, and keep them. Answer: [`Event::Locked`].
    Lock,
    /// Give the locks back that [`Effect::Lock`] took, or takes just now.
    Unlock,
    /// Lay this key where corosync reads it, and keep the other one. Nobody reloads. Answer:
    /// [`Event::Laid`].
    Lay(Key),
    /// This host is alone: lay this key and reload its own daemon, unless it has quorum by now. Answer:
    /// [`Event::Laid`], with the key that lies there.
    TryKey(Key),
    /// See that this key lies where corosync reads it, and remove the copies of both. Answer:
    /// [`Event::Laid`].
    KeepKey(Key),
    /// Stop corosync, put this text of the stage on the own disk and start corosync with it. Answer:
    /// [`Event::Started`].
    StartWith(WhichConfig),
    /// The outcome. The machine goes on answering late hosts: keep it until the next attempt.
    Done(Outcome),
}

/// What became of an attempt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// In force everywhere.
    Confirmed,
    /// Undone, and why.
    RolledBack(String),
    /// Not begun, and why.
    Refused(String),
    /// Neither in force nor undone, and why.
    Failed(String),
}
