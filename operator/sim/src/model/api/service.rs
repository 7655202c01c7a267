//! The HTTP side of the API server. A request may be delayed, be lost, fail, run twice, or lose its
//! response.

use std::convert::Infallible;
use std::time::Duration;

use http::header::ACCEPT;
use http::request::Parts;
use http::{Method, Request, Response};
use kube::client::Body;
use serde_json::{Value, json};
use tokio::sync::oneshot;
use tower::Service;
use tower::service_fn;

use super::{Kind, NAMESPACE, Refusal, Server, Write};
use crate::model::{Shared, World};

/// The process that sends requests.
pub trait Caller: Clone + Send + Sync + 'static {
    /// Gives the simulation a chance to kill the caller. It is called before and after each write.
    fn may_die(&self);
    /// Called when a write request starts.
    fn writes(&self);
}

/// The API server for one client.
pub fn service(
    shared: Shared,
    caller: impl Caller,
) -> impl Service<
    Request<Body>,
    Response = Response<Body>,
    Error = Infallible,
    Future = impl Future<Output = Result<Response<Body>, Infallible>> + Send,
> + Clone
+ Send
+ 'static {
    service_fn(move |request: Request<Body>| {
        let shared = shared.clone();
        let caller = caller.clone();
        async move {
            let (head, body) = request.into_parts();
            let bytes = body.collect_bytes().await.unwrap_or_default();
            let body = serde_json::from_slice(&bytes).unwrap_or(Value::Null);
            let call = Call::of(&head, body);
            // The simulated hosts have no accounts.
            if call.name.as_ref().is_some_and(|name| name.starts_with("pvecm-host-")) {
                return Ok(response(failure(404, "NotFound")));
            }
            let writes = head.method != Method::GET && call.kind != Kind::Lease;
            if writes {
                caller.may_die();
                caller.writes();
            }
            shared.with(|world| {
                world
                    .note("asks", 0, || format!("{} {:?} {:?}", call.method, call.kind, call.name));
            });
            let answer = travel(shared, call).await;
            if writes {
                caller.may_die();
            }
            Ok(response(answer))
        }
    })
}

/// Status code and body.
type Answer = (u16, Vec<u8>);

fn response((code, body): Answer) -> Response<Body> {
    let mut response = Response::new(Body::from(body));
    *response.status_mut() = http::StatusCode::from_u16(code).unwrap_or_default();
    response
}

/// The fault that is injected into a request, if any.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fate {
    Arrives,
    Lost,
    AnswerLost,
    Twice,
    Fails(u16),
}

impl World {
    fn fate(&mut self) -> (u64, Fate) {
        let slow = self.rng.chance(self.rates.api_slow);
        let wait = if slow { self.rng.below(9_000) } else { self.rng.between(1, 25) };
        if self.rates.api == 0 || !self.rng.chance(self.rates.api) {
            return (wait, Fate::Arrives);
        }
        let fate = match self.rng.below(6) {
            0 => Fate::Lost,
            1 => Fate::AnswerLost,
            2 => Fate::Twice,
            3 => Fate::Fails(500),
            4 => Fate::Fails(429),
            _conflict => Fate::Fails(409),
        };
        (wait, fate)
    }
}

/// Delivers a request. It is executed even if the sender has stopped waiting.
async fn travel(shared: Shared, call: Call) -> Answer {
    let (wait, fate) = shared.with(World::fate);
    let (answer, answered) = oneshot::channel();
    tokio::spawn(async move {
        tokio::time::sleep(Duration::from_millis(wait)).await;
        let done = match fate {
            Fate::Lost => return,
            Fate::Fails(code) => failure(code, "InternalError"),
            Fate::Arrives | Fate::AnswerLost => shared.with(|world| call.carry_out(world)),
            Fate::Twice => {
                let first = shared.with(|world| call.clone().carry_out(world));
                let _again = shared.with(|world| call.carry_out(world));
                first
            }
        };
        if fate != Fate::AnswerLost {
            // The sender may have given up.
            let _ = answer.send(done);
        }
    });
    match answered.await {
        Ok(done) => done,
        Err(_) => std::future::pending().await,
    }
}

#[derive(Debug, Clone)]
struct Call {
    method: Method,
    kind: Kind,
    name: Option<String>,
    status: bool,
    manager: String,
    /// Whether the response omits spec and status.
    metadata_only: bool,
    body: Value,
}

impl Call {
    fn of(Parts { method, uri, headers, .. }: &Parts, body: Value) -> Self {
        let mut parts = uri.path().split('/').skip_while(|part| *part != "namespaces").skip(2);
        let kind = match parts.next().unwrap_or_default() {
            "pveclusters" => Kind::Cluster,
            "pvehosts" => Kind::Host,
            "pvechanges" => Kind::Change,
            "leases" => Kind::Lease,
            _events => Kind::Event,
        };
        let in_body = body["metadata"]["name"].as_str().map(str::to_owned);
        let name = parts.next().map(str::to_owned).or(in_body);
        let query = uri.query().unwrap_or_default();
        let manager = query.split('&').find_map(|pair| pair.strip_prefix("fieldManager="));
        // As in Kubernetes, a manager's updates and applies have separate field ownership.
        let manner = if *method == Method::PATCH { "apply" } else { "update" };
        let accepts = headers.get(ACCEPT).and_then(|accepts| accepts.to_str().ok());
        Self {
            metadata_only: accepts.is_some_and(|form| form.contains("as=PartialObjectMetadata")),
            method: method.clone(),
            kind,
            name: name.filter(|name| !name.is_empty()),
            status: parts.next() == Some("status"),
            manager: format!("{manner}:{}", manager.unwrap_or_default()),
            body,
        }
    }

    fn carry_out(self, world: &mut World) -> Answer {
        if self.kind == Kind::Event {
            return (201, self.body.to_string().into());
        }
        let Some(name) = &self.name else { return (200, self.list(&world.api)) };
        let key = (self.kind, name.as_str());
        let write = Write { key, manager: &self.manager, status: self.status, body: self.body };
        let done = match &self.method {
            &Method::GET => {
                let found = world.api.get(self.kind, name).map(|object| object.value.clone());
                found.ok_or(Refusal::NotFound)
            }
            &Method::POST => world.api.create(write),
            &Method::PATCH | &Method::PUT => world.api.apply(write),
            _delete => world.api.delete(self.kind, name),
        };
        if self.method != Method::GET && self.kind != Kind::Lease {
            let went = done.is_ok();
            world.note("api", 0, || format!("{} {:?} {name}: {went}", self.method, self.kind));
            world.watch_writes(self.kind, name);
        }
        match done {
            Ok(value) if self.metadata_only => {
                (200, format!(r#"{{"metadata":{}}}"#, value["metadata"]).into())
            }
            Ok(value) => (200, value.text().to_vec()),
            Err(Refusal::NotFound) => failure(404, "NotFound"),
            Err(Refusal::Exists) => failure(409, "AlreadyExists"),
            Err(Refusal::Conflict) => failure(409, "Conflict"),
            Err(Refusal::Invalid(why)) => failure(422, &why),
        }
    }

    fn list(&self, server: &Server) -> Vec<u8> {
        const HEAD: &[u8] =
            br#"{"apiVersion":"pvecm.io/v1alpha1","kind":"PveChangeList","metadata":{},"items":["#;
        let items: Vec<_> = server.all(self.kind).map(|(_, object)| object.value.text()).collect();
        [HEAD, &items.join(&b','), b"]}"].concat()
    }
}

fn failure(code: u16, reason: &str) -> Answer {
    let status = json!({"apiVersion": "v1", "kind": "Status", "status": "Failure", "code": code,
        "reason": reason, "message": format!("{reason} in {NAMESPACE}")});
    (code, status.to_string().into())
}
