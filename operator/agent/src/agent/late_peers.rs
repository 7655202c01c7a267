//! The part of the loop that answers members which were away when a stage ended. They stay in that stage until
//! somebody tells them its outcome, and take part in nothing else.

use pvecm_core::protocol::{Message, Phase};

use super::Agent;
use crate::stage::run::{GroupRun, say};

impl Agent {
    /// Takes up the last stage of the group again, as one that is over.
    pub(super) fn answer_late_peers(&mut self) {
        let ended = self.ledger_file.ledger().ended.clone();
        let _log = ended.as_ref().map(|ended| self.log_of(ended.attempt).entered());
        self.group_run = ended.and_then(|ended| GroupRun::over(ended, &self.name, self.jobs()));
    }

    /// Whether a message is about a stage of long ago. Whoever asks how it ended is told.
    pub(super) fn answers(&self, asked: &Message) -> bool {
        let mut kept = self.ledger_file.ledger().answers.iter();
        let known = kept.find(|answer| answer.attempt == asked.attempt).cloned();
        let Some(answer) = known.or_else(|| self.never_begun(asked)) else { return false };
        if !asked.phase.is_outcome() {
            say(&self.host, &Message { writable: self.observed.writable, ..answer });
        }
        true
    }

    /// The answer to a host that gave up on a stage which this one never saw and will not begin, since its ledger has a
    /// newer change: the API server was restored from a backup just after the release. Nothing was written, for that takes
    /// everybody; but the few who prepared cannot know it, and would wait for the votes of the others for ever.
    fn never_begun(&self, asked: &Message) -> Option<Message> {
        let (ledger, attempt) = (self.ledger_file.ledger(), asked.attempt);
        if !matches!(asked.phase, Phase::GaveUp { .. }) || ledger.may_have_forgotten(attempt) {
            return None;
        }
        let sentence = format!("{} never saw this stage, and there is a newer change", self.name);
        let answer = Message::bare(attempt, self.me()?, Phase::Unwritten { sentence });
        (ledger.highest > attempt.change).then_some(answer)
    }
}

#[cfg(test)]
mod tests {
    use pvecm_core::ids::ChangeNumber;
    use pvecm_core::protocol::Attempt;
    use serde_json::from_slice;

    use super::*;
    use crate::agent::links::tests::{TEXT, member, node};
    use crate::ledger::KEPT_ANSWERS;

    fn said(change: u64, phase: Phase) -> Message {
        let attempt = Attempt { change: ChangeNumber(change), stage: 1, attempt: 1 };
        Message::bare(attempt, node(2), phase)
    }

    /// What a member answers whose newest change is number 5, and that keeps so many answers about number 4.
    fn answer(asked: Message, kept: usize) -> Option<Phase> {
        let (fake, mut agent) = member(TEXT);
        agent.ledger_file.change(|ledger| ledger.highest = ChangeNumber(5)).unwrap();
        agent
            .ledger_file
            .change(|ledger| ledger.answers = vec![said(4, Phase::Confirmed); kept])
            .unwrap();
        agent.look().unwrap();
        agent.message(asked).unwrap();
        fake.world().sent.pop().map(|bytes| from_slice::<Message>(&bytes).unwrap().phase)
    }

    /// The outage: one host prepares for no stage any more, and every later change is undone.
    #[test]
    fn who_prepared_alone_is_told_that_nothing_was_written() {
        let gave_up = |change| said(change, Phase::GaveUp { sentence: String::new() });
        assert!(matches!(answer(gave_up(3), 1), Some(Phase::Unwritten { .. })));
        assert_eq!(answer(gave_up(5), 1), None, "this host may yet begin it");
        assert_eq!(answer(said(3, Phase::Going), 1), None, "it has begun");
        assert_eq!(answer(gave_up(3), KEPT_ANSWERS), None, "this host may have been in it");
    }
}
