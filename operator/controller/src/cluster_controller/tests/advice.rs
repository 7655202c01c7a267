//! Follows the advice in the help texts of the reasons that only the controller raises.

use std::sync::atomic::{AtomicBool, Ordering};

use super::api_errors::delays_after_denials;
use super::claims::second;
use super::freshness::{
    change_with_invalid_digest, condition, form_ring, healthy, operator, reconciled, reconciled_by,
};
use super::quorum::text;
use super::*;

/// Reconciles once, and returns the reason of a condition.
async fn reason_of(server: &Shared, kind: &str) -> String {
    condition(&reconciled(server).await, kind).1.to_owned()
}

fn delete(server: &Shared, path: &str) {
    server.lock().unwrap().objects.remove(&format!("{GROUP}/{path}")).unwrap();
}

#[tokio::test]
async fn an_invalid_spec_is_applied_once_it_is_corrected() {
    let server = healthy().await;
    let set_links = |links: Value| {
        edit(&server, "pveclusters/prod", |cluster| cluster["spec"]["links"] = links);
    };
    let link = |number: u8| json!({"number": number, "network": "10.0.0.0/24"});
    set_links(json!([link(0), link(1)]));
    assert_eq!(reason_of(&server, "Ready").await, "InvalidSpec");
    set_links(json!([link(0)]));
    assert_eq!(reason_of(&server, "Ready").await, "AsWanted");
}

#[tokio::test]
async fn a_name_is_free_once_the_older_cluster_is_deleted() {
    let server = healthy().await;
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["metadata"]["creationTimestamp"] = json!("2026-01-03T00:00:00Z");
    });
    let spec = json!({"clusterName": "prod", "nodes": [{"name": "n9"}]});
    server.lock().unwrap().put("pveclusters", second("older", &spec));
    assert_eq!(reason_of(&server, "Ready").await, "NameTaken");
    delete(&server, "pveclusters/older");
    assert_eq!(reason_of(&server, "Ready").await, "AsWanted");
}

#[tokio::test]
async fn an_api_error_ends_with_the_first_retry_that_succeeds() {
    let server = healthy().await;
    delays_after_denials(&server, "forbidden").await;
    let status = object::<PveCluster>(&server, "pveclusters/prod").unwrap().status.unwrap();
    assert_eq!(condition(&status, "Ready").1, "ApiError");
    assert_eq!(reason_of(&server, "Ready").await, "AsWanted");
}

/// A clock that panics once stands in for the bug.
#[tokio::test]
async fn an_internal_error_changes_nothing_and_ends_with_the_bug() {
    let server = healthy().await;
    let mut context = Arc::into_inner(operator(&server, false)).unwrap();
    let has_panicked = AtomicBool::new(false);
    context.time = Box::new(move || {
        assert!(has_panicked.swap(true, Ordering::Relaxed), "a bug");
        jiff::Timestamp::now()
    });
    let status = reconciled_by(&server, Arc::new(context)).await;
    assert_eq!(condition(&status, "Stalled").1, "InternalError");
    let writes = server.lock().unwrap().writes.clone();
    assert!(
        writes.iter().all(|it| it.contains("pveclusters") || it.contains("events")),
        "{writes:?}"
    );
    assert_eq!(reason_of(&server, "Ready").await, "AsWanted");
}

#[tokio::test]
async fn an_unreadable_change_blocks_nothing_once_it_is_deleted() {
    let server = healthy().await;
    server.lock().unwrap().put("pvechanges", change_with_invalid_digest());
    let status = reconciled(&server).await;
    assert_eq!(condition(&status, "Ready").1, "ObjectUnreadable");
    assert_eq!(condition(&status, "Quorate").1, "Unknown");
    delete(&server, "pvechanges/prod-42");
    let status = reconciled(&server).await;
    assert_eq!(condition(&status, "Ready").1, "AsWanted");
    assert_eq!(condition(&status, "Quorate").1, "Quorate");
}

#[tokio::test]
async fn hosts_count_as_connected_once_they_are_enrolled_and_send_heartbeats() {
    let server = world();
    delete(&server, "pvehosts/n1");
    assert_eq!(reason_of(&server, "HostsConnected").await, "NeverSeen");
    server.lock().unwrap().put("pvehosts", host("n1"));
    assert_eq!(reason_of(&server, "HostsConnected").await, "HeartbeatFresh");

    let server = healthy().await;
    let status = reconciled_by(&server, without_n3(&server)).await;
    assert_eq!(condition(&status, "HostsConnected").1, "HeartbeatStale");
    assert_eq!(reason_of(&server, "HostsConnected").await, "HeartbeatFresh");
}

#[tokio::test]
async fn the_state_is_known_once_a_new_operator_has_heartbeats() {
    let server = world();
    let status = reconciled_by(&server, operator(&server, true)).await;
    assert_eq!(condition(&status, "HostsConnected").1, "Unknown");
    assert_eq!(reason_of(&server, "HostsConnected").await, "HeartbeatFresh");
}

#[tokio::test]
async fn a_cluster_is_ready_once_its_dead_node_is_removed_from_the_spec() {
    let server = healthy().await;
    let text = text(2, "");
    let file = json!({"version": 3, "digest": digest(&text), "text": text});
    form_ring(&server, "1.13", &[1, 2]);
    for name in ["n1", "n2"] {
        edit(&server, &format!("pvehosts/{name}"), |host| {
            host["status"]["files"] = json!({"pmxcfs": file, "disk": file});
            host["status"]["linkFaults"] = json!([]);
        });
    }
    edit(&server, "pvehosts/n3", |host| {
        host["spec"]["absence"] = json!({"kind": "Dead", "because": "unplugged"});
    });
    let ready = async || {
        let status = reconciled_by(&server, without_n3(&server)).await;
        condition(&status, "Ready").1.to_owned()
    };
    assert_eq!(ready().await, "NodeUnhealthy");
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["spec"]["nodes"] = json!([{"name": "n1"}, {"name": "n2"}]);
    });
    assert_eq!(ready().await, "AsWanted");
}

/// An operator that gets no heartbeat from n3.
fn without_n3(server: &Shared) -> Arc<Context> {
    let context = operator(server, false);
    context.beats.forget(&HostKey::new("pve", "n3"));
    context
}

#[tokio::test]
async fn a_split_brain_ends_when_one_partition_is_powered_off() {
    let server = healthy().await;
    form_ring(&server, "3.13", &[3]);
    form_ring(&server, "1.13", &[1, 2]);
    edit(&server, "pvehosts/n3", |host| host["status"]["quorum"]["quorate"] = json!(true));
    assert_eq!(reason_of(&server, "Quorate").await, "SplitBrain");
    let status = reconciled_by(&server, without_n3(&server)).await;
    assert_eq!(condition(&status, "Quorate").1, "Quorate");
    form_ring(&server, "1.17", &[1, 2, 3]);
    assert_eq!(reason_of(&server, "Ready").await, "AsWanted");
}
