//! The work that an agent leaves out while it expects the next stage.

use pvecm_core::health::Code;
use pvecm_core::health::host::DiskSpace;

use super::*;

/// A member that has just left this stage of a change with two.
fn after_stage(released: u32) -> (FakeHost, Agent) {
    let (fake, mut agent) = member(TEXT);
    let status = json!({"cluster": {"name": "prod", "uid": "own"}});
    edit_host(&mut agent, |host| host.status = serde_json::from_value(status).unwrap());
    let stage = json!({"summary": "", "risk": "Live", "course": "Write",
        "confirmTimeoutSeconds": 5, "group": [], "actions": [],
        "config": {"version": 1, "digest": Digest::of(b"").to_string(), "text": ""}});
    let change = serde_json::from_value(json!({
        "apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange", "metadata": {"name": "prod-3"},
        "spec": {"clusterRef": {"name": "prod", "uid": "own"}, "number": 3,
            "plan": {"generation": 1, "summary": "", "risk": "Live", "stages": [stage, stage]}},
        "status": {"releasedStage": released},
    }));
    agent.on_api(ApiUpdate::Changes([("prod-3".to_owned(), Arc::new(change.unwrap()))].into()));
    agent.observe().unwrap();
    agent.monitors.check_health(&agent.env, agent.ledger_file.ledger(), true);
    (fake, agent)
}

#[tokio::test(start_paused = true)]
async fn the_host_is_inspected_after_the_last_stage_and_in_a_change_that_stalls() {
    for (released, secs, is_inspected) in [(1, 5, false), (1, 15, true), (2, 5, true)] {
        let (fake, mut agent) = after_stage(released);
        fake.world().health.disk = Some(DiskSpace { size: 1 << 30, free: 0 });
        for _ in 0..secs {
            tokio::time::advance(Duration::from_secs(1)).await;
            agent.monitors.check_health(&agent.env, agent.ledger_file.ledger(), false);
        }
        let findings = agent.monitors.findings(&agent.env, agent.ledger_file.ledger());
        let is_found = findings.iter().any(|it| it.code == Code::DiskFull);
        assert_eq!(is_found, is_inspected, "{secs} s after stage {released}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_message_causes_an_observation_only_outside_a_change() {
    let message = || CorosyncEvent::Message { from: node(2), bytes: b"{}".to_vec() };
    let (_fake, mut agent) = after_stage(1);
    let (_sender, mut more) = mpsc::unbounded_channel();
    assert!(!agent.on_events(message(), &mut more).await.unwrap());
    assert!(agent.on_events(CorosyncEvent::Changed, &mut more).await.unwrap());
    agent.on_api(ApiUpdate::Changes(BTreeMap::new()));
    assert!(agent.on_events(message(), &mut more).await.unwrap());
}
