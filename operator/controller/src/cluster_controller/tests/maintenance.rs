//! The defaults of a request to go down, and a permission that is not given back.

use pvecm_crds::host::HostNotifications;

use super::freshness::{healthy, operator};
use super::*;

/// A healthy cluster in which the maintenance of n3 has had this state for some minutes.
async fn held(state: &str, minutes: u64) -> Shared {
    let server = healthy().await;
    let since = jiff::Timestamp::now() - Duration::from_mins(minutes);
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["metadata"]["annotations"] = json!({"pvecm.io/maintenance": "n3"});
        cluster["spec"]["notifications"] = json!({"enabled": true});
        cluster["status"]["maintenance"] =
            json!({"node": "n3", "state": state, "since": since.to_string()});
    });
    settle(&server).await;
    server
}

/// Reconciles until the status and the claims of all hosts are written.
async fn settle(server: &Shared) {
    for _ in 0..5 {
        pass(server).await;
    }
}

/// The settings that the agent of n1 gets once the problems have lasted.
async fn notifications(server: &Shared) -> HostNotifications {
    let context = operator(server, false);
    reconcile(ClusterKey::new("pve", "prod"), context.clone()).await;
    tokio::time::advance(Duration::from_secs(6)).await;
    reconcile(ClusterKey::new("pve", "prod"), context).await;
    // Server-side apply removes omitted fields. The mock only merges.
    edit(server, "pvehosts/n1", |host| {
        host["status"]["cluster"]["notifications"]["quietNodes"] = json!([]);
    });
    settle(server).await;
    let host: PveHost = object(server, "pvehosts/n1").unwrap();
    host.status.unwrap().cluster.unwrap().notifications.unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_recent_permission_silences_its_node_until_the_operator_looks_again() {
    let server = Box::pin(held("Granted", 59)).await;
    let sent = notifications(&server).await;
    assert_eq!((sent.quiet_nodes, sent.problems), (vec!["n3".to_owned()], Vec::new()));
    let delay = reconcile(ClusterKey::new("pve", "prod"), operator(&server, false)).await;
    assert!(delay.unwrap() <= Duration::from_mins(1), "{delay:?}");
}

#[tokio::test(start_paused = true)]
async fn a_permission_that_is_held_for_long_is_a_problem_and_silences_nothing() {
    for state in ["Granted", "Evacuating"] {
        let sent = notifications(&Box::pin(held(state, 61)).await).await;
        assert_eq!(sent.quiet_nodes, [""; 0]);
        let [problem] = &sent.problems[..] else { panic!("{sent:?}") };
        assert_eq!((&*problem.code, problem.node.as_deref()), ("MaintenanceTooLong", Some("n3")));
        assert!(problem.next.contains("`kubectl pvecm maintenance end --in prod -n pve`"));
    }
}

#[tokio::test(start_paused = true)]
async fn the_history_lacks_the_absence_of_the_node_in_maintenance_and_has_that_of_another() {
    let server = Box::pin(held("Granted", 1)).await;
    let offline = |node| json!({"code": "NodeOffline", "severity": "Warning", "node": node, "headline": "offline"});
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["status"]["problems"] = json!([offline("n2"), offline("n3")]);
    });
    reconcile(ClusterKey::new("pve", "prod"), operator(&server, false)).await;
    let cluster: PveCluster = object(&server, "pveclusters/prod").unwrap();
    let history = cluster.status.unwrap().problem_history;
    let nodes: Vec<_> = history.iter().map(|problem| problem.node.as_deref()).collect();
    assert_eq!(nodes, [Some("n2")]);
}

#[tokio::test]
async fn a_guest_that_is_overdue_is_a_problem_with_a_way_out() {
    let mut cluster: PveCluster = object(&healthy().await, "pveclusters/prod").unwrap();
    let held = json!({"node": "n3", "state": "Overdue", "since": "2026-01-01T00:00:00Z", "missing": ["100", "osd.2"]});
    cluster.status.get_or_insert_default().maintenance = serde_json::from_value(held).unwrap();
    let problem = cluster.maintenance_problem(jiff::Timestamp::now()).unwrap();
    let next = pvecm_crds::problem::Problem::from(&problem).next;
    assert!(next.contains("maintenance end --in prod -n pve --without 100,osd.2`"), "{next}");
}

/// The permission that these annotations get for n3, whose agent answers at once and runs these guests.
async fn requested(annotations: Value, running: Value) -> Value {
    let server = Box::pin(healthy()).await;
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["metadata"]["annotations"] = annotations;
        cluster["metadata"]["annotations"]["pvecm.io/maintenance"] = json!("n3");
    });
    edit(&server, "pvehosts/n1", |host| {
        host["status"]["ha"] = json!({"state": "Active", "canDisarm": true});
    });
    edit(&server, "pvehosts/n3", |host| {
        host["status"]["health"]["runningGuests"] = running;
        host["status"]["health"]["maintenance"] = json!({"task": "Check"});
    });
    Box::pin(settle(&server)).await;
    let mut cluster: Value = object(&server, "pveclusters/prod").unwrap();
    cluster["status"]["maintenance"].take()
}

#[tokio::test(start_paused = true)]
async fn a_plain_request_uses_the_maintenance_mode_and_noout() {
    let plain = requested(json!({}), json!([])).await;
    assert!(plain["movesHaGuests"] == true && plain["setsNoout"] == true, "{plain}");
    let off = json!({"pvecm.io/maintenance-ha": "false", "pvecm.io/maintenance-noout": "false"});
    let off = requested(off, json!([])).await;
    assert!(off["movesHaGuests"] == false && off["setsNoout"].is_null(), "{off}");
}

#[tokio::test(start_paused = true)]
async fn a_node_with_a_running_guest_is_refused_unless_an_annotation_allows_its_shutdown() {
    let refused = requested(json!({"pvecm.io/maintenance-migration": "false"}), json!([100])).await;
    assert_eq!(refused["state"], "Refused", "{refused}");
    assert!(refused["message"].to_string().contains("n3 runs guest 100"), "{refused}");
    let allowing = json!({"pvecm.io/maintenance-migration": "false", "pvecm.io/maintenance-allow-shutdown": "true"});
    let allowed = requested(allowing, json!([100])).await;
    assert_ne!(allowed["state"], "Refused", "{allowed}");
}
