//! Votes of members, changed one by one.
//!
//! One vote per stage: while a text spreads some hosts count by the old list and some by the new
//! one, and only lists one vote apart never give both sides the majority (see [`crate::quorum`]).

use super::baseline::Baseline;
use super::builder::PlanBuilder;
use super::qdevice;
use super::report::{Blocker, Obstacle};
use crate::change::{Plan, Proposed};
use crate::conf::{Config, edit};
use crate::desired::DesiredCluster;
use crate::ids::NodeId;
use crate::observed::ObservedCluster;
use crate::quorum::{Votes, expected, is_quorate};

/// The most votes moved by one plan: its texts have to fit into one object.
const MOST_STAGES: usize = 8;

/// Why a single vote moves.
#[derive(Debug, Clone, Copy)]
pub(super) enum Step {
    Lend,
    TakeBack,
    Raise,
    Lower,
}

/// The votes in a file.
pub(super) fn of(config: &Config) -> Votes {
    config.nodes.iter().map(|node| (node.id, node.votes())).collect()
}

/// The votes of a device in a file, cast or not.
pub(super) fn of_device(config: &Config) -> u64 {
    let of_nodes = expected(&of(config));
    config.quorum.device.as_ref().map_or(0, |device| device.votes_of(of_nodes))
}

/// The member that votes are lent to.
pub(super) fn lowest(votes: &Votes) -> Option<NodeId> {
    votes.keys().next().copied()
}

/// The wanted votes of the members whose votes differ from the spec. A node that is alone gives no vote up:
/// corosync lowers the node's votes before the expected votes, so that for an instant it would have one vote
/// of two (seen with 3.1.7), and a node that is alone has the majority with any number.
pub(super) fn goal(ground: &Baseline<'_>) -> Result<Votes, Obstacle> {
    let now = of(&ground.config);
    let mut then = now.clone();
    then.extend(ground.members.iter().filter_map(|(id, member)| Some((*id, member.node.votes?))));
    if then != now && expected(&then) == 0 {
        return Obstacle::stop(Blocker::NoVotes, "the spec would leave no node with a vote");
    }
    let alone = now.len() == 1;
    then.retain(|id, votes| now.get(id).is_none_or(|now| now < votes || now > votes && !alone));
    Ok(then)
}

/// What members are to have whose votes the spec leaves alone, and that were lent some for a change which stopped
/// half-way. With one vote above the others a single node may be the majority's last one.
pub(super) fn without_temporary_votes(observed: &ObservedCluster, ground: &Baseline<'_>) -> Votes {
    let now = of(&ground.config);
    let rest = |(id, lent): (&NodeId, &u32)| {
        ground.members.get(id).filter(|member| member.node.votes.is_none())?;
        let votes = now.get(id)?.checked_sub(*lent).filter(|left| *left > 0)?;
        Some((*id, votes))
    };
    if now.len() == 1 { Votes::new() } else { observed.lent.iter().filter_map(rest).collect() }
}

/// Plans the way to the wanted votes. Raises first, so that there is always a vote.
pub(super) fn plan(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    ground: &Baseline<'_>,
    goal: &Votes,
) -> Result<Plan<Proposed>, Obstacle> {
    refuse_options(desired, ground)?;
    let mut builder = PlanBuilder::new(desired, observed, ground)?;
    qdevice::out_of_the_way(&mut builder, observed)?;
    for (up, direction) in [(true, Step::Raise), (false, Step::Lower)] {
        for (id, wanted) in goal {
            while builder.stages() < MOST_STAGES {
                let now = of(builder.config()).get(id).copied().unwrap_or(0);
                if now == *wanted || (now < *wanted) != up {
                    break;
                }
                step(&mut builder, Some(*id), direction)?;
            }
        }
    }
    qdevice::back(&mut builder, desired, observed)?;
    let names = goal.keys().filter_map(|id| ground.members.get(id));
    let names: Vec<_> = names.map(|member| member.node.host.to_string()).collect();
    Ok(builder.finish(format!("Change the votes of {}", names.join(", "))))
}

/// A stage that moves one vote of a node.
pub(super) fn step(
    builder: &mut PlanBuilder<'_>,
    id: Option<NodeId>,
    step: Step,
) -> Result<(), Obstacle> {
    let Some(node) = id.and_then(|id| builder.config().node(id)) else {
        return Obstacle::stop(Blocker::NoVotes, "there is no member to give a vote to");
    };
    let (id, name, now) = (node.id, node.name.clone(), node.votes());
    let (votes, summary) = match step {
        Step::Lend => (now.saturating_add(1), format!("Lend {name} a vote")),
        Step::TakeBack => (now.saturating_sub(1), format!("Take the lent vote back from {name}")),
        Step::Raise => (now.saturating_add(1), format!("Give {name} a vote more")),
        Step::Lower => (now.saturating_sub(1), format!("Take a vote from {name}")),
    };
    let links = builder.links().clone();
    builder.write(format!("{summary}: {votes}"), &links, |text| edit::set_votes(text, id, votes))
}

/// Leaves a node that is to go one vote at most: it takes that along.
pub(super) fn lower_to_one(builder: &mut PlanBuilder<'_>, id: NodeId) -> Result<(), Obstacle> {
    while builder.config().node(id).is_some_and(|node| node.votes() > 1) {
        step(builder, Some(id), Step::Lower)?;
    }
    Ok(())
}

/// Votes that were lent to one node.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct TemporaryVotes {
    to: Option<NodeId>,
    votes: u32,
}

/// Lends the lowest other node votes until the others hold the majority without this one.
pub(super) fn lend_without(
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

/// Takes all of it back.
pub(super) fn take_back(
    builder: &mut PlanBuilder<'_>,
    lent: TemporaryVotes,
) -> Result<(), Obstacle> {
    (0..lent.votes).try_for_each(|_| step(builder, lent.to, Step::TakeBack))
}

/// Whether the others hold the majority without this node.
fn keep_quorum(builder: &PlanBuilder<'_>, without: NodeId) -> bool {
    let mut votes = of(builder.config());
    let all = expected(&votes);
    votes.remove(&without);
    is_quorate(expected(&votes), all)
}

/// Whether one of two nodes with `two_node` is dead. The other one has quorum by its own vote, with that option and as the
/// only node without it, so that both go in one text.
pub(super) fn is_widowed_pair(ground: &Baseline<'_>) -> bool {
    let votes = of(&ground.config);
    ground.config.quorum.two_node
        && ground.config.quorum.device.is_none()
        && votes.len() == 2
        && votes.values().all(|votes| *votes == 1)
        && ground.stopped.len() == 1
        && ground.stopped.iter().all(|id| ground.is_dead(*id))
}

/// Refuses a `quorum` section that says more than the provider: options such as `expected_votes` change what
/// a majority is, and the vote arithmetic covers a plain nodelist only. Two are accepted: a device that the
/// spec manages, because it is taken out first, and `two_node` once one of the two nodes is dead, because it
/// leaves together with that node.
pub(super) fn refuse_options(
    desired: &DesiredCluster,
    ground: &Baseline<'_>,
) -> Result<(), Obstacle> {
    let goes = |name: &[u8]| match name {
        b"device" => desired.device.is_some(),
        b"two_node" => is_widowed_pair(ground),
        _other => false,
    };
    let Some(option) = option(ground, goes) else { return Ok(()) };
    let sentence = format!(
        "corosync.conf has `quorum.{option}`; changing members or votes with it is not supported yet"
    );
    Obstacle::stop(Blocker::QuorumOptionsNotSupported, sentence)
}

/// The first thing that the `quorum` section says besides the provider and what is known of it.
pub(super) fn option(ground: &Baseline<'_>, is_known: impl Fn(&[u8]) -> bool) -> Option<String> {
    let section = ground.document.top("quorum")?;
    let key = section.keys().map(|(key, _)| key).find(|key| *key != b"provider" && !is_known(key));
    let inner = || section.all_sections().map(|inner| inner.name()).find(|name| !is_known(name));
    key.or_else(inner).map(|option| String::from_utf8_lossy(option).into_owned())
}
