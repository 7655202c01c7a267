//! The two votes of a stage: whether to start, and whether to commit.
//!
//! This file and `outcome.rs` have no text, no clock and no imports from the crate, because the
//! model checker in `operator/model` compiles them as they are.

/// A host's [`Phase`](super::Phase) without its details.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Vote {
    Prepared,
    GaveUp,
    Going,
    Holds,
    Sealed,
    RollingBack,
    Unwritten,
    Confirmed,
    RolledBack,
    Failed,
}

impl Vote {
    pub(crate) const fn is_outcome(self) -> bool {
        matches!(self, Self::Unwritten | Self::Confirmed | Self::RolledBack | Self::Failed)
    }

    /// Whether the host has voted to start, or is past that vote.
    pub(crate) const fn has_gone(self) -> bool {
        !matches!(self, Self::Prepared) && !self.has_aborted()
    }

    /// Whether the host has voted against starting.
    pub(crate) const fn has_aborted(self) -> bool {
        matches!(self, Self::GaveUp | Self::Unwritten)
    }

    /// Whether the host has voted to roll back, or is past that vote.
    pub(crate) const fn is_against(self) -> bool {
        matches!(self, Self::RollingBack | Self::RolledBack | Self::Failed)
    }
}

/// The part that a host plays in a stage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Role {
    /// A member whose agent votes on the stage.
    Voter,
    /// A host that starts corosync to join. It acts without waiting for the votes.
    Joiner,
    /// A member that restarts corosync once the others have voted to start.
    Restarter,
}

/// What one host has been heard to say.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Ballot<Id> {
    id: Id,
    role: Role,
    vote: Option<Vote>,
    was_prepared: bool,
    has_held: bool,
}

/// What a host has heard from all hosts of a stage, including itself.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Ballots<Id>(Vec<Ballot<Id>>);

/// What a host knows without any message. Timeouts are among these facts.
#[derive(Debug, Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct Local {
    pub is_quorate: bool,
    /// The stage's file is in place, so the vote to start was won.
    pub was_written: bool,
    /// The time to prepare has run out.
    pub is_late: bool,
    /// The stage has failed or timed out here.
    pub has_failed: bool,
}

/// A host's next vote.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cast {
    /// All hosts are prepared, so the writer casts the first vote on starting.
    First,
    Start,
    Abort,
    /// Abort, because another host does.
    AbortToo,
    Commit,
    RollBack,
    /// Roll back, because another host does.
    RollBackToo,
}

/// Whether these votes against a question decide it. A tie counts as no.
pub(crate) const fn blocks(against: usize, voters: usize) -> bool {
    2 * against >= voters
}

const fn carries(in_favour: usize, voters: usize) -> bool {
    2 * in_favour > voters
}

impl<Id: Copy + Eq> Ballots<Id> {
    pub fn new(hosts: impl IntoIterator<Item = (Id, Role)>) -> Self {
        let blank =
            |(id, role)| Ballot { id, role, vote: None, was_prepared: false, has_held: false };
        Self(hosts.into_iter().map(blank).collect())
    }

    pub fn record(&mut self, from: Id, vote: Vote) {
        for ballot in self.0.iter_mut().filter(|ballot| ballot.id == from) {
            ballot.vote = Some(vote);
            ballot.was_prepared |= vote == Vote::Prepared;
            ballot.has_held |= matches!(vote, Vote::Holds | Vote::Sealed | Vote::Confirmed);
        }
    }

    /// The first host in this role whose last vote matches.
    pub fn find(&self, role: Role, matches: impl Fn(Vote) -> bool) -> Option<Id> {
        self.0.iter().find(|it| it.role == role && it.vote.is_some_and(&matches)).map(|it| it.id)
    }

    /// Whether the last vote of any voter matches.
    pub fn any(&self, matches: impl Fn(Vote) -> bool) -> bool {
        self.find(Role::Voter, matches).is_some()
    }

    /// Applies a rule to the number of matching votes and the number of voters.
    fn count(&self, matches: fn(Vote) -> bool, rule: fn(usize, usize) -> bool) -> bool {
        let voters = self.0.iter().filter(|ballot| ballot.role == Role::Voter);
        rule(voters.clone().filter(|it| it.vote.is_some_and(matches)).count(), voters.count())
    }

    /// Whether the vote to start is won.
    pub fn begins(&self) -> bool {
        self.count(Vote::has_gone, carries)
    }

    pub fn all_voted_to_start(&self) -> bool {
        self.count(Vote::has_gone, |gone, voters| gone == voters)
    }

    /// Whether the stage is aborted before its start. One failed check is enough, because no host
    /// starts until all are prepared.
    pub fn never_begins(&self) -> bool {
        let refuses = |role| self.find(role, |vote| vote == Vote::Unwritten).is_some();
        self.count(|vote| vote == Vote::GaveUp, blocks)
            || refuses(Role::Voter)
            || refuses(Role::Restarter)
    }

    pub fn is_committed(&self) -> bool {
        self.count(|vote| vote == Vote::Sealed, carries) || self.any(|vote| vote == Vote::Confirmed)
    }

    /// Whether the rollback is decided.
    pub fn rolls_back(&self) -> bool {
        self.count(Vote::is_against, blocks)
            || self.any(|vote| matches!(vote, Vote::RolledBack | Vote::Failed))
    }

    pub fn all_know(&self) -> bool {
        self.0.iter().all(|ballot| ballot.vote.is_some_and(Vote::is_outcome))
    }

    /// The first member that is not known to be prepared.
    pub fn unprepared(&self) -> Option<Id> {
        self.0.iter().find(|it| it.role != Role::Joiner && !it.was_prepared).map(|it| it.id)
    }

    /// The first host that has never reported that its probes have passed.
    pub fn unheld(&self) -> Option<Id> {
        self.0.iter().find(|it| !it.has_held).map(|it| it.id)
    }

    /// The vote that a host casts next. Ask [`super::outcome::learn`] first.
    #[expect(clippy::match_same_arms, reason = "the order of the rules matters")]
    pub fn next(&self, role: Role, own: Vote, local: Local) -> Option<Cast> {
        let Local { is_quorate, was_written, is_late, has_failed } = local;
        Some(match (role, own) {
            (Role::Voter, Vote::Prepared) if was_written || self.any(Vote::has_gone) => Cast::Start,
            (Role::Voter, Vote::Prepared) if self.any(|vote| vote == Vote::GaveUp) => {
                Cast::AbortToo
            }
            (Role::Voter, Vote::Prepared) if is_late => Cast::Abort,
            (Role::Voter, Vote::Prepared) if self.unprepared().is_none() => Cast::First,
            (Role::Voter, Vote::GaveUp) if was_written || self.begins() => Cast::Start,
            (Role::Voter, Vote::Going | Vote::Holds) if self.any(Vote::is_against) => {
                Cast::RollBackToo
            }
            (Role::Voter, Vote::Going | Vote::Holds) if has_failed => Cast::RollBack,
            (Role::Voter, Vote::Holds) if is_quorate && self.unheld().is_none() => Cast::Commit,
            // It receives nothing while it is down, so it would miss an abort.
            (Role::Restarter, Vote::Prepared)
                if is_quorate && self.begins() && !self.any(Vote::is_against) =>
            {
                Cast::Start
            }
            // Its `Holds` may be the last one that the voters need, so it cannot withdraw that.
            (Role::Joiner | Role::Restarter, Vote::Going) if has_failed => Cast::RollBack,
            _ => return None,
        })
    }
}
