//! The watches against an API server without objects.

use std::collections::BTreeSet;
use std::future::pending;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use http::{Request, Response};
use kube::Client;
use kube::client::Body;
use tokio::sync::watch;

use super::*;
use crate::cache::{Source, watch_all};
use crate::heartbeat::Liveness;

/// An empty API server whose watches send nothing, and that forbids the namespace `closed`.
fn empty(lists: Arc<AtomicUsize>) -> Client {
    let service = tower::service_fn(move |request: Request<Body>| {
        let lists = lists.clone();
        async move {
            if request.uri().query().is_some_and(|query| query.contains("watch=true")) {
                pending::<()>().await;
            }
            lists.fetch_add(1, Ordering::SeqCst);
            if request.uri().path().contains("/closed/") {
                let status = serde_json::json!({"kind": "Status", "status": "Failure", "code": 403,
                    "reason": "Forbidden", "message": "no Role"});
                let answer = Response::builder().status(403);
                return Ok(answer.body(Body::from(serde_json::to_vec(&status).unwrap())).unwrap());
            }
            let list = r#"{"metadata": {"resourceVersion": "900"}, "items": []}"#;
            Ok::<_, std::convert::Infallible>(Response::new(Body::from(list.as_bytes().to_vec())))
        }
    });
    Client::new(service, "pve")
}

/// Otherwise the hosts would stay assigned to the deleted cluster, and a recreated one could not
/// manage them.
#[tokio::test(start_paused = true)]
async fn deleting_a_cluster_triggers_its_hosts() {
    let object = |kind: &str, name: &str, more: serde_json::Value| {
        let mut object = serde_json::json!({"apiVersion": "pvecm.io/v1alpha1", "kind": kind,
            "metadata": {"name": name, "namespace": "pve"}, "spec": {"nodes": [{"name": "n1"}]}});
        object["status"] = more;
        object
    };
    let claim = serde_json::json!({"cluster": {"name": "prod", "uid": "u-1"}});
    let host: PveHost = serde_json::from_value(object("PveHost", "n1", claim)).unwrap();
    let gone = object("PveCluster", "prod", serde_json::json!({}));
    let gone: PveCluster = serde_json::from_value(gone).unwrap();
    let clusters = crate::queue::Queue::new().1;
    let (mut asked, hosts) = crate::queue::Queue::new();
    let news = Notifiers { clusters, hosts, beats: Arc::new(Heartbeats::default()) };
    let (_stores, mut intakes) = intakes(1, &news);
    let Intake { mut clusters, mut hosts, .. } = intakes.remove(0);
    clusters.take(&Event::Apply(gone.clone()));
    hosts.take(&Event::Apply(host));
    assert_eq!(asked.asked().await.unwrap().0, HostKey::new("pve", "n1"));
    let mut edited = gone.clone();
    let mut another = gone;
    edited.metadata.generation = Some(2);
    another.metadata.uid = Some("u-2".to_owned());
    let events = [Event::Apply(edited), Event::Apply(another.clone()), Event::Delete(another)];
    for (event, is_gone) in events.into_iter().zip([false, true, true]) {
        clusters.take(&event);
        let again = tokio::time::timeout(Duration::from_secs(1), asked.asked()).await;
        let again = again.ok().flatten().map(|(host, _)| host);
        assert_eq!(again, is_gone.then(|| HostKey::new("pve", "n1")));
    }
}

/// Otherwise the cluster's status would keep showing a host that it has released.
#[tokio::test(start_paused = true)]
async fn releasing_a_host_triggers_its_former_cluster() {
    let host = |status: serde_json::Value| {
        let host = serde_json::json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
            "metadata": {"name": "n1", "namespace": "pve"}, "spec": {}, "status": status});
        Event::Apply(serde_json::from_value(host).unwrap())
    };
    let (mut asked, clusters) = crate::queue::Queue::new();
    let (_stores, mut intakes) = intakes(1, &Notifiers { clusters, ..nowhere() });
    let claimed = serde_json::json!({"cluster": {"name": "prod", "uid": "u-1"}});
    let free = serde_json::json!({});
    for (status, triggers) in [(claimed, true), (free.clone(), true), (free, false)] {
        intakes[0].hosts.take(&host(status));
        let next = tokio::time::timeout(Duration::from_secs(1), asked.asked()).await;
        let next = next.ok().flatten().map(|(cluster, _)| cluster);
        assert_eq!(next, triggers.then(|| ClusterKey::new("pve", "prod")));
    }
}

/// Otherwise the second cluster would show `NameTaken` until its next periodic reconcile.
#[tokio::test(start_paused = true)]
async fn deleting_or_renaming_a_cluster_triggers_the_clusters_with_its_name() {
    let cluster = |name: &str, generation: i64, corosync_name: &str| -> PveCluster {
        let cluster = serde_json::json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveCluster",
            "metadata": {"name": name, "namespace": "pve", "generation": generation},
            "spec": {"clusterName": corosync_name, "nodes": [{"name": name}]}});
        serde_json::from_value(cluster).unwrap()
    };
    let first = cluster("first", 1, "prod");
    for event in [Event::Delete(first.clone()), Event::Apply(cluster("first", 2, "other"))] {
        let (mut queue, clusters) = crate::queue::Queue::new();
        let (_stores, mut intakes) = intakes(1, &Notifiers { clusters, ..nowhere() });
        let mut triggered = async || {
            let mut names = BTreeSet::new();
            let wait = Duration::from_secs(1);
            while let Ok(Some((key, _))) = tokio::time::timeout(wait, queue.asked()).await {
                names.insert(key.name);
            }
            names
        };
        for known in [first.clone(), cluster("second", 1, "prod"), cluster("third", 1, "test")] {
            intakes[0].clusters.take(&Event::Apply(known));
        }
        triggered().await;
        intakes[0].clusters.take(&event);
        assert_eq!(Vec::from_iter(triggered().await), ["first", "second"]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_list_triggers_only_the_hosts_that_it_changes() {
    let host = |name: &str, version: &str| -> PveHost {
        let host = serde_json::json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
            "metadata": {"name": name, "namespace": "pve", "resourceVersion": version}, "spec": {}});
        serde_json::from_value(host).unwrap()
    };
    let (mut queue, hosts) = crate::queue::Queue::new();
    let (stores, mut intakes) = intakes(1, &Notifiers { hosts, ..nowhere() });
    let first = [("same", "1"), ("edited", "1"), ("deleted", "1")];
    let second = [("same", "1"), ("edited", "2"), ("new", "2")];
    let expected = [["deleted", "edited", "same"], ["deleted", "edited", "new"]];
    for (listed, expected) in [first, second].into_iter().zip(expected) {
        let objects = listed.map(|(name, version)| Event::InitApply(host(name, version)));
        for event in [Event::Init].into_iter().chain(objects).chain([Event::InitDone]) {
            intakes[0].hosts.take(&event);
        }
        let mut names = BTreeSet::new();
        let wait = Duration::from_secs(1);
        while let Ok(Some((key, _))) = tokio::time::timeout(wait, queue.asked()).await {
            names.insert(key.name);
        }
        assert_eq!(Vec::from_iter(names), expected);
    }
    assert_eq!(stores.host(&HostKey::new("pve", "deleted")), None);
}

fn nowhere() -> Notifiers {
    let clusters = crate::queue::Queue::new().1;
    let hosts = crate::queue::Queue::new().1;
    Notifiers { clusters, hosts, beats: Arc::new(Heartbeats::default()) }
}

/// Otherwise one deleted namespace would block all others after the next restart.
#[tokio::test(start_paused = true)]
async fn a_forbidden_namespace_does_not_block_the_sync() {
    let restored = watch::Sender::new(0);
    let source = Source { client: empty(Arc::default()), restores: restored.subscribe() };
    let (warm, mut is_warm) = watch::channel(false);
    let namespaces = ["pve", "closed"].map(str::to_owned);
    let (_stores, _watches) = watch_all(&source, &namespaces, &nowhere(), warm);
    let came = is_warm.wait_for(|warm| *warm);
    tokio::time::timeout(Duration::from_secs(60), came).await.unwrap().unwrap();
}

#[tokio::test(start_paused = true)]
async fn after_a_restore_every_kind_is_listed_again() {
    let lists = Arc::new(AtomicUsize::new(0));
    let restored = watch::Sender::new(0);
    let source = Source { client: empty(lists.clone()), restores: restored.subscribe() };
    let (warm, mut is_warm) = watch::channel(false);
    let news = nowhere();
    let (_stores, _watches) = watch_all(&source, &[], &news, warm);
    is_warm.wait_for(|warm| *warm).await.unwrap();
    tokio::time::sleep(Duration::from_secs(20)).await;
    assert_eq!(lists.load(Ordering::SeqCst), 4, "nothing happened");
    restored.send_replace(1);
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert_eq!(lists.load(Ordering::SeqCst), 8);
}

/// Otherwise an operator that could read nothing would lead and treat every object as deleted.
#[tokio::test(start_paused = true)]
async fn a_list_that_failed_is_waited_for() {
    for (code, namespaces) in [(403_u16, vec![]), (500, vec!["pve".to_owned()])] {
        let failing = tower::service_fn(move |_: Request<Body>| async move {
            Response::builder().status(code).body(Body::empty())
        });
        let restored = watch::Sender::new(0);
        let source = Source { client: Client::new(failing, "pve"), restores: restored.subscribe() };
        let (warm, mut is_warm) = watch::channel(false);
        let (_stores, _watches) = watch_all(&source, &namespaces, &nowhere(), warm);
        let came = tokio::time::timeout(Duration::from_secs(60), is_warm.wait_for(|warm| *warm));
        assert!(came.await.is_err(), "warm after {code}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_lease_of_another_program_is_not_a_heartbeat() {
    let notifiers = nowhere();
    let (_stores, mut intakes) = intakes(1, &notifiers);
    for (holder, liveness) in [("scheduler", Liveness::Silent), ("n1", Liveness::Fresh)] {
        let lease = serde_json::json!({"metadata": {"name": "n1", "namespace": "pve"},
            "spec": {"holderIdentity": holder, "renewTime": "2026-01-01T00:00:00.000000Z"}});
        intakes[0].beats.take(&Event::Apply(serde_json::from_value(lease).unwrap()));
        assert_eq!(notifiers.beats.heard(&HostKey::new("pve", "n1")), liveness, "{holder}");
    }
}
