//! The status is built from current host reports only. Every heartbeat in these tests is fresh
//! unless stated otherwise.

use pvecm_crds::cluster::PveClusterStatus;

use super::quorum::text;
use super::*;

/// Three healthy nodes in ring 1.f, with the status written.
pub(super) async fn healthy() -> Shared {
    let server = world();
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["spec"]["nodes"] = json!([{"name": "n1"}, {"name": "n2"}, {"name": "n3"}]);
    });
    let text = text(3, "");
    let file = json!({"version": 3, "digest": digest(&text), "text": text});
    for n in 1..=3 {
        let mut member = host(&format!("n{n}"));
        let status = &mut member["status"];
        status["cluster"] = claim_of("u-1");
        status["addresses"][0]["cidr"] = json!(format!("10.0.0.{n}/24"));
        status["files"] = json!({"pmxcfs": file, "disk": file});
        status["running"] = json!({"configVersion": 3});
        server.lock().unwrap().put("pvehosts", member);
    }
    form_ring(&server, "1.f", &[1, 2, 3]);
    assert_eq!(condition(&reconciled(&server).await, "Ready").0, "True");
    server
}

/// Has each member report a new ring, as its agent does.
pub(super) fn form_ring(server: &Shared, ring: &str, members: &[u32]) {
    let quorate = members.len() >= 2;
    let missing = (1..=3).filter(|n| !members.contains(n));
    let faults: Vec<_> = missing.map(|n| json!({"link": 0, "nodeId": n})).collect();
    for n in members {
        edit(server, &format!("pvehosts/n{n}"), |host| {
            let status = &mut host["status"];
            status["membership"] = json!({"ringId": ring, "members": members, "localNodeId": n});
            status["quorum"] = json!({"quorate": quorate, "expectedVotes": 3,
                                      "totalVotes": members.len(), "quorumVotes": 2});
            status["pmxcfs"]["writable"] = json!(quorate);
            status["linkFaults"] = json!(faults);
        });
    }
}

pub(super) fn operator(server: &Shared, just_started: bool) -> Arc<Context> {
    let context = hearing(server, Leadership::always(), just_started);
    context.beats.saw(&HostKey::new("pve", "n3"), &lease(), just_started);
    context
}

/// Reconciles once and returns the status.
pub(super) async fn reconciled_by(server: &Shared, context: Arc<Context>) -> PveClusterStatus {
    server.lock().unwrap().writes.clear();
    let read = || object::<PveCluster>(server, "pveclusters/prod").unwrap().status;
    // Server-side apply removes omitted fields. The mock only merges.
    let before = read();
    edit(server, "pveclusters/prod", |cluster| cluster["status"] = Value::Null);
    reconcile(ClusterKey::new("pve", "prod"), context).await;
    let status = read().or(before).unwrap();
    edit(server, "pveclusters/prod", |cluster| cluster["status"] = json!(status));
    status
}

pub(super) async fn reconciled(server: &Shared) -> PveClusterStatus {
    reconciled_by(server, operator(server, false)).await
}

/// The status, reason and message of a condition.
pub(super) fn condition<'a>(
    status: &'a PveClusterStatus,
    kind: &str,
) -> (&'a str, &'a str, &'a str) {
    let found = status.conditions.iter().find(|condition| condition.type_ == kind).unwrap();
    (&found.status, &found.reason, &found.message)
}

fn online(status: &PveClusterStatus) -> Vec<&str> {
    status.nodes.iter().filter(|node| node.online).map(|node| node.name.as_str()).collect()
}

#[tokio::test]
async fn a_powered_off_node_is_offline_as_soon_as_a_newer_ring_is_reported() {
    let server = healthy().await;
    form_ring(&server, "1.13", &[1, 2]);
    let context = operator(&server, false);
    let status = reconciled_by(&server, context.clone()).await;
    let votes = status.quorum.as_ref().unwrap();
    assert_eq!((votes.present, votes.failures_survived), (2, 0));
    assert_eq!((online(&status), status.nodes_ready.as_deref()), (vec!["n1", "n2"], Some("2/3")));
    let message = status.nodes[2].message.as_deref().unwrap();
    assert!(message.contains("has not reported since the membership changed"), "{message}");
    let metrics = context.metrics.render(true).unwrap();
    assert!(metrics.contains(r#"nodes_online{namespace="pve",name="prod"} 2"#), "{metrics}");
}

/// The operator often runs in a guest of the node that failed.
#[tokio::test]
async fn a_restarted_operator_does_not_keep_a_status_that_the_hosts_contradict() {
    let server = healthy().await;
    form_ring(&server, "1.13", &[1, 2]);
    let context = operator(&server, true);
    context.beats.forget(&HostKey::new("pve", "n1"));
    context.beats.saw(&HostKey::new("pve", "n1"), &lease(), false);
    let status = reconciled_by(&server, context).await;
    assert_eq!((status.quorum.as_ref().unwrap().present, online(&status)), (2, vec!["n1", "n2"]));
}

#[tokio::test]
async fn two_powered_off_nodes_lose_quorum_after_a_short_wait_for_their_reports() {
    let server = healthy().await;
    form_ring(&server, "3.13", &[3]);
    let status = reconciled(&server).await;
    assert_eq!((condition(&status, "Quorate").0, online(&status)), ("Unknown", vec![]));
    assert!(!event_reasons(&server).contains(&"QuorumLost".to_owned()));
    let again = reconcile(ClusterKey::new("pve", "prod"), operator(&server, false)).await;
    assert!(again.unwrap() <= Duration::from_secs(1), "{again:?}");
    edit(&server, "pveclusters/prod", |cluster| {
        for condition in cluster["status"]["conditions"].as_array_mut().unwrap() {
            condition["lastTransitionTime"] = json!("2020-01-01T00:00:00Z");
        }
    });
    assert_eq!(condition(&reconciled(&server).await, "Quorate").0, "False");
    assert!(event_reasons(&server).contains(&"QuorumLost".to_owned()));
}

#[tokio::test]
async fn a_node_that_is_cut_off_is_named_and_the_healthy_ones_are_not_blamed() {
    let server = healthy().await;
    form_ring(&server, "3.13", &[3]);
    form_ring(&server, "1.13", &[1, 2]);
    let status = reconciled(&server).await;
    let message = "the cluster has quorum on n1, n2, but n3 is not in that membership";
    assert_eq!(condition(&status, "Ready"), ("False", "NotQuorate", message));
    assert_eq!(condition(&status, "Quorate").0, "True");
}

#[tokio::test]
async fn two_quorate_partitions_are_named_as_a_split_brain() {
    let server = healthy().await;
    form_ring(&server, "3.13", &[3]);
    form_ring(&server, "1.13", &[1, 2]);
    // The effect of `pvecm expected 1`.
    edit(&server, "pvehosts/n3", |host| {
        host["status"]["quorum"] =
            json!({"quorate": true, "expectedVotes": 1, "totalVotes": 1, "quorumVotes": 1});
        host["status"]["pmxcfs"]["writable"] = json!(true);
    });
    let status = reconciled(&server).await;
    let (_, reason, message) = condition(&status, "Ready");
    assert!(message.starts_with("split brain: [n1, n2] and [n3]"), "{message}");
    assert_eq!((reason, condition(&status, "Quorate").1), ("NotQuorate", "SplitBrain"));
    assert!(event_reasons(&server).contains(&"SplitBrain".to_owned()));
}

#[tokio::test]
async fn an_unreadable_host_is_named_and_the_others_are_still_reported() {
    let server = healthy().await;
    edit(&server, "pvehosts/n3", |host| host["status"]["addresses"][0]["cidr"] = json!("nonsense"));
    form_ring(&server, "1.13", &[1]);
    form_ring(&server, "2.13", &[2]);
    let status = reconciled(&server).await;
    assert_eq!(condition(&status, "Quorate").0, "False");
    for kind in ["Ready", "HostsConnected"] {
        let (status, reason, message) = condition(&status, kind);
        assert_eq!((status, reason), ("False", "HostUnreadable"), "{kind}");
        assert!(message.contains("n3") && message.contains("status.addresses"), "{message}");
    }
}

/// A host with an unreadable status may be running, so declaring it dead must not start a removal.
#[tokio::test]
async fn an_unreadable_host_is_not_removed_as_dead() {
    let server = healthy().await;
    form_ring(&server, "1.13", &[1, 2]);
    edit(&server, "pvehosts/n3", |host| {
        host["status"]["addresses"][0]["cidr"] = json!("nonsense");
        host["spec"]["absence"] = json!({"kind": "Dead", "because": "PDU port 7 off"});
    });
    let status = reconciled(&server).await;
    assert_eq!(condition(&status, "Stalled").1, "HostUnreadable");
    assert!(object::<PveChange>(&server, "pvechanges/prod-42").is_none());
}

#[tokio::test]
async fn an_unreadable_witness_is_named_and_the_members_are_still_reported() {
    let server = healthy().await;
    let mut witness = host("w1");
    witness["spec"]["role"] = json!("Witness");
    witness["status"]["addresses"][0]["cidr"] = json!("nonsense");
    server.lock().unwrap().put("pvehosts", witness);
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["spec"]["quorum"] =
            json!({"device": {"type": "Managed", "hostRef": {"name": "w1"}}});
    });
    form_ring(&server, "1.13", &[1, 2]);
    let status = reconciled(&server).await;
    assert_eq!(online(&status), ["n1", "n2"]);
    assert!(condition(&status, "HostsConnected").2.contains("w1"));
    assert!(!server.lock().unwrap().writes.iter().any(|write| write.contains("pvehosts/w1")));
}

pub(super) fn change_with_invalid_digest() -> Value {
    let stage = json!({"summary": "", "risk": "Live", "course": "Local", "confirmTimeoutSeconds": 5,
                       "config": {"version": 4, "digest": "nonsense", "text": ""}});
    json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange",
        "metadata": {"name": "prod-42", "namespace": "pve", "labels": {"pvecm.io/cluster": "prod"}},
        "spec": {"clusterRef": {"name": "prod", "uid": "u-1"}, "number": 42,
                 "plan": {"generation": 1, "summary": "", "risk": "Live", "stages": [stage]}}})
}

#[tokio::test]
async fn a_cluster_that_cannot_be_observed_does_not_stay_ready() {
    let server = healthy().await;
    server.lock().unwrap().put("pvechanges", change_with_invalid_digest());
    let context = operator(&server, false);
    for _ in 1..REPORT_AFTER_FAILURES {
        reconciled_by(&server, context.clone()).await;
    }
    let status = reconciled_by(&server, context).await;
    let (ready, _, message) = condition(&status, "Ready");
    assert_eq!((ready, condition(&status, "Quorate").0), ("False", "Unknown"));
    assert!(message.contains("prod-42"), "{message}");
    assert_eq!((&status.quorum, status.conditions.len()), (&None, 9));
}
