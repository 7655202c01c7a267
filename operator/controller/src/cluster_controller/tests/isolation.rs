//! An invalid object stops only its own cluster, and is named in that cluster's status.

use kube::runtime::watcher::Event;
use pvecm_crds::cases::extreme;
use pvecm_crds::decode::{Decode, Decoded};
use tokio::sync::watch;

use super::*;
use crate::cache::{Notifiers, Source, intakes, watch_all};

/// Fills the caches through list requests, as a starting operator does.
async fn listed(objects: Vec<Value>) -> Arc<Stores> {
    let service = tower::service_fn(move |request: Request<Body>| {
        let kind = request.uri().path().rsplit('/').next().unwrap().trim_end_matches('s');
        let items = objects.iter().filter(|object| plural(object).trim_end_matches('s') == kind);
        let items: Vec<_> = items.collect();
        let list = json!({"metadata": {"resourceVersion": "1"}, "items": items}).to_string();
        let is_watch = request.uri().query().is_some_and(|query| query.contains("watch=true"));
        async move {
            if is_watch {
                std::future::pending::<()>().await;
            }
            Response::builder().body(Body::from(list.into_bytes()))
        }
    });
    let restores = watch::Sender::new(0);
    let source = Source { client: Client::new(service, "pve"), restores: restores.subscribe() };
    let (ready, mut is_ready) = watch::channel(false);
    let (stores, _watches) = watch_all(&source, &[], &notifiers(Queue::new().1), ready);
    let wait = tokio::time::timeout(Duration::from_secs(60), is_ready.wait_for(|ready| *ready));
    wait.await.expect("a list failed").unwrap();
    stores
}

fn notifiers(clusters: crate::queue::Triggers<ClusterKey>) -> Notifiers {
    Notifiers { clusters, hosts: Queue::new().1, beats: Arc::default() }
}

fn plural(object: &Value) -> String {
    format!("{}s", object["kind"].as_str().unwrap().to_lowercase())
}

/// Reconciles one cluster. Returns its status and the operator's writes.
async fn reconcile_with(name: &str, own: &[Value], stores: &Arc<Stores>) -> (Value, Vec<String>) {
    let server = Shared::default();
    let beats = Heartbeats::default();
    for object in own {
        server.lock().unwrap().put(&plural(object), object.clone());
        let name = object["metadata"]["name"].as_str().unwrap();
        beats.saw(&HostKey::new("pve", name), &lease(), false);
    }
    let reporter = Reporter { controller: "test".to_owned(), instance: None };
    let context = Context::new(
        client(&server),
        Leadership::always(),
        reporter,
        Box::new(jiff::Timestamp::now),
        stores.clone(),
        Arc::new(beats),
        Queue::new().1,
    );
    reconcile(ClusterKey::new("pve", name), context).await;
    let cluster: Value = object(&server, &format!("pveclusters/{name}")).unwrap();
    let writes = server.lock().unwrap().writes.clone();
    (cluster["status"].clone(), writes)
}

fn is_unreadable(object: &Value) -> bool {
    fn fails<K: Decode>(object: &Value) -> bool {
        serde_json::from_value::<K>(object.clone()).is_err()
    }
    match object["kind"].as_str().unwrap() {
        "PveCluster" => fails::<PveCluster>(object),
        "PveHost" => fails::<PveHost>(object),
        _ => fails::<PveChange>(object),
    }
}

#[tokio::test(start_paused = true)]
async fn extreme_values_stop_no_other_cluster_and_an_unreadable_object_is_named() {
    let list = pvecm_compat::stored(pvecm_compat::PREVIOUS, "objects.yaml");
    let valid = extreme::cluster_objects(&list).unwrap();
    let mut other = [cluster(), host("o1")];
    other[0]["metadata"]["name"] = json!("other");
    other[0]["spec"]["nodes"] = json!([{"name": "o1"}]);
    let mut unreadable = BTreeSet::new();
    for seed in extreme::seeds(200) {
        let mut objects = valid.clone();
        if seed % 3 > 0 {
            // Without the open change, the planner runs.
            objects.retain(|object| object["metadata"]["name"] != "prod-7");
            objects[0]["spec"]["rollout"]["paused"] = json!(false);
        }
        let index = extreme::mutate_one(&mut objects, seed);
        let bad = &objects[index];
        let stores = listed([&objects[..], &other[..]].concat()).await;

        let (_, writes) = reconcile_with("other", &other, &stores).await;
        assert_eq!(writes[0], format!("PATCH {GROUP}/pvehosts/o1/status"), "seed {seed}");

        let (status, writes) = reconcile_with("prod", &objects, &stores).await;
        let conditions = status["conditions"].to_string();
        assert!(!conditions.contains(reason::INTERNAL_ERROR), "seed {seed}: {bad}");
        if is_unreadable(bad) {
            let kind = bad["kind"].as_str().unwrap();
            let name = &bad["metadata"]["name"];
            let name = format!("{kind} {}", name.as_str().unwrap());
            assert!(conditions.replace("pve/", "").contains(&name), "seed {seed}: {conditions}");
            let creates = format!("POST {GROUP}/pvechanges");
            assert!(!writes.contains(&creates), "seed {seed}");
            unreadable.insert(kind.to_owned());
        }
    }
    assert_eq!(unreadable.len(), 3, "only {unreadable:?} were ever unreadable");
}

#[tokio::test(start_paused = true)]
async fn a_cluster_with_an_unreadable_change_waits_and_says_why() {
    let server = waiting().await;
    edit(&server, "pvechanges/prod-42", |change| {
        change["spec"]["approved"] = json!(true);
        change["status"] = json!({"joinDeadline": "9999-12-31T23:59:59Z"});
    });
    let objects: Vec<_> = server.lock().unwrap().objects.values().cloned().collect();
    let (status, writes) = reconcile_with("prod", &objects, &listed(objects.clone()).await).await;
    assert_eq!(writes, [format!("PATCH {GROUP}/pveclusters/prod/status")]);
    let conditions = status["conditions"].as_array().unwrap();
    let stalled = conditions.iter().find(|condition| condition["type"] == "Stalled").unwrap();
    assert_eq!(stalled["reason"], reason::OBJECT_UNREADABLE);
    let message = stalled["message"].as_str().unwrap();
    assert!(message.contains("prod-42 cannot be read (status.joinDeadline"), "{message}");
}

#[tokio::test(start_paused = true)]
async fn a_cluster_is_reconciled_as_soon_as_it_is_readable_again() {
    let (mut queue, clusters) = Queue::new();
    let (_stores, mut intakes) = intakes(1, &notifiers(clusters));
    let bad_date = json!([{"lastTransitionTime": "9999-12-31T23:59:59Z"}]);
    for (version, conditions) in [("6", bad_date), ("7", json!([]))] {
        let mut cluster = cluster();
        cluster["metadata"]["resourceVersion"] = json!(version);
        cluster["status"] = json!({"conditions": conditions});
        let cluster: Decoded<PveCluster> = serde_json::from_value(cluster).unwrap();
        intakes[0].clusters.take(&Event::Apply(cluster.or_partial()));
        assert!(tokio::time::timeout(Duration::from_secs(1), queue.asked()).await.is_ok());
    }
}

#[tokio::test]
async fn a_host_with_an_implausible_counter_is_named_and_no_change_is_created() {
    let huge = pvecm_crds::LARGEST - 1;
    let counters = [
        ("ledger", json!({"highestChange": huge}), "status.ledger.highestChange"),
        ("running", json!({"configVersion": huge}), "config_version"),
    ];
    for (field, value, counter) in counters {
        let server = world();
        pass(&server).await;
        edit(&server, "pvehosts/n1", |host| host["status"][field] = value);
        assert_eq!(pass(&server).await, [format!("PATCH {GROUP}/pveclusters/prod/status")]);
        let cluster: PveCluster = object(&server, "pveclusters/prod").unwrap();
        let message = cluster.status.unwrap().plan.unwrap().sentence;
        assert!(message.contains(&format!("n1 is invalid: {counter} is {huge}")), "{message}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_jump_of_one_host_is_refused_and_a_jump_of_all_hosts_is_not() {
    let list = pvecm_compat::stored(pvecm_compat::PREVIOUS, "objects.yaml");
    for (hosts, is_refused) in [(&["n2"][..], true), (&["n1", "n2", "n3"][..], false)] {
        let mut objects = extreme::cluster_objects(&list).unwrap();
        for object in &mut objects {
            if hosts.contains(&object["metadata"]["name"].as_str().unwrap()) {
                object["status"]["running"]["configVersion"] = json!(2_026_010_100);
            }
        }
        let (status, _) = reconcile_with("prod", &objects, &listed(objects.clone()).await).await;
        let conditions = status["conditions"].to_string();
        assert_eq!(
            conditions.contains("n2 is invalid: config_version"),
            is_refused,
            "{conditions}"
        );
    }
}
