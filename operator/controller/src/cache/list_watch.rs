//! Lists the objects of one kind and watches them from there on.
//!
//! kube's `watcher` reads a list in pages or as a watch. This reflector requests the whole list,
//! which the API server answers from its cache, and decodes each object as it arrives (ADR 0018).

use std::marker::PhantomData;
use std::pin::pin;
use std::time::Duration;

use futures::{AsyncBufReadExt as _, Stream, StreamExt as _, stream};
use kube::api::{ListParams, WatchEvent, WatchParams};
use kube::core::{ListMeta, Request};
use kube::runtime::watcher::Event;
use kube::{Client, ResourceExt as _};
use serde::Deserialize;
use tokio::time::{sleep, timeout};

use super::decoding::Decoder;
use super::list_splitter::ListSplitter;
use super::prune::Watched;

/// The server-side timeout of a watch.
const WATCH_SECONDS: u32 = 30;
/// A watch that lasts this long counts as dead.
const DEAD: Duration = Duration::from_secs(WATCH_SECONDS as u64 + 5);
/// The longest gap between two events of one batch.
const DRAINED: Duration = Duration::from_millis(1);
/// The HTTP status for a `resourceVersion` that has expired.
const GONE: u16 = 410;

/// Why a list or watch failed.
#[derive(Debug, thiserror::Error)]
pub enum Broken {
    /// The API server returned an error, or the response was truncated.
    #[error(transparent)]
    Request(#[from] kube::Error),
    /// The watch timed out.
    #[error("the API server did not end a watch within {} s", DEAD.as_secs())]
    Silent,
    /// The list has no version to watch from.
    #[error("a list has no resourceVersion")]
    NoVersion,
    /// The response is not UTF-8.
    #[error("a list response is not valid UTF-8")]
    NoText(#[from] std::str::Utf8Error),
}

impl Broken {
    /// The HTTP status with which the API server refused.
    pub fn code(&self) -> Option<u16> {
        if let Self::Request(kube::Error::Api(status)) = self { Some(status.code) } else { None }
    }
}

#[derive(Deserialize)]
struct Frame {
    metadata: ListMeta,
}

/// The list and watch state for one kind.
pub struct Reflector<K> {
    client: Client,
    objects: Request,
    /// The version to watch from, or `None` if a list is needed.
    version: Option<String>,
    decoder: Decoder,
    kind: PhantomData<K>,
}

impl<K: Watched> Reflector<K> {
    /// Creates a reflector for one namespace, or for all.
    pub fn new(client: Client, scope: Option<&str>) -> Self {
        let objects = Request::new(K::url_path(&(), scope));
        Self { client, objects, version: None, decoder: Decoder::default(), kind: PhantomData }
    }

    /// Makes the next request a list.
    pub fn forget(&mut self) {
        self.version = None;
    }

    /// Runs one list or watch to its end. If it fails or is cancelled, the next call misses no
    /// event.
    pub async fn go_on(&mut self, take: &mut impl FnMut(Event<K>)) -> Result<(), Broken> {
        let Some(version) = self.version.clone() else { return self.list(take).await };
        let went = timeout(DEAD, self.watch(&version, take)).await.unwrap_or(Err(Broken::Silent));
        if went.as_ref().is_err_and(|broken| broken.code() == Some(GONE)) {
            self.forget();
        }
        went
    }

    async fn list(&mut self, take: &mut impl FnMut(Event<K>)) -> Result<(), Broken> {
        let field_selector = K::FIELDS.map(str::to_owned);
        let params = ListParams { field_selector, ..ListParams::default() };
        let request = self.objects.list(&params).map_err(kube::Error::BuildRequest)?;
        let mut body = pin!(self.client.request_stream(request).await?);
        let mut items = ListSplitter::default();
        take(Event::Init);
        while let bytes @ [_, ..] = body.fill_buf().await.map_err(kube::Error::ReadEvents)? {
            items.feed(bytes, |item| {
                let object = self.decoder.item(str::from_utf8(item)?);
                take(Event::InitApply(object.map_err(kube::Error::SerdeError)?));
                Ok::<_, Broken>(())
            })?;
            let length = bytes.len();
            body.consume_unpin(length);
        }
        let frame = serde_json::from_slice(items.frame());
        let Frame { metadata } = frame.map_err(kube::Error::SerdeError)?;
        self.version = Some(metadata.resource_version.ok_or(Broken::NoVersion)?);
        take(Event::InitDone);
        tracing::info!(kind = %K::kind(&()), "list complete");
        Ok(())
    }

    async fn watch(&mut self, from: &str, take: &mut impl FnMut(Event<K>)) -> Result<(), Broken> {
        let field_selector = K::FIELDS.map(str::to_owned);
        let params =
            WatchParams { field_selector, ..WatchParams::default() }.timeout(WATCH_SECONDS);
        let request = self.objects.watch(&params, from).map_err(kube::Error::BuildRequest)?;
        let lines = self.client.request_stream(request).await?.lines();
        let mut lines = pin!(gathered(lines, K::GATHERED));
        while let Some(line) = lines.next().await {
            let line = line.map_err(kube::Error::ReadEvents)?;
            match self.decoder.event::<K>(&line).map_err(kube::Error::SerdeError)? {
                WatchEvent::Added(object) | WatchEvent::Modified(object) => {
                    self.version = object.resource_version();
                    take(Event::Apply(object));
                }
                WatchEvent::Deleted(object) => {
                    self.version = object.resource_version();
                    take(Event::Delete(object));
                }
                WatchEvent::Bookmark(mark) => self.version = Some(mark.metadata.resource_version),
                WatchEvent::Error(status) => return Err(kube::Error::Api(status).into()),
            }
        }
        Ok(())
    }
}

/// Batches events by pausing whenever the stream has none ready.
fn gathered<T>(events: impl Stream<Item = T>, pause: Duration) -> impl Stream<Item = T> {
    stream::unfold(Box::pin(events), move |mut events| async move {
        if let Ok(event) = timeout(DRAINED, events.next()).await {
            return Some((event?, events));
        }
        sleep(pause).await;
        Some((events.next().await?, events))
    })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use http::Response;
    use k8s_openapi::api::coordination::v1::Lease;
    use kube::client::Body;
    use parking_lot::Mutex;
    use serde_json::{Value, json};
    use tokio::time::{Instant, sleep_until};

    use super::*;

    fn lease(version: &str) -> Value {
        json!({"apiVersion": "v1", "kind": "Lease", "metadata": {"resourceVersion": version}})
    }

    fn list(version: &str) -> String {
        format!(r#"{{"metadata": {}, "items": [{}]}}"#, lease(version)["metadata"], lease("1"))
    }

    fn event(what: &str, object: &Value) -> String {
        format!("{}\n", json!({"type": what, "object": object}))
    }

    fn failure(code: u16) -> String {
        event("ERROR", &json!({"status": "Failure", "code": code}))
    }

    /// Returns the requests and events for these responses, one request each. An empty string
    /// stands for a response that never arrives.
    async fn run_with(answers: &[String]) -> String {
        let log = Arc::new(Mutex::new(Vec::new()));
        let asked = log.clone();
        let mut left = Vec::from(answers).into_iter();
        let server = tower::service_fn(move |request: http::Request<Body>| {
            let mut query = request.uri().query().unwrap_or_default().split('&');
            let from = query.find_map(|pair| pair.strip_prefix("resourceVersion="));
            asked.lock().push(from.map_or("list".to_owned(), |from| format!("watch {from}")));
            let answer = left.next().unwrap();
            async move {
                if answer.is_empty() {
                    sleep(DEAD * 100).await;
                }
                Response::builder().body(Body::from(answer.into_bytes()))
            }
        });
        let mut reflector = Reflector::<Lease>::new(Client::new(server, "pve"), None);
        let record = |text: &str| log.lock().push(text.to_owned());
        let mut take = |event| record(format!("{event:?}").split('(').next().unwrap());
        for _ in answers {
            reflector.go_on(&mut take).await.unwrap_or_else(|_| record("broken"));
        }
        log.lock().join(", ").replace("list, Init, InitApply, InitDone", "listed")
    }

    #[tokio::test(start_paused = true)]
    async fn each_watch_resumes_where_the_last_one_ended() {
        let moved = [("ADDED", "6"), ("DELETED", "7"), ("BOOKMARK", "8"), ("MODIFIED", "9")];
        let moved = moved.map(|(what, version)| event(what, &lease(version)));
        let log = run_with(&[&[list("5")], &moved[..]].concat()).await;
        assert_eq!(log, "listed, watch 5, Apply, watch 6, Delete, watch 7, watch 8, Apply");
    }

    #[tokio::test(start_paused = true)]
    async fn only_an_expired_version_causes_a_relist() {
        let log =
            run_with(&[list("5"), failure(500), String::new(), failure(GONE), list("9")]).await;
        assert_eq!(log, "listed, watch 5, broken, watch 5, broken, watch 5, broken, listed");
    }

    /// Otherwise the hosts that are missing from the list would count as deleted.
    #[tokio::test(start_paused = true)]
    async fn a_list_that_breaks_off_or_has_no_version_is_not_complete() {
        for bad in [list("5").replace("]}", ""), list("5").replacen("resourceVersion", "x", 1)] {
            assert_eq!(run_with(&[bad, list("6")]).await, "list, Init, InitApply, broken, listed");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn an_unreadable_object_is_passed_on_and_holds_up_no_other() {
        let mut bad = lease("6");
        bad["spec"] = json!({"renewTime": "9999-12-31T23:59:59.000000Z"});
        let list = json!({"metadata": {"resourceVersion": "5"}, "items": [bad]}).to_string();
        let events = event("MODIFIED", &bad) + &event("ADDED", &lease("7"));
        let steps = run_with(&[list, events, event("DELETED", &bad)]).await;
        assert_eq!(steps, "listed, watch 5, Apply, Apply, watch 7, Delete");
    }

    #[tokio::test(start_paused = true)]
    async fn many_events_are_read_together_and_a_lone_one_at_once() {
        let begun = Instant::now();
        let at = |millis| sleep_until(begun + Duration::from_millis(millis));
        let events =
            gathered(stream::iter([0, 20, 30, 150, 900]).then(at), Duration::from_millis(200));
        let read: Vec<_> = events.map(|()| begun.elapsed().as_millis()).collect().await;
        assert_eq!(read, [0, 201, 201, 201, 900]);
    }
}
