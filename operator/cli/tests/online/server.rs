//! A mock API server on loopback. It records requests and applies no write to a spec.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

use pvecm_compat::{PREVIOUS, stored};
use pvecm_crds::yaml;
use serde_json::{Value, json};

/// A request that the server received.
#[derive(Debug, Clone)]
pub struct Request {
    pub method: String,
    pub path: String,
    pub headers: Vec<String>,
    pub body: Vec<u8>,
}

/// A server that runs until the test process ends.
pub struct Server {
    pub address: SocketAddr,
    requests: Arc<Mutex<Vec<Request>>>,
}

impl Server {
    /// Answers each request with the status code and the body that `respond` returns.
    pub fn start(respond: impl Fn(&Request) -> (u16, String) + Send + 'static) -> Self {
        let requests = Arc::new(Mutex::new(Vec::new()));
        let log = Arc::clone(&requests);
        let address = listen(move |mut connection| {
            let Some(request) = read_request(&connection) else { return };
            let (code, body) = respond(&request);
            log.lock().unwrap().push(request);
            let length = body.len();
            let head = format!("HTTP/1.1 {code} \r\nConnection: close\r\nContent-Length: {length}");
            // The plugin may have timed out already.
            let _ = connection.write_all(format!("{head}\r\n\r\n{body}").as_bytes());
        });
        Self { address, requests }
    }

    /// Serves these objects, and the Lease of a running operator.
    pub fn with(objects: Vec<Value>) -> Self {
        let objects = Mutex::new(objects);
        Self::start(move |request| {
            let mut objects = objects.lock().unwrap();
            answer_as_agent(request, &mut objects);
            look_up(&request.path, &objects)
        })
    }

    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Returns and forgets the requests so far.
    pub fn take_requests(&self) -> Vec<Request> {
        std::mem::take(&mut self.requests.lock().unwrap())
    }
}

/// Answers a patch that asks a host to measure or to rehearse, for which the plugin would wait a minute.
/// The host's stored measurements and trials are the answer, and a rehearsal finds nothing.
fn answer_as_agent(request: &Request, objects: &mut [Value]) {
    let patch: Value = serde_json::from_slice(&request.body).unwrap_or_default();
    let name = request.path.rsplit('/').next().unwrap();
    let Some(host) = objects.iter_mut().find(|object| object["metadata"]["name"] == name) else {
        return;
    };
    if let Some(number) = patch.pointer("/spec/measure") {
        for field in ["/status/measured/request", "/status/health/trials/request"] {
            if let Some(answered) = host.pointer_mut(field) {
                answered.clone_from(number);
            }
        }
    }
    if patch[0]["path"] == "/spec/rehearsal"
        && let Some(health) = host.pointer_mut("/status/health")
    {
        health["rehearsals"] = json!({"request": patch[0]["value"]["request"]});
    }
}

/// Listens on a free loopback port, and handles one connection after the other.
pub fn listen(handle: impl Fn(TcpStream) + Send + 'static) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    thread::spawn(move || listener.incoming().map(Result::unwrap).for_each(handle));
    address
}

/// The objects that the previous version stored: the clusters `prod` and `external` in the
/// namespace `pve`, four hosts, the rolled back change `prod-6` and the waiting change `prod-7`.
pub fn stored_objects() -> Vec<Value> {
    let list: Value = yaml::read(&stored(PREVIOUS, "objects.yaml")).unwrap();
    let mut objects = list["items"].as_array().unwrap().clone();
    for object in &mut objects {
        object["metadata"]["namespace"] = "pve".into();
    }
    objects
}

/// The stored objects, with `prod` as the only cluster.
pub fn one_cluster() -> Vec<Value> {
    let mut objects = stored_objects();
    objects.retain(|object| object["metadata"]["name"] != "external");
    objects
}

/// An error response of the API server.
pub fn failure(code: u16, reason: &str, message: &str) -> (u16, String) {
    let status = json!({"kind": "Status", "apiVersion": "v1", "status": "Failure",
                        "code": code, "reason": reason, "message": message});
    (code, status.to_string())
}

/// The response to a request for `path`.
pub fn look_up(path: &str, objects: &[Value]) -> (u16, String) {
    let list = |items: &[&Value]| (200, json!({"metadata": {}, "items": items}).to_string());
    if path == "/apis/coordination.k8s.io/v1/leases" {
        let spec =
            json!({"holderIdentity": "operator", "renewTime": "2999-01-01T00:00:00.000000Z"});
        return list(&[&json!({"metadata": {}, "spec": spec})]);
    }
    if path == "/apis/apps/v1/deployments" {
        let labels = json!({"app.kubernetes.io/version": "0.0.9"});
        return list(&[&json!({"metadata": {"namespace": "pvecm-system", "labels": labels}})]);
    }
    let Some(path) = path.strip_prefix("/apis/pvecm.io/v1alpha1/") else {
        return failure(403, "Forbidden", "the user may only access the pvecm.io group");
    };
    let parts: Vec<_> = path.split('/').collect();
    let (namespace, plural, name) = match parts.as_slice() {
        ["namespaces", namespace, plural, rest @ ..] => (Some(*namespace), *plural, rest.first()),
        _ => (None, path, None),
    };
    let is_selected = |object: &&Value| {
        object["kind"].as_str().unwrap().eq_ignore_ascii_case(plural.trim_end_matches('s'))
            && namespace.is_none_or(|namespace| object["metadata"]["namespace"] == namespace)
    };
    let mut found = objects.iter().filter(is_selected);
    let Some(name) = name else { return list(&found.collect::<Vec<_>>()) };
    if let Some(object) = found.find(|object| object["metadata"]["name"] == *name) {
        return (200, object.to_string());
    }
    let status = json!({"status": "Failure", "code": 404, "reason": "NotFound",
                        "message": format!("{plural}.pvecm.io \"{name}\" not found"),
                        "details": {"name": name, "group": "pvecm.io", "kind": plural}});
    (404, status.to_string())
}

/// Reads one request to its end.
pub fn read_request(connection: &TcpStream) -> Option<Request> {
    let mut reader = BufReader::new(connection);
    let lines = reader.by_ref().lines().map_while(Result::ok);
    let headers: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
    let length = headers.iter().find_map(|line| line.strip_prefix("content-length: "));
    let mut body = vec![0; length.map_or(0, |length| length.parse().unwrap())];
    reader.read_exact(&mut body).ok()?;
    let mut words = headers.first()?.split([' ', '?']).map(str::to_owned);
    let method = words.next()?;
    let path = words.next()?;
    Some(Request { method, path, headers, body })
}
