//! Tests the registration of clusters at witnesses, the hosts that run QNetd.

use pvecm_crds::host::ServedCluster;

use super::*;

/// The fingerprint of w1's own certificate.
pub const AUTHORITY: &str = "a";

pub fn fingerprint(of: &str) -> String {
    digest(of)
}

fn witness(name: &str) -> Value {
    json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
           "metadata": {"name": name, "namespace": "pve", "resourceVersion": "7"},
           "spec": {"role": "Witness"},
           "status": {"hostname": name, "addresses": [{"interface": "eth0", "cidr": "10.9.0.1/24"}],
                      "witness": {"serves": true, "authority": AUTHORITY,
                                  "fingerprint": fingerprint(AUTHORITY)}}})
}

/// A managed cluster of the single node n1, with w1 as its witness. Changes wait for approval.
pub fn voting() -> Shared {
    let server = world();
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["spec"]["quorum"] =
            json!({"device": {"type": "Managed", "hostRef": {"name": "w1"}}});
        cluster["spec"]["rollout"] = json!({"approval": "Manual"});
    });
    edit(&server, "pvehosts/n1", |host| {
        host["status"]["cluster"] = claim_of("u-1");
    });
    server.lock().unwrap().put("pvehosts", witness("w1"));
    server
}

fn served(server: &Shared, witness: &str) -> Vec<ServedCluster> {
    object::<PveHost>(server, &format!("pvehosts/{witness}")).unwrap().status.unwrap().clusters
}

pub fn entry(name: &str, uid: &str, requests: &[&str]) -> ServedCluster {
    let requests = requests.iter().map(ToString::to_string).collect();
    ServedCluster {
        cluster_name: name.to_owned(),
        name: name.to_owned(),
        uid: uid.to_owned(),
        requests,
        refused: Vec::new(),
    }
}

pub fn told_before(server: &Shared, entries: &[ServedCluster]) {
    edit(server, "pvehosts/w1", |host| host["status"]["clusters"] = json!(entries));
    for ServedCluster { cluster_name, .. } in entries {
        let manager = format!("fieldManager={}-serves-{cluster_name}", crate::client::MANAGER);
        let key = (format!("{GROUP}/pvehosts/w1"), manager);
        server.lock().unwrap().served.insert(key, [cluster_name.clone()].into());
    }
}

fn written_to(witness: &str) -> String {
    format!("PATCH {GROUP}/pvehosts/{witness}/status")
}

/// A reconcile that writes to w1 writes nothing else except the cluster's status.
async fn writes_to_witness(server: &Shared) -> bool {
    pass(server).await.contains(&written_to("w1"))
}

#[tokio::test]
async fn registers_at_the_witness_once_before_planning() {
    let server = voting();
    let writes = pass(&server).await;
    // The first write records that the cluster had no QDevice.
    let status = format!("PATCH {GROUP}/pveclusters/prod/status");
    assert_eq!(writes, [status.clone(), written_to("w1"), status]);
    assert_eq!(served(&server, "w1"), [entry("prod", "u-1", &[])]);
    for _ in 0..4 {
        assert!(!writes_to_witness(&server).await);
    }
    let witness: PveHost = object(&server, "pvehosts/w1").unwrap();
    assert_eq!(witness.status.unwrap().cluster, None, "a witness is no member");
}

#[tokio::test]
async fn does_not_register_while_paused_or_at_a_host_that_is_no_witness() {
    let server = voting();
    edit(&server, "pveclusters/prod", |o| o["spec"]["rollout"] = json!({"paused": true}));
    assert!(!writes_to_witness(&server).await);
    let server = voting();
    edit(&server, "pvehosts/w1", |host| host["spec"]["role"] = json!("Member"));
    assert!(!writes_to_witness(&server).await);
}

/// A second cluster of the namespace.
fn other_cluster(server: &Shared) {
    let mut other = cluster();
    other["metadata"]["name"] = json!("other");
    other["metadata"]["uid"] = json!("u-2");
    other["spec"] = json!({"nodes": [{"name": "n9"}],
                           "quorum": {"device": {"type": "Managed", "hostRef": {"name": "w1"}}}});
    server.lock().unwrap().put("pveclusters", other);
}

/// Otherwise the second writer would remove the first one's entry. The witness would stop signing
/// for that cluster and free its name.
#[tokio::test]
async fn two_clusters_share_a_witness_and_each_removes_only_its_own_entry() {
    let server = voting();
    other_cluster(&server);
    pass(&server).await;
    reconcile(ClusterKey::new("pve", "other"), context(&server, Leadership::always())).await;
    assert_eq!(served(&server, "w1"), [entry("prod", "u-1", &[]), entry("other", "u-2", &[])]);
    edit(&server, "pveclusters/prod", |o| {
        o["spec"]["quorum"] = json!({"device": {"type": "None"}});
    });
    pass(&server).await;
    assert_eq!(served(&server, "w1"), [entry("other", "u-2", &[])]);
}

/// Otherwise two reconciles that both saw the name as free would both register it.
#[tokio::test]
async fn an_entry_is_written_only_at_a_witness_that_is_still_as_it_was_read() {
    let server = voting();
    let seen = read(
        &ClusterKey::new("pve", "prod"),
        ReadFrom::Live,
        &context(&server, Leadership::always()),
    )
    .await
    .unwrap();
    told_before(&server, &[entry("prod", "u-2", &[])]);
    edit(&server, "pvehosts/w1", |host| host["metadata"]["resourceVersion"] = json!("8"));
    let register = Effect::RegisterAtWitness(seen.state.witness_registration().unwrap());
    let access = &context(&server, Leadership::always()).access;
    assert!(apply(register, &seen, access).await.is_err());
    assert_eq!(served(&server, "w1"), [entry("prod", "u-2", &[])]);
}

#[tokio::test]
async fn takes_over_a_name_only_from_a_deleted_cluster() {
    let server = voting();
    other_cluster(&server);
    let held = ServedCluster { cluster_name: "prod".to_owned(), ..entry("other", "u-2", &["r"]) };
    told_before(&server, std::slice::from_ref(&held));
    assert!(!writes_to_witness(&server).await);
    assert_eq!(served(&server, "w1"), [held]);
    server.lock().unwrap().objects.remove(&format!("{GROUP}/pveclusters/other"));
    assert!(writes_to_witness(&server).await);
    assert_eq!(served(&server, "w1"), [entry("prod", "u-1", &[])]);
}

/// Otherwise two clusters would share a name at one QNetd, and get each other's votes.
#[tokio::test]
async fn a_name_of_a_cluster_that_is_gone_is_not_taken_over_while_others_vote_under_it() {
    let server = voting();
    told_before(&server, &[entry("prod", "u-2", &[])]);
    let voters = |from: &[&str]| {
        edit(&server, "pvehosts/w1", |host| {
            host["status"]["witness"]["voters"] =
                json!([{"clusterName": "prod", "addresses": from}]);
        });
    };
    voters(&["10.0.0.1", "10.0.0.7"]);
    assert!(!writes_to_witness(&server).await);
    assert_eq!(served(&server, "w1"), [entry("prod", "u-2", &[])]);
    voters(&["10.0.0.1"]);
    assert!(writes_to_witness(&server).await);
    assert_eq!(served(&server, "w1"), [entry("prod", "u-1", &[])]);
    // A registered name is not lost to later connections.
    voters(&["10.0.0.1", "10.0.0.7"]);
    assert!(!writes_to_witness(&server).await);
    assert_eq!(served(&server, "w1"), [entry("prod", "u-1", &[])]);
}

pub fn asks(server: &Shared, host: &str, request: &str, authority: &str) {
    edit(server, &format!("pvehosts/{host}"), |host| {
        host["status"]["device"] = json!({
            "request": request,
            "laid": {"authority": fingerprint(authority), "generation": 1},
        });
    });
}

/// Otherwise the witness would sign for another cluster's host, which could then vote under this
/// cluster's name.
#[tokio::test]
async fn relays_only_requests_of_own_hosts_for_this_witness() {
    let server = voting();
    pass(&server).await;
    asks(&server, "n1", "request of n1", AUTHORITY);
    assert!(writes_to_witness(&server).await);
    assert_eq!(served(&server, "w1"), [entry("prod", "u-1", &["request of n1"])]);
    assert!(!writes_to_witness(&server).await);
    asks(&server, "n1", "for another one", "b");
    assert!(writes_to_witness(&server).await);
    assert_eq!(served(&server, "w1"), [entry("prod", "u-1", &[])]);
    asks(&server, "n1", "not ours", AUTHORITY);
    edit(&server, "pvehosts/n1", |host| host["status"]["cluster"]["uid"] = json!("u-2"));
    assert!(!writes_to_witness(&server).await);
}

/// A member whose corosync.conf has a QDevice at this address.
fn member(address: &str) -> Value {
    let text = format!(
        "totem {{\n  version: 2\n  cluster_name: prod\n  config_version: 3\n}}\nquorum {{\n  \
         provider: corosync_votequorum\n  device {{\n    model: net\n    net {{\n      host: \
         {address}\n    }}\n  }}\n}}\nnodelist {{\n  node {{\n    name: n1\n    nodeid: 1\n    \
         ring0_addr: 10.0.0.1\n  }}\n}}\n"
    );
    json!({"version": 3, "digest": digest(&text), "text": text})
}

/// Otherwise the witness could give the name to another cluster while this one still uses it.
#[tokio::test]
async fn an_entry_stays_as_long_as_a_member_may_use_that_witness() {
    let moved = || {
        let server = voting();
        told_before(&server, &[entry("prod", "u-1", &[])]);
        edit(&server, "pveclusters/prod", |o| {
            o["spec"]["quorum"]["device"]["hostRef"]["name"] = json!("w2");
        });
        server
    };
    let with = |file: Value| {
        let server = moved();
        edit(&server, "pvehosts/n1", |host| host["status"]["files"] = json!({"disk": file}));
        server
    };
    let without_text = json!({"version": 3, "digest": digest("")});
    for file in [member("10.9.0.1"), member("w1.example.org"), without_text] {
        assert!(!writes_to_witness(&with(file.clone())).await, "{file}");
    }
    for server in [with(member("10.9.0.2")), moved()] {
        assert!(writes_to_witness(&server).await);
        assert_eq!(served(&server, "w1"), []);
    }
}

#[tokio::test]
async fn an_orphaned_cluster_keeps_its_entry_and_a_dissolved_one_removes_it() {
    let server = voting();
    pass(&server).await;
    server.lock().unwrap().objects.remove(&format!("{GROUP}/pveclusters/prod"));
    assert!(!writes_to_witness(&server).await);
    assert_eq!(served(&server, "w1"), [entry("prod", "u-1", &[])]);

    let server = voting();
    edit(&server, "pveclusters/prod", |o| o["spec"]["deletionPolicy"] = json!("Dissolve"));
    for _ in 0..2 {
        pass(&server).await;
    }
    edit(&server, "pvehosts/n1", |host| host["status"]["cluster"] = Value::Null);
    edit(&server, "pveclusters/prod", |o| {
        o["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
    });
    assert!(writes_to_witness(&server).await);
    let finalizers = |server: &Shared| {
        object::<PveCluster>(server, "pveclusters/prod").unwrap().metadata.finalizers.unwrap()
    };
    assert_eq!((served(&server, "w1"), finalizers(&server).len()), (vec![], 1));
    pass(&server).await;
    assert!(finalizers(&server).is_empty());
}

/// n1 runs without n2, which was removed as dead and still has its old certificate.
fn widowed() -> Shared {
    let server = quorum::running("", [1, 1, 1], &[]);
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["spec"]["quorum"] =
            json!({"device": {"type": "Managed", "hostRef": {"name": "w1"}}});
        cluster["spec"]["rollout"] = json!({"approval": "Manual"});
    });
    server.lock().unwrap().put("pvehosts", witness("w1"));
    let text = quorum::text(1, "");
    edit(&server, "pvehosts/n1", |host| {
        host["status"]["files"]["pmxcfs"] =
            json!({"version": 4, "digest": digest(&text), "text": text});
        host["status"]["tombstones"] =
            json!([{"name": "n2", "nodeId": 2, "machineId": "m2", "keepsKey": 0}]);
    });
    edit(&server, "pvehosts/n2", |host| {
        host["status"]["machineId"] = json!("m2");
        host["status"]["quorum"] = Value::Null;
        host["status"]["device"] = json!({"issued": "n2's own",
            "certificate": {"authority": fingerprint(AUTHORITY), "generation": 0}});
    });
    server
}

/// A reconcile makes one write, and the first one sets `status.cluster.removedAsDead` on n2.
async fn update_claims_and_witness(server: &Shared) {
    pass(server).await;
    pass(server).await;
}

/// Otherwise a removed node that boots with its old configuration would get quorum from the
/// witness, beside the surviving node.
#[tokio::test]
async fn the_witness_permanently_rejects_a_node_removed_as_dead() {
    let refused = |server: &Shared| served(server, "w1")[0].refused.clone();
    let server = widowed();
    update_claims_and_witness(&server).await;
    assert_eq!(refused(&server), ["n2's own"]);
    // This also applies after its PveHost is deleted.
    edit(&server, "pvehosts/n2", |host| host["status"]["device"] = Value::Null);
    assert!(!writes_to_witness(&server).await);
    assert_eq!(refused(&server), ["n2's own"]);
    let spoils: [fn(&mut Value); 3] = [
        |n2| n2["status"]["machineId"] = json!("another"),
        |n2| n2["status"]["device"]["certificate"]["authority"] = json!(fingerprint("b")),
        |n2| n2["status"]["hostname"] = json!("n1"),
    ];
    for spoil in spoils {
        let server = widowed();
        edit(&server, "pvehosts/n2", spoil);
        update_claims_and_witness(&server).await;
        assert_eq!(refused(&server), Vec::<String>::new());
    }
}

/// `pvecm qdevice setup` gives all nodes the same certificate.
#[tokio::test]
async fn does_not_reject_a_certificate_that_live_nodes_use() {
    let server = widowed();
    edit(&server, "pvehosts/n1", |host| host["status"]["device"] = json!({"issued": "n2's own"}));
    update_claims_and_witness(&server).await;
    assert_eq!(served(&server, "w1")[0].refused, Vec::<String>::new());
}

/// Otherwise, with `lms`, each dead node in the nodelist could get quorum alone once the live nodes
/// have left the witness.
#[tokio::test]
async fn rejects_a_listed_dead_node_once_the_others_have_left_the_witness() {
    let refused = async |device: &str, is_heard: bool| {
        let server = widowed();
        let text = quorum::text(2, device);
        edit(&server, "pvehosts/n1", |host| {
            host["status"]["files"]["pmxcfs"] =
                json!({"version": 3, "digest": digest(&text), "text": text});
            host["status"]["tombstones"] = json!([]);
        });
        edit(&server, "pvehosts/n2", |host| {
            host["spec"]["absence"] = json!({"kind": "Dead", "because": "burnt"});
        });
        let context = context(&server, Leadership::always());
        if !is_heard {
            context.beats.forget(&HostKey::new("pve", "n2"));
        }
        let seen = read(&ClusterKey::new("pve", "prod"), ReadFrom::Live, &context).await.unwrap();
        seen.state.witness_registration().unwrap().entry.unwrap().refused
    };
    assert_eq!(refused("", false).await, ["n2's own"]);
    assert!(refused("", true).await.is_empty());
    assert!(refused("device {\n    model: net\n  }\n", false).await.is_empty());
}

#[tokio::test]
async fn a_witness_update_triggers_the_clusters_that_list_it_or_are_registered() {
    let server = voting();
    told_before(&server, &[entry("gone", "u-3", &[])]);
    other_cluster(&server);
    let concerned =
        context(&server, Leadership::always()).stores.concerned(&HostKey::new("pve", "w1"));
    let names: Vec<_> = concerned.into_iter().map(|key| key.name).collect();
    assert_eq!(names, ["gone", "other", "prod"]);
}
