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
