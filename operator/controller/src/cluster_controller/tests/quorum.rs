//! Tests the reported votes and failure tolerance.

use pvecm_crds::cluster::QuorumStatus;

use super::*;

const DEVICE: &str =
    "device {\n    model: net\n    votes: 1\n    net {\n      host: 10.9.0.1\n    }\n  }\n";

pub(super) fn text(nodes: u32, device: &str) -> String {
    let node = |n: u32| {
        format!("  node {{\n    name: n{n}\n    nodeid: {n}\n    ring0_addr: 10.0.0.{n}\n  }}\n")
    };
    let nodes: String = (1..=nodes).map(node).collect();
    format!(
        "totem {{\n  version: 2\n  cluster_name: prod\n  config_version: 3\n  secauth: \
         on\n}}\nquorum {{\n  provider: corosync_votequorum\n  {device}}}\nnodelist \
         {{\n{nodes}}}\n"
    )
}

/// n1 and n2 run a configuration with these present, expected and needed votes. The given hosts get
/// the QDevice's votes.
pub(super) fn running(
    device: &str,
    [present, expected, needed]: [u32; 3],
    casting: &[&str],
) -> Shared {
    let server = world();
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["spec"]["nodes"] = json!([{"name": "n1"}, {"name": "n2"}]);
        cluster["spec"]["rollout"] = json!({"paused": true});
    });
    let text = text(2, device);
    let file = json!({"version": 3, "digest": digest(&text), "text": text});
    for name in ["n1", "n2"] {
        let mut member = host(name);
        let status = &mut member["status"];
        status["cluster"] = claim_of("u-1");
        status["files"] = json!({"pmxcfs": file, "disk": file});
        status["running"] = json!({"configVersion": 3});
        status["membership"] = json!({"ringId": "1.8", "members": [1, 2], "localNodeId": 1});
        status["quorum"] = json!({"quorate": true, "expectedVotes": expected,
                                  "totalVotes": present, "quorumVotes": needed});
        status["device"] = json!({"enabled": true, "casts": casting.contains(&name)});
        server.lock().unwrap().put("pvehosts", member);
    }
    server
}

async fn quorum(server: &Shared) -> QuorumStatus {
    pass(server).await;
    object::<PveCluster>(server, "pveclusters/prod").unwrap().status.unwrap().quorum.unwrap()
}

#[tokio::test]
async fn reports_a_voting_qdevice_and_the_failures_that_it_covers() {
    let votes = quorum(&running(DEVICE, [3, 3, 2], &["n1", "n2"])).await;
    assert_eq!((votes.device, votes.device_missing_on.len()), (Some(1), 0));
    assert_eq!((votes.failures_survived, votes.failures_survived_without_device), (1, Some(0)));
    let votes = quorum(&running("", [2, 2, 2], &[])).await;
    assert_eq!((votes.device, votes.device_missing_on.len()), (None, 0));
    assert_eq!((votes.failures_survived, votes.failures_survived_without_device), (0, None));
}

#[tokio::test]
async fn members_that_do_not_count_the_device_are_named() {
    let votes = quorum(&running(DEVICE, [2, 3, 2], &[])).await;
    assert_eq!((votes.device, votes.device_missing_on), (Some(0), vec!["n1".into(), "n2".into()]));
    assert_eq!((votes.failures_survived, votes.failures_survived_without_device), (0, Some(0)));
    let votes = quorum(&running(DEVICE, [3, 3, 2], &["n1"])).await;
    assert_eq!((votes.device, votes.device_missing_on), (Some(1), vec!["n2".to_owned()]));
    let server = running(DEVICE, [3, 3, 2], &["n1"]);
    edit(&server, "pvehosts/n2", |host| host["status"]["running"]["configVersion"] = json!(2));
    let votes = quorum(&server).await;
    assert!(votes.device_missing_on.is_empty(), "what it runs may have no device");
}

#[tokio::test]
async fn the_vote_of_an_unreachable_witness_is_no_margin() {
    let server = running(DEVICE, [3, 3, 2], &["n1", "n2"]);
    edit(&server, "pvehosts/n2", |host| host["status"]["device"]["unreachable"] = json!(true));
    let votes = quorum(&server).await;
    assert_eq!((votes.failures_survived, votes.device_missing_on), (0, vec!["n2".to_owned()]));
}

/// After a recovery changes the expected votes, the numbers of the running daemons apply.
#[tokio::test]
async fn uses_the_reported_votes_if_they_differ_from_the_configuration() {
    let votes = quorum(&running(DEVICE, [3, 3, 1], &["n1", "n2"])).await;
    assert_eq!((votes.failures_survived, votes.failures_survived_without_device), (2, Some(1)));
}

/// Otherwise the agents would keep omitting corosync.conf from their status although the operator
/// no longer has it, which is a deadlock.
#[tokio::test]
async fn requests_a_configuration_again_when_no_change_contains_it() {
    let server = running("", [2, 2, 2], &[]);
    let text = text(2, "");
    edit(&server, "pveclusters/prod", |cluster| cluster["spec"]["rollout"] = json!({}));
    let claim = |known: Value| {
        edit(&server, "pvehosts/n1", |host| {
            host["status"]["cluster"]["configDigest"] = known;
            for file in ["pmxcfs", "disk"] {
                host["status"]["files"][file]["text"] = Value::Null;
            }
        });
    };
    let claims = |writes: Vec<String>| writes.iter().any(|write| write.contains("pvehosts/n1"));
    claim(json!(digest(&text)));
    assert!(claims(pass(&server).await));
    claim(Value::Null);
    assert!(!claims(pass(&server).await), "it is on its way");
}

/// On a cluster that the operator did not create, only `status.met` distinguishes a manual edit
/// from a spec edit.
#[tokio::test]
async fn records_the_last_synced_generation_and_configuration() {
    let server = running("", [2, 2, 2], &[]);
    let text = text(2, "");
    edit(&server, "pvehosts/n2", |host| {
        host["status"]["addresses"] = json!([{"interface": "eth0", "cidr": "10.0.0.2/24"}]);
    });
    let met = async || {
        pass(&server).await;
        let status = object::<PveCluster>(&server, "pveclusters/prod").unwrap().status.unwrap();
        let met = status.met.map(|met| (met.generation, met.config_digest));
        (met, status.plan.unwrap().sentence)
    };
    let (first, sentence) = met().await;
    assert_eq!(first, Some((1, digest(&text))), "{sentence}");
    edit(&server, "pvehosts/n2", |host| host["status"]["quorum"]["quorate"] = json!(false));
    assert_eq!(met().await.0, first, "it was so");
}

#[tokio::test]
async fn publishes_one_event_each_for_lost_and_regained_quorum() {
    let server = running("", [2, 2, 2], &[]);
    pass(&server).await;
    let vote = |quorate: bool| {
        for host in ["pvehosts/n1", "pvehosts/n2"] {
            edit(&server, host, |host| host["status"]["quorum"]["quorate"] = json!(quorate));
        }
    };
    let of_quorum = || {
        let mut reasons = event_reasons(&server);
        reasons.retain(|reason| reason.starts_with("Quorum"));
        reasons
    };
    vote(false);
    pass(&server).await;
    assert_eq!(of_quorum(), ["QuorumLost"]);
    pass(&server).await;
    assert!(event_reasons(&server).is_empty());
    vote(true);
    pass(&server).await;
    assert_eq!(of_quorum(), ["QuorumRegained"]);
}

/// The first node has its corosync.conf some seconds before it has quorum.
#[tokio::test]
async fn a_cluster_that_is_forming_has_not_lost_quorum() {
    let server = world();
    for _claim_create_release in 0..3 {
        pass(&server).await;
    }
    let text = text(1, "");
    let file = json!({"version": 3, "digest": digest(&text), "text": text});
    edit(&server, "pvehosts/n1", |host| host["status"]["files"] = json!({"disk": file}));
    let status = freshness::reconciled(&server).await;
    let (_, reason, message) = freshness::condition(&status, "Quorate");
    assert_eq!(reason, "NotFormed", "{message}");
    assert!(!event_reasons(&server).contains(&"QuorumLost".to_owned()));
}
