//! Results of other hosts that the operator relays.

use pvecm_core::protocol::Event;
use pvecm_crds::PveChange;

use super::*;
use crate::components::execute::peers::relayed_event;

const TEXT: &str = "totem {\n  config_version: 8\n}\n";
const CAUSE: &str = "n3 left the membership";

/// Change 7, with the members' results for its stage 3.
fn change(results: &Value) -> PveChange {
    serde_json::from_value(json!({
        "apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange", "metadata": {"name": "prod-7"},
        "spec": {"clusterRef": {"name": "prod", "uid": "1"}, "number": 7,
            "plan": {"generation": 1, "summary": "", "risk": "Live", "stages": []}},
        "status": {"releasedStage": 3, "hosts": results},
    }))
    .unwrap()
}

fn of_n2(stage: i32, result: &str) -> Value {
    json!([{"host": "n2", "stage": stage, "result": result, "message": CAUSE}])
}

/// The unfinished stage in which n3 joins. Its checks passed on n3, and its deadline is long
/// past.
fn pending(fake: &FakeHost) -> Pending {
    let stage = json!({
        "summary": "", "risk": "Live", "course": "Start", "group": {"1": "n1", "2": "n2"},
        "joining": {"3": "n3"}, "back": null, "actions": {}, "probes": [],
        "config": {"version": 8, "digest": Digest::of(TEXT.as_bytes()), "text": TEXT},
        "confirmTimeoutSecs": 30,
    });
    let phase = Phase::Holds;
    let remaining_ms = Some(0);
    let record = Record {
        phase,
        remaining_ms,
        writer: None,
        restored: false,
        stopped: false,
        postponed: false,
    };
    let attempt = Attempt { change: ChangeNumber(7), stage: 3, attempt: 1 };
    super::pending(fake, attempt, serde_json::from_value(stage).unwrap(), record)
}

/// Returns n3's phase in the stage after it has lost contact with the others and received this
/// PveChange.
fn phase_after(relayed: PveChange) -> Phase {
    phase_of("n3", Phase::Holds, relayed)
}

fn phase_of(name: &str, before: Phase, relayed: PveChange) -> Phase {
    let fake = FakeHost::member(TEXT);
    let expected = 3;
    let total = 1;
    let needed = 2;
    fake.world().votes = Some(Votes { expected, total, needed });
    let mut ledger_file = empty_ledger();
    let digest = change(&json!([])).spec.plan.digest();
    let mut unfinished = pending(&fake);
    unfinished.record.as_mut().unwrap().phase = before;
    ledger_file
        .change(|ledger| {
            ledger.highest = ChangeNumber(7);
            ledger.digest = Some(digest);
            ledger.pending = Some(unfinished);
        })
        .unwrap();
    let mut agent = agent_on(&fake, name, ledger_file);
    agent.observe().unwrap();
    agent.executor.resume(&agent.env, &mut agent.ledger_file).unwrap();
    fake.world().millis += 11_000;
    agent.on_timer().unwrap();
    agent.on_api(ApiUpdate::Changes(BTreeMap::from([("prod-7".to_owned(), Arc::new(relayed))])));
    agent.step().unwrap();
    let Ledger { pending, ended, .. } = agent.ledger_file.ledger().clone();
    pending.or(ended).and_then(|pending| pending.record).unwrap().phase
}

/// The event that a host in the unfinished stage derives from this PveChange.
fn event_for(name: &str, relayed: PveChange) -> Option<Event> {
    let fake = FakeHost::member(TEXT);
    let mut agent = agent_on(&fake, name, empty_ledger());
    let mut host = PveHost::new(name, PveHostSpec::default());
    let claim = json!({"cluster": {"name": "prod", "uid": "1"}});
    host.status = Some(serde_json::from_value(claim).unwrap());
    agent.on_api(ApiUpdate::Host(Box::new(host)));
    let digest = Some(relayed.spec.plan.digest());
    agent.on_api(ApiUpdate::Changes([("prod".to_owned(), Arc::new(relayed))].into()));
    relayed_event(&agent.env, &pending(&fake), digest)
}

#[test]
fn an_isolated_joiner_learns_of_the_rollback_from_the_change() {
    for result in ["RolledBack", "Refused", "Failed"] {
        let sentence = CAUSE.to_owned();
        assert_eq!(phase_after(change(&of_n2(3, result))), Phase::RollingBack { sentence });
    }
}

/// The API server was restored from a backup that predates the change.
#[test]
fn an_isolated_joiner_learns_of_the_rollback_from_its_claim() {
    let digest = Digest::of(b"plan");
    let event = |other: &str, change: i64, stage: i32, of_plan: Digest| {
        let fake = FakeHost::member(TEXT);
        let mut agent = agent_on(&fake, "n3", empty_ledger());
        let applied = json!({"change": change, "changeDigest": of_plan, "stage": stage,
            "result": "RolledBack", "message": CAUSE});
        let status = json!({"cluster": {"name": "prod", "uid": "1",
            "missedRollback": {"hosts": [other], "applied": applied}}});
        let mut host = PveHost::new("n3", PveHostSpec::default());
        host.status = Some(serde_json::from_value(status).unwrap());
        agent.on_api(ApiUpdate::Host(Box::new(host)));
        relayed_event(&agent.env, &pending(&fake), Some(digest))
    };
    assert_eq!(event("n2", 7, 3, digest), Some(Event::Told(CAUSE.to_owned())));
    assert_eq!(event("n4", 7, 3, digest), None, "no member has rolled back");
    assert_eq!(event("n2", 6, 3, digest), None, "another change");
    assert_eq!(event("n2", 7, 2, digest), None, "another stage");
    assert_eq!(event("n2", 7, 3, Digest::of(b"other")), None, "another plan");
}

/// n2 has rolled back alone and no longer lists n3, so it cannot join the ring of n1 and n3.
#[test]
fn the_deciding_vote_of_an_isolated_member_arrives_through_the_change() {
    for (name, before) in [("n1", Phase::Sealed), ("n3", Phase::Holds)] {
        let after = phase_of(name, before.clone(), change(&of_n2(3, "Acting")));
        assert_eq!(after.sentence(), CAUSE, "{name}: {after:?}");
        let undecided = change(&json!([{"host": "n2", "stage": 3, "result": "Acting"}]));
        assert_eq!(phase_of(name, before.clone(), undecided), before, "{name}");
    }
}

/// This applies only without quorum. A quorate host decides the stage's outcome together with
/// the other agents, which may be alive.
#[test]
fn a_host_marked_as_failed_stops_waiting_for_dead_nodes() {
    let relayed = |outcome: Value| {
        let mut relayed =
            change(&json!([{"host": "n1", "stage": 3, "result": "Failed", "message": CAUSE}]));
        relayed.status.as_mut().unwrap().outcome = serde_json::from_value(outcome).unwrap();
        event_for("n1", relayed)
    };
    assert_eq!(relayed(json!("Failed")), Some(Event::GivenUp(CAUSE.to_owned())));
    assert_eq!(relayed(Value::Null), Some(Event::Told(CAUSE.to_owned())), "its own result");
}

/// The host died during a stage, was removed, and has booted again. No member answers it.
#[test]
fn a_leaving_host_does_not_wait_for_an_earlier_stage() {
    let event = |number: i64, action: &str| {
        let mut next = change(&json!([]));
        next.spec.number = number;
        next.status.as_mut().unwrap().released_stage = 1;
        let stage = json!({
            "summary": "", "risk": "Live", "course": "Local", "confirmTimeoutSeconds": 5,
            "config": {"version": 9, "digest": Digest::of(b"").to_string(), "text": ""},
            "actions": [{"host": "n3", "actions": [{action: {}}]}],
        });
        next.spec.plan.stages = vec![serde_json::from_value(stage).unwrap()];
        event_for("n3", next)
    };
    assert!(matches!(event(8, "leaveCluster"), Some(Event::GivenUp(_))));
    assert_eq!(event(7, "leaveCluster"), None, "the very change");
    assert_eq!(event(8, "reload"), None);
}

/// Otherwise the joining host would roll back and leave a cluster that counts it as a member.
#[test]
fn a_joiner_ignores_results_of_other_stages_plans_and_non_members() {
    let mut own = of_n2(3, "RolledBack");
    own[0]["host"] = json!("n3");
    for relayed in [of_n2(2, "RolledBack"), of_n2(2, "Acting"), of_n2(3, "Confirmed"), own] {
        assert_eq!(phase_after(change(&relayed)), Phase::Holds, "{relayed}");
    }
    let mut rewritten = change(&of_n2(3, "RolledBack"));
    rewritten.spec.plan.generation = 2;
    assert_eq!(phase_after(rewritten), Phase::Holds);
    let mut older = change(&of_n2(3, "RolledBack"));
    older.spec.number = 6;
    assert_eq!(phase_after(older), Phase::Holds);
}
