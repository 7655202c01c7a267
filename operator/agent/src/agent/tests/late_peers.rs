//! Answering members that were offline when a stage ended.

use pvecm_core::node::ledger::{AskedBy, KEPT_ANSWERS, StageStart};
use pvecm_core::protocol::Message;
use serde_json::from_slice;

use super::*;

fn message_about(change: u64, phase: Phase) -> Message {
    let attempt = Attempt { change: ChangeNumber(change), stage: 1, attempt: 1 };
    Message::bare(attempt, node(2), phase)
}

/// Returns the answer of a member whose newest change is 5 and that has stored `kept` outcomes
/// of change 4.
fn answer(asked: &Message, kept: usize) -> Option<Phase> {
    let (fake, mut agent) = member(TEXT);
    agent.ledger_file.change(|ledger| ledger.highest = ChangeNumber(5)).unwrap();
    agent
        .ledger_file
        .change(|ledger| ledger.answers = vec![message_about(4, Phase::Confirmed); kept])
        .unwrap();
    agent.observe().unwrap();
    agent
        .on_corosync(CorosyncEvent::Message {
            from: asked.from,
            bytes: serde_json::to_vec(asked).unwrap(),
        })
        .unwrap();
    fake.world().sent.pop().map(|bytes| from_slice::<Message>(&bytes).unwrap().phase)
}

/// Without an answer, the asking host prepares no further stage, and every later change is
/// rolled back.
#[test]
fn a_host_that_prepared_alone_learns_that_nothing_was_written() {
    let gave_up = |change| message_about(change, Phase::GaveUp { sentence: String::new() });
    assert!(matches!(answer(&gave_up(3), 1), Some(Phase::Unwritten { .. })));
    assert_eq!(answer(&gave_up(5), 1), None, "this host may yet begin it");
    let joining = message_about(3, Phase::Going);
    assert!(matches!(answer(&joining, 1), Some(Phase::Unwritten { .. })));
    let begun = Message { writer: Some(node(1)), ..joining };
    assert_eq!(answer(&begun, 1), None, "the members have begun it");
    assert_eq!(answer(&gave_up(3), KEPT_ANSWERS), None, "this host may have been in it");
}

/// By the time an offline host returns, the other agents may have restarted and run further stages.
#[test]
fn a_restarted_agent_answers_a_late_peer() {
    assert_answers_late_peer(|_ledger| ());
    assert_answers_late_peer(|ledger| {
        let pending = ledger.ended.clone().unwrap();
        let digest = Digest::of(b"");
        let cluster_uid = String::new();
        let asked_by = AskedBy { cluster_uid, generation: 1 };
        let next =
            StageStart { pending, digest, asked_by, disarmed: false, all_know_last_outcome: false };
        ledger.begin_stage(&"n1".parse().unwrap(), next);
        assert!(ledger.ended.is_none());
        ledger.pending = None;
    });
}

fn assert_answers_late_peer(meanwhile: impl FnOnce(&mut Ledger)) {
    let attempt = Attempt { change: ChangeNumber(1), stage: 1, attempt: 1 };
    let phase = Phase::RolledBack { sentence: "late".to_owned() };
    let remaining_ms = Some(0);
    let record = Record {
        phase,
        remaining_ms,
        writer: None,
        restored: false,
        stopped: false,
        postponed: false,
    };
    let fake = FakeHost::member("totem {\n}\n");
    let store = Arc::new(MemoryStore::default());
    let stage = serde_json::from_value(json!({
        "summary": "", "risk": "Live", "course": "Write", "group": {"1": "n1", "2": "n2"},
        "joining": {}, "config": {"version": 2, "digest": Digest::of(b""), "text": ""},
        "back": null, "actions": {}, "probes": [], "confirmTimeoutSecs": 30,
    }));
    let pending = pending(&fake, attempt, stage.unwrap(), record);
    let mut before = LedgerFile::open(store.clone()).unwrap();
    before
        .change(|ledger| {
            ledger.ended = Some(pending);
            meanwhile(ledger);
        })
        .unwrap();

    let ledger_file = LedgerFile::open(store).unwrap();
    let mut agent = agent_on(&fake, "n1", ledger_file);
    agent.observe().unwrap();
    agent.executor.resume(&agent.env, &mut agent.ledger_file).unwrap();
    assert!(!agent.executor.is_busy());
    let from = node(2);
    let asks = Message::bare(attempt, from, Phase::Going);
    let bytes = serde_json::to_vec(&asks).unwrap();
    agent.on_corosync(CorosyncEvent::Message { from, bytes }).unwrap();
    let sent_messages: Vec<Message> =
        fake.world().sent.iter().map(|bytes| from_slice(bytes).unwrap()).collect();
    let answers = |sent_messages: &Message| {
        matches!(sent_messages.phase, Phase::RolledBack { .. }) && sent_messages.from == node(1)
    };
    assert!(sent_messages.last().is_some_and(answers), "{sent_messages:?}");
}
