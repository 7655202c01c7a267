//! An in-memory API server for unit tests. It records writes without applying them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use http::{Method, Request, Response, StatusCode};
use kube::Client;
use kube::client::Body;
use serde_json::{Value, json};

const GROUP: &str = "/apis/pvecm.io/v1alpha1/namespaces/pve";

/// The paths that are lists, with the kind of each list.
const LISTS: [(&str, &str); 3] = [
    ("/pvechanges", "PveChangeList"),
    ("/pvehosts", "PveHostList"),
    ("/pveclusters", "PveClusterList"),
];

/// The server's objects and the requests that it received.
#[derive(Debug, Default)]
pub struct Server {
    objects: BTreeMap<String, Value>,
    /// Query and body of each write.
    pub writes: Vec<(String, Value)>,
    /// The paths of the deleted objects.
    pub deleted: Vec<String>,
    /// The number of writes that will fail with a conflict.
    pub conflicts: u32,
    /// With it, a change ends as soon as it is approved, and an applied spec is stored.
    pub outcome_of_approval: Option<Value>,
}

/// A server that a client and a test share.
pub type Shared = Arc<Mutex<Server>>;

/// A server with these objects.
pub fn server(objects: &[Value]) -> Shared {
    let path = |object: &Value| {
        let plural = format!("{}s", object["kind"].as_str().unwrap().to_lowercase());
        format!("{GROUP}/{plural}/{}", object["metadata"]["name"].as_str().unwrap())
    };
    let objects = objects.iter().map(|object| (path(object), object.clone())).collect();
    Arc::new(Mutex::new(Server { objects, ..Server::default() }))
}

pub fn client(server: &Shared) -> Client {
    let server = server.clone();
    let service = tower::service_fn(move |request: Request<Body>| {
        let server = server.clone();
        async move {
            let (head, body) = request.into_parts();
            let bytes = body.collect_bytes().await.unwrap();
            let (code, answer) = server.lock().unwrap().answer(&head, &bytes);
            let status = StatusCode::from_u16(code).unwrap();
            let body = Body::from(serde_json::to_vec(&answer).unwrap());
            Ok::<_, std::convert::Infallible>(
                Response::builder().status(status).body(body).unwrap(),
            )
        }
    });
    Client::new(service, "pve")
}

impl Server {
    fn answer(&mut self, head: &http::request::Parts, body: &[u8]) -> (u16, Value) {
        let path = head.uri.path();
        if head.method != Method::GET && self.conflicts > 0 {
            self.conflicts -= 1;
            return (409, failure(409, "Conflict"));
        }
        if head.method == Method::DELETE {
            self.deleted.push(path.to_owned());
        } else if head.method != Method::GET {
            let query = head.uri.query().unwrap_or_default().to_owned();
            let body: Value = serde_json::from_slice(body).unwrap();
            let is_dry_run = query.contains("dryRun");
            self.writes.push((query, body.clone()));
            if let (Some(outcome), Some(stored)) =
                (&self.outcome_of_approval, self.objects.get_mut(path))
            {
                let mut object = stored.clone();
                if body["spec"]["approved"] == true {
                    object["status"]["outcome"] = outcome.clone();
                } else if body["kind"] == "PveCluster" {
                    object["spec"] = body["spec"].clone();
                }
                if !is_dry_run {
                    stored.clone_from(&object);
                }
                return (200, object);
            }
        } else if let Some(kind) = LISTS.iter().find(|(plural, _)| path.ends_with(plural)) {
            let below = self.objects.iter().filter(|(at, _)| at.starts_with(path));
            let items: Vec<_> = below.map(|(_, object)| object.clone()).collect();
            let list = json!({"apiVersion": "pvecm.io/v1alpha1", "kind": kind.1,
                              "metadata": {}, "items": items});
            return (200, list);
        }
        match self.objects.get(path) {
            Some(found) => (200, found.clone()),
            None => (404, failure(404, "NotFound")),
        }
    }
}

fn failure(code: u16, reason: &str) -> Value {
    json!({"kind": "Status", "apiVersion": "v1", "status": "Failure",
           "code": code, "reason": reason, "message": reason})
}

/// A cluster `prod` of n1, n2 and n3 with links 0 and 1.
pub fn cluster() -> Value {
    json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveCluster",
           "metadata": {"name": "prod", "namespace": "pve", "uid": "u-1", "generation": 1},
           "spec": {"nodes": [{"name": "n1"}, {"name": "n2"}, {"name": "n3"}],
                    "links": [{"number": 0, "network": "10.0.0.0/24"},
                              {"number": 1, "network": "10.0.1.0/24"}]}})
}

/// `prod` with the status that the operator writes for these reasons of `Ready` and `Quorate`.
/// n3 is offline if the reason of `Ready` is `NotQuorate`.
pub fn reported(ready: &str, quorate: &str) -> Value {
    let condition = |kind: &str, status: &str, reason: &str| {
        json!({"type": kind, "status": status, "reason": reason, "message": "the message",
               "lastTransitionTime": "2026-01-01T00:00:00Z"})
    };
    let flag = |is_true: bool| if is_true { "True" } else { "False" };
    let has_quorum = match quorate {
        "Unknown" | "NotFormed" => "Unknown",
        reason => flag(reason != "NotQuorate"),
    };
    let is_stalled = matches!(ready, "HostNotConnected" | "NotQuorate" | "Failed");
    let online = if ready == "NotQuorate" { 2 } else { 3 };
    let node = |n: u32| {
        json!({"name": format!("n{n}"), "nodeId": n, "votes": 1, "online": n <= online,
               "addresses": [{"link": 0, "address": format!("10.0.0.{n}")}]})
    };
    let mut cluster = cluster();
    cluster["status"] = json!({
        "observedGeneration": 1, "configVersion": 7, "nodes": [node(1), node(2), node(3)],
        "quorum": {"present": online, "expected": 3, "needed": 2, "failuresSurvived": online - 2},
        "conditions": [condition("Ready", flag(ready == "AsWanted"), ready),
                       condition("Stalled", flag(is_stalled), ready),
                       condition("Quorate", has_quorum, quorate),
                       condition("Paused", flag(ready == "Paused"), ready)],
    });
    cluster
}

/// `prod` after n3 has died.
pub fn with_dead_node() -> Value {
    let mut cluster = reported("HostNotConnected", "Quorate");
    let status = &mut cluster["status"];
    status["nodes"][2]["online"] = json!(false);
    status["nodes"][2]["message"] = json!("the agent is disconnected");
    status["met"] = json!({"generation": 1, "configDigest": "0".repeat(64)});
    status["problems"] = json!([
        {"code": "NodeOffline", "severity": "Warning", "node": "n3", "headline": "n3 is offline",
         "evidence": "It answers on no link, and its agent is silent.", "next": "switch it on",
         "since": "2026-01-01T14:02:00Z"},
        {"code": "SingleLink", "severity": "Risk", "headline": "Link 0 is the only link",
         "evidence": "If its network fails, every node is isolated.", "next": "add a second link"}]);
    cluster
}

/// A change of `prod` with one stage.
pub fn change(number: i64, risk: &str) -> Value {
    let text = "totem {\n  config_version: 8\n}\n";
    let digest = pvecm_core::ids::Digest::of(text.as_bytes()).to_string();
    let members: Vec<_> = (1..=3).map(|n| json!({"nodeId": n, "host": format!("n{n}")})).collect();
    let stage = json!({"summary": "n1, n2, n3 take link 1", "risk": risk, "course": "Write",
                       "group": members, "confirmTimeoutSeconds": 30,
                       "config": {"version": 8, "digest": digest, "text": text}});
    json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange",
           "metadata": {"name": format!("prod-{number}"), "namespace": "pve",
                        "uid": format!("c-{number}"), "creationTimestamp": "2026-01-01T00:00:00Z"},
           "spec": {"clusterRef": {"name": "prod", "uid": "u-1"}, "number": number,
                    "plan": {"generation": 1, "summary": "Add link 1", "risk": risk,
                             "stages": [stage]}}})
}

/// A healthy cluster that has accepted the stopped sshd of n2, and has dismissed a crash long ago.
pub fn with_accepted_failure() -> Value {
    let mut cluster = reported("AsWanted", "Quorate");
    cluster["spec"]["acceptedProblems"] = json!([
        {"code": "SshStopped", "node": "n2"}, {"code": "NodeCrashed", "at": "2020-01-01T00:00:00Z"},
    ]);
    cluster["status"]["trials"] =
        json!([{"function": "Login", "from": "n1", "passed": 1, "failed": ["n2"]}]);
    cluster
}
