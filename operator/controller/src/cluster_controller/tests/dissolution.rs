//! Tests `deletionPolicy: Dissolve`.

use pvecm_crds::CLUSTER_FINALIZER;

use super::*;

fn dissolving() -> Shared {
    let server = world();
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["spec"]["deletionPolicy"] = json!("Dissolve");
    });
    server
}

fn deleted(server: &Shared) {
    edit(server, "pveclusters/prod", |cluster| {
        cluster["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
    });
}

fn held(server: &Shared) -> Vec<String> {
    let cluster: PveCluster = object(server, "pveclusters/prod").unwrap();
    cluster.metadata.finalizers.unwrap_or_default()
}

/// Without the finalizer, a deletion would finish before any host became standalone.
#[tokio::test]
async fn adds_the_finalizer_first_and_only_for_dissolve() {
    let server = dissolving();
    let writes = pass(&server).await;
    assert_eq!(writes[0], format!("PATCH {GROUP}/pveclusters/prod"));
    assert_eq!(held(&server), [CLUSTER_FINALIZER]);
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["spec"]["deletionPolicy"] = json!("Orphan");
    });
    pass(&server).await;
    assert!(held(&server).is_empty());
    let server = world();
    for _ in 0..3 {
        pass(&server).await;
    }
    assert!(held(&server).is_empty());
}

#[tokio::test]
async fn a_dissolving_cluster_releases_its_empty_hosts_and_is_then_deleted() {
    let server = dissolving();
    edit(&server, "pvehosts/n1", |host| {
        host["status"]["cluster"] = claim_of("u-1");
    });
    pass(&server).await;
    deleted(&server);
    let claim = format!("PATCH {GROUP}/pvehosts/n1/status");
    assert!(pass(&server).await.contains(&claim));
    assert_eq!(held(&server), [CLUSTER_FINALIZER], "the host stays claimed until that is written");
    edit(&server, "pvehosts/n1", |host| host["status"]["cluster"] = Value::Null);
    let host: PveHost = object(&server, "pvehosts/n1").unwrap();
    assert!(host.status.unwrap().cluster.is_none());
    assert_eq!(pass(&server).await, [format!("PATCH {GROUP}/pveclusters/prod")]);
    assert!(held(&server).is_empty());
}

/// The host has already removed its files, but its rollback has not ended.
#[tokio::test]
async fn a_host_that_still_works_on_a_stage_is_not_released() {
    let server = dissolving();
    edit(&server, "pvehosts/n1", |host| {
        host["status"]["cluster"] = claim_of("u-1");
        host["status"]["applied"] =
            json!({"change": 41, "changeDigest": "a".repeat(64), "stage": 2, "result": "Acting"});
    });
    pass(&server).await;
    deleted(&server);
    let claim = format!("PATCH {GROUP}/pvehosts/n1/status");
    assert!(!pass(&server).await.contains(&claim));
    edit(&server, "pvehosts/n1", |host| host["status"]["applied"]["result"] = json!("RolledBack"));
    assert!(pass(&server).await.contains(&claim));
}

/// An older cluster of that name was deleted with `Orphan`, and its nodes still use a QNetd host
/// (witness).
#[tokio::test]
async fn the_witness_entry_of_an_older_cluster_does_not_block_deletion() {
    let server = witness::voting();
    edit(&server, "pveclusters/prod", |o| {
        o["spec"]["deletionPolicy"] = json!("Dissolve");
        o["spec"]["quorum"] = Value::Null;
    });
    let older = witness::entry("prod", "u-0", &[]);
    witness::told_before(&server, std::slice::from_ref(&older));
    edit(&server, "pvehosts/w1", |host| {
        host["status"]["witness"]["voters"] =
            json!([{"clusterName": "prod", "addresses": ["10.0.0.7"]}]);
    });
    pass(&server).await;
    assert_eq!(held(&server), [CLUSTER_FINALIZER]);
    deleted(&server);
    edit(&server, "pvehosts/n1", |host| host["status"]["cluster"] = Value::Null);
    pass(&server).await;
    assert!(held(&server).is_empty());
    let w1: PveHost = object(&server, "pvehosts/w1").unwrap();
    assert_eq!(w1.status.unwrap().clusters, [older]);
}

/// With `deletionPolicy: Orphan` the cluster keeps running, even if the policy was `Dissolve`
/// before.
#[tokio::test]
async fn a_cluster_that_is_orphaned_goes_at_once() {
    let server = dissolving();
    pass(&server).await;
    edit(&server, "pvehosts/n1", |host| {
        host["status"]["cluster"] = claim_of("u-1");
    });
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["spec"]["deletionPolicy"] = json!("Orphan");
    });
    deleted(&server);
    pass(&server).await;
    assert!(held(&server).is_empty());
}
