//! The cached objects, and the lookups in them. Each result is sorted by name.

use std::collections::BTreeSet;
use std::sync::Arc;

use kube::ResourceExt;
use kube::runtime::reflector::{ObjectRef, Store};
use pvecm_crds::{CLUSTER_LABEL, PveChange, PveCluster, PveHost};

use crate::client::Kind;
use crate::object_key::{ClusterKey, HostKey};

/// The cached objects: one store per kind and watched namespace, or per kind for all namespaces.
#[derive(Debug, Default)]
pub struct Stores {
    pub(super) clusters: Vec<Store<PveCluster>>,
    pub(super) hosts: Vec<Store<PveHost>>,
    pub(super) changes: Vec<Store<PveChange>>,
}

fn find<K: Kind + 'static>(stores: &[Store<K>], namespace: &str, name: &str) -> Option<Arc<K>> {
    let key = ObjectRef::new(name).within(namespace);
    stores.iter().find_map(|store| store.get(&key))
}

fn select<K: Kind + 'static>(
    stores: &[Store<K>],
    namespace: &str,
    is_wanted: impl Fn(&K) -> bool,
) -> Vec<Arc<K>> {
    let matches =
        |object: &K| object.meta().namespace.as_deref() == Some(namespace) && is_wanted(object);
    let mut found: Vec<_> = stores.iter().flat_map(|store| store.state_filter(matches)).collect();
    found.sort_by_cached_key(|object| object.name_any());
    found
}

fn names<K: Kind>(objects: &[Arc<K>]) -> Vec<String> {
    objects.iter().map(|object| object.name_any()).collect()
}

impl Stores {
    /// Stores that hold these objects.
    #[cfg(test)]
    pub fn of(clusters: Vec<PveCluster>, hosts: Vec<PveHost>, changes: Vec<PveChange>) -> Self {
        use kube::runtime::{reflector, watcher};

        fn filled<K: Kind + 'static>(objects: Vec<K>) -> Vec<Store<K>> {
            let (store, mut writer) = reflector::store();
            for object in objects {
                writer.apply_watcher_event(&watcher::Event::Apply(object));
            }
            vec![store]
        }
        Self { clusters: filled(clusters), hosts: filled(hosts), changes: filled(changes) }
    }

    /// A cluster by its name.
    pub fn cluster(&self, key: &ClusterKey) -> Option<Arc<PveCluster>> {
        find(&self.clusters, &key.namespace, &key.name)
    }

    /// The clusters of a namespace that have this name in corosync.
    pub fn named(&self, namespace: &str, effective: &str) -> Vec<Arc<PveCluster>> {
        select(&self.clusters, namespace, |cluster| cluster.effective_name() == effective)
    }

    /// A host by its name.
    pub fn host(&self, key: &HostKey) -> Option<Arc<PveHost>> {
        find(&self.hosts, &key.namespace, &key.name)
    }

    /// The changes with a cluster's label.
    pub fn changes(&self, key: &ClusterKey) -> Vec<Arc<PveChange>> {
        let is_of_cluster = |it: &PveChange| it.labels().get(CLUSTER_LABEL) == Some(&key.name);
        select(&self.changes, &key.namespace, is_of_cluster)
    }

    /// The names of the hosts whose `status.cluster` has this cluster name.
    pub fn claimed(&self, key: &ClusterKey) -> Vec<String> {
        names(&select(&self.hosts, &key.namespace, |host| claim(host) == Some(&key.name)))
    }

    /// The names of the witnesses (QNetd hosts) that have an entry for this cluster name.
    pub fn serving(&self, key: &ClusterKey, effective: &str) -> Vec<String> {
        names(&select(&self.hosts, &key.namespace, |host| {
            let mut served = host.status.iter().flat_map(|status| &status.clusters);
            served.any(|served| served.cluster_name == effective)
        }))
    }

    /// The clusters to reconcile when a host changes: those that it is a member or witness of. A
    /// host without a cluster concerns all that list it.
    pub(super) fn interested(&self, host: &PveHost) -> BTreeSet<ClusterKey> {
        let HostKey { namespace, name } = host_key(host);
        let served = host.status.iter().flat_map(|status| &status.clusters);
        let naming = names(&select(&self.clusters, &namespace, |cluster| {
            let lists_host = || cluster.spec.nodes.iter().any(|node| node.host() == name);
            cluster.spec.witness() == Some(&name) || claim(host).is_none() && lists_host()
        }));
        let all = served.map(|served| &served.name).chain(claim(host)).chain(&naming);
        all.map(|cluster| ClusterKey::new(&namespace, cluster)).collect()
    }

    /// The names of all clusters and hosts, including deleted clusters that still have changes.
    pub fn everything(&self) -> (BTreeSet<ClusterKey>, BTreeSet<HostKey>) {
        let clusters = self.clusters.iter().flat_map(Store::state).map(|it| cluster_key(&it));
        let of_changes =
            self.changes.iter().flat_map(Store::state).filter_map(|it| cluster_of(&it));
        let hosts = self.hosts.iter().flat_map(Store::state).map(|it| host_key(&*it));
        (clusters.chain(of_changes).collect(), hosts.collect())
    }

    /// The clusters to reconcile when a host connects or disconnects.
    pub fn concerned(&self, key: &HostKey) -> BTreeSet<ClusterKey> {
        self.host(key).map(|host| self.interested(&host)).unwrap_or_default()
    }
}

/// The name of the cluster in a host's `status.cluster`.
fn claim(host: &PveHost) -> Option<&String> {
    Some(&host.status.as_ref()?.cluster.as_ref()?.name)
}

/// The cluster whose label a change has.
pub(super) fn cluster_of(change: &PveChange) -> Option<ClusterKey> {
    let name = change.labels().get(CLUSTER_LABEL)?;
    Some(ClusterKey::new(&change.namespace()?, name))
}

pub(super) fn cluster_key(cluster: &PveCluster) -> ClusterKey {
    ClusterKey::new(&cluster.namespace().unwrap_or_default(), &cluster.name_any())
}

pub(super) fn host_key(object: &impl ResourceExt) -> HostKey {
    HostKey::new(&object.namespace().unwrap_or_default(), &object.name_any())
}
