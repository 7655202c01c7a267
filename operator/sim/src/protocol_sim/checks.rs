//! The invariants of the protocol by which agents agree on a stage. They are checked at every step
//! against the agents' state files (ledgers), not against their state in memory.

use std::collections::BTreeMap;

use super::storage::{File, Text};
use super::world::{id, kind};
use pvecm_core::ids::NodeId;
use pvecm_core::protocol::{Message, Outcome, Phase, Record};

use crate::invariants::votes::Votes;

const fn voted_to_start(phase: &Phase) -> bool {
    !matches!(phase, Phase::Prepared { .. } | Phase::GaveUp { .. } | Phase::Unwritten { .. })
}

/// The history that the invariants need, and the first violation.
#[derive(Debug)]
pub(super) struct Checks {
    voters: usize,
    /// Whether the one host without a vote on the stage is a member that restarts corosync, and
    /// that all other agents wait for.
    restarts: bool,
    pub(super) broken: Option<String>,
    pub(super) outcomes: BTreeMap<NodeId, Outcome>,
    votes: Votes,
    writer: Option<usize>,
    numbers: BTreeMap<u64, Text>,
}

impl Checks {
    pub(super) fn new(voters: usize, restarts: bool) -> Self {
        Self {
            voters,
            restarts,
            broken: None,
            outcomes: BTreeMap::new(),
            votes: Votes::new(voters),
            writer: None,
            numbers: BTreeMap::new(),
        }
    }

    pub(super) fn fail(&mut self, why: String) {
        self.broken.get_or_insert(why);
    }

    fn require(&mut self, holds: bool, why: &str) {
        if !holds {
            self.fail(why.to_owned());
        }
    }

    /// Checks a new ledger record.
    pub(super) fn persisted(&mut self, at: usize, before: Option<&Record>, now: &Record) {
        let before = before.map(|record| &record.phase);
        if at < self.voters {
            if let Err(why) = self.votes.cast(at, before, &now.phase) {
                self.fail(why.to_owned());
            }
        } else if self.restarts && before.is_none() && matches!(now.phase, Phase::Unwritten { .. })
        {
            self.votes.refuse();
        } else if matches!((before, &now.phase), (Some(Phase::Holds), Phase::RollingBack { .. })) {
            let over = self.votes.rolls_back() || self.votes.never_begins();
            self.require(over, "a verified host rolls back, but the voters may still commit");
        }
    }

    /// Invariant: an agent sends its peers only state that it has already saved to disk.
    pub(super) fn sent(&mut self, at: usize, ledger: Option<&Record>, message: &Message) {
        let known = ledger.is_some_and(|record| {
            record.phase == message.phase && record.writer.or(message.writer) == message.writer
        });
        self.require(known && message.from == id(at), "a message was sent before it was persisted");
    }

    pub(super) fn writes(&mut self, at: usize) {
        let writer = *self.writer.get_or_insert(at);
        self.require(writer == at, "two writers");
        self.require(
            self.votes.begins(),
            "the configuration was written before the vote to start was won",
        );
        self.require(
            !self.votes.never_begins(),
            "the configuration was written after the stage was aborted",
        );
    }

    /// Invariant: no corosync stops before all agents have agreed to start the stage.
    pub(super) fn stops<'a>(&mut self, ledgers: impl Iterator<Item = Option<&'a Record>>) {
        let agreed =
            ledgers.into_iter().all(|ledger| ledger.is_some_and(|l| voted_to_start(&l.phase)));
        self.require(
            agreed && self.votes.begins(),
            "corosync stopped before all hosts had voted to start",
        );
    }

    pub(super) fn writes_back(&mut self) {
        let failed = self.outcomes.values().any(|outcome| kind(outcome) == "failed");
        self.require(
            self.votes.rolls_back() || failed,
            "the rollback configuration was written before the vote was decided",
        );
        self.require(
            !self.votes.stays(),
            "the rollback configuration was written after the vote to commit was won",
        );
    }

    /// Invariant: each `config_version` belongs to one configuration. Otherwise hosts could not
    /// detect that their files differ.
    pub(super) fn landed(&mut self, file: File) {
        let text = *self.numbers.entry(file.version).or_insert(file.text);
        self.require(text == file.text, "two configurations have the same version");
    }

    pub(super) fn done(&mut self, at: usize, outcome: Outcome) {
        let is = kind(&outcome);
        if let Some(before) = self.outcomes.insert(id(at), outcome) {
            self.require(kind(&before) == is, "an outcome changed");
        }
        let confirmed = self.outcomes.values().any(|o| kind(o) == "confirmed");
        let against = self.outcomes.values().any(|o| kind(o) != "confirmed");
        self.require(!(confirmed && against), "the stage is confirmed on only some hosts");
    }
}
