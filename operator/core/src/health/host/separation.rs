//! A removal or a separation from the cluster that this host has not finished.

use super::facts::HostFacts;
use crate::reason::code::Code;
use crate::reason::{Means, STEP};
use crate::situation::problem::Problem;

/// The cluster has removed the host, and its database still has the cluster's corosync.conf.
pub(super) fn stranded(facts: &HostFacts<'_>) -> Option<Problem> {
    let is_standalone = facts.state.mounted && facts.state.pmxcfs_conf.is_none();
    let cause = facts.ledger.separation_error.as_ref();
    let cause = cause.filter(|_| !is_standalone && facts.state.corosync.is_none())?;
    let at_stake = if facts.ledger.was_emptied {
        "It still has the cluster's secrets"
    } else {
        "Its database has the only current configurations of its guests"
    };
    let evidence = format!("{at_stake}. The error is: {cause}.");
    let next = format!("remove the cause of that error, and run {STEP}");
    Some(unfinished(facts).because(evidence).then_use(next, [Means::command("retry")]))
}

/// The host runs alone, and still has files of the cluster.
pub(super) fn leftovers(facts: &HostFacts<'_>) -> Option<Problem> {
    let cause =
        facts.ledger.separation_error.as_ref().filter(|_| facts.state.corosync.is_none())?;
    let evidence =
        format!("It runs alone, but has kept files of the cluster. The error is: {cause}.");
    let next = format!(
        "remove the cause of that error on {}; its agent tries again every minute",
        facts.name()
    );
    Some(unfinished(facts).because(evidence).then(next))
}

fn unfinished(facts: &HostFacts<'_>) -> Problem {
    facts.problem(Code::RemovalUnfinished, format!("The removal of {} is unfinished", facts.name()))
}
