//! A change is done when the nodes have tried each other.

use pvecm_core::reason::Cause;
use pvecm_crds::trials::TrialTable;

use super::freshness::{condition, healthy, reconciled};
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

#[tokio::test]
async fn a_cluster_becomes_healthy_only_after_its_running_trials() {
    let server = healthy().await;
    let healthy_with = async |is_running: bool| {
        edit(&server, "pvehosts/n1", |host| {
            let trials = json!({"request": 0, "change": 0, "isRunning": is_running});
            host["status"]["health"] = json!({"trials": trials});
        });
        condition(&reconciled(&server).await, "Healthy").0.to_owned()
    };
    assert_eq!(healthy_with(true).await, "True", "it stays healthy until a trial fails");
    edit(&server, "pveclusters/prod", |cluster| cluster["status"] = json!({}));
    assert_eq!(healthy_with(true).await, "Unknown");
    assert_eq!(healthy_with(false).await, "True");
}

#[tokio::test]
async fn a_failed_trial_stays_listed_until_its_repetition_has_passed() {
    let server = healthy().await;
    let listed =
        |code| json!({"code": code, "severity": "Warning", "node": "n2", "headline": "no"});
    edit(&server, "pveclusters/prod", |cluster| {
        // Otherwise the repair of the host key would be proposed.
        cluster["spec"]["repairs"] = json!({"enabled": false});
        cluster["status"]["problems"] =
            json!(["DaemonStopped", "HostKeyChanged", "LoginFails"].map(listed));
    });
    let faults_with = async |is_running: bool| {
        edit(&server, "pvehosts/n1", |host| {
            let trials = json!({"request": 0, "change": 0, "isRunning": is_running});
            host["status"]["health"] = json!({"trials": trials});
        });
        let problems = reconciled(&server).await.problems.into_iter();
        problems.filter_map(|it| it.is_fault().then_some(it.code)).collect::<Vec<_>>()
    };
    assert_eq!(faults_with(true).await, ["HostKeyChanged", "LoginFails"]);
    assert_eq!(faults_with(false).await, [""; 0]);
}

#[tokio::test]
async fn a_failed_trial_stays_in_the_table_although_its_cause_is_accepted() {
    let server = healthy().await;
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["spec"]["acceptedProblems"] = json!([{"code": "SshStopped", "node": "n2"}]);
    });
    let finding =
        |code, node| json!({"code": code, "severity": "Warning", "node": node, "headline": "no"});
    edit(&server, "pvehosts/n1", |host| {
        let mut failure = finding("LoginFails", "n1");
        failure["peer"] = json!("n2");
        let row = json!({"function": "Login", "from": "n1", "passed": 1, "failed": ["n2"]});
        host["status"]["health"] = json!({"findings": [failure], "trialResults": [row]});
    });
    edit(&server, "pvehosts/n2", |host| {
        host["status"]["health"] = json!({"findings": [finding("SshStopped", "n2")]});
    });
    let status = reconciled(&server).await;
    let (is_healthy, _, message) = condition(&status, "Healthy");
    assert!(is_healthy == "True" && message.ends_with("accepted: SshStopped on n2"), "{message}");
    let summary = TrialTable(&status.trials).summary();
    assert_eq!(summary.unwrap(), "1 passed, 1 failed, 8 not yet known");
    pass(&server).await;
    let claim = |name| object::<PveHost>(&server, name).unwrap().status.unwrap().cluster.unwrap();
    let n2 = claim("pvehosts/n2");
    let n3 = claim("pvehosts/n3");
    assert_eq!((n2.failed_trials.len(), n3.failed_trials.len(), n3.accepted.len()), (1, 0, 1));
}

#[tokio::test]
async fn a_dismissed_crash_does_not_hide_the_next_one() {
    let server = healthy().await;
    let is_listed = async |secs: &str, accepted: Value| {
        edit(&server, "pveclusters/prod", |it| it["spec"]["acceptedProblems"] = json!([accepted]));
        let crash = json!({"code": "NodeCrashed", "severity": "Risk", "node": "n3",
            "component": secs, "headline": "n3 went down"});
        edit(&server, "pvehosts/n3", |it| it["status"]["health"] = json!({"findings": [crash]}));
        reconciled(&server).await.problems.iter().any(|it| it.code == "NodeCrashed")
    };
    let dismissed = json!({"code": "NodeCrashed", "node": "n3", "at": "1970-01-01T00:01:00Z"});
    assert!(!Box::pin(is_listed("60", dismissed.clone())).await);
    assert!(Box::pin(is_listed("120", dismissed)).await);
    assert!(
        !Box::pin(is_listed("120", json!({"code": "NodeCrashed"}))).await,
        "as in earlier releases"
    );
}
