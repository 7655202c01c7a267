//! Tests whole reconciles against an in-memory API server. It serves reads from a map, treats
//! server-side apply as a merge, and records the writes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use http::{Method, Request, Response, StatusCode, Uri};
use k8s_openapi::api::coordination::v1::Lease;
use kube::Client;
use kube::client::Body;
use kube::runtime::events::Reporter;
use pvecm_core::rollout::Effect;
use pvecm_core::situation::observed::Claim;
use pvecm_crds::change::Outcome;
use pvecm_crds::condition::reason;
use pvecm_crds::{CHANGE_FINALIZER, PveChange, PveCluster, PveHost};
use serde_json::{Value, json};

use super::*;
use crate::cache::Stores;
use crate::heartbeat::Heartbeats;
use crate::leader::Leadership;
use crate::object_key::HostKey;
use crate::queue::Queue;

mod advice;
mod api_errors;
mod approval;
mod certificates;
mod changed_settings;
mod claims;
mod defaults;
mod dissolution;
mod etcd_restore;
mod freshness;
mod grace_period;
mod handoff;
mod host_deletion;
mod isolation;
mod links;
mod maintenance;
mod manual_procedures;
mod memory;
mod outputs;
mod pace;
mod quorum;
mod relay_outcome;
mod secret;
mod size;
mod spec_recheck;
mod spec_warnings;
mod ssh_keys;
mod token_expiry;
mod trials;
mod witness;

const GROUP: &str = "/apis/pvecm.io/v1alpha1/namespaces/pve";

#[derive(Default)]
struct Server {
    /// Path to object.
    objects: BTreeMap<String, Value>,
    /// The entries of a witness's `status.clusters`, by object path and field manager.
    served: BTreeMap<(String, String), BTreeSet<String>>,
    writes: Vec<String>,
}

type Shared = Arc<Mutex<Server>>;

fn merge(into: &mut Value, from: Value) {
    match (into, from) {
        (Value::Object(into), Value::Object(from)) => {
            from.into_iter()
                .for_each(|(key, value)| merge(into.entry(key).or_insert(Value::Null), value));
        }
        (into, from) => *into = from,
    }
}

impl Server {
    fn answer(&mut self, method: &Method, uri: &Uri, body: Option<Value>) -> (u16, Value) {
        let path = uri.path();
        let object = path.trim_end_matches("/status").to_owned();
        let Some(mut body) = body else {
            return match self.objects.get(path) {
                Some(found) if found["code"] == 403 => (403, found.clone()),
                Some(found) => (200, found.clone()),
                None if path.ends_with("pvechanges") => (200, self.list(path)),
                None => (404, status(404, "NotFound")),
            };
        };
        if path.contains("events.k8s.io") {
            let reason = body["reason"].as_str().unwrap();
            let kind = body["regarding"]["kind"].as_str().unwrap();
            self.writes.push(format!("{method} {path} {kind} {reason}"));
            return (201, body);
        }
        self.writes.push(format!("{method} {path}"));
        let at = match *method {
            Method::POST => format!("{path}/{}", body["metadata"]["name"].as_str().unwrap()),
            _ => object,
        };
        if *method == Method::POST && self.objects.contains_key(&at) {
            return (409, status(409, "AlreadyExists"));
        }
        let read = &body["metadata"]["resourceVersion"];
        let now = self.objects.get(&at).map_or(&Value::Null, |o| &o["metadata"]["resourceVersion"]);
        if *method == Method::PATCH && !read.is_null() && read != now {
            return (409, status(409, "Conflict"));
        }
        let next = now.as_str().and_then(|now| now.parse::<u32>().ok()).unwrap_or(0) + 1;
        body["metadata"]["resourceVersion"] = json!(next.to_string());
        self.serve(&at, uri.query().unwrap_or_default(), &mut body);
        let held = self.objects.entry(at).or_insert_with(|| json!({}));
        if path.contains("pvechanges") && path.ends_with("/status") {
            // The operator owns the whole status of a change, so omitted fields are removed.
            held["status"] = Value::Null;
        }
        merge(held, body);
        (200, held.clone())
    }

    /// Server-side apply on `status.clusters` of a witness (QNetd host). Each field manager has its
    /// own entries in it.
    fn serve(&mut self, at: &str, query: &str, body: &mut Value) {
        if !at.contains("pvehosts") {
            return;
        }
        let name_of = |entry: &Value| entry["clusterName"].as_str().unwrap_or_default().to_owned();
        let new = body["status"]["clusters"].take().as_array().cloned().unwrap_or_default();
        let manager = query.split('&').find(|pair| pair.starts_with("fieldManager")).unwrap();
        let names: BTreeSet<_> = new.iter().map(name_of).collect();
        let key = (at.to_owned(), manager.to_owned());
        let old = self.served.insert(key, names.clone()).unwrap_or_default();
        let held = self.objects.get(at).map(|object| object["status"]["clusters"].clone());
        let mut all = held.and_then(|held| held.as_array().cloned()).unwrap_or_default();
        all.retain(|entry| !names.contains(&name_of(entry)) && !old.contains(&name_of(entry)));
        all.extend(new);
        body["status"]["clusters"] = json!(all);
    }

    fn list(&self, path: &str) -> Value {
        let below = self.objects.iter().filter(|(at, _)| at.starts_with(&format!("{path}/")));
        let items: Vec<_> = below.map(|(_, object)| object.clone()).collect();
        json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveChangeList", "metadata": {},
               "items": items})
    }

    fn put(&mut self, plural: &str, object: Value) {
        let name = object["metadata"]["name"].as_str().unwrap();
        self.objects.insert(format!("{GROUP}/{plural}/{name}"), object);
    }
}

fn status(code: u16, reason: &str) -> Value {
    json!({"apiVersion": "v1", "kind": "Status", "status": "Failure", "code": code,
           "reason": reason, "message": reason})
}

fn client(server: &Shared) -> Client {
    let server = server.clone();
    let service = tower::service_fn(move |request: Request<Body>| {
        let server = server.clone();
        async move {
            let (head, body) = request.into_parts();
            let bytes = body.collect_bytes().await.unwrap();
            let body = (!bytes.is_empty()).then(|| serde_json::from_slice(&bytes).unwrap());
            let (code, answer) = server.lock().unwrap().answer(&head.method, &head.uri, body);
            let answer = Response::builder()
                .status(StatusCode::from_u16(code).unwrap())
                .body(Body::from(serde_json::to_vec(&answer).unwrap()));
            Ok::<_, std::convert::Infallible>(answer.unwrap())
        }
    });
    Client::new(service, "pve")
}

fn cluster() -> Value {
    json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveCluster",
           "metadata": {"name": "prod", "namespace": "pve", "uid": "u-1", "generation": 1,
                        "resourceVersion": "5"},
           "spec": {"nodes": [{"name": "n1"}], "links": [{"number": 0, "network": "10.0.0.0/24"}]}})
}

/// The claim that the cluster with this UID has on a host, with the default settings.
fn claim_of(uid: &str) -> Value {
    json!({"name": "prod", "uid": uid, "notifications": {"delaySeconds": 30}})
}

fn host(name: &str) -> Value {
    json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
           "metadata": {"name": name, "namespace": "pve", "resourceVersion": "7"},
           "spec": {},
           "status": {"hostname": name, "sealingKey": "age1x", "protocolLevel": 1,
                      "features": ["Qdevice"], "ledger": {"highestChange": 41},
                      "pmxcfs": {"mounted": true, "writable": true},
                      "addresses": [{"interface": "eth0", "cidr": "10.0.0.1/24"}]}})
}

/// Fills the caches with the server's current objects.
fn context(server: &Shared, leadership: Leadership) -> Arc<Context> {
    hearing(server, leadership, false)
}

/// A Lease that its host has renewed.
fn lease() -> Lease {
    serde_json::from_value(json!({"spec": {"renewTime": "2026-01-01T00:00:00.000000Z"}})).unwrap()
}

/// Builds the operator's context. With `just_started`, the operator has listed the host's Lease but
/// has not seen a renewal yet.
fn hearing(server: &Shared, leadership: Leadership, just_started: bool) -> Arc<Context> {
    let held = server.lock().unwrap();
    let of = |plural: &str| {
        let at = format!("{GROUP}/{plural}/");
        let found = held.objects.iter().filter(move |(path, _)| path.starts_with(&at));
        found.map(|(_, object)| object.clone()).collect::<Vec<_>>()
    };
    let stores = Stores::of(
        of("pveclusters").into_iter().map(|o| serde_json::from_value(o).unwrap()).collect(),
        of("pvehosts").into_iter().map(|o| serde_json::from_value(o).unwrap()).collect(),
        of("pvechanges").into_iter().map(|o| serde_json::from_value(o).unwrap()).collect(),
    );
    drop(held);
    let beats = Heartbeats::default();
    for name in ["n1", "n2", "n3", "w1"] {
        beats.saw(&HostKey::new("pve", name), &lease(), just_started);
    }
    let client = client(server);
    let reporter = Reporter { controller: "test".to_owned(), instance: None };
    Context::new(
        client,
        leadership,
        reporter,
        Box::new(jiff::Timestamp::now),
        Arc::new(stores),
        Arc::new(beats),
        Queue::new().1,
    )
}

/// Reconciles once with fresh caches and returns the writes.
async fn pass(server: &Shared) -> Vec<String> {
    server.lock().unwrap().writes.clear();
    let key = ClusterKey::new("pve", "prod");
    reconcile(key, context(server, Leadership::always())).await;
    let writes = server.lock().unwrap().writes.clone();
    writes.into_iter().filter(|write| !write.contains("events")).collect()
}

/// The reasons of the events that the last reconcile published.
fn event_reasons(server: &Shared) -> Vec<String> {
    let events = server.lock().unwrap().writes.clone();
    let events = events.iter().filter(|write| write.contains("events"));
    events.filter_map(|event| Some(event.rsplit_once(' ')?.1.to_owned())).collect()
}

fn object<K: serde::de::DeserializeOwned>(server: &Shared, path: &str) -> Option<K> {
    let found = server.lock().unwrap().objects.get(&format!("{GROUP}/{path}")).cloned();
    found.map(|object| serde_json::from_value(object).unwrap())
}

fn world() -> Shared {
    let server = Shared::default();
    server.lock().unwrap().put("pveclusters", cluster());
    server.lock().unwrap().put("pvehosts", host("n1"));
    server
}

#[tokio::test]
async fn claims_creates_and_releases_with_one_effect_per_reconcile() {
    let server = world();
    let status = format!("PATCH {GROUP}/pveclusters/prod/status");
    let claimed = pass(&server).await;
    assert_eq!(claimed, [format!("PATCH {GROUP}/pvehosts/n1/status"), status.clone()]);
    let host: PveHost = object(&server, "pvehosts/n1").unwrap();
    assert_eq!(host.status.unwrap().cluster.unwrap().uid, "u-1");

    let created = pass(&server).await;
    assert_eq!(created[0], format!("POST {GROUP}/pvechanges"));
    // The agent has recorded change numbers up to 41. A control plane that was restored from a
    // backup must not reuse one.
    let change: PveChange = object(&server, "pvechanges/prod-42").unwrap();
    assert_eq!(change.metadata.owner_references.unwrap()[0].block_owner_deletion, Some(false));

    let released = pass(&server).await;
    assert!(released.contains(&format!("PATCH {GROUP}/pvechanges/prod-42/status")), "{released:?}");
    let change: PveChange = object(&server, "pvechanges/prod-42").unwrap();
    assert_eq!(change.status.unwrap().released_stage, 1);
    assert_eq!(change.metadata.finalizers.unwrap(), [CHANGE_FINALIZER]);
}

#[tokio::test]
async fn writes_only_the_status_while_a_hosts_report_may_be_from_a_backup() {
    let server = world();
    let context = context(&server, Leadership::always());
    let older = json!({"spec": {"renewTime": "2025-12-31T00:00:00.000000Z"}});
    context.beats.saw(&HostKey::new("pve", "n1"), &serde_json::from_value(older).unwrap(), true);
    let delay = reconcile(ClusterKey::new("pve", "prod"), context).await;
    assert_eq!(delay, Some(RESTORED_RESYNC));
    let host: PveHost = object(&server, "pvehosts/n1").unwrap();
    assert_eq!(host.status.unwrap().cluster, None, "the host must not be claimed yet");
    let cluster: PveCluster = object(&server, "pveclusters/prod").unwrap();
    let conditions = cluster.status.unwrap().conditions;
    let ready = conditions.iter().find(|condition| condition.type_ == "Ready").unwrap();
    assert!(ready.message.contains("a current status from n1"), "{}", ready.message);
}

#[tokio::test]
async fn a_second_identical_reconcile_writes_nothing() {
    let server = world();
    for _ in 0..5 {
        pass(&server).await;
    }
    assert_eq!(pass(&server).await, Vec::<String>::new());
}

#[tokio::test]
async fn a_spec_that_breaks_a_rule_stalls_and_touches_no_host() {
    let server = world();
    let mut wanted = cluster();
    let link = |number: u8| json!({"number": number, "network": "10.0.0.0/24"});
    wanted["spec"]["links"] = json!([link(0), link(1)]);
    server.lock().unwrap().put("pveclusters", wanted);
    assert_eq!(pass(&server).await, [format!("PATCH {GROUP}/pveclusters/prod/status")]);
    let cluster: PveCluster = object(&server, "pveclusters/prod").unwrap();
    let conditions = cluster.status.unwrap().conditions;
    assert_eq!(conditions.len(), 9);
    let stalled = conditions.iter().find(|c| c.type_ == "Stalled").unwrap();
    assert_eq!((stalled.status.as_str(), stalled.reason.as_str()), ("True", "InvalidSpec"));
    assert!(stalled.message.contains("10.0.0.0/24"), "{}", stalled.message);
}

#[tokio::test]
async fn a_paused_cluster_claims_and_creates_nothing() {
    let server = world();
    let mut wanted = cluster();
    wanted["spec"]["rollout"] = json!({"paused": true});
    server.lock().unwrap().put("pveclusters", wanted);
    assert_eq!(pass(&server).await, [format!("PATCH {GROUP}/pveclusters/prod/status")]);
    assert_eq!(pass(&server).await, Vec::<String>::new());
}

/// Under manual approval, with the first change created and waiting.
async fn waiting() -> Shared {
    let server = world();
    let mut wanted = cluster();
    wanted["spec"]["rollout"] = json!({"approval": "Manual"});
    server.lock().unwrap().put("pveclusters", wanted);
    for _ in 0..3 {
        pass(&server).await;
    }
    server
}

fn edit(server: &Shared, path: &str, edit: impl FnOnce(&mut Value)) {
    edit(server.lock().unwrap().objects.get_mut(&format!("{GROUP}/{path}")).unwrap());
}

fn first_change(server: &Shared) -> pvecm_crds::PveChangeStatus {
    object::<PveChange>(server, "pvechanges/prod-42").unwrap().status.unwrap_or_default()
}

/// Status and reason of the condition `Stalled`.
fn stalled(server: &Shared) -> (String, String) {
    let cluster: PveCluster = object(server, "pveclusters/prod").unwrap();
    let conditions = cluster.status.unwrap().conditions;
    let stalled = conditions.into_iter().find(|c| c.type_ == "Stalled").unwrap();
    (stalled.status, stalled.reason)
}

/// A recreated PveHost has no `status.cluster`, so its agent applies no change.
#[tokio::test]
async fn a_host_that_is_enrolled_again_is_claimed_for_the_change_that_waits_for_it() {
    let server = waiting().await;
    edit(&server, "pvechanges/prod-42", |change| change["spec"]["approved"] = json!(true));
    edit(&server, "pvehosts/n1", |host| host["status"]["cluster"] = Value::Null);
    pass(&server).await;
    let host: PveHost = object(&server, "pvehosts/n1").unwrap();
    assert_eq!(host.status.unwrap().cluster.unwrap().uid, "u-1");
    pass(&server).await;
    assert_eq!(first_change(&server).released_stage, 1);
}

#[tokio::test]
async fn a_paused_host_stalls_a_change() {
    let server = waiting().await;
    edit(&server, "pvechanges/prod-42", |change| change["spec"]["approved"] = json!(true));
    edit(&server, "pvehosts/n1", |host| host["spec"]["paused"] = json!(true));
    pass(&server).await;
    assert_eq!(stalled(&server), ("True".to_owned(), "HostPaused".to_owned()));
}

/// A change ends only when no quorum vote is missing, and its hosts stay managed until then.
#[tokio::test]
async fn a_change_keeps_its_hosts_after_the_cluster_is_deleted() {
    let server = world();
    for _ in 0..3 {
        pass(&server).await;
    }
    server.lock().unwrap().objects.remove(&format!("{GROUP}/pveclusters/prod"));
    let context = context(&server, Leadership::always());
    let seen = read(&ClusterKey::new("pve", "prod"), ReadFrom::Live, &context).await.unwrap();
    let claims: Vec<_> = seen.state.observed.hosts.values().map(|host| &host.claim).collect();
    assert_eq!(claims, [&Claim::Ours]);
}

#[tokio::test]
async fn a_replica_without_the_lease_writes_nothing() {
    let server = world();
    let key = ClusterKey::new("pve", "prod");
    reconcile(key, context(&server, Leadership::never())).await;
    assert_eq!(server.lock().unwrap().writes, Vec::<String>::new());
}

#[tokio::test]
async fn the_change_of_a_deleted_cluster_ends_and_loses_its_finalizer() {
    let server = world();
    for _ in 0..2 {
        pass(&server).await;
    }
    server.lock().unwrap().objects.remove(&format!("{GROUP}/pveclusters/prod"));
    pass(&server).await;
    let change: PveChange = object(&server, "pvechanges/prod-42").unwrap();
    assert_eq!(change.outcome(), Some(Outcome::Superseded));
}

/// Otherwise an alert would fire forever for a cluster that was deleted under another leader.
#[tokio::test]
async fn a_replica_without_the_lease_forgets_a_cluster_that_is_gone() {
    let server = world();
    let key = ClusterKey::new("pve", "prod");
    for is_there in [true, false] {
        if !is_there {
            server.lock().unwrap().objects.remove(&format!("{GROUP}/pveclusters/prod"));
        }
        let context = context(&server, Leadership::never());
        context.metrics.cluster(&key, &pvecm_crds::cluster::PveClusterStatus::default(), &[]);
        reconcile(key.clone(), context.clone()).await;
        assert_eq!(context.metrics.render(true).unwrap().contains("prod"), is_there);
    }
}

#[tokio::test]
async fn a_restarted_operator_keeps_the_status_until_it_has_heartbeats() {
    let server = world();
    for _ in 0..5 {
        pass(&server).await;
    }
    server.lock().unwrap().writes.clear();
    let key = ClusterKey::new("pve", "prod");
    reconcile(key.clone(), hearing(&server, Leadership::always(), true)).await;
    assert_eq!(server.lock().unwrap().writes, Vec::<String>::new());
}

/// Flux and Argo CD fail immediately on a stalled object.
#[tokio::test]
async fn an_unknown_heartbeat_after_a_restart_does_not_stall_a_new_cluster() {
    let server = world();
    let key = ClusterKey::new("pve", "prod");
    for just_started in [true, false] {
        let context = hearing(&server, Leadership::always(), just_started);
        if !just_started {
            context.beats.forget(&HostKey::new("pve", "n1"));
        }
        reconcile(key.clone(), context).await;
        assert_eq!(stalled(&server).0 == "True", !just_started);
    }
}

#[tokio::test]
async fn reports_drift_with_key_and_host_and_publishes_one_event() {
    let server = world();
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["spec"]["rollout"] = json!({"paused": true});
    });
    pass(&server).await;
    edit(&server, "pvehosts/n1", |host| {
        host["status"]["drift"] = json!([{"key": "totem.token", "pmxcfs": "5", "running": "4"}]);
    });
    pass(&server).await;
    assert_eq!(event_reasons(&server), ["Drifted"]);
    let status = object::<PveCluster>(&server, "pveclusters/prod").unwrap().status.unwrap();
    let row = &status.drift[0];
    assert_eq!((row.key.as_str(), row.hosts.as_slice()), ("totem.token", &["n1".to_owned()][..]));
    let drifted = status.conditions.iter().find(|c| c.type_ == "Drifted").unwrap();
    assert_eq!(drifted.status, "True");
    assert!(drifted.message.contains("totem.token on n1"), "{}", drifted.message);
    assert_eq!(pass(&server).await, Vec::<String>::new());
    assert!(event_reasons(&server).is_empty());
}

/// The host n1, whose `status.cluster` has this UID, and a cluster whose spec names another host.
fn left_out(uid: &str) -> Shared {
    let server = world();
    edit(&server, "pveclusters/prod", |cluster| cluster["spec"]["nodes"] = json!([{"name": "n2"}]));
    edit(&server, "pvehosts/n1", |host| {
        host["status"]["cluster"] = claim_of(uid);
    });
    server
}

#[tokio::test]
async fn releases_a_host_that_left_the_spec_once_it_is_empty() {
    let release_claim = format!("PATCH {GROUP}/pvehosts/n1/status");
    let server = left_out("u-1");
    assert!(pass(&server).await.contains(&release_claim));
    let server = left_out("u-1");
    edit(&server, "pvehosts/n1", |host| {
        host["status"]["files"] = json!({"disk": {"version": 3, "digest": digest("")}});
    });
    assert!(!pass(&server).await.contains(&release_claim), "it may still have to be removed");
    let server = left_out("u-1");
    let mut member = host("n2");
    let text = "totem {\n  version: 2\n  cluster_name: prod\n  config_version: 3\n}\nquorum {\n  \
                provider: corosync_votequorum\n}\nnodelist {\nnode {\n  name: n1\n  nodeid: 1\n  \
                ring0_addr: 10.0.0.1\n}\n}\n";
    member["status"]["files"] =
        json!({"pmxcfs": {"version": 3, "digest": digest(text), "text": text}});
    server.lock().unwrap().put("pvehosts", member);
    assert!(
        !pass(&server).await.contains(&release_claim),
        "its vote is missing as long as it is listed"
    );
}

fn digest(text: &str) -> String {
    pvecm_core::ids::Digest::of(text.as_bytes()).to_string()
}

#[tokio::test]
async fn does_not_remove_a_host_of_an_earlier_cluster_with_the_same_name() {
    assert!(!pass(&left_out("u-0")).await.contains(&format!("PATCH {GROUP}/pvehosts/n1/status")));
}
