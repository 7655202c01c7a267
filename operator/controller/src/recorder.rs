//! Publishes Kubernetes events, and counts only equal ones as a series.
//!
//! kube's recorder compares events without their message. For six minutes it would show a new
//! `Stalled` event with the message of the first one. So each message gets its own recorder.

use std::num::NonZeroUsize;

use k8s_openapi::api::core::v1::ObjectReference;
use kube::Client;
use kube::runtime::events::{Event, Recorder, Reporter};
use lru::LruCache;
use parking_lot::Mutex;

/// A message that is no longer among the latest ones starts a new series.
const MESSAGES: NonZeroUsize = NonZeroUsize::new(64).unwrap();
/// The API server refuses an event with a longer note.
const MAX_NOTE_BYTES: usize = 1024;

/// Publishes events.
pub struct EventRecorder {
    client: Client,
    reporter: Reporter,
    by_message: Mutex<LruCache<Option<String>, Recorder>>,
}

impl std::fmt::Debug for EventRecorder {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("EventRecorder").field("reporter", &self.reporter).finish_non_exhaustive()
    }
}

impl EventRecorder {
    /// A recorder that has published nothing yet.
    pub fn new(client: Client, reporter: Reporter) -> Self {
        Self { client, reporter, by_message: Mutex::new(LruCache::new(MESSAGES)) }
    }

    /// Creates the event, or counts it in the series of an equal one.
    pub async fn publish(&self, event: &Event, about: &ObjectReference) -> kube::Result<()> {
        let note = event.note.as_ref();
        let note = note.map(|note| note[..note.floor_char_boundary(MAX_NOTE_BYTES)].to_owned());
        let new = || Recorder::new(self.client.clone(), self.reporter.clone());
        let recorder = self.by_message.lock().get_or_insert(note.clone(), new).clone();
        let reason = event.reason.clone();
        let action = event.action.clone();
        let secondary = event.secondary.clone();
        recorder
            .publish(&Event { type_: event.type_, reason, note, action, secondary }, about)
            .await
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use http::{Request, Response};
    use kube::client::Body;
    use kube::runtime::events::EventType;
    use serde_json::Value;

    use super::*;

    #[tokio::test]
    async fn each_message_has_its_own_event_and_only_a_repeated_one_is_a_series() {
        let requests = Arc::new(Mutex::new(Vec::new()));
        let received = requests.clone();
        let server = tower::service_fn(move |request: Request<Body>| {
            let received = received.clone();
            async move {
                let (head, body) = request.into_parts();
                let body = body.collect_bytes().await.unwrap();
                let event: Value = serde_json::from_slice(&body).unwrap();
                received.lock().push(format!(
                    "{} {}",
                    head.method,
                    event["note"].as_str().unwrap()
                ));
                Response::builder().body(Body::from(body))
            }
        });
        let recorder = EventRecorder::new(Client::new(server, "pve"), "test".to_owned().into());
        for note in ["n2 is down", "n3 is down", "n2 is down", &"ä".repeat(1024)] {
            let event = Event {
                type_: EventType::Warning,
                reason: "Stalled".to_owned(),
                note: Some(note.to_owned()),
                action: "Reconcile".to_owned(),
                secondary: None,
            };
            recorder.publish(&event, &ObjectReference::default()).await.unwrap();
        }
        let cut = format!("POST {}", "ä".repeat(512));
        let expected = ["POST n2 is down", "POST n3 is down", "PATCH n2 is down", &cut];
        assert_eq!(*requests.lock(), expected);
    }
}
