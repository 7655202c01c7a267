//! Counts the agents' two votes on a stage, to start it and to commit it (`pvecm_core::protocol`).
//! These are not corosync's quorum votes. They are read from the agents' state files (ledgers),
//! never from their state in memory.

use std::collections::BTreeMap;

use pvecm_core::protocol::Phase;

/// The agents' votes in one attempt at a stage, by host index.
#[derive(Debug, Clone)]
pub struct Votes {
    voters: usize,
    /// Each agent's first vote on starting the stage. `stay` has its first vote on committing it.
    begin: BTreeMap<usize, bool>,
    stay: BTreeMap<usize, bool>,
    /// Whether an agent rejected the stage without voting on it.
    refused: bool,
}

impl Votes {
    /// Creates an empty count.
    pub const fn new(voters: usize) -> Self {
        Self { voters, begin: BTreeMap::new(), stay: BTreeMap::new(), refused: false }
    }

    fn count(votes: &BTreeMap<usize, bool>, vote: bool) -> usize {
        votes.values().filter(|cast| **cast == vote).count()
    }

    /// Whether the agents have agreed to start the stage.
    pub fn begins(&self) -> bool {
        2 * Self::count(&self.begin, true) > self.voters
    }

    /// Whether the stage is aborted.
    pub fn never_begins(&self) -> bool {
        self.refused || 2 * Self::count(&self.begin, false) >= self.voters
    }

    /// Whether the agents have agreed to commit the stage.
    pub fn stays(&self) -> bool {
        2 * Self::count(&self.stay, true) > self.voters
    }

    /// Whether the agents have decided against committing the stage, so that it is rolled back.
    pub fn rolls_back(&self) -> bool {
        2 * Self::count(&self.stay, false) >= self.voters
    }

    /// Records a rejection by a host that the stage needs but that has no vote on it.
    pub fn refuse(&mut self) {
        self.refused = true;
    }

    /// Counts the votes in an agent's state file. Invariant: an agent does not change its vote
    /// before the result is decided.
    pub fn cast(
        &mut self,
        at: usize,
        before: Option<&Phase>,
        now: &Phase,
    ) -> Result<(), &'static str> {
        if before.is_some_and(|before| before.is_outcome() && before != now) {
            return Err("an outcome was replaced");
        }
        match now {
            Phase::Prepared { .. } => {}
            Phase::GaveUp { .. } => self.vote_begin(at, false)?,
            Phase::Going | Phase::Holds => self.vote_begin(at, true)?,
            Phase::Sealed => self.vote_stay(at, true)?,
            Phase::RollingBack { .. } => self.vote_stay(at, false)?,
            Phase::Unwritten { .. } => {
                self.refused |= !self.begin.contains_key(&at) && before.is_none();
                require(self.never_begins(), "aborted before the vote was decided")?;
            }
            Phase::Confirmed => require(self.stays(), "confirmed before the vote was decided")?,
            Phase::RolledBack { .. } => {
                require(self.rolls_back(), "rolled back before the vote was decided")?;
            }
            Phase::Failed { .. } => {
                require(!self.stays(), "failed although the vote to commit was won")?;
            }
        }
        let both = (self.begins() && self.never_begins()) || (self.stays() && self.rolls_back());
        require(!both, "a vote is both won and lost")
    }

    fn vote_begin(&mut self, at: usize, vote: bool) -> Result<(), &'static str> {
        let first = *self.begin.entry(at).or_insert(vote);
        let over = if vote { self.begins() } else { self.never_begins() };
        require(first == vote || over, "a vote to start changed before the result was decided")
    }

    fn vote_stay(&mut self, at: usize, vote: bool) -> Result<(), &'static str> {
        let first = *self.stay.entry(at).or_insert(vote);
        let over = if vote { self.stays() } else { self.rolls_back() };
        require(first == vote || over, "a vote to commit changed before the result was decided")
    }
}

fn require(condition: bool, why: &'static str) -> Result<(), &'static str> {
    if condition { Ok(()) } else { Err(why) }
}
