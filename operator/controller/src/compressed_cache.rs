//! The objects of one kind. Those that were looked at last are kept as they are, all others packed, as compressed JSON.
//!
//! A fleet has thousands of hosts, and at rest nobody looks at them for minutes. As Rust values they take ten
//! times the room: mostly the same few sentences, digests and texts, once per host. What an object is found by
//! stands beside it, so that nothing is unpacked to look for something else. Decides nothing.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::num::NonZeroUsize;
use std::sync::Arc;

use kube::ResourceExt as _;
use lru::LruCache;
use parking_lot::{Mutex, MutexGuard};
use pvecm_crds::decode::Decoded;

use crate::client::Kind;

/// So many objects are kept as they are: more than the largest cluster has, so that nothing is packed where there are
/// but a few.
const OPEN: NonZeroUsize = NonZeroUsize::new(128).unwrap();

/// By what objects are found besides their names, each in its own namespace.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mark {
    /// A cluster that has this name in corosync.
    Named(String),
    /// A cluster of which this host is to be a member.
    Wants(String),
    /// A cluster for which this host is to vote.
    Asks(String),
    /// What belongs to this `PveCluster`: a host that it has claimed, or a change under its label.
    Of(String),
    /// A host that votes for the cluster of this name in corosync.
    Serves(String),
}

/// A kind of which objects are kept.
pub trait Cacheable: Kind + 'static {
    /// By what it is found.
    fn marks(&self) -> BTreeSet<Mark>;
    /// Whether it says something new, to somebody who knows it as it was before.
    fn is_news(&self, before: &Self) -> bool;
}

/// Namespace and name.
type Place = (Box<str>, Box<str>);

/// One object.
#[derive(Debug)]
struct Slot {
    version: Option<Box<str>>,
    /// The list that had it, or after which it came.
    list: u64,
    /// `None`: it has not been packed yet, and is among those that are open.
    packed: Option<Box<[u8]>>,
}

/// A namespace.
#[derive(Debug, Default)]
struct NamespaceCache {
    slots: BTreeMap<Box<str>, Slot>,
    /// Each mark with the names of those that have it.
    marks: BTreeSet<(Mark, Box<str>)>,
}

#[derive(Debug)]
struct Namespaces<K> {
    by_namespace: HashMap<Box<str>, NamespaceCache>,
    /// Those that were looked at last.
    open: LruCache<Place, Arc<K>>,
    /// Counts the lists.
    list: u64,
}

/// All objects that one watch brought.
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

    /// One object by its name.
    #[must_use]
    pub fn get(&self, namespace: &str, name: &str) -> Option<Arc<K>> {
        self.rooms().get(&(namespace.into(), name.into()))
    }

    /// The names of the objects that have a mark, in order.
    #[must_use]
    pub fn marked(&self, namespace: &str, mark: &Mark) -> Vec<String> {
        let rooms = self.rooms();
        let Some(room) = rooms.by_namespace.get(namespace) else { return Vec::new() };
        let from = room.marks.range((mark.clone(), Box::default())..);
        from.take_while(|(found, _)| found == mark).map(|(_, name)| name.to_string()).collect()
    }

    /// Namespace and name of every object.
    #[must_use]
    pub fn names(&self) -> Vec<(String, String)> {
        self.everywhere(|room| room.slots.keys().map(ToString::to_string).collect())
    }

    /// Namespace and name of every `PveCluster` to which something belongs.
    #[must_use]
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

    /// A list begins: what it does not have is there no more.
    pub fn begin_list(&self) {
        self.rooms().list += 1;
    }

    /// The list is complete: what it did not have.
    pub fn end_list(&self) -> Vec<Arc<K>> {
        let mut rooms = self.rooms();
        let mut missing = Vec::new();
        for (namespace, room) in &rooms.by_namespace {
            let old = room.slots.iter().filter(|(_, slot)| slot.list != rooms.list);
            missing.extend(old.map(|(name, _)| (namespace.clone(), name.clone())));
        }
        missing.iter().filter_map(|place| rooms.take(place)).collect()
    }

    /// Puts an object in its place, and returns what is news: itself, and another one that had its name until now.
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
            Some(_) | None => vec![object],
        }
    }

    /// Takes an object away.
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

    /// Keeps an object as it is, and packs the one that was not looked at for the longest time.
    fn open(&mut self, place: Place, object: Arc<K>) {
        let Some(((namespace, name), last)) = self.open.push(place, object) else { return };
        let room = self.by_namespace.get_mut(&namespace);
        let slot = room.and_then(|room| room.slots.get_mut(&name));
        if let Some(slot) = slot.filter(|slot| slot.packed.is_none()) {
            slot.packed = Some(pack(last.as_ref()));
        }
    }

    /// Takes an object away, and its marks.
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

/// With LZ4: a start packs and unpacks the whole fleet, and nobody is served until then.
fn pack<K: Cacheable>(object: &K) -> Box<[u8]> {
    let json = serde_json::to_vec(object).expect("what was read as JSON can be written so");
    // A copy of the right size: a buffer that is shrunk leaves a hole behind each object.
    lz4_flex::block::compress_prepend_size(&json).as_slice().into()
}

fn unpack<K: Cacheable>(packed: &[u8]) -> K {
    let json = lz4_flex::block::decompress_size_prepended(packed).expect("it was packed here");
    // As text, like what the API server sends: the program then has one parser of each type.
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
            "metadata": {"name": "prod", "namespace": "pve", "uid": "u-1", "resourceVersion": version,
                         "generation": generation},
            "spec": {"nodes": [{"name": "n1"}]}, "status": status,
        }))
        .unwrap()
    }

    fn of(cluster: &str) -> Mark {
        Mark::Of(cluster.to_owned())
    }

    #[test]
    fn an_object_comes_out_as_it_went_in_and_is_found_by_what_it_says_now() {
        let shelf = CompressedCache::default();
        let (free, claimed) = (host("n1", "1", None), host("n1", "2", Some("prod")));
        assert_eq!(shelf.put(free).len(), 1);
        assert_eq!(shelf.marked("pve", &of("prod")), [""; 0]);
        assert_eq!(shelf.put(claimed.clone()).len(), 1);
        assert_eq!(shelf.put(host("n2", "3", Some("prod"))).len(), 1);
        assert_eq!(shelf.get("pve", "n1").as_deref(), Some(&claimed));
        assert_eq!(shelf.marked("pve", &of("prod")), ["n1", "n2"]);
        assert_eq!(shelf.marked("pve", &of("pro")), [""; 0]);
        assert_eq!(shelf.marked("lab", &of("prod")), [""; 0]);
        shelf.remove(&claimed);
        assert_eq!(shelf.get("pve", "n1"), None);
        assert_eq!(shelf.marked("pve", &of("prod")), ["n2"]);
        assert_eq!(shelf.owners(), [("pve".to_owned(), "prod".to_owned())]);
    }

    #[test]
    fn a_status_is_news_as_often_as_it_changes() {
        let shelf = CompressedCache::default();
        assert_eq!(shelf.put(cluster("1", 1, &json!({}))).len(), 1);
        let reported = cluster("2", 1, &json!({"configVersion": 7}));
        assert_eq!(shelf.put(reported.clone()).len(), 1);
        assert_eq!(shelf.get("pve", "prod").as_deref(), Some(&reported));
        assert!(shelf.put(cluster("2b", 1, &json!({"configVersion": 7}))).is_empty());
        assert_eq!(shelf.put(cluster("3", 2, &json!({}))).len(), 1);
    }

    #[test]
    fn a_list_that_comes_anew_tells_what_moved_and_what_is_gone_and_nothing_else() {
        let shelf = CompressedCache::default();
        for name in ["n1", "n2", "n3"] {
            shelf.put(host(name, "1", None));
        }
        shelf.begin_list();
        assert!(shelf.put(host("n1", "1", None)).is_empty());
        assert_eq!(shelf.put(host("n2", "2", None)).len(), 1);
        assert!(shelf.get("pve", "n3").is_some(), "the list may still have it");
        let gone: Vec<_> = shelf.end_list().iter().map(|gone| gone.name_any()).collect();
        assert_eq!(gone, ["n3"]);
        assert_eq!(shelf.names().len(), 2);
    }

    #[test]
    fn of_a_fleet_only_those_that_were_looked_at_last_are_not_packed() {
        let shelf = CompressedCache::default();
        let all: Vec<_> =
            (0..3 * OPEN.get()).map(|n| host(&format!("n{n:03}"), "1", Some("prod"))).collect();
        all.iter().cloned().for_each(|host| _ = shelf.put(host));
        assert_eq!(shelf.get("pve", "n000").as_deref(), Some(&all[0]));
        let packed = |name: &str| {
            shelf.rooms().by_namespace["pve"].slots[name].packed.as_ref().map(|packed| packed.len())
        };
        assert!(packed("n001").is_some() && packed("n383").is_none());
        assert_eq!(shelf.rooms().open.len(), OPEN.get());
        for host in &all {
            assert_eq!(shelf.get("pve", &host.name_any()).as_deref(), Some(host));
            shelf.remove(host);
        }
        assert!(shelf.names().is_empty() && shelf.rooms().open.is_empty());
    }

    /// What a host says at rest, and the file that it repeats twice while nobody else holds it, is mostly the same
    /// in all of them.
    #[test]
    fn a_host_with_its_files_takes_less_than_two_kibibytes() {
        let nodes = (1..=16).map(|n| {
            format!("  node {{\n    name: pve{n}\n    nodeid: {n}\n    quorum_votes: 1\n    ring0_addr: 10.0.0.{n}\n    ring1_addr: 10.0.1.{n}\n  }}\n")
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
    fn what_cannot_be_made_smaller_is_packed_all_the_same() {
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
