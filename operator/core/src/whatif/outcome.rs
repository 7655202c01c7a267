//! The result of a failure: the partitions, their votes, and which nodes are quorate.

use std::collections::BTreeSet;

use serde::Serialize;

use super::event::{Event, Side, names};
use super::partitions::two_way_splits;
use super::unclear::Unclear;
use super::vote_model::{TieBreaker, VoteModel};
use crate::conf::quorum::needed_by;
use crate::ids::NodeId;

/// The stable state after a simulated failure.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Outcome {
    /// The partitions of the running nodes.
    pub parts: Vec<Part>,
    /// The names of the lost nodes.
    pub lost: Vec<String>,
    /// Whether `wait_for_all` is on, so that nodes regain quorum only after they have seen all
    /// others.
    pub waits_for_all: bool,
}

/// A partition: nodes that reach each other and no other node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Part {
    /// The nodes, sorted by ID.
    pub members: Vec<Member>,
    /// The expected votes.
    pub expected: u64,
    /// The votes needed for quorum.
    pub needed: u64,
    /// The time after the event at which `last_man_standing` lowers the expected votes, if it does.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lowered_after_millis: Option<u64>,
}

/// A running node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Member {
    /// `nodeid`.
    pub id: NodeId,
    /// `name`.
    pub name: String,
    /// The total votes that this node counts: those of its partition, plus the QDevice's if it gets
    /// them.
    pub present: u64,
    /// Whether it counts the QDevice's votes.
    pub has_device: bool,
    pub quorate: bool,
}

impl Outcome {
    /// Predicts the outcome of a simulated failure.
    pub fn of(model: &VoteModel, event: &Event) -> Result<Self, Unclear> {
        let sides = event.sides(model);
        let counted = match model.device() {
            Some(device) => device.counted_by(model, &sides)?,
            None => BTreeSet::new(),
        };
        let parts = sides.iter().map(|side| Part::of(model, side, &counted)).collect();
        let lost = names(model, &event.lost);
        Ok(Self { parts, lost, waits_for_all: model.wait_for_all })
    }

    /// Returns the partitions that have a quorate node.
    pub fn quorate(&self) -> impl Iterator<Item = &Part> {
        self.parts.iter().filter(|part| part.is_quorate())
    }

    /// Whether exactly one partition has quorum, on all of its members.
    pub fn is_survived(&self) -> bool {
        let with_quorum: Vec<_> = self.quorate().collect();
        matches!(with_quorum[..], [part] if part.members.iter().all(|member| member.quorate))
    }

    /// Whether two partitions are quorate at once, so that each starts the guests of the other.
    pub fn is_split_brain(&self) -> bool {
        self.quorate().count() > 1
    }
}

/// Whether a cluster's rules allow two partitions to be quorate at once.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SplitBrain {
    /// No split into two partitions causes a split brain.
    Impossible,
    /// This split causes a split brain.
    Possible(Event),
    /// The nodes have so many different vote counts that the splits cannot all be checked.
    Unknown,
}

impl SplitBrain {
    /// Checks every split of the cluster into two partitions.
    pub fn of(model: &VoteModel) -> Self {
        let Some(mut splits) = two_way_splits(model) else { return Self::Unknown };
        // Even if QNetd's choice cannot be predicted, it votes for only one half.
        let both_are_quorate =
            |event: &Event| Outcome::of(model, event).is_ok_and(|outcome| outcome.is_split_brain());
        splits.find(both_are_quorate).map_or(Self::Impossible, Self::Possible)
    }
}

impl Part {
    /// Whether any member is quorate.
    pub fn is_quorate(&self) -> bool {
        self.members.iter().any(|member| member.quorate)
    }

    fn of(model: &VoteModel, side: &Side, counted: &BTreeSet<NodeId>) -> Self {
        let votes = model.votes(&side.members);
        let device = model.device().map_or(0, |device| device.votes);
        let needed = model.needed_by(side.members.len());
        let initial = Rule { model, side, expected: model.expected, needed };
        // votequorum lowers the expected votes by itself only with `last_man_standing`.
        let window = model.last_man_standing.filter(|_| initial.will_be_lowered(votes));
        let rule = if window.is_some() { initial.lowered() } else { initial };
        let member = |(id, name): (NodeId, &String)| {
            let has_device = counted.contains(&id);
            let present = votes + if has_device { device } else { 0 };
            let quorate = rule.is_met(present);
            Member { id, name: name.clone(), present, has_device, quorate }
        };
        let inside = model.nodes.iter().filter(|node| side.members.contains(&node.id));
        let members = inside.map(|node| member((node.id, &node.name))).collect();
        Self { members, expected: rule.expected, needed: rule.needed, lowered_after_millis: window }
    }
}

/// The quorum rule for one partition.
#[derive(Clone, Copy)]
struct Rule<'a> {
    model: &'a VoteModel,
    side: &'a Side,
    expected: u64,
    needed: u64,
}

impl Rule<'_> {
    fn is_met(&self, present: u64) -> bool {
        present >= self.needed || self.breaks_the_tie(present)
    }

    /// Follows `are_we_quorate`. The tie breaker applies with exactly half of the votes, rounded
    /// down, if the number of other nodes is below the quorum.
    /// With an odd total and unequal votes, the other partition can be quorate too.
    fn breaks_the_tie(&self, present: u64) -> bool {
        let Self { model, side, .. } = self;
        let others = model.nodes.len() - side.members.len();
        let others = u64::try_from(others).unwrap_or(u64::MAX);
        let has = |id: Option<NodeId>| id.is_some_and(|id| side.members.contains(&id));
        let is_ours = match &model.tie_breaker {
            None => false,
            Some(TieBreaker::Lowest) => has(model.nodes.first().map(|node| node.id)),
            Some(TieBreaker::Highest) => has(model.nodes.last().map(|node| node.id)),
            // Only the first node of the tie breaker's list that is in the nodelist counts, because
            // it may be running in the other partition.
            Some(TieBreaker::List(list)) => {
                let listed = |id: &&u32| model.nodes.iter().any(|node| node.id.get() == **id);
                let first = list.iter().find(listed);
                first.is_some_and(|first| side.members.iter().any(|id| id.get() == *first))
            }
        };
        is_ours && present == self.expected / 2 && others < self.needed
    }

    /// Whether `last_man_standing` lowers the expected votes. `votequorum_sync_init` starts its
    /// window if a node left and the number of remaining nodes reaches the old quorum.
    /// With a tie breaker, it also starts the window if at most that many remain and they include
    /// the lowest ID. The partition must be quorate when the window ends.
    fn will_be_lowered(&self, present: u64) -> bool {
        let Self { model, side, .. } = self;
        let stay = u64::try_from(side.members.len()).unwrap_or(u64::MAX);
        let before = model.needed_by(model.nodes.len());
        let left = side.members.len() < model.nodes.len();
        let lowest = model.nodes.first().is_some_and(|node| side.members.contains(&node.id));
        let is_half = stay <= before && model.tie_breaker.is_some() && lowest;
        (stay >= before && left || is_half) && self.is_met(present)
    }

    /// Sets the expected votes to the number of nodes, regardless of their votes.
    fn lowered(self) -> Self {
        let nodes = self.side.members.len();
        let expected = u64::try_from(nodes).unwrap_or(u64::MAX);
        let needed = needed_by(nodes, expected, self.model.two_node);
        Self { expected, needed, ..self }
    }
}
