//! Adds the stages that change one vote each, and lends votes while a node is missing.
//!
//! While a configuration spreads, some hosts use the old nodelist and some the new one. If they
//! differ by one vote, the two sides can never both have a majority (see [`crate::conf::quorum`]).

use super::builder::PlanBuilder;
use crate::conf::edit;
use crate::conf::quorum::{Votes, expected, is_quorate};
use crate::ids::NodeId;
use crate::reason::Cause;
use crate::reason::Obstacle;

/// The reason for changing a single vote.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Step {
    Lend,
    TakeBack,
    Raise,
    Lower,
}

/// Returns the member that receives temporary votes.
pub(crate) fn lowest(votes: &Votes) -> Option<NodeId> {
    votes.keys().next().copied()
}

/// Adds a stage that changes a node's votes by one.
pub(crate) fn step(
    builder: &mut PlanBuilder<'_>,
    id: Option<NodeId>,
    step: Step,
) -> Result<(), Obstacle> {
    let Some(node) = id.and_then(|id| builder.config().node(id)) else {
        return Obstacle::stop(Cause::NoVotes, "there is no member to give a vote to");
    };
    let id = node.id;
    let name = node.name.clone();
    let now = node.votes();
    let (votes, summary) = match step {
        Step::Lend => (now.saturating_add(1), format!("Give {name} a temporary vote")),
        Step::TakeBack => (now.saturating_sub(1), format!("Remove the temporary vote of {name}")),
        Step::Raise => (now.saturating_add(1), format!("Add a vote to {name}")),
        Step::Lower => (now.saturating_sub(1), format!("Remove a vote from {name}")),
    };
    let links = builder.links().clone();
    builder.write(format!("{summary} ({now} -> {votes})"), &links, |document| {
        edit::set_votes(document, id, votes)
    })
}

/// Lowers a leaving node to at most one vote, which is removed together with the node.
pub(crate) fn lower_to_one(builder: &mut PlanBuilder<'_>, id: NodeId) -> Result<(), Obstacle> {
    while builder.config().node(id).is_some_and(|node| node.votes() > 1) {
        step(builder, Some(id), Step::Lower)?;
    }
    Ok(())
}

/// Temporary extra votes of one node.
#[derive(Debug, Clone, Copy)]
pub(crate) struct TemporaryVotes {
    to: Option<NodeId>,
    votes: u32,
}

/// Gives the other node with the lowest ID temporary votes until the others have a majority without
/// this one.
pub(crate) fn lend_without(
    builder: &mut PlanBuilder<'_>,
    without: NodeId,
) -> Result<TemporaryVotes, Obstacle> {
    let others = builder.config().nodes.iter().map(|node| node.id).filter(|id| *id != without);
    let mut lent = TemporaryVotes { to: others.min(), votes: 0 };
    while !keep_quorum(builder, without) {
        step(builder, lent.to, Step::Lend)?;
        lent.votes += 1;
    }
    Ok(lent)
}

/// Removes the temporary votes again.
pub(crate) fn take_back(
    builder: &mut PlanBuilder<'_>,
    lent: TemporaryVotes,
) -> Result<(), Obstacle> {
    (0..lent.votes).try_for_each(|_| step(builder, lent.to, Step::TakeBack))
}

/// Whether the other nodes have a majority without this one.
fn keep_quorum(builder: &PlanBuilder<'_>, without: NodeId) -> bool {
    let mut votes = builder.config().node_votes();
    let all = expected(&votes);
    votes.remove(&without);
    is_quorate(expected(&votes), all)
}
