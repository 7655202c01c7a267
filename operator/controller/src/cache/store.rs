//! The cached objects with their indexes, and the handlers that apply watch events to them.

use std::collections::BTreeSet;
use std::sync::Arc;

use k8s_openapi::api::coordination::v1::Lease;
use kube::ResourceExt;
use kube::runtime::watcher::Event;
use pvecm_crds::cluster::DISARM_ANNOTATION;
use pvecm_crds::maintenance::NODE_ANNOTATION;
use pvecm_crds::{CLUSTER_LABEL, PveChange, PveCluster, PveHost, decode};

use super::compressed::{Cacheable, CompressedCache, Mark};
use crate::heartbeat::Heartbeats;
use crate::object_key::{ClusterKey, HostKey};
use crate::queue::Triggers;

/// The cached objects: one cache per kind and watched namespace, or per kind for all namespaces.
#[derive(Debug, Default)]
pub struct Stores {
    clusters: Vec<Arc<CompressedCache<PveCluster>>>,
    hosts: Vec<Arc<CompressedCache<PveHost>>>,
    changes: Vec<Arc<CompressedCache<PveChange>>>,
}

fn find<K: Cacheable>(
    caches: &[Arc<CompressedCache<K>>],
    namespace: &str,
    name: &str,
) -> Option<Arc<K>> {
    caches.iter().find_map(|cache| cache.get(namespace, name))
}

fn marked<K: Cacheable>(
    caches: &[Arc<CompressedCache<K>>],
    namespace: &str,
    mark: &Mark,
) -> Vec<String> {
    caches.iter().flat_map(|cache| cache.marked(namespace, mark)).collect()
}

impl Stores {
    /// Stores that hold these objects.
    #[cfg(test)]
    pub fn of(clusters: Vec<PveCluster>, hosts: Vec<PveHost>, changes: Vec<PveChange>) -> Self {
        fn filled<K: Cacheable>(objects: Vec<K>) -> Vec<Arc<CompressedCache<K>>> {
            let cache = Arc::new(CompressedCache::default());
            let mut follower = Follower::new(cache.clone(), |_| ());
            for object in objects {
                follower.take(Event::Apply(object));
            }
            vec![cache]
        }
        Self { clusters: filled(clusters), hosts: filled(hosts), changes: filled(changes) }
    }

    /// A cluster by its name.
    pub fn cluster(&self, key: &ClusterKey) -> Option<Arc<PveCluster>> {
        find(&self.clusters, &key.namespace, &key.name)
    }

    /// The clusters of a namespace that have this name in corosync.
    pub fn named(&self, namespace: &str, effective: &str) -> Vec<Arc<PveCluster>> {
        let names = marked(&self.clusters, namespace, &Mark::Named(effective.to_owned()));
        names.iter().filter_map(|name| find(&self.clusters, namespace, name)).collect()
    }

    /// A host by its name.
    pub fn host(&self, key: &HostKey) -> Option<Arc<PveHost>> {
        find(&self.hosts, &key.namespace, &key.name)
    }

    /// The changes with a cluster's label, unordered.
    pub fn changes(&self, key: &ClusterKey) -> Vec<Arc<PveChange>> {
        let names = marked(&self.changes, &key.namespace, &Mark::Of(key.name.clone()));
        names.iter().filter_map(|name| find(&self.changes, &key.namespace, name)).collect()
    }

    /// The names of the hosts whose `status.cluster` has this cluster name.
    pub fn claimed(&self, key: &ClusterKey) -> Vec<String> {
        marked(&self.hosts, &key.namespace, &Mark::Of(key.name.clone()))
    }

    /// The names of the witnesses (QNetd hosts) that have an entry for this cluster name.
    pub fn serving(&self, key: &ClusterKey, effective: &str) -> Vec<String> {
        marked(&self.hosts, &key.namespace, &Mark::Serves(effective.to_owned()))
    }

    /// The clusters to reconcile when a host changes: those that it is a member or witness of.
    fn interested(&self, host: &PveHost) -> BTreeSet<ClusterKey> {
        let namespace = host.namespace().unwrap_or_default();
        let name = host.name_any();
        let served = host.status.iter().flat_map(|status| &status.clusters);
        let served = served.map(|served| served.name.clone());
        let naming = marked(&self.clusters, &namespace, &Mark::Asks(name));
        let all = self.members_of(host).into_iter().chain(served).chain(naming);
        all.map(|cluster| ClusterKey::new(&namespace, &cluster)).collect()
    }

    /// The name of the cluster in a host's `status.cluster`, or else of the clusters that list the
    /// host.
    fn members_of(&self, host: &PveHost) -> Vec<String> {
        if let Some(claim) = host.status.as_ref().and_then(|status| status.cluster.as_ref()) {
            return vec![claim.name.clone()];
        }
        let namespace = host.namespace().unwrap_or_default();
        marked(&self.clusters, &namespace, &Mark::Wants(host.name_any()))
    }

    /// The names of all clusters and hosts, including deleted clusters that still have changes.
    pub fn everything(&self) -> (BTreeSet<ClusterKey>, Vec<HostKey>) {
        let clusters = self.clusters.iter().flat_map(|cache| cache.names());
        let of_changes = self.changes.iter().flat_map(|cache| cache.owners());
        let hosts = self.hosts.iter().flat_map(|cache| cache.names());
        let cluster = |(namespace, name): (String, String)| ClusterKey { namespace, name };
        let host = |(namespace, name)| HostKey { namespace, name };
        (clusters.chain(of_changes).map(cluster).collect(), hosts.map(host).collect())
    }

    /// The clusters to reconcile when a host connects or disconnects.
    pub fn concerned(&self, key: &HostKey) -> BTreeSet<ClusterKey> {
        self.host(key).map(|host| self.interested(&host)).unwrap_or_default()
    }
}

impl Cacheable for PveCluster {
    fn marks(&self) -> BTreeSet<Mark> {
        let wanted = self.spec.nodes.iter().map(|node| Mark::Wants(node.host()));
        let asked = self.spec.witness().map(|witness| Mark::Asks(witness.to_owned()));
        wanted.chain(asked).chain([Mark::Named(self.effective_name())]).collect()
    }

    /// A status update counts too, although the operator wrote it. A reconcile that ran before the
    /// update was cached compared with an older status, and may have skipped a needed write.
    fn is_news(&self, before: &Self) -> bool {
        fn gist(cluster: &PveCluster) -> (Option<i64>, bool, Vec<(&String, &String)>) {
            let meta = &cluster.metadata;
            // The options of a maintenance begin with the name of its request.
            let annotations = meta.annotations.iter().flatten();
            let requests = annotations
                .filter(|(key, _)| key.starts_with(NODE_ANNOTATION) || *key == DISARM_ANNOTATION);
            (meta.generation, meta.deletion_timestamp.is_some(), requests.collect())
        }
        gist(self) != gist(before)
            || self.status != before.status
            || decode::check(self) != decode::check(before)
    }
}

impl Cacheable for PveHost {
    fn marks(&self) -> BTreeSet<Mark> {
        let status = || self.status.iter();
        let claim = status().filter_map(|status| status.cluster.as_ref());
        let served = status().flat_map(|status| &status.clusters);
        let served = served.map(|served| Mark::Serves(served.cluster_name.clone()));
        claim.map(|claim| Mark::Of(claim.name.clone())).chain(served).collect()
    }

    fn is_news(&self, _: &Self) -> bool {
        true
    }
}

impl Cacheable for PveChange {
    fn marks(&self) -> BTreeSet<Mark> {
        cluster_of(self).map(|cluster| Mark::Of(cluster.name)).into_iter().collect()
    }

    fn is_news(&self, _: &Self) -> bool {
        true
    }
}

/// The cluster whose label a change has.
fn cluster_of(change: &PveChange) -> Option<ClusterKey> {
    let name = change.labels().get(CLUSTER_LABEL)?;
    Some(ClusterKey::new(&change.namespace()?, name))
}

fn cluster_key(cluster: &PveCluster) -> ClusterKey {
    ClusterKey::new(&cluster.namespace().unwrap_or_default(), &cluster.name_any())
}

fn host_key(object: &impl ResourceExt) -> HostKey {
    HostKey::new(&object.namespace().unwrap_or_default(), &object.name_any())
}

/// The receivers of watch updates.
#[derive(Debug, Clone)]
pub struct Notifiers {
    /// Triggers reconciles of clusters.
    pub clusters: Triggers<ClusterKey>,
    /// Triggers reconciles of hosts.
    pub hosts: Triggers<HostKey>,
    /// The heartbeats.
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
        let clusters = new_cache(&mut stores.clusters);
        let hosts = new_cache(&mut stores.hosts);
        writers.push((clusters, hosts, new_cache(&mut stores.changes)));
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
            clusters: Follower::new(clusters, about_cluster),
            hosts: Follower::new(hosts, about_host),
            changes: Follower::new(changes, about_change),
            beats: Listener(news.clone()),
        }
    };
    let intakes = writers.into_iter().map(intake).collect();
    (stores, intakes)
}

fn new_cache<K: Cacheable>(caches: &mut Vec<Arc<CompressedCache<K>>>) -> Arc<CompressedCache<K>> {
    let cache = Arc::new(CompressedCache::default());
    caches.push(cache.clone());
    cache
}

/// Keeps a cache up to date and reports the objects that changed.
pub struct Follower<K: Cacheable> {
    cache: Arc<CompressedCache<K>>,
    touched: Box<dyn Fn(&K) + Send>,
}

impl<K: Cacheable> std::fmt::Debug for Follower<K> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Follower({})", K::kind(&()))
    }
}

impl<K: Cacheable> Follower<K> {
    fn new(cache: Arc<CompressedCache<K>>, touched: impl Fn(&K) + Send + 'static) -> Self {
        Self { cache, touched: Box::new(touched) }
    }

    /// Applies a watch event. A relist reports only real changes.
    pub fn take(&mut self, event: Event<K>) {
        match event {
            Event::Init => self.cache.begin_list(),
            Event::InitApply(object) | Event::Apply(object) => {
                self.cache.put(object).iter().for_each(|news| (self.touched)(news));
            }
            Event::Delete(object) => {
                self.cache.remove(&object);
                (self.touched)(&object);
            }
            Event::InitDone => self.cache.end_list().iter().for_each(|gone| (self.touched)(gone)),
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

/// An agent holds its Lease under the Lease's own name. A label cannot select these Leases, because
/// older agents set none.
fn is_heartbeat(lease: &Lease) -> bool {
    let holder = lease.spec.as_ref().and_then(|spec| spec.holder_identity.as_ref());
    holder.is_some() && holder == lease.metadata.name.as_ref()
}

#[cfg(test)]
mod tests;
