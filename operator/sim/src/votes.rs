//! Counts a stage's two votes, to start and to commit (`pvecm_core::protocol`). It counts the
//! voters' ledgers, never their state in memory.

use std::collections::BTreeMap;

use pvecm_core::protocol::Phase;

/// The votes of one attempt, by host index.
#[derive(Debug, Clone)]
pub struct Votes {
    voters: usize,
    /// Each host's first vote to start. `stay` has its first vote to commit.
    begin: BTreeMap<usize, bool>,
    stay: BTreeMap<usize, bool>,
    /// Whether a host rejected the stage without ever voting.
    refused: bool,
}

impl Votes {
    /// Creates an empty count.
    #[must_use]
    pub const fn new(voters: usize) -> Self {
        Self { voters, begin: BTreeMap::new(), stay: BTreeMap::new(), refused: false }
    }

    fn count(votes: &BTreeMap<usize, bool>, vote: bool) -> usize {
        votes.values().filter(|cast| **cast == vote).count()
    }

    /// Whether the vote to start is won.
    #[must_use]
    pub fn begins(&self) -> bool {
        2 * Self::count(&self.begin, true) > self.voters
    }

    /// Whether the stage is aborted.
    #[must_use]
    pub fn never_begins(&self) -> bool {
        self.refused || 2 * Self::count(&self.begin, false) >= self.voters
    }

    /// Whether the vote to commit is won.
    #[must_use]
    pub fn stays(&self) -> bool {
        2 * Self::count(&self.stay, true) > self.voters
    }

    /// Whether the vote to commit is lost, so that the stage is rolled back.
    #[must_use]
    pub fn rolls_back(&self) -> bool {
        2 * Self::count(&self.stay, false) >= self.voters
    }

    /// Records that a required non-voting host rejected the stage.
    pub fn refuse(&mut self) {
        self.refused = true;
    }

    /// Counts a voter's ledger record. Invariant: a vote does not change before the result is
    /// decided.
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
