//! The finalizer of a `PveHost`, and removals that have not finished.

use pvecm_crds::HOST_FINALIZER;

use super::freshness::{condition, form_ring, healthy, operator};
use super::quorum::text;
use super::*;
use crate::host_controller;

const N3: &str = "pvehosts/n3";
const PROD: &str = "pveclusters/prod";
const FOREIGN: &str = "example.net/backup";

fn n3() -> HostKey {
    HostKey::new("pve", "n3")
}

fn finalizers(server: &Shared) -> Vec<String> {
    object::<PveHost>(server, N3).unwrap().metadata.finalizers.unwrap_or_default()
}

/// Reconciles n3 now and after some seconds, and returns whether it still has the finalizer.
async fn is_kept_by(server: &Shared, context: Arc<Context>, seconds: u64) -> bool {
    host_controller::pass(n3(), context.clone()).await;
    tokio::time::advance(Duration::from_secs(seconds)).await;
    host_controller::pass(n3(), context).await;
    finalizers(server).iter().any(|name| name == HOST_FINALIZER)
}

async fn is_kept(server: &Shared, seconds: u64) -> bool {
    is_kept_by(server, operator(server, false), seconds).await
}

/// An operator that hears nothing from n3.
fn without_n3(server: &Shared) -> Arc<Context> {
    let context = operator(server, false);
    context.beats.forget(&n3());
    context
}

/// Writes the condition `Connected`, which would fail the conditional write of the same reconcile.
async fn settle(server: &Shared, context: Arc<Context>) {
    host_controller::pass(n3(), context).await;
    assert!(object::<Value>(server, N3).unwrap().to_string().contains("Connected"));
}

/// Three nodes with one authkey. n3 has the finalizer.
async fn managed() -> Shared {
    let server = healthy().await;
    for name in ["n1", "n2", "n3"] {
        set_key(&server, name, "old");
        edit(&server, &format!("pvehosts/{name}"), |host| {
            host["status"]["ha"] = json!({"state": "Absent"});
        });
    }
    settle(&server, operator(&server, false)).await;
    assert!(is_kept(&server, 0).await);
    server
}

fn set_key(server: &Shared, name: &str, key: &str) {
    edit(server, &format!("pvehosts/{name}"), |host| {
        host["status"]["authkey"] = json!({"fingerprint": &digest(key)[..16], "generation": 0});
    });
}

fn mark_deleted(server: &Shared, path: &str) {
    edit(server, path, |object| {
        object["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
    });
}

fn list_nodes(server: &Shared, count: u32) {
    let nodes: Vec<_> = (1..=count).map(|n| json!({"name": format!("n{n}")})).collect();
    edit(server, PROD, |cluster| cluster["spec"]["nodes"] = json!(nodes));
}

/// n1 and n2 have deleted n3 from the nodelist. n3 has stopped, and still has its files.
fn drop_from_nodelist(server: &Shared) {
    let text = text(2, "").replace("config_version: 3", "config_version: 4");
    let file = json!({"version": 4, "digest": digest(&text), "text": text});
    form_ring(server, "1.13", &[1, 2]);
    for member in ["pvehosts/n1", "pvehosts/n2"] {
        edit(server, member, |host| {
            let status = &mut host["status"];
            status["files"] = json!({"pmxcfs": file, "disk": file});
            status["running"] = json!({"configVersion": 4});
            status["linkFaults"] = json!([]);
            status["tombstones"] = json!([{"name": "n3", "nodeId": 3}]);
        });
    }
    edit(server, N3, |host| {
        for field in ["running", "membership", "quorum"] {
            host["status"][field] = Value::Null;
        }
    });
}

/// Lets the operator plan the removal of n3, and marks the stage with this action as released.
async fn release_removal_up_to(server: &Shared, action: &str) {
    list_nodes(server, 2);
    for _ in 0..3 {
        pass(server).await;
    }
    edit(server, "pvechanges/prod-42", |change| {
        let stages = change["spec"]["plan"]["stages"].as_array().unwrap();
        let has_action = |stage: &Value| stage["actions"].to_string().contains(action);
        let index = stages.iter().position(has_action).unwrap();
        change["status"]["releasedStage"] = json!(index + 1);
    });
}

fn end_removal(server: &Shared, outcome: &str) {
    edit(server, "pvechanges/prod-42", |change| change["status"]["outcome"] = json!(outcome));
}

async fn next_steps(context: &Context) -> Vec<String> {
    let seen = read(&ClusterKey::new("pve", "prod"), ReadFrom::Cache, context).await.unwrap();
    seen.state.removal_problems().into_iter().map(|problem| problem.next).collect()
}

#[tokio::test(start_paused = true)]
async fn only_a_managed_host_has_the_finalizer_and_other_finalizers_stay() {
    let server = managed().await;
    let context = operator(&server, false);
    host_controller::pass(n3(), context.clone()).await;
    server.lock().unwrap().writes.clear();
    assert!(is_kept_by(&server, context, 0).await);
    assert_eq!(server.lock().unwrap().writes, Vec::<String>::new());
    edit(&server, N3, |host| {
        host["metadata"]["finalizers"] = json!([FOREIGN, HOST_FINALIZER]);
        host["status"]["cluster"] = Value::Null;
    });
    assert!(!is_kept(&server, 0).await);
    assert_eq!(finalizers(&server), [FOREIGN]);
}

#[tokio::test(start_paused = true)]
async fn a_deleted_host_that_stays_in_the_spec_goes_after_half_a_minute() {
    let server = managed().await;
    mark_deleted(&server, N3);
    assert!(is_kept(&server, 29).await);
    assert!(!is_kept(&server, 30).await);
}

#[tokio::test(start_paused = true)]
async fn a_deleted_host_that_has_left_the_spec_stays_until_it_is_released() {
    let server = managed().await;
    mark_deleted(&server, N3);
    let with_old_spec = operator(&server, false);
    list_nodes(&server, 2);
    assert!(is_kept_by(&server, with_old_spec, 31).await, "the cache lacks the edit");
    assert!(is_kept(&server, 3600).await);
    drop_from_nodelist(&server);
    assert!(is_kept(&server, 3600).await, "it has not archived its files");
    edit(&server, N3, |host| host["status"]["cluster"] = Value::Null);
    assert!(!is_kept(&server, 0).await);
}

#[tokio::test(start_paused = true)]
async fn a_revert_lets_a_running_removal_finish() {
    let server = managed().await;
    release_removal_up_to(&server, "stopCorosync").await;
    mark_deleted(&server, N3);
    list_nodes(&server, 3);
    assert!(is_kept(&server, 31).await);
    end_removal(&server, "RolledBack");
    assert!(!is_kept(&server, 31).await);
}

#[tokio::test(start_paused = true)]
async fn a_cluster_that_is_deleted_or_replaced_keeps_no_host() {
    let deletions: [fn(&Shared); 3] = [
        |server| mark_deleted(server, PROD),
        |server| edit(server, PROD, |cluster| cluster["metadata"]["uid"] = json!("u-2")),
        |server| drop(server.lock().unwrap().objects.remove(&format!("{GROUP}/{PROD}"))),
    ];
    for delete in deletions {
        let server = managed().await;
        // The claim stays while this change runs.
        release_removal_up_to(&server, "stopCorosync").await;
        mark_deleted(&server, N3);
        delete(&server);
        assert!(!is_kept(&server, 0).await);
    }
}

#[tokio::test(start_paused = true)]
async fn a_removed_host_that_is_off_is_a_problem_and_stays_until_its_authkey_is_replaced() {
    let server = managed().await;
    list_nodes(&server, 2);
    mark_deleted(&server, N3);
    assert_eq!(next_steps(&without_n3(&server)).await, [""; 0], "it is still a member");
    drop_from_nodelist(&server);
    settle(&server, without_n3(&server)).await;
    assert!(is_kept_by(&server, without_n3(&server), 0).await);
    let steps = next_steps(&without_n3(&server)).await;
    assert!(matches!(&steps[..], [step] if step.contains("host dead n3")), "{steps:?}");

    for member in ["pvehosts/n1", "pvehosts/n2"] {
        edit(&server, member, |host| host["status"]["authkey"] = Value::Null);
    }
    assert!(is_kept_by(&server, without_n3(&server), 0).await, "the present key is unknown");

    set_key(&server, "n1", "new");
    set_key(&server, "n2", "new");
    assert_eq!(next_steps(&without_n3(&server)).await, [""; 0]);
    assert!(!is_kept_by(&server, without_n3(&server), 0).await);
}

#[tokio::test(start_paused = true)]
async fn a_running_removal_is_a_problem_only_if_its_host_is_off() {
    let server = managed().await;
    release_removal_up_to(&server, "leaveCluster").await;
    drop_from_nodelist(&server);
    assert_eq!(next_steps(&operator(&server, false)).await, [""; 0]);
    assert_eq!(next_steps(&without_n3(&server)).await.len(), 1);
}

/// An earlier operator, or an administrator who removes the finalizer, leaves this state.
async fn abandoned() -> Shared {
    let server = managed().await;
    release_removal_up_to(&server, "leaveCluster").await;
    drop_from_nodelist(&server);
    server.lock().unwrap().objects.remove(&format!("{GROUP}/{N3}"));
    end_removal(&server, "Superseded");
    server
}

#[tokio::test(start_paused = true)]
async fn a_removal_that_has_lost_its_pvehost_makes_the_cluster_unhealthy() {
    let server = Box::pin(abandoned()).await;
    for _ in 0..3 {
        pass(&server).await;
    }
    let context = operator(&server, false);
    reconcile(ClusterKey::new("pve", "prod"), context.clone()).await;
    tokio::time::advance(Duration::from_secs(6)).await;
    reconcile(ClusterKey::new("pve", "prod"), context).await;
    let status = object::<PveCluster>(&server, PROD).unwrap().status.unwrap();
    let problem = status.problems.iter().find(|it| it.code == "RemovalUnfinished");
    assert!(problem.is_some_and(|it| it.next.contains("Generation: 1")), "{:?}", status.problems);
    assert_eq!(condition(&status, "Healthy").0, "False");
}

#[tokio::test(start_paused = true)]
async fn that_problem_ends_with_a_new_authkey_or_with_proof_that_the_old_one_is_gone() {
    let cures: [fn(&Shared); 3] = [
        |server| end_removal(server, "Succeeded"),
        |server| server.lock().unwrap().put("pvehosts", host("n3")),
        |server| {
            let mut rotation: Value = object(server, "pvechanges/prod-42").unwrap();
            let mut stage = rotation["spec"]["plan"]["stages"][0].take();
            let exchange = json!({"exchangeAuthkey": {"generation": 1}});
            stage["actions"] = json!([{"host": "n1", "actions": [exchange]}]);
            rotation["metadata"]["name"] = json!("prod-43");
            rotation["spec"]["number"] = json!(43);
            rotation["spec"]["plan"]["stages"] = json!([stage]);
            rotation["status"] = json!({"releasedStage": 1, "outcome": "Succeeded"});
            server.lock().unwrap().put("pvechanges", rotation);
        },
    ];
    for cure in cures {
        let server = Box::pin(abandoned()).await;
        assert_eq!(next_steps(&operator(&server, false)).await.len(), 1);
        cure(&server);
        assert_eq!(next_steps(&operator(&server, false)).await, [""; 0]);
    }
}

/// Reconciles n3, and returns whether its `PveHost` owns its account.
async fn owns_account(server: &Shared, context: Arc<Context>) -> bool {
    host_controller::pass(n3(), context).await;
    let objects = &server.lock().unwrap().objects;
    let own = objects.iter().filter(|(path, _)| path.ends_with("/pvecm-host-n3"));
    let owners: Vec<_> = own.map(|(_, it)| &it["metadata"]["ownerReferences"]).collect();
    assert_eq!(owners, [owners[0]; 3]);
    owners[0][0]["name"] == "n3"
}

async fn remembering() -> Shared {
    let server = managed().await;
    edit(&server, N3, |host| {
        host["metadata"]["uid"] = json!("u-n3");
        host["status"]["memory"] = json!({"clusterName": "prod", "uid": "u-1", "revision": 1});
    });
    server
}

#[tokio::test(start_paused = true)]
async fn the_account_of_a_member_outlives_its_pvehost_and_its_pvecluster() {
    let server = remembering().await;
    assert!(!owns_account(&server, operator(&server, false)).await);
    server.lock().unwrap().objects.remove(&format!("{GROUP}/{PROD}"));
    edit(&server, N3, |host| host["status"]["cluster"] = Value::Null);
    let context = operator(&server, false);
    assert!(!owns_account(&server, context.clone()).await);
    let series = r#"host_without_cluster{namespace="pve",host="n3"} 1"#;
    assert!(context.metrics.render(true).unwrap().contains(series));
    edit(&server, N3, |host| host["status"] = json!({}));
    assert!(!owns_account(&server, operator(&server, false)).await, "it was created again");
}

#[tokio::test(start_paused = true)]
async fn the_account_ends_with_the_pvehost_of_a_node_that_has_left() {
    let ends: [fn(&mut Value); 2] = [
        |host| host["spec"]["absence"] = json!({"kind": "Dead", "because": "burnt"}),
        |host| (host["status"]["cluster"], host["status"]["files"]) = (Value::Null, json!({})),
    ];
    for end in ends {
        let server = remembering().await;
        edit(&server, N3, end);
        assert!(owns_account(&server, operator(&server, false)).await);
    }
    let server = remembering().await;
    list_nodes(&server, 2);
    edit(&server, PROD, |it| {
        it["status"]["nodes"] = json!([{"name": "n1", "nodeId": 1, "online": true}]);
    });
    assert!(!owns_account(&server, operator(&server, false)).await, "its removal still runs");
    assert!(owns_account(&server, without_n3(&server)).await, "it was removed while it was off");
}

#[tokio::test(start_paused = true)]
async fn a_cluster_that_is_dissolved_keeps_its_hosts_while_one_is_connected() {
    let server = managed().await;
    edit(&server, PROD, |cluster| cluster["spec"]["deletionPolicy"] = json!("Dissolve"));
    mark_deleted(&server, PROD);
    mark_deleted(&server, N3);
    assert!(is_kept(&server, 0).await);
    settle(&server, without_n3(&server)).await;
    let context = without_n3(&server);
    for name in ["n1", "n2"] {
        context.beats.forget(&HostKey::new("pve", name));
    }
    assert!(!is_kept_by(&server, context, 0).await);
}
