//! Builds a catalog from the files in /etc/pve.

use std::collections::{BTreeMap, BTreeSet};

use super::definitions::{self, CPU_MODELS, SDN, vnet_firewall};
use super::firewall::{BLACKLIST, ENABLE, Firewall, NO_EBTABLES};
use super::guest::GuestReferences;
use super::losses::{ALL_FILES, OTHER_SECTION_FILES, describe_files, unimported};
use super::other_files::other_files;
use super::{backups, free_ids, stale, storage, volumes};
use crate::pve::history::paths::USED_GUEST_IDS;
use crate::pve::outside_copy::restore::{COPY_RECORD, signed_key_name};
use crate::situation::host_catalog::{
    Catalog, Files, Settings, entry_name, files_in, setting, split_name, text,
};

/// The files in a node's directory that come along with its guests.
pub const NODE_FILES: [&str; 2] = ["host.fw", "config"];

/// The directory with the credentials of storages.
pub const KEY_DIRECTORY: &str = "priv/storage";

const AUTHORIZED_KEYS: &str = "priv/authorized_keys";
const CLUSTER_FIREWALL: &str = "firewall/cluster.fw";

/// The directories whose files a node's catalog needs, below /etc/pve.
pub fn directories(node: &str) -> Vec<String> {
    let shared = ["", "firewall", "ha", "mapping", "priv", "priv/acme", KEY_DIRECTORY, "sdn"];
    let more = ["sdn/firewall", "virtual-guest", "ceph", "nodes", "priv/ceph"];
    let own = ["", "/qemu-server", "/lxc", "/openvz", "/priv"];
    let shared = shared.into_iter().chain(more).map(str::to_owned);
    shared.chain(own.map(|end| format!("nodes/{node}{end}"))).collect()
}

/// Whether the catalog needs the contents of a file in these directories, and not only its name.
/// That excludes every secret. `is_own` says whether the node has a guest ID. The guests'
/// configurations can have a hundred megabytes, so [`Catalog::of`] reads them one at a time.
pub fn is_parsed(path: &str, is_own: impl Fn(u32) -> bool) -> bool {
    let (directory, name) = path.rsplit_once('/').unwrap_or(("", path));
    let shared = ["datacenter.cfg", "jobs.cfg", "storage.cfg", "user.cfg", "vzdump.cron"];
    shared.contains(&path)
        || [AUTHORIZED_KEYS, CLUSTER_FIREWALL, CPU_MODELS, SDN, USED_GUEST_IDS].contains(&path)
        || OTHER_SECTION_FILES.iter().any(|(file, _)| *file == path)
        || ["mapping", "sdn/firewall"].contains(&directory)
        || directory == "firewall" && guest_id(name, ".fw").is_some_and(is_own)
        || directory.starts_with("nodes/") && name == "host.fw"
}

/// Whether a file in [`KEY_DIRECTORY`] is a key of encrypted backups. Unlike a password, it cannot
/// be set again.
pub fn is_storage_key(name: &str) -> bool {
    [".enc", ".master.pem"].iter().any(|ending| name.ends_with(ending))
}

fn guest_id(name: &str, ending: &str) -> Option<u32> {
    name.strip_suffix(ending)?.parse().ok()
}

impl Catalog {
    /// Builds the catalog of a node. `owners` has every guest in /etc/pve with its node, and
    /// `removed` the nodes that have left their directories behind. `read_config` gets the path of
    /// each of the node's guests.
    pub fn of<E>(
        files: &Files,
        node: &str,
        owners: &BTreeMap<u32, String>,
        removed: &BTreeSet<String>,
        read_config: impl Fn(&str) -> Result<String, E>,
    ) -> Result<Self, E> {
        let mut catalog = Self { unimported: unimported(files, node), ..Self::default() };
        let firewall = Firewall::parse(text(files, CLUSTER_FIREWALL));
        firewall.define(&mut catalog);
        storage::define(&mut catalog, text(files, "storage.cfg"));
        definitions::define_cpu_models(&mut catalog, files);
        definitions::define_mappings(&mut catalog, files);
        definitions::define_vnets(&mut catalog, files);
        free_ids::define(&mut catalog, files);
        stale::define_pruning_jobs(&mut catalog, files);
        backups::define_jobs(&mut catalog, files, node, owners);
        stale::find(&mut catalog, files, |id| owners.contains_key(&id));
        catalog.add_files(files, node);
        catalog.add_ssh_keys(text(files, AUTHORIZED_KEYS));
        catalog.add_other_files(files, node, owners);
        catalog.add_leftovers(files, owners, removed);
        catalog.add_guests(files, node, &firewall, read_config)?;
        catalog.add_host_rules(files, node, &firewall);
        Ok(catalog)
    }

    fn add_files(&mut self, files: &Files, node: &str) {
        for (name, _) in files_in(files, KEY_DIRECTORY).filter(|(name, _)| is_storage_key(name)) {
            backups::define_key(self, name);
        }
        for name in files.keys().filter_map(|path| signed_key_name(path)) {
            self.define("copy-key", name, Settings::new());
        }
        for name in NODE_FILES {
            if files.contains_key(&format!("nodes/{node}/{name}")) {
                self.define("node-file", name, Settings::new());
            }
        }
    }

    /// Names each key by its comment. Those of the nodes are left out, because a join shares them again.
    fn add_ssh_keys(&mut self, authorized: &str) {
        for line in authorized.lines().filter(|line| !line.trim_start().starts_with('#')) {
            let mut words = line.split_whitespace().skip_while(|word| !word.starts_with("AAAA"));
            let Some(key) = words.next() else { continue };
            let comment = words.next().unwrap_or("no comment");
            if !comment.starts_with("root@") {
                let settings = Settings::from([setting("key", key)]);
                self.define("ssh-key", &format!("{comment:.64}"), settings);
            }
        }
    }

    fn add_other_files(&mut self, files: &Files, node: &str, owners: &BTreeMap<u32, String>) {
        let is_kept = |path: &str| {
            let is_of_copy = path == COPY_RECORD || signed_key_name(path).is_some();
            is_of_copy || path.starts_with(KEY_DIRECTORY) && is_storage_key(path)
        };
        self.unimported.extend(describe_files(&other_files(files, node, owners, is_kept)));
        self.definitions.insert(ALL_FILES.to_owned(), Settings::new());
    }

    fn add_leftovers(
        &mut self,
        files: &Files,
        owners: &BTreeMap<u32, String>,
        removed: &BTreeSet<String>,
    ) {
        let rules = files_in(files, "firewall").filter_map(|(name, _)| guest_id(name, ".fw"));
        let rules =
            rules.filter(|id| !owners.contains_key(id)).map(|id| (id, "firewall".to_owned()));
        let guests = owners.iter().filter(|(_, node)| removed.contains(*node));
        for (id, directory) in rules.chain(guests.map(|(id, node)| (*id, format!("nodes/{node}"))))
        {
            self.stale.entry(entry_name("leftover", &directory)).or_default().insert(id);
        }
    }

    fn add_guests<E>(
        &mut self,
        files: &Files,
        node: &str,
        cluster: &Firewall,
        read_config: impl Fn(&str) -> Result<String, E>,
    ) -> Result<(), E> {
        let mut guests = BTreeMap::new();
        for (kind, disk_content) in [("qemu-server", "vm-vol"), ("lxc", "ct-vol")] {
            for (name, _) in files_in(files, &format!("nodes/{node}/{kind}")) {
                guests.extend(guest_id(name, ".conf").map(|id| (id, (kind, disk_content))));
            }
        }
        let mut content = BTreeSet::new();
        for (id, (kind, disk_content)) in &guests {
            let config = read_config(&format!("nodes/{node}/{kind}/{id}.conf"))?;
            let references = GuestReferences::of(&config, disk_content);
            volumes::add_owners(self, *id, &references, |owner| guests.contains_key(&owner));
            let names = firewall_references(files, *id, &references, cluster);
            for name in names.into_iter().chain(references.names) {
                self.uses.entry(self.resolve(name)).or_default().insert(*id);
            }
            content.extend(references.content);
        }
        volumes::define_unused_content(self, text(files, "storage.cfg"), node, &content);
        Ok(())
    }

    fn add_host_rules(&mut self, files: &Files, node: &str, cluster: &Firewall) {
        let host = Firewall::parse(text(files, &format!("nodes/{node}/host.fw")));
        let is_affected = cluster.is_enabled() || host.has_rules();
        let switch = is_affected.then(|| ENABLE.to_owned());
        for name in cluster.with_nested(host.external).into_iter().chain(switch) {
            self.uses.entry(self.resolve(name)).or_default();
        }
    }

    /// A rule falls back to the IP sets that SDN generates, if cluster.fw lacks the name.
    fn resolve(&self, name: String) -> String {
        let (kind, set) = split_name(&name);
        let vnet = set.split('-').next().unwrap_or_default();
        let is_generated = set.starts_with("guest-ipam-")
            || self.definitions.contains_key(&entry_name("vnet", vnet));
        if kind == "ipset" && is_generated && !self.definitions.contains_key(&name) {
            return entry_name("sdn-ipset", set);
        }
        name
    }
}

/// The parts of cluster.fw that decide how one guest is filtered.
fn firewall_references(
    files: &Files,
    id: u32,
    guest: &GuestReferences,
    cluster: &Firewall,
) -> BTreeSet<String> {
    let own = Firewall::parse(text(files, &format!("firewall/{id}.fw")));
    let mut names = own.external.clone();
    for vnet in guest.names.iter().filter_map(|name| name.strip_prefix("vnet/")) {
        names.extend(vnet_firewall(files, vnet).external);
    }
    if guest.has_firewall_bridge && cluster.is_enabled() {
        names.extend([ENABLE, BLACKLIST].map(str::to_owned));
    }
    if own.is_enabled() {
        names.insert(ENABLE.to_owned());
        names.extend(cluster.is_enabled().then(|| NO_EBTABLES.to_owned()));
    }
    cluster.with_nested(names)
}
