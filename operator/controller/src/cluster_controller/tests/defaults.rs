//! What a spec does that names only its nodes and links.

use super::freshness::healthy;
use super::memory::outcome;
use super::quorum::text;
use super::*;

#[tokio::test]
async fn notifications_repairs_and_disarming_are_on() {
    let server = Box::pin(healthy()).await;
    edit(&server, "pvehosts/n1", |host| host["status"]["cluster"] = Value::Null);
    outcome(&server).await;
    let host: Value = object(&server, "pvehosts/n1").unwrap();
    assert_eq!(host["status"]["cluster"]["notifications"]["delaySeconds"], 30);
    let cluster: PveCluster = object(&server, "pveclusters/prod").unwrap();
    assert!(cluster.spec.plans_repairs());
    assert_eq!(json!(cluster.spec.rollout.high_availability), "Disarm");
}

#[tokio::test]
async fn a_leftover_of_the_previous_release_starts_no_change_and_a_later_one_is_reverted() {
    for (entry, is_reverted) in [(json!({}), false), (json!({"revertsByDefault": true}), true)] {
        let server = Box::pin(healthy()).await;
        let mut leftover = json!({"field": "spec.totem.tokenMillis", "before": "9000"});
        merge(&mut leftover, entry);
        edit(&server, "pveclusters/prod", |cluster| {
            cluster["status"]["changedSettings"] = json!([leftover]);
        });
        let (reason, message) = outcome(&server).await;
        assert_eq!(reason != "AsWanted", is_reverted, "{reason}: {message}");
    }
}

#[tokio::test]
async fn a_link_that_was_added_by_hand_is_removed_only_after_approval() {
    let server = Box::pin(healthy()).await;
    let mut text = text(3, "");
    for n in 1..=3 {
        let first = format!("ring0_addr: 10.0.0.{n}\n");
        text = text.replace(&first, &format!("{first}ring1_addr: 10.0.1.{n}\n"));
    }
    assert!(text.contains("ring1_addr"));
    let file = json!({"version": 3, "digest": digest(&text), "text": text});
    for n in 1..=3 {
        edit(&server, &format!("pvehosts/n{n}"), |host| {
            host["status"]["files"] = json!({"pmxcfs": file, "disk": file});
        });
    }
    let (reason, message) = outcome(&server).await;
    assert_eq!(reason, "WaitingForApproval", "{message}");
    assert!(message.contains("link 1 was not added through the spec"), "{message}");
}
