//! The line in Proxmox VE's cluster log.

use super::*;

/// A list with one change, whose only stage is run by these nodes.
fn changes(group: &[u32], status: &Value) -> ApiUpdate {
    let members = group.iter().map(|id| json!({"nodeId": id, "host": format!("n{id}")}));
    let stage = json!({"summary": "", "risk": "Live", "course": "Write",
        "confirmTimeoutSeconds": 5,
        "group": members.collect::<Vec<_>>(),
        "actions": [{"host": "n1", "actions": [{"reload": {}}]}],
        "config": {"version": 1, "digest": Digest::of(b"").to_string(), "text": ""}});
    let change = json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange",
        "metadata": {"name": "prod-7"}, "status": status,
        "spec": {"clusterRef": {"name": "prod", "uid": "1"}, "number": 7,
            "plan": {"generation": 1, "summary": "add link 1", "risk": "Live",
                "stages": [stage]}}});
    let change = Arc::new(serde_json::from_value(change).unwrap());
    ApiUpdate::Changes([("prod-7".to_owned(), change)].into())
}

/// The lines that n1 writes while the change goes through these states.
fn logged(group: &[u32], states: &[&Value]) -> Vec<(bool, String)> {
    let (fake, mut agent) = member(TEXT);
    let host = json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
        "metadata": {"name": "n1"},
        "spec": {}, "status": {"cluster": {"name": "prod", "uid": "1"}}});
    agent.on_api(ApiUpdate::Host(serde_json::from_value(host).unwrap()));
    for status in states {
        agent.on_api(changes(group, status));
    }
    let log = fake.world().cluster_log.clone();
    log.into_iter().map(|entry| (entry.is_warning, entry.message)).collect()
}

#[test]
fn a_finished_change_is_logged_once_and_by_one_host() {
    let open = json!({"releasedStage": 1});
    let done = json!({"releasedStage": 1, "outcome": "Succeeded", "message": "done"});
    let line = [(false, "change prod-7 succeeded: add link 1".to_owned())];
    assert_eq!(logged(&[2, 1], &[&open, &open, &done, &done]), line);
    assert_eq!(logged(&[], &[&open, &done]), line, "a formation has no group");
    assert_eq!(logged(&[2, 3], &[&open, &done]), [], "n2 writes it");
    assert_eq!(logged(&[1, 2], &[&done, &done]), [], "it ended before the agent started");
}

#[test]
fn a_rollback_is_logged_with_its_cause_and_a_change_that_never_began_is_not_logged() {
    let waiting = json!({"releasedStage": 0});
    let rolled_back =
        json!({"releasedStage": 1, "outcome": "RolledBack", "message": "n2: timeout"});
    let line = (true, "change prod-7 was rolled back: add link 1 (n2: timeout)".to_owned());
    assert_eq!(logged(&[1, 2], &[&waiting, &rolled_back]), [line]);
    let superseded = json!({"releasedStage": 0, "outcome": "Superseded"});
    assert_eq!(logged(&[1, 2], &[&waiting, &superseded]), []);
}
