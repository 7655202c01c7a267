//! A cache for the objects of one kind. Recently used objects stay decoded, and all others are
//! stored as compressed JSON.
//!
//! A fleet has thousands of hosts, which are not read for minutes while idle. Decoded, they need
//! ten times the memory. Index keys are stored separately, so a lookup decompresses only its
//! results.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::num::NonZeroUsize;
use std::sync::Arc;

use kube::ResourceExt as _;
use lru::LruCache;
use parking_lot::{Mutex, MutexGuard};
use pvecm_crds::decode::Decoded;

use crate::client::Kind;

/// The number of decoded objects. It exceeds the size of the largest cluster, so small
/// installations compress nothing.
const OPEN: NonZeroUsize = NonZeroUsize::new(128).unwrap();

/// An index key, scoped to a namespace.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mark {
    /// A cluster that has this name in corosync.
    Named(String),
    /// A cluster whose spec lists this host as a node.
    Wants(String),
    /// A cluster whose spec names this host as its witness (QNetd host).
    Asks(String),
    /// A host that this PveCluster manages, or a change with its label.
    Of(String),
    /// A QNetd host that votes for the cluster of this name in corosync.
    Serves(String),
}

/// A Kubernetes resource type that can be cached.
pub trait Cacheable: Kind + 'static {
    /// Returns the object's index keys.
    fn marks(&self) -> BTreeSet<Mark>;
    /// Whether the update from `before` should trigger a reconcile.
    fn is_news(&self, before: &Self) -> bool;
}

/// Namespace and name.
type Place = (Box<str>, Box<str>);

/// One object.
#[derive(Debug)]
struct Slot {
    version: Option<Box<str>>,
    /// The value of the relist counter when the object was last listed or updated.
    list: u64,
    /// `None` while the object exists only in decoded form.
    packed: Option<Box<[u8]>>,
}

/// A namespace.
#[derive(Debug, Default)]
struct NamespaceCache {
    slots: BTreeMap<Box<str>, Slot>,
    /// The index: pairs of key and object name.
    marks: BTreeSet<(Mark, Box<str>)>,
}

#[derive(Debug)]
struct Namespaces<K> {
    by_namespace: HashMap<Box<str>, NamespaceCache>,
    /// The recently used objects, decoded.
    open: LruCache<Place, Arc<K>>,
    /// The relist counter, incremented at the start of each list request.
    list: u64,
}

/// All objects from one watch.
#[derive(Debug)]
pub struct CompressedCache<K>(Mutex<Namespaces<K>>);

impl<K> Default for CompressedCache<K> {
    fn default() -> Self {
        Self(Mutex::new(Namespaces {
            by_namespace: HashMap::new(),
            open: LruCache::new(OPEN),
            list: 0,
        }))
    }
}

impl<K: Cacheable> CompressedCache<K> {
    fn rooms(&self) -> MutexGuard<'_, Namespaces<K>> {
        self.0.lock()
    }

    /// Returns an object by name.
    pub fn get(&self, namespace: &str, name: &str) -> Option<Arc<K>> {
        self.rooms().get(&(namespace.into(), name.into()))
    }

    /// Returns the sorted names of the objects with this index key.
    pub fn marked(&self, namespace: &str, mark: &Mark) -> Vec<String> {
        let rooms = self.rooms();
        let Some(room) = rooms.by_namespace.get(namespace) else { return Vec::new() };
        let from = room.marks.range((mark.clone(), Box::default())..);
        from.take_while(|(found, _)| found == mark).map(|(_, name)| name.to_string()).collect()
    }

    /// Namespace and name of every object.
    pub fn names(&self) -> Vec<(String, String)> {
        self.everywhere(|room| room.slots.keys().map(ToString::to_string).collect())
    }

    /// Returns the namespace and name of every PveCluster that cached objects belong to.
    pub fn owners(&self) -> Vec<(String, String)> {
        let owner = |(mark, _): &(Mark, Box<str>)| match mark {
            Mark::Of(owner) => Some(owner.clone()),
            Mark::Named(_) | Mark::Wants(_) | Mark::Asks(_) | Mark::Serves(_) => None,
        };
        self.everywhere(|room| room.marks.iter().filter_map(owner).collect())
    }

    fn everywhere(&self, names: impl Fn(&NamespaceCache) -> Vec<String>) -> Vec<(String, String)> {
        let rooms = self.rooms();
        let mut all = Vec::new();
        for (namespace, room) in &rooms.by_namespace {
            all.extend(names(room).into_iter().map(|name| (namespace.to_string(), name)));
        }
        all
    }

    /// Starts a relist. Objects that it does not contain count as deleted.
    pub fn begin_list(&self) {
        self.rooms().list += 1;
    }

    /// Ends a relist, and removes and returns the objects that it did not contain.
    pub fn end_list(&self) -> Vec<Arc<K>> {
        let mut rooms = self.rooms();
        let mut missing = Vec::new();
        for (namespace, room) in &rooms.by_namespace {
            let old = room.slots.iter().filter(|(_, slot)| slot.list != rooms.list);
            missing.extend(old.map(|(name, _)| (namespace.clone(), name.clone())));
        }
        missing.iter().filter_map(|place| rooms.take(place)).collect()
    }

    /// Stores an object. Returns it if it has changed. Also returns its predecessor if that was a
    /// different object or had a mark that is gone, because the former owner must be notified.
    pub fn put(&self, object: K) -> Vec<Arc<K>> {
        let place = place(&object);
        let version = object.resource_version().map(String::into_boxed_str);
        let mut rooms = self.rooms();
        let list = rooms.list;
        let slots = rooms.by_namespace.get_mut(&place.0).map(|room| &mut room.slots);
        let known = slots.and_then(|slots| slots.get_mut(&place.1));
        if let Some(same) = known.filter(|slot| slot.version.is_some() && slot.version == version) {
            same.list = list;
            return Vec::new();
        }
        let object = Arc::new(object);
        let before = rooms.take(&place);
        let room = rooms.by_namespace.entry(place.0.clone()).or_default();
        room.marks.extend(object.marks().into_iter().map(|mark| (mark, place.1.clone())));
        room.slots.insert(place.1.clone(), Slot { version, list, packed: None });
        rooms.open(place, object.clone());
        match before {
            Some(before) if before.meta().uid != object.meta().uid => vec![before, object],
            Some(before) if !object.is_news(&before) => Vec::new(),
            Some(before) if !before.marks().is_subset(&object.marks()) => vec![before, object],
            Some(_) | None => vec![object],
        }
    }

    /// Removes an object.
    pub fn remove(&self, object: &K) {
        self.rooms().take(&place(object));
    }
}

impl<K: Cacheable> Namespaces<K> {
    fn get(&mut self, place: &Place) -> Option<Arc<K>> {
        if let Some(object) = self.open.get(place) {
            return Some(object.clone());
        }
        let slot = self.by_namespace.get(&place.0)?.slots.get(&place.1)?;
        let object: Arc<K> = Arc::new(unpack(slot.packed.as_ref()?));
        self.open(place.clone(), object.clone());
        Some(object)
    }

    /// Keeps an object decoded, and compresses the least recently used one.
    fn open(&mut self, place: Place, object: Arc<K>) {
        let Some(((namespace, name), last)) = self.open.push(place, object) else { return };
        let room = self.by_namespace.get_mut(&namespace);
        let slot = room.and_then(|room| room.slots.get_mut(&name));
        if let Some(slot) = slot.filter(|slot| slot.packed.is_none()) {
            slot.packed = Some(pack(last.as_ref()));
        }
    }

    /// Removes an object and its index keys.
    fn take(&mut self, place: &Place) -> Option<Arc<K>> {
        let object = self.get(place)?;
        self.open.pop(place);
        let room = self.by_namespace.get_mut(&place.0)?;
        room.slots.remove(&place.1);
        for mark in object.marks() {
            room.marks.remove(&(mark, place.1.clone()));
        }
        if room.slots.is_empty() {
            self.by_namespace.remove(&place.0);
        }
        Some(object)
    }
}

fn place(object: &impl Kind) -> Place {
    (object.namespace().unwrap_or_default().into(), object.name_any().into())
}

/// Uses LZ4 for speed: startup compresses and decompresses the whole fleet before any cluster is
/// served.
fn pack<K: Cacheable>(object: &K) -> Box<[u8]> {
    let json =
        serde_json::to_vec(object).expect("an object decoded from JSON can be encoded again");
    // Copy to an exact allocation. Shrinking the buffer would fragment the heap.
    lz4_flex::block::compress_prepend_size(&json).as_slice().into()
}

fn unpack<K: Cacheable>(packed: &[u8]) -> K {
    let json =
        lz4_flex::block::decompress_size_prepended(packed).expect("`pack` compressed this data");
    // Parse from `str`, as for API responses, so that the binary has one parser per type.
    let json = String::from_utf8(json).expect("JSON is UTF-8");
    // A date before the year 0 can be decoded, but it is encoded in a form that cannot.
    let tolerant = |_| serde_json::from_str(&json).map(Decoded::or_partial);
    serde_json::from_str(&json).or_else(tolerant).expect("any JSON value decodes in part")
}

#[cfg(test)]
mod tests {
    use pvecm_crds::{PveChange, PveCluster, PveHost};
    use serde_json::{Value, json};

    use super::*;

    fn host(name: &str, version: &str, cluster: Option<&str>) -> PveHost {
        let claim = cluster.map(|name| json!({"name": name, "uid": "u-1"}));
        serde_json::from_value(json!({
            "apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
            "metadata": {"name": name, "namespace": "pve", "resourceVersion": version},
            "spec": {}, "status": {"cluster": claim, "hostname": name},
        }))
        .unwrap()
    }

    fn cluster(version: &str, generation: i64, status: &Value) -> PveCluster {
        serde_json::from_value(json!({
            "apiVersion": "pvecm.io/v1alpha1", "kind": "PveCluster",
            "metadata": {"name": "prod", "namespace": "pve", "uid": "u-1",
                "resourceVersion": version,
                         "generation": generation},
            "spec": {"nodes": [{"name": "n1"}]}, "status": status,
        }))
        .unwrap()
    }

    fn of(cluster: &str) -> Mark {
        Mark::Of(cluster.to_owned())
    }

    #[test]
    fn returns_objects_unchanged_and_updates_the_index() {
        let cache = CompressedCache::default();
        let free = host("n1", "1", None);
        let claimed = host("n1", "2", Some("prod"));
        assert_eq!(cache.put(free).len(), 1);
        assert_eq!(cache.marked("pve", &of("prod")), [""; 0]);
        assert_eq!(cache.put(claimed.clone()).len(), 1);
        assert_eq!(cache.put(host("n2", "3", Some("prod"))).len(), 1);
        assert_eq!(cache.get("pve", "n1").as_deref(), Some(&claimed));
        assert_eq!(cache.marked("pve", &of("prod")), ["n1", "n2"]);
        assert_eq!(cache.marked("pve", &of("pro")), [""; 0]);
        assert_eq!(cache.marked("lab", &of("prod")), [""; 0]);
        cache.remove(&claimed);
        assert_eq!(cache.get("pve", "n1"), None);
        assert_eq!(cache.marked("pve", &of("prod")), ["n2"]);
        assert_eq!(cache.owners(), [("pve".to_owned(), "prod".to_owned())]);
    }

    #[test]
    fn every_status_change_is_reported() {
        let cache = CompressedCache::default();
        assert_eq!(cache.put(cluster("1", 1, &json!({}))).len(), 1);
        let reported = cluster("2", 1, &json!({"configVersion": 7}));
        assert_eq!(cache.put(reported.clone()).len(), 1);
        assert_eq!(cache.get("pve", "prod").as_deref(), Some(&reported));
        assert!(cache.put(cluster("2b", 1, &json!({"configVersion": 7}))).is_empty());
        assert_eq!(cache.put(cluster("3", 2, &json!({}))).len(), 1);
    }

    #[test]
    fn a_relist_reports_only_changed_and_deleted_objects() {
        let cache = CompressedCache::default();
        for name in ["n1", "n2", "n3"] {
            cache.put(host(name, "1", None));
        }
        cache.begin_list();
        assert!(cache.put(host("n1", "1", None)).is_empty());
        assert_eq!(cache.put(host("n2", "2", None)).len(), 1);
        assert!(cache.get("pve", "n3").is_some(), "the list may still have it");
        let gone: Vec<_> = cache.end_list().iter().map(|gone| gone.name_any()).collect();
        assert_eq!(gone, ["n3"]);
        assert_eq!(cache.names().len(), 2);
    }

    #[test]
    fn only_recently_used_objects_stay_decoded() {
        let cache = CompressedCache::default();
        let all: Vec<_> =
            (0..3 * OPEN.get()).map(|n| host(&format!("n{n:03}"), "1", Some("prod"))).collect();
        all.iter().cloned().for_each(|host| _ = cache.put(host));
        assert_eq!(cache.get("pve", "n000").as_deref(), Some(&all[0]));
        let packed = |name: &str| {
            cache.rooms().by_namespace["pve"].slots[name].packed.as_ref().map(|packed| packed.len())
        };
        assert!(packed("n001").is_some() && packed("n383").is_none());
        assert_eq!(cache.rooms().open.len(), OPEN.get());
        for host in &all {
            assert_eq!(cache.get("pve", &host.name_any()).as_deref(), Some(host));
            cache.remove(host);
        }
        assert!(cache.names().is_empty() && cache.rooms().open.is_empty());
    }

    /// A host's status contains corosync.conf twice (/etc/pve and local disk) unless a `PveChange`
    /// has that file. That compresses well.
    #[test]
    fn a_host_with_its_files_takes_less_than_two_kibibytes() {
        let nodes = (1..=16).map(|n| {
            format!(
                "  node {{\n    name: pve{n}\n    nodeid: {n}\n    quorum_votes: 1\n    \
                 ring0_addr: 10.0.0.{n}\n    ring1_addr: 10.0.1.{n}\n  }}\n"
            )
        });
        let text = format!("nodelist {{\n{}}}\n", nodes.collect::<String>());
        let file = json!({"version": 7, "digest": "5d".repeat(32), "text": text});
        let mut host = serde_json::to_value(host("n1", "1", Some("prod"))).unwrap();
        host["status"]["files"] = json!({"pmxcfs": file, "disk": file});
        let host: PveHost = serde_json::from_value(host).unwrap();
        let packed = pack(&host).len();
        assert!(packed < 2048, "{packed}");
    }

    #[test]
    fn stores_incompressible_objects() {
        let random: String = std::iter::repeat_with(fastrand::alphanumeric).take(400_000).collect();
        let change: PveChange = serde_json::from_value(json!({
            "apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange",
            "metadata": {"name": "prod-1", "namespace": "pve"},
            "spec": {"clusterRef": {"name": "prod", "uid": "u-1"}, "number": 1,
                     "plan": {"generation": 1, "summary": random, "risk": "Live", "stages": []}},
        }))
        .unwrap();
        assert_eq!(unpack::<PveChange>(&pack(&change)), change);
    }

    #[test]
    fn a_date_before_the_year_0_does_not_make_unpacking_panic() {
        let mut host = json!(host("n1", "1", Some("prod")));
        host["status"]["tokenExpiry"] = json!("0000-01-01T00:00:00+23:59");
        let host: PveHost = serde_json::from_value(host).unwrap();
        let unpacked = unpack::<PveHost>(&pack(&host));
        assert!(serde_json::from_value::<PveHost>(json!(host)).is_err());
        assert_eq!(unpacked.marks(), host.marks());
    }
}
