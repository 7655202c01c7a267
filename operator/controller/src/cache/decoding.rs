//! Decodes the objects of one list or watch, and logs each unreadable one once.

use std::collections::BTreeMap;

use kube::ResourceExt as _;
use kube::api::WatchEvent;
use pvecm_crds::decode::{self, Decoded, Unreadable};
use serde::Deserialize;
use serde_json::value::RawValue;

use super::prune::{Pruned, Watched};

/// Tries the fast decoder first. An object that it refuses is decoded again with only its readable
/// fields.
#[derive(Debug, Default)]
pub struct Decoder {
    /// The errors already logged, by namespace and name. A Lease may be renewed every second with
    /// the same bad value.
    logged: BTreeMap<(Option<String>, String), Unreadable>,
}

impl Decoder {
    /// Decodes one item of a list.
    pub fn item<K: Watched>(&mut self, json: &str) -> serde_json::Result<K> {
        let object = decode_object(json)?;
        self.log(&object);
        Ok(object)
    }

    /// Decodes one line of a watch.
    pub fn event<K: Watched>(&mut self, json: &str) -> serde_json::Result<WatchEvent<K>> {
        let Envelope { kind, object } = serde_json::from_str(json)?;
        let object = object.get();
        let event = match kind {
            EventKind::Added => WatchEvent::Added(decode_object(object)?),
            EventKind::Modified => WatchEvent::Modified(decode_object(object)?),
            EventKind::Deleted => WatchEvent::Deleted(decode_object(object)?),
            EventKind::Bookmark => WatchEvent::Bookmark(serde_json::from_str(object)?),
            EventKind::Error => WatchEvent::Error(serde_json::from_str(object)?),
        };
        match &event {
            WatchEvent::Added(object) | WatchEvent::Modified(object) => self.log(object),
            WatchEvent::Deleted(object) => self.forget(object),
            WatchEvent::Bookmark(_) | WatchEvent::Error(_) => {}
        }
        Ok(event)
    }

    fn log<K: Watched>(&mut self, object: &K) {
        let Err(error) = decode::check(object) else { return self.forget(object) };
        let before = self.logged.insert((object.namespace(), object.name_any()), error.clone());
        if before.as_ref() != Some(&error) {
            tracing::warn!(%error, "an object is unreadable");
        }
    }

    fn forget<K: Watched>(&mut self, object: &K) {
        if !self.logged.is_empty() {
            self.logged.remove(&(object.namespace(), object.name_any()));
        }
    }
}

fn decode_object<K: Watched>(json: &str) -> serde_json::Result<K> {
    let fast = serde_json::from_str(json).map(|Pruned(object)| object);
    fast.or_else(|_| serde_json::from_str(json).map(Decoded::or_partial))
}

/// A line of a watch, with its object still as text. Decoding a `WatchEvent<K>` directly would make
/// serde compile the decoder of each type a second time.
#[derive(Deserialize)]
struct Envelope<'line> {
    #[serde(rename = "type")]
    kind: EventKind,
    #[serde(borrow)]
    object: &'line RawValue,
}

#[derive(Deserialize)]
#[serde(rename_all = "UPPERCASE")]
enum EventKind {
    Added,
    Modified,
    Deleted,
    Bookmark,
    Error,
}
