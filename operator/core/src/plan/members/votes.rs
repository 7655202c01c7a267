//! Changes the votes of members, one vote per stage.
//!
//! While a configuration spreads, some hosts use the old nodelist and some the new one. If they
//! differ by one vote, the two sides can never both have a majority (see [`crate::quorum`]).

use crate::change::{Plan, Proposed};
use crate::conf::{Config, edit};
use crate::desired::DesiredCluster;
use crate::ids::NodeId;
use crate::observed::ObservedCluster;
use crate::plan::baseline::Baseline;
use crate::plan::builder::PlanBuilder;
use crate::plan::qdevice;
use crate::plan::report::{Blocker, Obstacle};
use crate::quorum::{Votes, expected, is_quorate};

/// Limits the stages of one plan, because all its configurations must fit into one object.
const MOST_STAGES: usize = 8;

/// The reason for changing a single vote.
#[derive(Debug, Clone, Copy)]
pub enum Step {
    Lend,
    TakeBack,
    Raise,
    Lower,
}

/// Returns the votes of each node in a configuration.
pub fn of(config: &Config) -> Votes {
    config.nodes.iter().map(|node| (node.id, node.votes())).collect()
}

/// Returns the QDevice's configured votes, whether or not it provides them now.
pub fn of_device(config: &Config) -> u64 {
    let of_nodes = expected(&of(config));
    config.quorum.device.as_ref().map_or(0, |device| device.votes_of(of_nodes))
}

/// Returns the member that receives temporary votes.
pub fn lowest(votes: &Votes) -> Option<NodeId> {
    votes.keys().next().copied()
}

/// Returns the desired votes of the members that differ from the spec.
///
/// The votes of a single node are never lowered, as it has the majority with any number. corosync
/// lowers a node's votes before the expected votes, so it would briefly have one vote of two (seen
/// with 3.1.7).
pub fn goal(baseline: &Baseline<'_>) -> Result<Votes, Obstacle> {
    let now = of(&baseline.config);
    let mut then = now.clone();
    then.extend(baseline.members.iter().filter_map(|(id, member)| Some((*id, member.node.votes?))));
    if then != now && expected(&then) == 0 {
        return Obstacle::stop(
            Blocker::NoVotes,
            "the spec leaves no node with a vote; give at least one node a vote",
        );
    }
    let alone = now.len() == 1;
    then.retain(|id, votes| now.get(id).is_none_or(|now| now < votes || now > votes && !alone));
    Ok(then)
}

/// Returns the normal votes of members that kept temporary votes from an interrupted change. With
/// an extra vote, the failure of that one node could cost quorum. Members whose votes the spec sets
/// are skipped.
pub fn without_temporary_votes(observed: &ObservedCluster, baseline: &Baseline<'_>) -> Votes {
    let now = of(&baseline.config);
    let rest = |(id, lent): (&NodeId, &u32)| {
        baseline.members.get(id).filter(|member| member.node.votes.is_none())?;
        let votes = now.get(id)?.checked_sub(*lent).filter(|left| *left > 0)?;
        Some((*id, votes))
    };
    if now.len() == 1 { Votes::new() } else { observed.lent.iter().filter_map(rest).collect() }
}

/// Plans the change. Votes are raised before any are lowered, so the total is never zero.
pub fn plan(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    baseline: &Baseline<'_>,
    goal: &Votes,
) -> Result<Plan<Proposed>, Obstacle> {
    refuse_options(desired, baseline)?;
    let mut builder = PlanBuilder::new(desired, observed, baseline)?;
    qdevice::suspend(&mut builder, observed)?;
    for (up, direction) in [(true, Step::Raise), (false, Step::Lower)] {
        for (id, target) in goal {
            while builder.stages() < MOST_STAGES {
                let now = of(builder.config()).get(id).copied().unwrap_or(0);
                if now == *target || (now < *target) != up {
                    break;
                }
                step(&mut builder, Some(*id), direction)?;
            }
        }
    }
    qdevice::restore(&mut builder, desired, observed)?;
    let names = goal.keys().filter_map(|id| baseline.members.get(id));
    let names: Vec<_> = names.map(|member| member.node.host.to_string()).collect();
    Ok(builder.finish(format!("Change the votes of {}", names.join(", "))))
}

/// Adds a stage that changes a node's votes by one.
pub fn step(builder: &mut PlanBuilder<'_>, id: Option<NodeId>, step: Step) -> Result<(), Obstacle> {
    let Some(node) = id.and_then(|id| builder.config().node(id)) else {
        return Obstacle::stop(Blocker::NoVotes, "there is no member to give a vote to");
    };
    let (id, name, now) = (node.id, node.name.clone(), node.votes());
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
pub fn lower_to_one(builder: &mut PlanBuilder<'_>, id: NodeId) -> Result<(), Obstacle> {
    while builder.config().node(id).is_some_and(|node| node.votes() > 1) {
        step(builder, Some(id), Step::Lower)?;
    }
    Ok(())
}

/// Temporary extra votes of one node.
#[derive(Debug, Clone, Copy, Default)]
pub struct TemporaryVotes {
    to: Option<NodeId>,
    votes: u32,
}

/// Gives the other node with the lowest ID temporary votes until the others have a majority without
/// this one.
pub fn lend_without(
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
pub fn take_back(builder: &mut PlanBuilder<'_>, lent: TemporaryVotes) -> Result<(), Obstacle> {
    (0..lent.votes).try_for_each(|_| step(builder, lent.to, Step::TakeBack))
}

/// Whether the other nodes have a majority without this one.
fn keep_quorum(builder: &PlanBuilder<'_>, without: NodeId) -> bool {
    let mut votes = of(builder.config());
    let all = expected(&votes);
    votes.remove(&without);
    is_quorate(expected(&votes), all)
}

/// Whether one node of a `two_node` cluster is dead. The survivor has quorum both with that option
/// and as the only node, so one write can remove the other node and the option.
pub fn is_two_node_with_one_dead(baseline: &Baseline<'_>) -> bool {
    let votes = of(&baseline.config);
    baseline.config.quorum.two_node
        && baseline.config.quorum.device.is_none()
        && votes.len() == 2
        && votes.values().all(|votes| *votes == 1)
        && baseline.stopped.len() == 1
        && baseline.stopped.iter().all(|id| baseline.is_dead(*id))
}

/// Refuses a `quorum` section with options other than `provider`. Options such as `expected_votes`
/// change the majority, and the vote arithmetic only covers a plain nodelist.
///
/// A QDevice that the spec manages is accepted, because it is removed first. So is `two_node` when
/// one of the two nodes is dead, because it is removed with that node.
pub fn refuse_options(desired: &DesiredCluster, baseline: &Baseline<'_>) -> Result<(), Obstacle> {
    let is_removed = |name: &[u8]| match name {
        b"device" => desired.device.is_some(),
        b"two_node" => is_two_node_with_one_dead(baseline),
        _other => false,
    };
    let Some(option) = option(baseline, is_removed) else { return Ok(()) };
    let message = format!(
        "corosync.conf has `quorum.{option}`; changing members or votes with this option is not \
         supported yet"
    );
    Obstacle::stop(Blocker::QuorumOptionsNotSupported, message)
}

/// Returns the first entry of the `quorum` section that is neither `provider` nor known.
pub fn option(baseline: &Baseline<'_>, is_known: impl Fn(&[u8]) -> bool) -> Option<String> {
    let section = baseline.document.top("quorum")?;
    let key = section.keys().map(|(key, _)| key).find(|key| *key != b"provider" && !is_known(key));
    let inner = || section.all_sections().map(|inner| inner.name()).find(|name| !is_known(name));
    key.or_else(inner).map(|option| String::from_utf8_lossy(option).into_owned())
}
