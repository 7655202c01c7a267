//! Applies watch events to the stores, and triggers the reconciles that they call for.

use std::collections::BTreeMap;
use std::sync::Arc;

use k8s_openapi::api::coordination::v1::Lease;
use kube::ResourceExt as _;
use kube::runtime::reflector::store::Writer;
use kube::runtime::reflector::{self, ObjectRef, Store};
use kube::runtime::watcher::Event;
use pvecm_crds::cluster::DISARM_ANNOTATION;
use pvecm_crds::maintenance::NODE_ANNOTATION;
use pvecm_crds::{PveChange, PveCluster, PveHost, decode};

use super::store::{Stores, cluster_key, cluster_of, host_key};
use crate::client::Kind;
use crate::heartbeat::Heartbeats;
use crate::object_key::{ClusterKey, HostKey};
use crate::queue::Triggers;

/// The receivers of watch updates.
#[derive(Debug, Clone)]
pub struct Notifiers {
    /// Triggers reconciles of clusters.
    pub clusters: Triggers<ClusterKey>,
    /// Triggers reconciles of hosts.
    pub hosts: Triggers<HostKey>,
    pub beats: Arc<Heartbeats>,
}

/// The event handlers for the watches of one namespace, or of all namespaces.
#[derive(Debug)]
pub struct Intake {
    /// `PveCluster` objects.
    pub clusters: Follower<PveCluster>,
    /// `PveHost` objects.
    pub hosts: Follower<PveHost>,
    /// `PveChange` objects.
    pub changes: Follower<PveChange>,
    /// The hosts' Leases.
    pub beats: Listener,
}

/// Creates empty stores and the event handlers for each watch scope.
pub fn intakes(scopes: usize, news: &Notifiers) -> (Arc<Stores>, Vec<Intake>) {
    let mut stores = Stores::default();
    let mut writers = Vec::new();
    for _ in 0..scopes {
        let clusters = add_store(&mut stores.clusters);
        let hosts = add_store(&mut stores.hosts);
        writers.push((clusters, hosts, add_store(&mut stores.changes)));
    }
    let stores = Arc::new(stores);
    let intake = |(clusters, hosts, changes)| {
        let to = news.clone();
        let known = stores.clone();
        // Hosts get no watch event of their own when the cluster that manages them is deleted.
        let about_cluster = move |cluster: &PveCluster| {
            let key = cluster_key(cluster);
            if known.cluster(&key).is_none_or(|now| now.metadata.uid != cluster.metadata.uid) {
                let claimed = known.claimed(&key).into_iter();
                claimed.for_each(|name| to.hosts.now(HostKey::new(&key.namespace, &name)));
            }
            // Only the oldest of the clusters with one corosync name may use it.
            let same_name = known.named(&key.namespace, &cluster.effective_name());
            let others = same_name.iter().map(|other| cluster_key(other)).filter(|it| *it != key);
            others.for_each(|other| to.clusters.now(other));
            to.clusters.now(key);
        };
        let to = news.clone();
        let known = stores.clone();
        let about_host = move |host: &PveHost| {
            known.interested(host).into_iter().for_each(|key| to.clusters.now(key));
            to.hosts.now(host_key(host));
        };
        let to = news.clone();
        let about_change = move |change: &PveChange| {
            if let Some(key) = cluster_of(change) {
                to.clusters.now(key);
            }
        };
        Intake {
            clusters: Follower::new(clusters, is_relevant_update, about_cluster),
            hosts: Follower::new(hosts, PveHost::ne, about_host),
            changes: Follower::new(changes, PveChange::ne, about_change),
            beats: Listener(news.clone()),
        }
    };
    let intakes = writers.into_iter().map(intake).collect();
    (stores, intakes)
}

fn add_store<K: Kind + 'static>(stores: &mut Vec<Store<K>>) -> Writer<K> {
    let (store, writer) = reflector::store();
    stores.push(store);
    writer
}

/// A status update counts too, although the operator wrote it. A reconcile that ran before the
/// update was cached compared with an older status, and may have skipped a needed write.
fn is_relevant_update(before: &PveCluster, after: &PveCluster) -> bool {
    fn gist(cluster: &PveCluster) -> (Option<i64>, bool, Vec<(&String, &String)>) {
        let meta = &cluster.metadata;
        // The options of a maintenance begin with the name of its request.
        let annotations = meta.annotations.iter().flatten();
        let requests = annotations
            .filter(|(key, _)| key.starts_with(NODE_ANNOTATION) || *key == DISARM_ANNOTATION);
        (meta.generation, meta.deletion_timestamp.is_some(), requests.collect())
    }
    before.metadata.uid != after.metadata.uid
        || gist(before) != gist(after)
        || before.status != after.status
        || decode::check(before) != decode::check(after)
}

/// Keeps a store up to date and reports the objects that changed.
pub struct Follower<K: Kind + 'static> {
    writer: Writer<K>,
    differs: fn(&K, &K) -> bool,
    touched: Box<dyn Fn(&K) + Send>,
}

impl<K: Kind + 'static> std::fmt::Debug for Follower<K> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Follower({})", K::kind(&()))
    }
}

impl<K: Kind + 'static> Follower<K> {
    fn new(
        writer: Writer<K>,
        differs: fn(&K, &K) -> bool,
        touched: impl Fn(&K) + Send + 'static,
    ) -> Self {
        Self { writer, differs, touched: Box::new(touched) }
    }

    /// Applies a watch event. A list takes effect when it is complete, and reports only what it
    /// has changed.
    pub fn take(&mut self, event: &Event<K>) {
        let store = self.writer.as_reader();
        let affected = || -> BTreeMap<_, _> {
            let objects = match event {
                Event::Apply(object) | Event::Delete(object) => {
                    Vec::from_iter(store.get(&ObjectRef::from_obj(object)))
                }
                Event::InitDone => store.state(),
                Event::Init | Event::InitApply(_) => Vec::new(),
            };
            objects.into_iter().map(|it| ((it.namespace(), it.name_any()), it)).collect()
        };
        let mut before = affected();
        self.writer.apply_watcher_event(event);
        for (name, after) in affected() {
            // The earlier version may have concerned another cluster.
            let before = before.remove(&name);
            if before.as_ref().is_none_or(|before| (self.differs)(before, &after)) {
                before.iter().chain([&after]).for_each(|object| (self.touched)(object));
            }
        }
        for deleted in before.values() {
            (self.touched)(deleted);
        }
    }
}

/// Records the agents' heartbeats. A Lease has the name of its host.
#[derive(Debug)]
pub struct Listener(Notifiers);

impl Listener {
    /// Applies an event of the Lease watch.
    pub fn take(&mut self, event: &Event<Lease>) {
        let Self(Notifiers { beats, hosts, .. }) = self;
        let key = match event {
            Event::Apply(lease) | Event::InitApply(lease) | Event::Delete(lease)
                if !is_heartbeat(lease) =>
            {
                return;
            }
            Event::Apply(lease) | Event::InitApply(lease) => {
                let key = host_key(lease);
                beats.saw(&key, lease, matches!(event, Event::InitApply(_)));
                key
            }
            Event::Delete(lease) => {
                let key = host_key(lease);
                beats.forget(&key);
                key
            }
            Event::Init | Event::InitDone => return,
        };
        // Another heartbeat of a connected host triggers nothing.
        if beats.has_flipped(&key) {
            hosts.now(key);
        }
    }
}

/// An agent holds its Lease under the Lease's own name.
fn is_heartbeat(lease: &Lease) -> bool {
    let holder = lease.spec.as_ref().and_then(|spec| spec.holder_identity.as_ref());
    holder.is_some() && holder == lease.metadata.name.as_ref()
}

#[cfg(test)]
mod tests;
