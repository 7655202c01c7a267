//! Every way in which a host learns how a stage ends: from the votes that corosync delivers, and
//! from the results that the operator relays through the API.

use super::vote::{Ballots, Role, Vote, blocks};

/// What the other hosts have decided.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Learned {
    Aborted,
    Committed,
    /// This host has to roll back.
    RollBack,
    /// The stage was rolled back before this host did anything.
    RolledBack,
    Failed,
}

/// What follows from the votes for a host without an outcome, however it has voted itself. `own` is
/// `None` while its checks run.
pub(crate) fn learn<Id: Copy + Eq>(
    ballots: &Ballots<Id>,
    role: Role,
    own: Option<Vote>,
    is_writing: bool,
) -> Option<Learned> {
    let is_against = own.is_some_and(Vote::is_against);
    let is_prepared = own == Some(Vote::Prepared);
    Some(match role {
        Role::Voter if ballots.never_begins() => Learned::Aborted,
        Role::Voter if ballots.is_committed() => Learned::Committed,
        Role::Voter if ballots.any(|vote| vote == Vote::Failed) && !is_writing => Learned::Failed,
        Role::Voter if ballots.rolls_back() && !is_against => Learned::RollBack,
        Role::Voter => return None,
        _ if is_prepared && ballots.never_begins() => Learned::Aborted,
        _ if is_prepared && ballots.rolls_back() => Learned::RolledBack,
        _ if is_prepared || is_against => return None,
        _ if ballots.is_committed() => Learned::Committed,
        _ if own.is_some() && (ballots.rolls_back() || ballots.never_begins()) => Learned::RollBack,
        _ => return None,
    })
}

/// Like [`learn`], for a host of a new cluster that has started. The commit needs all hosts, so one
/// rollback decides for all.
pub(crate) fn learn_in_formation<Id: Copy + Eq>(
    ballots: &Ballots<Id>,
    role: Role,
) -> Option<Learned> {
    if role != Role::Voter && ballots.is_committed() {
        return Some(Learned::Committed);
    }
    let is_against = |role| ballots.find(role, Vote::is_against).is_some();
    (is_against(Role::Voter) || is_against(Role::Joiner)).then_some(Learned::RollBack)
}

/// One host's state in a stage, as the API has it.
#[derive(Debug, Clone)]
pub struct Report<Id, Message> {
    /// The host's node, if it votes on the stage.
    pub voter: Option<Id>,
    /// Its rollback vote or its outcome.
    pub vote: Vote,
    /// Its reason.
    pub message: Message,
}

/// The votes to roll back in the order of their nodes, if they decide the stage.
pub fn deciding_votes<Id: Copy + Ord, M>(
    reports: &[Report<Id, M>],
    voters: usize,
) -> Vec<(Id, &M)> {
    let against = reports.iter().filter(|report| report.vote == Vote::RollingBack);
    let mut cast: Vec<_> = against.filter_map(|it| Some((it.voter?, &it.message))).collect();
    cast.sort_by_key(|(id, _)| *id);
    if blocks(cast.len(), voters) { cast } else { Vec::new() }
}

/// The reason why the stage can no longer be committed, for a host that corosync does not connect
/// to the voters. In a new cluster (`forms`), any host's rollback decides. `Failed` does not there,
/// because the operator also records it for a dead first node, which may have committed.
pub fn relayed_rollback<Id: Copy + Ord, M>(
    reports: &[Report<Id, M>],
    voters: usize,
    forms: bool,
) -> Option<&M> {
    let decides = |report: &&Report<Id, M>| match report.vote {
        Vote::RolledBack | Vote::Unwritten => forms || report.voter.is_some(),
        Vote::Failed => !forms && report.voter.is_some(),
        _ => false,
    };
    let by_votes = || deciding_votes(reports, voters).first().map(|(_, message)| *message);
    reports.iter().find(decides).map(|report| &report.message).or_else(by_votes)
}
