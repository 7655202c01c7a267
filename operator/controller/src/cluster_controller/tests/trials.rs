//! A change is done when the nodes have tried each other.

use pvecm_core::reason::Cause;

use super::quorum::running;
use super::*;

/// The reason of `Ready` after change 42, if n1 has tried n2 after this change, and with this result.
async fn reason_after(change: i64, has_failed: bool) -> String {
    let mut ended = json!(object::<PveChange>(&waiting().await, "pvechanges/prod-42").unwrap());
    ended["status"] = json!({"releasedStage": 1, "outcome": "Succeeded"});
    let server = running("", [2, 2, 2], &[]);
    server.lock().unwrap().put("pvechanges", ended);
    let failure = json!({
        "code": "LoginFails", "severity": "Warning", "node": "n2", "headline": "Migrations to n2 fail",
    });
    let failures = Vec::from_iter(has_failed.then_some(failure));
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["spec"]["rollout"] = json!({});
        cluster["status"] = json!({"problems": failures});
    });
    edit(&server, "pvehosts/n2", |host| {
        host["status"]["addresses"][0]["cidr"] = json!("10.0.0.2/24");
    });
    edit(&server, "pvehosts/n1", |host| {
        let trials = json!({"request": 0, "change": change, "isBrokenByChange": has_failed});
        host["status"]["health"] = json!({"trials": trials, "findings": failures});
        if has_failed {
            let finding = &mut host["status"]["health"]["findings"][0];
            (finding["node"], finding["peer"]) = (json!("n1"), json!("n2"));
        }
    });
    pass(&server).await;
    let status = object::<PveCluster>(&server, "pveclusters/prod").unwrap().status.unwrap();
    status.conditions.into_iter().find(|it| it.type_ == "Ready").unwrap().reason
}

#[tokio::test]
async fn a_cluster_is_ready_only_after_the_trials_of_its_last_change_have_passed() {
    assert_eq!(reason_after(41, false).await, Cause::TrialsRunning.reason());
    assert_eq!(reason_after(42, true).await, Cause::TrialFailed.reason());
    assert_eq!(reason_after(42, false).await, "AsWanted");
}
