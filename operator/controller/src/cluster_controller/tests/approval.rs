//! Tests changes that wait for approval.

use super::*;

#[tokio::test]
async fn a_change_waits_for_manual_approval_and_the_condition_gives_the_command() {
    let server = waiting().await;
    assert_eq!(first_change(&server).released_stage, 0);
    let cluster: PveCluster = object(&server, "pveclusters/prod").unwrap();
    let conditions = cluster.status.unwrap().conditions;
    for kind in ["Ready", "Reconciling"] {
        let found = conditions.iter().find(|c| c.type_ == kind).unwrap();
        assert_eq!(found.reason, "WaitingForApproval", "{kind}");
        for part in ["prod-42", "no interruption", "pvecm approve prod-42 -n pve"] {
            assert!(found.message.contains(part), "no `{part}` in: {}", found.message);
        }
    }
    assert_eq!(pass(&server).await, Vec::<String>::new());
}

#[tokio::test]
async fn a_waiting_change_has_the_request_in_its_own_status() {
    let status = first_change(&waiting().await);
    assert!(status.stage.unwrap().starts_with("0/"));
    let [condition] = &status.conditions[..] else { panic!("{:?}", status.conditions) };
    assert_eq!((&*condition.type_, &*condition.status), ("Waiting", "True"));
    assert_eq!(condition.reason, "WaitingForApproval");
    assert!(condition.message.contains("prod-42 waits for approval"), "{}", condition.message);
}

#[tokio::test]
async fn the_request_leaves_a_change_that_starts_is_held_or_is_superseded() {
    let approve = |server: &Shared| {
        edit(server, "pvechanges/prod-42", |change| change["spec"]["approved"] = json!(true));
    };
    let started = waiting().await;
    let held = waiting().await;
    let superseded = waiting().await;
    approve(&started);
    approve(&held);
    edit(&held, "pvehosts/n1", |host| host["spec"]["paused"] = json!(true));
    edit(&superseded, "pveclusters/prod", |cluster| cluster["metadata"]["generation"] = json!(2));
    for (server, stage, outcome) in
        [(started, 1, None), (held, 0, None), (superseded, 0, Some(Outcome::Superseded))]
    {
        pass(&server).await;
        let status = first_change(&server);
        assert_eq!((status.released_stage, status.outcome), (stage, outcome));
        assert_eq!(status.conditions, []);
    }
}

#[tokio::test]
async fn a_request_from_an_outdated_cache_does_not_overwrite_a_started_change() {
    let server = waiting().await;
    edit(&server, "pvechanges/prod-42", |change| change["status"] = Value::Null);
    let outdated = context(&server, Leadership::always());
    edit(&server, "pvechanges/prod-42", |change| change["spec"]["approved"] = json!(true));
    pass(&server).await;
    reconcile(ClusterKey::new("pve", "prod"), outdated).await;
    let status = first_change(&server);
    assert_eq!((status.released_stage, status.conditions), (1, Vec::new()));
}

#[tokio::test]
async fn publishes_the_approval_event_once() {
    let server = waiting().await;
    assert_eq!(event_reasons(&server), ["WaitingForApproval"; 2]);
    let writes = server.lock().unwrap().writes.clone();
    for about in ["PveCluster WaitingForApproval", "PveChange WaitingForApproval"] {
        assert!(writes.iter().any(|write| write.ends_with(about)), "{writes:?}");
    }
    edit(&server, "pvehosts/n1", |host| {
        host["status"]["drift"] = json!([{"key": "totem.token", "pmxcfs": "5", "running": "4"}]);
    });
    pass(&server).await;
    assert_eq!(event_reasons(&server), ["Drifted"], "the approval event is not repeated");
}

/// The hosts have applied generation 5 of this cluster's spec, and the API server is back at
/// generation 1.
#[tokio::test]
async fn a_spec_from_a_restored_backup_always_needs_approval() {
    let server = world();
    edit(&server, "pvehosts/n1", |host| {
        host["status"]["ledger"]["askedBy"] = json!({"clusterUid": "u-1", "generation": 5});
    });
    for _ in 0..4 {
        pass(&server).await;
    }
    assert_eq!(first_change(&server).released_stage, 0);
    let cluster: PveCluster = object(&server, "pveclusters/prod").unwrap();
    let conditions = cluster.status.unwrap().conditions;
    let ready = conditions.iter().find(|c| c.type_ == "Ready").unwrap();
    assert_eq!(ready.reason, "WaitingForApproval");
    assert!(ready.message.contains("was restored from a backup"), "{}", ready.message);
    // The generations of another cluster are not compared.
    edit(&server, "pvehosts/n1", |host| {
        host["status"]["ledger"]["askedBy"]["clusterUid"] = json!("u-0");
    });
    pass(&server).await;
    assert_eq!(first_change(&server).released_stage, 1);
}

#[tokio::test]
async fn an_approved_change_begins() {
    let server = waiting().await;
    edit(&server, "pvechanges/prod-42", |change| change["spec"]["approved"] = json!(true));
    pass(&server).await;
    assert_eq!(first_change(&server).released_stage, 1);
}

#[tokio::test]
async fn switching_to_automatic_approval_replaces_the_waiting_change() {
    let server = waiting().await;
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["spec"]["rollout"]["approval"] = json!("Automatic");
        cluster["metadata"]["generation"] = json!(2);
    });
    for _ in 0..4 {
        pass(&server).await;
    }
    assert_eq!(first_change(&server).outcome, Some(Outcome::Superseded));
    let next: PveChange = object(&server, "pvechanges/prod-43").unwrap();
    assert_eq!(next.status.unwrap().released_stage, 1);
}

#[tokio::test]
async fn an_approved_change_does_not_start_if_the_guards_now_refuse_it() {
    let server = waiting().await;
    edit(&server, "pvehosts/n1", |host| {
        host["status"]["addresses"][0]["cidr"] = json!("10.0.0.9/24");
    });
    edit(&server, "pvechanges/prod-42", |change| change["spec"]["approved"] = json!(true));
    pass(&server).await;
    let status = first_change(&server);
    assert_eq!((status.released_stage, status.outcome), (0, Some(Outcome::Superseded)));
    assert!(status.message.unwrap().contains("10.0.0.1"));
}

#[tokio::test]
async fn an_approved_change_waits_while_a_host_differs_from_the_plan() {
    let server = waiting().await;
    edit(&server, "pvechanges/prod-42", |change| change["spec"]["approved"] = json!(true));
    edit(&server, "pvehosts/n1", |host| host["status"]["running"] = json!({"configVersion": 0}));
    pass(&server).await;
    let status = first_change(&server);
    assert_eq!((status.released_stage, status.outcome), (0, None));
    assert_eq!(stalled(&server), ("True".to_owned(), "ViewNotSound".to_owned()));

    edit(&server, "pvehosts/n1", |host| {
        host["status"].as_object_mut().unwrap().remove("running");
    });
    pass(&server).await;
    assert_eq!(first_change(&server).released_stage, 1);
}
