//! A new PveCluster on an existing cluster takes over what the hosts remember.

use super::freshness::{condition, healthy, operator, reconciled};
use super::*;

/// A cluster without claims whose hosts remember an earlier PveCluster, and whose spec asks for a change.
async fn recreated(memories: [Value; 3]) -> Shared {
    let server = Box::pin(healthy()).await;
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["status"].take();
        cluster["spec"]["links"][0]["priority"] = json!(20);
        cluster["spec"]["rollout"] = json!({"removedSettings": "Revert"});
    });
    for (name, state) in ["n1", "n2", "n3"].into_iter().zip(memories) {
        let mut memory = json!({"clusterName": "prod", "uid": "u-0", "revision": 7});
        merge(&mut memory, state);
        edit(&server, &format!("pvehosts/{name}"), |host| {
            host["status"]["cluster"].take();
            host["status"]["memory"] = memory;
        });
    }
    server
}

fn on_all(memory: &Value) -> [Value; 3] {
    [memory.clone(), memory.clone(), memory.clone()]
}

/// The reason and the message of `Ready`, once the operator has nothing more to write.
pub(super) async fn outcome(server: &Shared) -> (String, String) {
    for _ in 0..5 {
        pass(server).await;
    }
    let status = reconciled(server).await;
    let (_, reason, message) = condition(&status, "Ready");
    (reason.to_owned(), message.to_owned())
}

fn given_to(server: &Shared, host: &str) -> Value {
    let mut host: Value = object(server, &format!("pvehosts/{host}")).unwrap();
    host["status"]["cluster"]["memory"].take()
}

#[tokio::test]
async fn the_first_change_after_a_hold_waits_and_says_why() {
    for (memory, why) in [
        (json!({"paused": true}), "the cluster was paused"),
        (json!({"maintenance": "n2"}), "n2 was in maintenance"),
        (json!({"pausedHosts": ["n3"]}), "n3 was paused"),
        (json!({"hold": "it was held before that"}), "it was held before that"),
        (json!({"changedSettings": [{"field": "spec.totem.tokenMillis"}]}), "tokenMillis` was"),
    ] {
        let server = recreated(on_all(&memory)).await;
        let (reason, message) = outcome(&server).await;
        assert_eq!(reason, "WaitingForApproval", "{memory}: {message}");
        assert!(message.contains(why), "{message}");
        let next = given_to(&server, "n1");
        assert!(next["uid"] == "u-1" && next["hold"].to_string().contains(why), "{next}");
    }
}

#[tokio::test]
async fn the_newest_memory_of_this_cluster_decides() {
    let paused = |revision: i64| json!({"paused": true, "revision": revision});
    let other = json!({"paused": true, "revision": 9, "clusterName": "other"});
    for (on_n3, starts) in [(paused(8), false), (paused(6), true), (other, true)] {
        let server = recreated([json!({}), json!({}), on_n3.clone()]).await;
        let (_, message) = outcome(&server).await;
        assert_eq!(first_change(&server).released_stage > 0, starts, "{on_n3}: {message}");
    }
}

#[tokio::test]
async fn no_memory_is_replaced_until_every_host_has_reported_its_own() {
    let server = recreated(on_all(&json!({}))).await;
    edit(&server, "pvehosts/n3", |host| host["status"] = json!({}));
    outcome(&server).await;
    assert_eq!([given_to(&server, "n1"), given_to(&server, "n3")], [Value::Null, Value::Null]);
}

#[tokio::test]
async fn a_pause_reaches_the_hosts_although_it_stops_all_other_writes() {
    let server = healthy().await;
    outcome(&server).await;
    let before = given_to(&server, "n2");
    edit(&server, "pveclusters/prod", |it| it["spec"]["rollout"] = json!({"paused": true}));
    outcome(&server).await;
    let after = given_to(&server, "n2");
    assert!(after["paused"] == true && after["revision"].as_i64() > before["revision"].as_i64());
    assert_eq!(pass(&server).await, [""; 0]);
}

#[tokio::test]
async fn an_inherited_pause_outlasts_an_approved_change_and_ends_with_resume() {
    let server = recreated(on_all(&json!({"paused": true}))).await;
    outcome(&server).await;
    edit(&server, "pvechanges/prod-42", |change| {
        change["spec"]["approved"] = json!(true);
        change["status"] = json!({"releasedStage": 1, "outcome": "Succeeded"});
    });
    outcome(&server).await;
    assert!(given_to(&server, "n1")["hold"].is_string());
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["metadata"]["annotations"] = json!({"pvecm.io/resumed": "true"});
    });
    let context = operator(&server, false);
    let seen = read(&ClusterKey::new("pve", "prod"), ReadFrom::Cache, &context).await.unwrap();
    assert_eq!(seen.state.inherited_hold, None);
}
