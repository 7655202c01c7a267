//! Predicts quorum after a failure: which nodes keep it, which lose it, and whether two partitions
//! can have it at once.
//!
//! The module models votequorum's options and QNetd's algorithms from a corosync.conf alone.
//! [`VoteModel`] has the votes and rules, [`Event`] the failure, and [`Outcome`] the resulting
//! partitions. [`Margin`] says how many more nodes may fail.
//!
//! A prediction starts from a complete, quorate cluster and describes the state after all timeouts
//! have passed. [`Faults`] adds the existing faults of a running cluster. An option whose effect
//! depends on state stored on the hosts yields [`Unclear`] instead of a guess.
//!
//! The end-to-end test `whatif` checks every rule against real corosync and QNetd daemons. If they
//! disagree, this model is wrong.
//! The rules come from `exec/votequorum.c` of corosync 3.1.7, `qnetd-algo-ffsplit.c` and
//! `qnetd-algo-lms.c` of corosync-qdevice 3.0.3, and facts/corosync.md 5.7, 5.8 and 8.

mod display;
mod event;
mod faults;
mod guests;
mod margin;
mod outcome;
mod partitions;
mod qdevice;
mod qdevice_vote;
mod unclear;
mod vote_model;

#[cfg(test)]
mod tests;

pub use event::{Asked, Event, Misasked, Side, pairs, singles};
pub use faults::{Faults, NoBaseline, quorate_partition};
pub(crate) use guests::guests_of_failed_node;
pub use guests::{AffectedGuests, GuestResult};
pub use margin::{Margin, Standing};
pub use outcome::{Member, Outcome, Part, SplitBrain};
pub use qdevice::{Algorithm, Device, Preferred};
pub use unclear::Unclear;
pub use vote_model::{TieBreaker, VoteModel, Voter};
