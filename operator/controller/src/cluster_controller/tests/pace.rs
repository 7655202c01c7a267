//! Tests that status writes stay out of the way of a running change.

use super::relay_outcome::rolled_back;
use super::*;
use crate::queue::IMMINENT;

#[tokio::test(start_paused = true)]
async fn the_status_waits_briefly_for_the_last_host_of_a_stage() {
    let status = format!("PATCH {GROUP}/pveclusters/prod/status");
    let (server, _) = rolled_back("Start", "Confirmed");
    let context = context(&server, Leadership::always());
    let key = ClusterKey::new("pve", "prod");
    assert_eq!(reconcile(key.clone(), context.clone()).await, Some(IMMINENT));
    assert!(!server.lock().unwrap().writes.contains(&status));

    tokio::time::advance(IMMINENT).await;
    assert!(reconcile(key, context).await > Some(IMMINENT));
    assert!(server.lock().unwrap().writes.contains(&status), "the other host is late");

    let (server, _) = rolled_back("Start", "Acting");
    assert!(pass(&server).await.contains(&status), "no host has confirmed the stage");
}

/// Lets n1 report something that changes the status, and returns the writes of the next reconcile.
async fn writes_after(report: impl FnOnce(&mut Value)) -> Vec<String> {
    let server = world();
    pass(&server).await;
    edit(&server, "pveclusters/prod", |cluster| cluster["status"]["nodesReady"] = json!("9/9"));
    edit(&server, "pvehosts/n1", |host| report(&mut host["status"]));
    pass(&server).await.into_iter().filter(|write| write.ends_with("/status")).collect()
}

#[tokio::test]
async fn the_status_waits_for_a_claim_unless_only_its_digest_is_new() {
    let status = format!("PATCH {GROUP}/pveclusters/prod/status");
    let claim = format!("PATCH {GROUP}/pvehosts/n1/status");
    let digest = json!("a".repeat(64));
    let new_key = writes_after(|host| host["rootKeyDigest"] = digest.clone()).await;
    assert_eq!(new_key, [claim.clone(), status.clone()]);

    let old_digest = writes_after(|host| {
        host["cluster"]["configDigest"] = digest.clone();
        host["files"] = json!({"pmxcfs": {"version": 3, "digest": digest}});
    });
    assert_eq!(old_digest.await, [status, claim]);
}
