//! An in-memory API server with server-side apply, generations, resource versions, finalizers, and
//! the CRD validation rules that the simulation can trigger.
//!
//! [`service`] serves HTTP to the operator's production client. Agents access the objects directly.

mod document;
mod rules;
mod service;

use std::collections::BTreeMap;
use std::sync::Arc;

use pvecm_crds::{PveChange, PveCluster, PveHost};
use pvecm_operator::leader::LEASE;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::sync::Notify;

pub use document::Document;
use rules::Edit;
pub use service::{Caller, service};

/// The only namespace.
pub const NAMESPACE: &str = "pve";

/// The kind of an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    /// `PveCluster`
    Cluster,
    /// `PveHost`
    Host,
    /// `PveChange`
    Change,
    /// `Lease`
    Lease,
    /// `Event`, which is accepted but not stored.
    Event,
}

/// A parsed object, cached per version.
#[derive(Debug, Clone)]
pub enum Typed {
    /// A cluster.
    Cluster(Arc<PveCluster>),
    /// A host.
    Host(Arc<PveHost>),
    /// A change.
    Change(Arc<PveChange>),
    /// Anything else.
    None,
}

/// A field manager, and whether it wrote to the `status` subresource.
type Part = (String, bool);

/// An API object, stored as one part for each field manager with the fields that it owns. No field
/// has two managers here.
#[derive(Debug, Clone)]
pub struct Object {
    name: String,
    parts: BTreeMap<Part, Arc<Value>>,
    uid: String,
    generation: u64,
    /// The resource version. Every write that changes something increments it.
    pub version: u64,
    deleted: bool,
    /// The whole object, merged from the parts of all field managers.
    pub value: Document,
    typed: Option<Typed>,
}

/// The objects that a client watches.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Watch {
    /// All objects, as the operator watches them.
    All,
    /// One `PveHost` and all `PveChange` objects, as that host's agent watches them.
    Host(String),
}

impl Watch {
    fn sees(&self, kind: Kind, name: &str) -> bool {
        match self {
            Self::All => true,
            Self::Host(own) => match kind {
                Kind::Host => own == name,
                Kind::Change => true,
                Kind::Cluster | Kind::Lease | Kind::Event => false,
            },
        }
    }
}

/// A snapshot of the objects, as in an etcd backup.
#[derive(Debug, Clone, Default)]
pub struct Backup(BTreeMap<(Kind, String), Object>);

/// An error response of the API server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Refusal {
    /// 404
    NotFound,
    /// 409 `AlreadyExists`
    Exists,
    /// 409 Conflict
    Conflict,
    /// 422
    Invalid(String),
}

/// The object store.
#[derive(Debug, Default)]
pub struct Server {
    objects: BTreeMap<(Kind, String), Object>,
    deleted_objects: BTreeMap<String, Document>,
    log: Vec<(u64, Kind, String)>,
    version: u64,
    notifier: Vec<(Watch, Arc<Notify>)>,
    /// The number of write requests, not counting Leases.
    pub writes: u64,
}

/// A write request.
#[derive(Debug)]
pub struct Write<'a> {
    /// Kind and name.
    pub key: (Kind, &'a str),
    /// The field manager.
    pub manager: &'a str,
    /// Whether it targets the `status` subresource.
    pub status: bool,
    /// The request body.
    pub body: Value,
}

impl Server {
    /// Returns a notifier that fires when a watched object changes. Each watcher gets its own,
    /// because a shared one wakes tasks in a nondeterministic order.
    pub fn notifier(&mut self, watch: Watch) -> Arc<Notify> {
        self.notifier.retain(|(_, known)| Arc::strong_count(known) > 1);
        let own = Arc::new(Notify::new());
        self.notifier.push((watch, own.clone()));
        own
    }

    /// Returns the current version and the objects that changed after `version`, each once.
    pub fn since(&self, version: u64) -> (u64, Vec<(Kind, String)>) {
        let mut changed: Vec<(Kind, String)> = Vec::new();
        let from = self.log.partition_point(|entry| entry.0 <= version);
        for (_, kind, name) in &self.log[from..] {
            if !changed.iter().any(|known| known.0 == *kind && known.1 == *name) {
                changed.push((*kind, name.clone()));
            }
        }
        (self.version, changed)
    }

    /// Returns an object.
    pub fn get(&self, kind: Kind, name: &str) -> Option<&Object> {
        self.objects.get(&(kind, name.to_owned()))
    }

    /// All objects of a kind.
    pub fn all(&self, kind: Kind) -> impl Iterator<Item = (&String, &Object)> {
        let of = move |(key, _): &(&(Kind, String), &Object)| key.0 == kind;
        self.objects.iter().filter(of).map(|(key, object)| (&key.1, object))
    }

    /// Returns an object as its Rust type.
    pub fn typed(&mut self, kind: Kind, name: &str) -> Option<Typed> {
        Some(self.get_mut(kind, name).ok()?.typed(kind))
    }

    /// Returns a PveHost.
    pub fn host(&mut self, name: &str) -> Option<Arc<PveHost>> {
        match self.typed(Kind::Host, name)? {
            Typed::Host(host) => Some(host),
            Typed::Cluster(_) | Typed::Change(_) | Typed::None => None,
        }
    }

    /// Every change, by name.
    pub fn changes(&mut self) -> BTreeMap<String, Arc<PveChange>> {
        let objects = self.objects.iter_mut().filter(|((kind, _), _)| *kind == Kind::Change);
        let changes = objects.filter_map(|((kind, name), object)| match object.typed(*kind) {
            Typed::Change(change) => Some((name.clone(), change)),
            Typed::Cluster(_) | Typed::Host(_) | Typed::None => None,
        });
        changes.collect()
    }

    /// Creates an object.
    pub fn create(&mut self, write: Write<'_>) -> Result<Document, Refusal> {
        let (kind, name) = write.key;
        if self.get(kind, name).is_some() {
            return Err(Refusal::Exists);
        }
        self.count(kind);
        self.version += 1;
        let mut object = Object {
            name: name.to_owned(),
            parts: BTreeMap::from([((write.manager.to_owned(), false), Arc::new(write.body))]),
            uid: format!("uid-{}", self.version),
            generation: 1,
            version: self.version,
            deleted: false,
            value: Document::default(),
            typed: None,
        };
        object.merge(self.version);
        Ok(self.put(kind, name, object))
    }

    fn put(&mut self, kind: Kind, name: &str, object: Object) -> Document {
        let value = object.value.clone();
        self.objects.insert((kind, name.to_owned()), object);
        self.moved(kind, name);
        value
    }

    fn moved(&mut self, kind: Kind, name: &str) {
        self.log.push((self.version, kind, name.to_owned()));
        let watching = self.notifier.iter().filter(|(watch, _)| watch.sees(kind, name));
        watching.for_each(|(_, notifier)| notifier.notify_one());
    }

    fn count(&mut self, kind: Kind) {
        if kind != Kind::Lease {
            self.writes += 1;
        }
    }

    /// Server-side apply. A `resourceVersion` in the body is a precondition.
    pub fn apply(&mut self, write: Write<'_>) -> Result<Document, Refusal> {
        let (kind, name) = write.key;
        let Some(known) = self.get(kind, name) else {
            if kind == Kind::Lease {
                return self.create(write);
            }
            return Err(Refusal::NotFound);
        };
        let wanted = write.body["metadata"]["resourceVersion"].as_str();
        if wanted.is_some_and(|wanted| wanted != known.version.to_string()) {
            return Err(Refusal::Conflict);
        }
        let own = (write.manager.to_owned(), write.status);
        let mut parts: BTreeMap<_, _> =
            known.parts.iter().map(|(part, fields)| (part, &**fields)).collect();
        let old = parts.insert(&own, &write.body).unwrap_or(&Value::Null);
        let parts: Vec<&Value> = parts.into_values().collect();
        let edits = rules::edits(&known.value, old, &write.body, &parts);
        let allowed = edits.iter().try_for_each(|edit| edit.check(kind, &known.value));
        self.count(kind);
        allowed.map_err(Refusal::Invalid)?;
        let object = self.get_mut(kind, name)?;
        object.parts.insert(own, Arc::new(write.body));
        if edits.is_empty() {
            return Ok(object.value.clone());
        }
        self.replace(kind, name, edits)
    }

    fn get_mut(&mut self, kind: Kind, name: &str) -> Result<&mut Object, Refusal> {
        self.objects.get_mut(&(kind, name.to_owned())).ok_or(Refusal::NotFound)
    }

    /// Stores the next version of an object.
    fn replace(&mut self, kind: Kind, name: &str, edits: Vec<Edit>) -> Result<Document, Refusal> {
        self.version += 1;
        let version = self.version;
        let object = self.get_mut(kind, name)?;
        object.generation += u64::from(edits.iter().any(|edit| edit.section == "spec"));
        for edit in edits {
            edit.make(object.value.edit());
        }
        object.stamp(version);
        let value = object.value.clone();
        if object.deleted && !has_finalizers(&value) {
            self.remove(kind, name);
        } else {
            self.moved(kind, name);
        }
        Ok(value)
    }

    /// Deletes an object, or marks it as deleted if it has finalizers.
    pub fn delete(&mut self, kind: Kind, name: &str) -> Result<Document, Refusal> {
        let object = self.get_mut(kind, name)?;
        let value = object.value.clone();
        let was_deleted = std::mem::replace(&mut object.deleted, true);
        self.count(kind);
        if has_finalizers(&value) {
            return if was_deleted { Ok(value) } else { self.replace(kind, name, Vec::new()) };
        }
        self.version += 1;
        self.remove(kind, name);
        Ok(json!({}).into())
    }

    fn remove(&mut self, kind: Kind, name: &str) {
        if let Some(object) = self.objects.remove(&(kind, name.to_owned())) {
            self.deleted_objects.insert(name.to_owned(), object.value);
        }
        self.moved(kind, name);
    }

    /// Takes a snapshot of all `PveHost` and `PveChange` objects, and of the hosts' Leases.
    pub fn backup(&self) -> Backup {
        let kept = |((kind, name), _): &(&(Kind, String), &Object)| match kind {
            Kind::Host | Kind::Change => true,
            Kind::Lease => name != LEASE,
            Kind::Cluster | Kind::Event => false,
        };
        let objects = self.objects.iter().filter(kept);
        Backup(objects.map(|(key, object)| (key.clone(), object.clone())).collect())
    }

    /// Whether the backup was taken during a change, and a later change has started since.
    pub fn has_overtaken(&self, backup: &Backup) -> bool {
        let has_begun =
            |object: &Object| object.value["status"]["releasedStage"].as_u64() > Some(0);
        let runs =
            |object: &Object| has_begun(object) && object.value["status"]["outcome"].is_null();
        let mut later = self.objects.iter().filter(|(key, _)| !backup.0.contains_key(key));
        backup.0.values().any(runs) && later.any(|(_, object)| has_begun(object))
    }

    /// Restores a backup. The user's PveHost specs are kept, as if they were reapplied from their
    /// source. Watches see ordinary updates.
    pub fn restore(&mut self, backup: &Backup) {
        let keys: Vec<(Kind, String)> = self.objects.keys().cloned().collect();
        for (kind, name) in keys {
            if kind == Kind::Change && !backup.0.contains_key(&(kind, name.clone())) {
                self.version += 1;
                self.remove(kind, &name);
            }
        }
        for ((kind, name), object) in &backup.0 {
            self.version += 1;
            let mut object = object.clone();
            let now = self.objects.get(&(*kind, name.clone())).filter(|_| *kind == Kind::Host);
            let fields = now.into_iter().flat_map(|now| &now.parts);
            let by_users = fields.filter(|((manager, _), _)| manager == "user");
            object.parts.extend(by_users.map(|(part, fields)| (part.clone(), fields.clone())));
            object.merge(self.version);
            self.put(*kind, name, object);
        }
    }

    /// Returns the last state of a deleted object.
    pub fn last_deleted<T: DeserializeOwned>(&self, name: &str) -> Option<T> {
        T::deserialize(&**self.deleted_objects.get(name)?).ok()
    }
}

fn has_finalizers(value: &Value) -> bool {
    value["metadata"]["finalizers"].as_array().is_some_and(|list| !list.is_empty())
}

fn read(kind: Kind, value: &Value) -> Typed {
    let typed = match kind {
        Kind::Cluster => PveCluster::deserialize(value).map(Arc::new).map(Typed::Cluster),
        Kind::Host => PveHost::deserialize(value).map(Arc::new).map(Typed::Host),
        Kind::Change => PveChange::deserialize(value).map(Arc::new).map(Typed::Change),
        Kind::Lease | Kind::Event => return Typed::None,
    };
    typed.unwrap_or(Typed::None)
}

impl Object {
    fn typed(&mut self, kind: Kind) -> Typed {
        self.typed.get_or_insert_with(|| read(kind, &self.value)).clone()
    }

    /// Merges the parts of all field managers into the object's value.
    fn merge(&mut self, version: u64) {
        let mut value = Value::Null;
        for part in self.parts.values() {
            rules::merge(&mut value, part, "");
        }
        let meta = &mut value["metadata"];
        meta["name"] = json!(self.name);
        meta["namespace"] = json!(NAMESPACE);
        meta["uid"] = json!(self.uid);
        self.value = value.into();
        self.stamp(version);
    }

    /// Sets the resource version and the other metadata that the server manages.
    fn stamp(&mut self, version: u64) {
        (self.version, self.typed) = (version, None);
        let meta = &mut self.value.edit()["metadata"];
        meta["generation"] = json!(self.generation);
        meta["resourceVersion"] = json!(version.to_string());
        if self.deleted {
            meta["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
        }
    }
}
