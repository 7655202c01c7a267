//! Decodes the objects of one list or watch, and logs each unreadable one once.

use std::collections::BTreeMap;

use kube::ResourceExt as _;
use kube::api::WatchEvent;
use pvecm_crds::decode::{self, Decoded, Unreadable};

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
        let fast = serde_json::from_str(json).map(|Pruned(object)| object);
        let object = fast.or_else(|_| serde_json::from_str(json).map(Decoded::or_partial))?;
        self.log(&object);
        Ok(object)
    }

    /// Decodes one line of a watch.
    pub fn event<K: Watched>(&mut self, json: &str) -> serde_json::Result<WatchEvent<K>> {
        let fast = serde_json::from_str(json).map(|event| map(event, |Pruned(object)| object));
        let tolerant = |_| serde_json::from_str(json).map(|event| map(event, Decoded::or_partial));
        let event: WatchEvent<K> = fast.or_else(tolerant)?;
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

fn map<T, K>(event: WatchEvent<T>, convert: impl Fn(T) -> K) -> WatchEvent<K> {
    match event {
        WatchEvent::Added(object) => WatchEvent::Added(convert(object)),
        WatchEvent::Modified(object) => WatchEvent::Modified(convert(object)),
        WatchEvent::Deleted(object) => WatchEvent::Deleted(convert(object)),
        WatchEvent::Bookmark(bookmark) => WatchEvent::Bookmark(bookmark),
        WatchEvent::Error(status) => WatchEvent::Error(status),
    }
}
