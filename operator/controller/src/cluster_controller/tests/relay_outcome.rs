//! Tests a joining host that cannot learn the outcome of its stage from the members.

use super::*;

/// A host's result in a change.
fn applied(server: &Shared, host: &str, plan: &str, result: &str) {
    edit(server, &format!("pvehosts/{host}"), |host| {
        host["status"]["cluster"] = claim_of("u-1");
        host["status"]["applied"] = json!({
            "change": 42, "changeDigest": plan, "stage": 1, "result": result,
            "message": "n1 left the membership",
        });
    });
}

/// n2 has rolled back the stage in which n1 joins, and n1 is still working on it. Also returns the
/// plan's digest.
pub(super) fn rolled_back(course: &str, result: &str) -> (Shared, String) {
    let server = world();
    server.lock().unwrap().put("pvehosts", host("n2"));
    let text = json!({"version": 8, "digest": digest(""), "text": ""});
    let plan = json!({"generation": 1, "summary": "n1 joins", "risk": "Live", "stages": [{
        "summary": "Start corosync and pmxcfs on n1", "risk": "Live", "course": course,
        "group": [{"nodeId": 2, "host": "n2"}], "joining": [{"nodeId": 1, "host": "n1"}],
        "config": text, "confirmTimeoutSeconds": 30,
    }]});
    server.lock().unwrap().put(
        "pvechanges",
        json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange",
               "metadata": {"name": "prod-42", "namespace": "pve", "resourceVersion": "9",
                            "finalizers": [CHANGE_FINALIZER]},
               "spec": {"clusterRef": {"name": "prod", "uid": "u-1"}, "number": 42, "plan": plan},
               "status": {"releasedStage": 1, "stage": "1/1"}}),
    );
    let digest = first(&server).spec.plan.digest().to_string();
    applied(&server, "n1", &digest, "Acting");
    applied(&server, "n2", &digest, result);
    (server, digest)
}

fn first(server: &Shared) -> PveChange {
    object(server, "pvechanges/prod-42").unwrap()
}

/// Otherwise the change would wait for n1, and n1 for members that no longer list it.
#[tokio::test]
async fn relays_a_rollback_to_the_joining_host_once() {
    for result in ["RolledBack", "Refused", "Failed"] {
        let (server, digest) = rolled_back("Start", result);
        let change = format!("PATCH {GROUP}/pvechanges/prod-42/status");
        assert!(pass(&server).await.contains(&change), "{result}");
        let status = first(&server).status.unwrap();
        assert_eq!((status.released_stage, status.outcome), (1, None));
        let n2 = status.hosts.iter().find(|host| host.host == "n2").unwrap();
        assert_eq!((n2.stage, n2.message.as_str()), (1, "n1 left the membership"));
        assert_eq!(pass(&server).await, Vec::<String>::new(), "{result}");

        applied(&server, "n1", &digest, "RolledBack");
        pass(&server).await;
        let ended = first(&server).outcome().unwrap();
        let failed = result == "Failed";
        assert_eq!(ended, if failed { Outcome::Failed } else { Outcome::RolledBack });
    }
}

/// An acting member with a message has voted to roll back.
#[tokio::test]
async fn relays_the_deciding_vote_of_a_member_once() {
    let (server, _) = rolled_back("Start", "Acting");
    let change = format!("PATCH {GROUP}/pvechanges/prod-42/status");
    assert!(pass(&server).await.contains(&change));
    let status = first(&server).status.unwrap();
    assert_eq!(status.rollback_vote("n2", 1), Some("n1 left the membership"));
    assert_eq!(pass(&server).await, Vec::<String>::new());
}

/// It is normal for a host to report later than the others. Only a joining host needs the operator
/// to relay results.
#[tokio::test]
async fn relays_nothing_without_a_rollback_or_to_a_member() {
    for (course, result) in
        [("Restart", "Acting"), ("Start", "Confirmed"), ("Restart", "RolledBack")]
    {
        let (server, _) = rolled_back(course, result);
        pass(&server).await;
        assert!(first(&server).status.unwrap().hosts.is_empty(), "{course} {result}");
    }
}

/// The result belongs to another change with the same number, because etcd was restored from a
/// backup.
#[tokio::test]
async fn does_not_relay_a_result_of_another_plan() {
    let (server, own) = rolled_back("Start", "RolledBack");
    applied(&server, "n1", &own, "RolledBack");
    applied(&server, "n2", &digest("another"), "RolledBack");
    pass(&server).await;
    let status = first(&server).status.unwrap();
    assert!(status.outcome.is_some());
    let names: Vec<_> = status.hosts.iter().map(|host| host.host.as_str()).collect();
    assert_eq!(names, ["n1"]);
}

/// The Leases of this test show 2026-01-01, which is not the operator's time.
#[tokio::test(start_paused = true)]
async fn the_release_of_a_join_has_a_deadline_by_the_clock_of_the_joining_host() {
    for (course, deadline) in [("Start", json!("2026-01-01T00:00:30Z")), ("Restart", Value::Null)] {
        let (server, _) = rolled_back(course, "Acting");
        edit(&server, "pvechanges/prod-42", |change| change["status"] = json!({}));
        let context = context(&server, Leadership::always());
        let seen = read(&ClusterKey::new("pve", "prod"), ReadFrom::Live, &context).await.unwrap();
        apply(Effect::Release(1), &seen, &context.access).await.unwrap();
        assert_eq!(json!(first(&server).status.unwrap().join_deadline), deadline, "{course}");
    }
}
