//! Tests two clusters that compete for a host or a name.

use super::*;

/// A second cluster of the namespace, made after the first.
pub(super) fn second(name: &str, spec: &Value) -> Value {
    json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveCluster",
           "metadata": {"name": name, "namespace": "pve", "uid": "u-2", "generation": 1,
                        "resourceVersion": "6", "creationTimestamp": "2026-01-02T00:00:00Z"},
           "spec": spec})
}

/// Reconciles the second cluster and returns its condition and the writes.
async fn told_to_second(server: &Shared) -> (String, String, Vec<String>) {
    server.lock().unwrap().writes.clear();
    reconcile(ClusterKey::new("pve", "other"), context(server, Leadership::always())).await;
    let writes = server.lock().unwrap().writes.clone();
    let other: PveCluster = object(server, "pveclusters/other").unwrap();
    let conditions = other.status.unwrap().conditions;
    let stalled = conditions.into_iter().find(|c| c.type_ == "Stalled").unwrap();
    assert_eq!(stalled.status, "True", "{}: {}", stalled.reason, stalled.message);
    (
        stalled.reason,
        stalled.message,
        writes.into_iter().filter(|w| !w.contains("events")).collect(),
    )
}

/// The first cluster keeps the host. Only the status of the second one is written.
#[tokio::test]
async fn the_first_cluster_keeps_a_host_that_two_list() {
    let server = world();
    pass(&server).await;
    let spec =
        json!({"nodes": [{"name": "n1"}], "links": [{"number": 0, "network": "10.0.0.0/24"}]});
    server.lock().unwrap().put("pveclusters", second("other", &spec));
    let (reason, sentence, writes) = told_to_second(&server).await;
    assert_eq!(
        (reason.as_str(), sentence.as_str()),
        ("HostClaimed", "n1 belongs to the PveCluster prod")
    );
    assert_eq!(writes, [format!("PATCH {GROUP}/pveclusters/other/status")]);
    assert!(pass(&server).await.contains(&format!("POST {GROUP}/pvechanges")), "prod goes on");
}

/// A member of a cluster that is called `other`.
fn of_another(host: &mut Value) {
    let text = "totem {\n  cluster_name: other\n  config_version: 3\n  version: 2\n}\nquorum {\n  \
                provider: corosync_votequorum\n}\nnodelist {\n  node {\n    name: n1\n    nodeid: \
                1\n    ring0_addr: 10.0.0.1\n  }\n}\n";
    let digest = pvecm_core::ids::Digest::of(text.as_bytes()).to_string();
    let file = json!({"version": 3, "digest": digest, "text": text});
    host["status"]["files"] = json!({"pmxcfs": file, "disk": file});
}

/// The host name is a typo. If the host stayed assigned to this cluster, both clusters would be
/// blocked.
#[tokio::test]
async fn a_member_of_another_cluster_is_released_and_not_claimed() {
    let patch = format!("PATCH {GROUP}/pvehosts/n1/status");
    let server = world();
    edit(&server, "pvehosts/n1", of_another);
    assert!(!pass(&server).await.contains(&patch));

    let server = world();
    assert!(pass(&server).await.contains(&patch), "it had nothing of a cluster");
    edit(&server, "pvehosts/n1", of_another);
    server.lock().unwrap().put("pvehosts", host("n2"));
    edit(&server, "pveclusters/prod", |cluster| cluster["spec"]["nodes"][0]["name"] = json!("n2"));
    pass(&server).await;
    assert!(pass(&server).await.contains(&patch), "the claim is released");
}

#[tokio::test]
async fn of_two_clusters_of_one_name_the_second_is_refused_and_touches_no_host() {
    let server = world();
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["metadata"]["creationTimestamp"] = json!("2026-01-01T00:00:00Z");
    });
    server.lock().unwrap().put("pvehosts", host("n2"));
    let spec = json!({"clusterName": "prod", "nodes": [{"name": "n2"}],
                      "links": [{"number": 0, "network": "10.0.0.0/24"}]});
    server.lock().unwrap().put("pveclusters", second("other", &spec));
    let (reason, sentence, writes) = told_to_second(&server).await;
    assert_eq!(reason, "NameTaken");
    assert!(
        sentence.contains("PveCluster prod already uses the cluster name `prod`"),
        "{sentence}"
    );
    assert_eq!(writes, [format!("PATCH {GROUP}/pveclusters/other/status")]);
    pass(&server).await;
    assert!(pass(&server).await.contains(&format!("POST {GROUP}/pvechanges")), "prod goes on");
}

/// The agent needs `removedAsDead` to replace a pmxcfs database that contains outdated copies of
/// guests.
#[tokio::test]
async fn the_claim_of_a_host_says_that_it_was_removed_as_dead() {
    let server = world();
    pass(&server).await;
    let is_marked = || {
        let host: PveHost = object(&server, "pvehosts/n1").unwrap();
        host.status.unwrap().cluster.unwrap().removed_as_dead
    };
    assert!(!is_marked());
    edit(&server, "pvehosts/n1", |host| {
        of_another(host);
        host["status"]["tombstones"] = json!([{"name": "n1", "nodeId": 1, "keepsKey": 0}]);
    });
    pass(&server).await;
    assert!(is_marked());
}

#[tokio::test]
async fn the_claim_follows_the_root_keys_that_the_hosts_report() {
    let server = world();
    pass(&server).await;
    let digest = "a".repeat(64);
    edit(&server, "pvehosts/n1", |host| host["status"]["rootKeyDigest"] = json!(digest));
    pass(&server).await;
    let host: PveHost = object(&server, "pvehosts/n1").unwrap();
    let keys = host.status.unwrap().cluster.unwrap().root_keys;
    let keys: Vec<_> = keys.iter().map(|key| (key.node.as_str(), &key.digest)).collect();
    assert_eq!(keys, [("n1", &digest)]);
}

/// No `PveChange` exists, as after a restore of the API server.
#[tokio::test]
async fn the_claim_relays_a_rollback_until_the_host_has_finished_the_stage() {
    let server = world();
    server.lock().unwrap().put("pvehosts", host("n2"));
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["spec"]["nodes"].as_array_mut().unwrap().push(json!({"name": "n2"}));
    });
    let report = |name: &str, change: i64, result: &str| {
        let applied =
            json!({"change": change, "changeDigest": "a".repeat(64), "stage": 2, "result": result});
        edit(&server, &format!("pvehosts/{name}"), |host| host["status"]["applied"] = applied);
    };
    let relayed = async || {
        pass(&server).await;
        let host: PveHost = object(&server, "pvehosts/n2").unwrap();
        host.status.unwrap().cluster.unwrap().missed_rollback.map(|missed| missed.hosts)
    };
    report("n2", 40, "Acting");
    report("n1", 39, "RolledBack");
    assert_eq!(relayed().await, None, "another change");
    report("n1", 40, "RolledBack");
    assert_eq!(relayed().await.unwrap(), ["n1"]);
    report("n1", 41, "Confirmed");
    assert_eq!(relayed().await.unwrap(), ["n1"], "n1 has moved on");
    // The in-memory API server merges, so it cannot show that the new claim lacks the field.
    let claim = format!("PATCH {GROUP}/pvehosts/n2/status");
    assert!(!pass(&server).await.contains(&claim));
    report("n2", 40, "RolledBack");
    assert!(pass(&server).await.contains(&claim), "the claim is outdated");
}

/// Writes the claim of n1, which `change` edits after the reconcile has read it.
async fn claim_overtaken_by(server: &Shared, change: impl FnOnce(&mut Value)) -> bool {
    let context = context(server, Leadership::always());
    let seen = read(&ClusterKey::new("pve", "prod"), ReadFrom::Live, &context).await.unwrap();
    edit(server, "pvehosts/n1", |host| {
        host["metadata"]["resourceVersion"] = json!("100");
        change(host);
    });
    apply(Effect::Claim(vec!["n1".parse().unwrap()]), &seen, &context.access).await.is_ok()
}

/// Each change ends with an update of the claims, just when the agents report most often.
#[tokio::test]
async fn a_report_of_the_agent_does_not_fail_the_update_of_a_claim() {
    let server = world();
    pass(&server).await;
    edit(&server, "pvehosts/n1", |host| host["status"]["rootKeyDigest"] = json!("a".repeat(64)));
    let report = |host: &mut Value| host["status"]["pmxcfs"]["writable"] = json!(false);
    assert!(claim_overtaken_by(&server, report).await);
    let host: PveHost = object(&server, "pvehosts/n1").unwrap();
    assert_eq!(host.status.unwrap().cluster.unwrap().root_keys.len(), 1);
}

#[tokio::test]
async fn a_first_claim_or_a_claim_that_changed_is_not_written_after_a_conflict() {
    assert!(!claim_overtaken_by(&world(), of_another).await);

    let server = world();
    pass(&server).await;
    let take = |host: &mut Value| host["status"]["cluster"]["name"] = json!("other");
    assert!(!claim_overtaken_by(&server, take).await);
    let host: PveHost = object(&server, "pvehosts/n1").unwrap();
    assert_eq!(host.status.unwrap().cluster.unwrap().name, "other");
}
