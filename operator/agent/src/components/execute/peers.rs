//! What the other hosts say about a stage outside its votes: messages that come early or late, and
//! the results that the operator relays through the API for a host that corosync no longer connects
//! to the others. `pvecm_core::protocol` decides what follows.

use std::collections::VecDeque;

use pvecm_core::change::{StageKind, StageResult};
use pvecm_core::ids::{Digest, HostName, NodeId};
use pvecm_core::node::ledger::{Ledger, Pending};
use pvecm_core::protocol::{
    Attempt, Event, Message, Phase, Report, Vote, deciding_votes, relayed_rollback,
};
use pvecm_crds::change::{Action, HostProgress};
use pvecm_crds::host::MissedRollback;
use pvecm_crds::{PveChange, decode};

use super::group::say;
use super::select::{asked_by, change_number, newest};
use crate::components::env::Env;
use crate::host::ledger_file::{LedgerError, LedgerFile};

/// The result message of a stage on a host that was removed from the nodelist while the others
/// finished it.
const REMOVED_MEANWHILE: &str = "the cluster lists this host no more";
/// The result message of a stage that lacks the votes of dead hosts.
const OTHERS_ARE_DEAD: &str = "other hosts of the stage were declared dead";

/// How many messages are buffered for stages that this host has not started yet.
const KEPT_MESSAGES: usize = 256;

/// The latest messages about stages that this host has not started yet.
#[derive(Debug, Default)]
pub(super) struct EarlyMessages(VecDeque<Message>);

impl EarlyMessages {
    pub fn push(&mut self, message: Message) {
        if self.0.len() >= KEPT_MESSAGES {
            self.0.pop_front();
        }
        self.0.push_back(message);
    }

    /// Empties the buffer, and returns the messages about this attempt.
    pub fn take(&mut self, attempt: Attempt) -> Vec<Message> {
        let all = std::mem::take(&mut self.0);
        all.into_iter().filter(|message| message.attempt == attempt).collect()
    }
}

/// Parses a message. Trusts only corosync's sender ID, so that an agent cannot vote on a stage in
/// another's name.
pub(super) fn parse(from: NodeId, bytes: &[u8]) -> Option<Message> {
    serde_json::from_slice::<Message>(bytes).ok().filter(|message| message.from == from)
}

/// Accepts a newer change that has started without this host, if the sender may wait in an older
/// stage that this host never saw. This host can then answer that it will not start that stage.
pub(super) fn accept_newer_change(
    env: &Env,
    ledger_file: &mut LedgerFile,
    asked: &Message,
) -> Result<(), LedgerError> {
    let ledger = ledger_file.ledger();
    let older = asked.attempt.change;
    if !asked.may_be_alone() || ledger.pending.is_some() || ledger.highest > older {
        return Ok(());
    }
    let newest = env.api.host().and_then(|host| newest(host, env.api.changes()));
    let Some(change) =
        newest.filter(|it| change_number(it) > older && decode::check(&**it).is_ok())
    else {
        return Ok(());
    };
    let digest = change.spec.plan.digest();
    ledger_file.change(|ledger| ledger.accept(change_number(&change), digest, asked_by(&change)))
}

/// Returns whether the message is about an earlier stage, and replies with its outcome if the
/// sender asks for it.
pub(super) fn answer_late(env: &Env, ledger: &Ledger, asked: &Message) -> bool {
    let Some(answer) = ledger.answer_to(asked, &env.name, env.node_id()) else { return false };
    if !asked.phase.is_outcome() {
        say(&env.host, &Message { writable: env.state.writable, ..answer });
    }
    true
}

/// Returns what the API objects say about the unfinished stage. The plan's digest must match,
/// because a restored API server or a recreated cluster may reuse the change's number.
pub(crate) fn relayed_event(env: &Env, pending: &Pending, digest: Option<Digest>) -> Option<Event> {
    let newest = env.api.host().and_then(|host| newest(host, env.api.changes()));
    let in_change = || {
        env.api.numbered(pending.attempt.change, None).find_map(|change| {
            let event = outcome(change, pending, &env.name)?;
            (digest == Some(change.spec.plan.digest())).then_some(event)
        })
    };
    let in_claim = || rollback(env.api.cluster()?.missed_rollback.as_ref()?, pending, digest?);
    let removal = newest.and_then(|change| removal(&change, pending, &env.name));
    removal.or_else(in_change).or_else(in_claim)
}

/// Abandons the unfinished stage if a newer change removes one of its hosts as dead. A change can end
/// while hosts that are cut off stay in its stage. A rescue would free them, but none follows for dead hosts.
pub(super) fn removal_of_dead(env: &Env, pending: &Pending) -> Option<Event> {
    let change = &newest(env.api.host()?, env.api.changes())?;
    let is_in_stage = |id: i64| {
        let id = u32::try_from(id).ok().and_then(|id| NodeId::try_from(id).ok());
        id.is_some_and(|id| pending.stage.group.contains_key(&id))
    };
    let hosts = change.spec.plan.stages.iter().flat_map(|stage| &stage.actions);
    let removes_dead = hosts.flat_map(|host| &host.actions).any(|action| {
        matches!(action, Action::Bury(it) if it.keeps_key.is_some() && is_in_stage(it.node_id))
    });
    (removes_dead && change_number(change) > pending.attempt.change)
        .then(|| Event::GivenUp(OTHERS_ARE_DEAD.to_owned()))
}

/// Returns an event if the rollback is of the unfinished stage and decides it. That takes a member,
/// or any host of a new cluster.
fn rollback(missed: &MissedRollback, pending: &Pending, digest: Digest) -> Option<Event> {
    let MissedRollback { hosts, applied } = missed;
    let Pending { attempt, stage, .. } = pending;
    let is_this = u64::try_from(applied.change) == Ok(attempt.change.0)
        && u32::try_from(applied.stage) == Ok(attempt.stage)
        && applied.change_digest == digest.to_string();
    let has_rolled_back = |member: &HostName| hosts.iter().any(|host| host == member.as_str());
    let decides = stage.kind().forms() || stage.group.values().any(has_rolled_back);
    (is_this && decides).then(|| Event::Told(applied.message.clone()))
}

/// Abandons the unfinished stage if a newer change removes this host or makes it standalone. The
/// others have then dropped it from the nodelist and will never report the earlier stage's outcome
/// to it.
fn removal(change: &PveChange, pending: &Pending, me: &HostName) -> Option<Event> {
    let released = change.status.as_ref()?.released_stage;
    let stage = change.spec.plan.stages.get(usize::try_from(released).ok()?.checked_sub(1)?)?;
    let mut own = stage.actions.iter().filter(|actions| actions.host == me.as_str());
    let leaves =
        |action: &Action| matches!(action, Action::LeaveCluster {} | Action::Separate { .. });
    let is_removed = change_number(change) > pending.attempt.change
        && own.any(|actions| actions.actions.iter().any(leaves));
    is_removed.then(|| Event::GivenUp(REMOVED_MEANWHILE.to_owned()))
}

/// The rollback votes and the outcomes other than a commit that the hosts have reported.
fn reports<'a>(change: &'a PveChange, pending: &Pending) -> Vec<Report<NodeId, &'a HostProgress>> {
    let hosts = change.status.iter().flat_map(|status| &status.hosts);
    let of_stage = hosts.filter(|host| u32::try_from(host.stage) == Ok(pending.attempt.stage));
    let report = |host: &'a HostProgress| {
        let vote = match host.result {
            StageResult::RolledBack => Vote::RolledBack,
            StageResult::Refused => Vote::Unwritten,
            StageResult::Failed => Vote::Failed,
            other => other.is_rollback_vote(&host.message).then_some(Vote::RollingBack)?,
        };
        let voter = pending.stage.group.iter().find(|(_, name)| name.as_str() == host.host);
        Some(Report { voter: voter.map(|(id, _)| *id), vote, message: host })
    };
    of_stage.filter_map(report).collect()
}

/// Returns an event if the stage is rolled back, or if the operator has given up this host or the
/// first node of a new cluster.
fn outcome(change: &PveChange, pending: &Pending, me: &HostName) -> Option<Event> {
    let reports = reports(change, pending);
    let forms = pending.stage.kind().forms();
    let is_over = change.status.as_ref()?.outcome.is_some();
    let failed = reports.iter().filter(|report| report.vote == Vote::Failed);
    let own = failed.clone().find(|report| is_over && report.message.host == me.as_str());
    let first = failed.clone().find(|report| forms && report.voter.is_some());
    let given_up =
        |report: &Report<_, &HostProgress>| Event::GivenUp(report.message.message.clone());
    let told = relayed_rollback(&reports, pending.stage.group.len(), forms);
    own.map(given_up).or(told.map(|host| Event::Told(host.message.clone()))).or(first.map(given_up))
}

/// Returns the deciding votes that corosync cannot deliver, for a member that has voted to commit a
/// join. It cannot withdraw that vote, and would otherwise wait forever.
pub(crate) fn relayed_votes(env: &Env, pending: &Pending, digest: Option<Digest>) -> Vec<Event> {
    let has_voted = pending.record.as_ref().is_some_and(|record| record.phase == Phase::Sealed);
    if !has_voted || !matches!(pending.stage.kind(), StageKind::Join { .. }) {
        return Vec::new();
    }
    let changes = env.api.numbered(pending.attempt.change, None);
    let changes = changes.filter(|change| digest == Some(change.spec.plan.digest()));
    let reports: Vec<_> = changes.flat_map(|change| reports(change, pending)).collect();
    let votes = deciding_votes(&reports, pending.stage.group.len()).into_iter();
    let delivered = |(from, host): (NodeId, &&HostProgress)| {
        let phase = Phase::RollingBack { sentence: host.message.clone() };
        Event::Delivered(Message::bare(pending.attempt, from, phase))
    };
    votes.filter(|(from, _)| !env.agents.contains(from)).map(delivered).collect()
}

#[cfg(test)]
mod tests {
    use pvecm_core::ids::ChangeNumber;

    use super::*;

    #[test]
    fn ignores_a_message_with_a_forged_sender() {
        let node = |id: u32| NodeId::try_from(id).unwrap();
        let attempt = Attempt { change: ChangeNumber(1), stage: 1, attempt: 1 };
        let message = Message::bare(attempt, node(2), Phase::Going);
        let bytes = serde_json::to_vec(&message).unwrap();
        assert_eq!(parse(node(3), &bytes), None);
        assert_eq!(parse(node(2), &bytes), Some(message));
    }
}
