//! The checks that one host runs on its own facts, with one file for each subject.

mod corosync;
mod daemons;
mod facts;
mod guests;
mod history;
mod last_boot;
mod names;
mod network;
mod old_machines;
mod outside_copy;
mod pmxcfs;
mod preconditions;
mod separation;
mod trials;
mod trust;
mod units;

pub use facts::{
    Bond, Certificate, DiskSpace, HostFacts, Inspection, Interface, NodeCertificates, Program,
    ProgramFault, Route, TrustFiles, UnitState, Unreadable,
};
pub use trials::failed_trial;

pub(super) use corosync::{START as START_COROSYNC, fetch_authkey};
pub(super) use network::missing_address;
pub(super) use trials::headline as trial_headline;

use crate::situation::problem::{Problem, without_symptoms};

/// What is wrong with this host. It need not be a member.
pub fn findings(facts: &HostFacts<'_>) -> Vec<Problem> {
    // Any other advice would help an old system disk to meet the rebuilt cluster, or make a removed
    // node give up its database.
    if let Some(problem) = old_machines::own_disk(facts).or_else(|| separation::stranded(facts)) {
        return vec![problem];
    }
    let mut found = network::check(facts);
    found.extend(names::check(facts));
    found.extend(preconditions::check(facts));
    found.extend(corosync::retransmits(facts));
    found.extend(pmxcfs::nearly_full_disk(facts));
    found.extend(history::check(facts));
    found.extend(outside_copy::check(facts));
    found.extend(old_machines::check(facts));
    found.extend(separation::leftovers(facts));
    found.extend(trust::check(facts));
    found.extend(daemons::check(facts));
    found.extend(guests::check(facts));
    found.extend(trials::check(facts));
    found.extend(last_boot::check(facts));
    without_symptoms(found)
}
