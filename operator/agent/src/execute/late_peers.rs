//! Answers members that were offline when a stage ended. They stay in that stage, and join no
//! other, until they learn its outcome.

use pvecm_core::protocol::{Message, Phase};

use crate::agent::Agent;
use crate::execute::group::{GroupRun, say};

impl Agent {
    /// Reloads the last stage that the members finished together, to report its outcome to members
    /// that missed it.
    pub(crate) fn answer_late_peers(&mut self) {
        let ended = self.ledger_file.ledger().ended.clone();
        let _log = ended.as_ref().map(|ended| self.log_of(ended.attempt).entered());
        self.group_run = ended.and_then(|ended| GroupRun::over(ended, &self.name, self.jobs()));
    }

    /// Returns whether the message is about an earlier stage, and replies with its outcome if the
    /// sender asks for it.
    pub(crate) fn answers(&self, asked: &Message) -> bool {
        let mut kept = self.ledger_file.ledger().answers.iter();
        let known = kept.find(|answer| answer.attempt == asked.attempt).cloned();
        let Some(answer) = known.or_else(|| self.never_begun(asked)) else { return false };
        if !asked.phase.is_outcome() {
            say(&self.host, &Message { writable: self.observed.writable, ..answer });
        }
        true
    }

    /// The answer to an agent that voted to abort a stage which this host never saw and will not
    /// start, because it has already accepted a newer change. This happens when the API server is
    /// restored from a backup just after the operator released the stage. Nothing was written,
    /// since that needs every agent's vote. The agents that prepared the stage cannot know that and
    /// would wait forever.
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
    use pvecm_core::node::ledger::KEPT_ANSWERS;
    use pvecm_core::protocol::Attempt;
    use serde_json::from_slice;

    use super::*;
    use crate::monitor::link_quality::tests::{TEXT, member, node};

    fn message_about(change: u64, phase: Phase) -> Message {
        let attempt = Attempt { change: ChangeNumber(change), stage: 1, attempt: 1 };
        Message::bare(attempt, node(2), phase)
    }

    /// Returns the answer of a member whose newest change is 5 and that has stored `kept` outcomes
    /// of change 4.
    fn answer(asked: Message, kept: usize) -> Option<Phase> {
        let (fake, mut agent) = member(TEXT);
        agent.ledger_file.change(|ledger| ledger.highest = ChangeNumber(5)).unwrap();
        agent
            .ledger_file
            .change(|ledger| ledger.answers = vec![message_about(4, Phase::Confirmed); kept])
            .unwrap();
        agent.look().unwrap();
        agent.message(asked).unwrap();
        fake.world().sent.pop().map(|bytes| from_slice::<Message>(&bytes).unwrap().phase)
    }

    /// Without an answer, the asking host prepares no further stage, and every later change is
    /// rolled back.
    #[test]
    fn a_host_that_prepared_alone_learns_that_nothing_was_written() {
        let gave_up = |change| message_about(change, Phase::GaveUp { sentence: String::new() });
        assert!(matches!(answer(gave_up(3), 1), Some(Phase::Unwritten { .. })));
        assert_eq!(answer(gave_up(5), 1), None, "this host may yet begin it");
        assert_eq!(answer(message_about(3, Phase::Going), 1), None, "it has begun");
        assert_eq!(answer(gave_up(3), KEPT_ANSWERS), None, "this host may have been in it");
    }
}
