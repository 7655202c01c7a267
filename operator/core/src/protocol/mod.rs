//! The protocol by which the hosts of a cluster agree on one stage without the control plane.
//!
//! A [`Machine`] is the state machine of one host in one [`Attempt`]. It does no I/O and reads no
//! clock: it consumes [`Event`]s and returns [`Effect`]s. `Local` stages need no machine.
//! `vote` and `outcome` make its decisions, and a model checker explores them.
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
//! If members have failed, the others may be quorate only with the joiner. A decided rollback then
//! waits. The members keep the joiner in the nodelist while they have no majority without it, and
//! the joiner keeps corosync running while they expect and need its vote. A missing member must be
//! able to enter that ring, so it rolls back on its local disk only if that gives it quorum. If the
//! missing members are declared dead, the stage fails and the joiner stays a member.
//!
//! # Forming a cluster
//!
//! The hosts of a new cluster start in one `Start` stage. The first node is its only voter, and
//! acts too. There is no process group before that, so no host waits for a vote to start. The first
//! node's `Holds` tells the joiners to start pmxcfs. A rollback leaves no cluster, so one host's
//! rollback decides for all.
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
//! A recovery from lost quorum has no configuration to go back to that gives quorum. If it loses
//! quorum again, a host leaves its disk alone and fails the stage once the rollback is decided. The
//! next change lowers the expected votes again.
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

mod event;
mod machine;
mod message;
mod outcome;
mod setup;
mod tally;
#[cfg(test)]
mod tests;
mod vote;

pub use event::{Effect, Event, Outcome, View};
pub use machine::Machine;
pub use message::{Attempt, AuthkeyState, Key, Keys, Message, Phase, Record};
pub use outcome::{Report, deciding_votes, relayed_rollback};
pub use setup::{Setup, WhichConfig};
pub use vote::Vote;
