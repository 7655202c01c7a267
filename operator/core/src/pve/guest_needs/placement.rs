//! The cluster's files that decide where a guest starts: storages, replication, mappings and HA.

use std::collections::{BTreeMap, BTreeSet};

use super::config::{Use, unknown_in, uses};
use super::report::{Need, NeedKind, NodeGuests};
use super::rules::{Rule, RuleFiles};
use crate::ids::text::escape;
use crate::pve::guest_config::{GuestConfig, option, without_number};
use crate::pve::node_settings::SettingKind;
use crate::pve::references::{ReferenceKind, named_nodes};
use crate::pve::schema::{HA_RESOURCES, MAPPINGS, REPLICATION, STORAGES};
use crate::pve::sections::{Section, sections};

/// Proxmox VE has this storage even if storage.cfg lacks it.
const DEFAULT_STORAGE: &str = "dir: local\n";
/// A hibernated guest and a mounted container have their locks without a task.
const LASTING_LOCKS: [&str; 2] = ["suspended", "mounted"];

/// The entries that name each node, by its name. An entry is its file and its section.
pub type NamedNodes = BTreeMap<String, BTreeSet<(ReferenceKind, String)>>;

/// The contents of the files. A missing one is empty.
#[derive(Debug, Default)]
pub struct PlacementFiles {
    /// The files of [`ReferenceKind::ALL`].
    pub references: BTreeMap<ReferenceKind, String>,
    /// The files of [`Self::MAPPINGS`].
    pub mappings: BTreeMap<SettingKind, String>,
    /// The names in the nodelist.
    pub nodes: BTreeSet<String>,
}

impl PlacementFiles {
    /// The kinds of resource mappings.
    pub const MAPPINGS: [SettingKind; 3] =
        [SettingKind::PciMapping, SettingKind::UsbMapping, SettingKind::DirectoryMapping];

    /// The nodes that the jobs, storages and HA rules name.
    pub fn named_nodes(&self) -> NamedNodes {
        let mut named = NamedNodes::new();
        for (kind, text) in &self.references {
            for (node, section) in named_nodes(*kind, text) {
                named.entry(node.to_owned()).or_default().insert((*kind, section.to_owned()));
            }
        }
        named
    }

    fn sections(&self, kind: ReferenceKind) -> impl Iterator<Item = Section<'_>> {
        sections(self.references.get(&kind).map_or("", String::as_str))
    }
}

/// Those files, parsed.
#[derive(Debug)]
pub struct Placement<'a> {
    files: &'a PlacementFiles,
    storages: BTreeMap<&'a str, Section<'a>>,
    resources: BTreeMap<u32, Section<'a>>,
    /// Both ends of each guest's replication jobs.
    replicas: BTreeMap<u32, BTreeSet<&'a str>>,
    /// The guests whose replication job has something unknown.
    unknown_jobs: BTreeMap<u32, Need>,
    rules: Vec<Rule>,
}

impl<'a> Placement<'a> {
    /// Parses the files.
    pub fn new(files: &'a PlacementFiles) -> Self {
        let storages = sections(DEFAULT_STORAGE).chain(files.sections(ReferenceKind::Storage));
        let resources = files.sections(ReferenceKind::HaResource);
        let resources = resources.filter(|it| it.value("state") != Some("ignored"));
        let resources = resources.filter_map(|it| Some((it.name.parse().ok()?, it))).collect();
        let of_ha = RuleFiles {
            rules: files.sections(ReferenceKind::HaRule).collect(),
            groups: files.sections(ReferenceKind::HaGroup).collect(),
            resources: &resources,
            nodes: &files.nodes,
        };
        let rules = of_ha.rules();
        Self {
            files,
            storages: storages.map(|section| (section.name, section)).collect(),
            resources,
            replicas: replicas(files),
            unknown_jobs: unknown_jobs(files),
            rules,
        }
    }

    /// Adds a guest to those of its node, with any lock that a task takes.
    pub fn add(&self, guests: &mut NodeGuests, id: u32, is_container: bool, config: &GuestConfig) {
        if config.is_template() {
            return;
        }
        guests.guests.insert(id);
        let name = config.name().map(escape::line).filter(|name| name.len() <= 63);
        guests.names.extend(name.map(|name| (id, name)));
        guests.containers.extend(is_container.then_some(id));
        match self.resources.get(&id).map(|it| it.value("state").unwrap_or("started")) {
            Some("started" | "enabled") => _ = guests.started_by_ha.insert(id),
            None if config.starts_at_boot() => _ = guests.started_at_boot.insert(id),
            Some(_) | None => {}
        }
        if !is_container && config.lock() == Some("backup") {
            guests.in_backup.insert(id);
        }
        if let Some(lock) = config.lock().filter(|lock| !LASTING_LOCKS.contains(lock)) {
            guests.add_need(Need::new(NeedKind::Lock, lock), id);
        }
        if guests.started_by_ha.contains(&id) {
            for rule in self.rules.iter().filter(|rule| rule.guests.contains(&id)) {
                guests.add_need(rule.need.clone(), id);
            }
        }
        let uses = uses(config);
        if let Some(need) = self.unknown(id, config, &uses) {
            guests.add_need(need, id);
        }
        for need in uses.into_iter().flat_map(|used| self.needs(id, used)).flatten() {
            guests.add_need(need, id);
        }
        let entries = config.entries().filter(|_| !is_container);
        for need in entries.filter_map(|(key, value)| self.live_migration_need(key, value)) {
            guests.add_need(need, id);
        }
    }

    /// What one line of a virtual machine's configuration means for a live migration.
    fn live_migration_need(&self, key: &str, value: &str) -> Option<Need> {
        let first = |name| option(value, "").or_else(|| option(value, name)).unwrap_or_default();
        let is_obstacle = match without_number(key) {
            "cpu" if ["host", "max"].contains(&first("cputype")) => {
                return Some(Need::new(NeedKind::HostProcessor, "cpu"));
            }
            "usb" => !first("host").eq_ignore_ascii_case("spice"),
            "hostpci" => !option(value, "mapping").is_some_and(|name| {
                self.mapping_section(SettingKind::PciMapping, name).flag("live-migration-capable")
            }),
            "serial" => value != "socket",
            name => ["amd-sev", "intel-tdx", "ivshmem", "parallel", "virtiofs"].contains(&name),
        };
        is_obstacle.then(|| Need::new(NeedKind::NoLiveMigration, key))
    }

    /// The first unknown thing among the entries that decide whether and where HA starts a guest.
    fn unknown(&self, id: u32, config: &GuestConfig, uses: &[Use<'_>]) -> Option<Need> {
        let resource = self.resources.get(&id)?;
        if let Some(unknown) = HA_RESOURCES.unknown_in(resource) {
            return Some(Need::unknown("an HA resource", unknown));
        }
        if let Some(unknown) = unknown_in(config) {
            return Some(Need::unknown("a guest's configuration", unknown));
        }
        let of_job = self.unknown_jobs.get(&id).cloned();
        of_job.or_else(|| uses.iter().find_map(|used| self.unknown_in_use(*used)))
    }

    fn unknown_in_use(&self, used: Use<'_>) -> Option<Need> {
        match used {
            Use::Disk { storage, .. } | Use::File { storage, .. } | Use::Generated { storage } => {
                let unknown = STORAGES.unknown_in(self.storages.get(storage)?)?;
                Some(Need::unknown(format_args!("the storage {storage}"), unknown))
            }
            Use::Mapping(kind, name) => {
                let unknown = MAPPINGS.unknown_in(&self.mapping_section(kind, name))?;
                Some(Need::unknown(format_args!("the resource mapping {name}"), unknown))
            }
            Use::Host(_) | Use::Bridge(_) => None,
        }
    }

    fn needs(&self, id: u32, used: Use<'_>) -> [Option<Need>; 2] {
        match used {
            Use::Disk { storage, may_replicate } => {
                [self.storage(storage), self.local_disk(id, storage, may_replicate)]
            }
            Use::File { storage, volume } => {
                let file = self.local(storage).map(|_| Need::new(NeedKind::LocalResource, volume));
                [self.storage(storage), file]
            }
            Use::Generated { storage } => [self.storage(storage), None],
            Use::Host(name) => [Some(Need::new(NeedKind::LocalResource, name)), None],
            Use::Mapping(kind, name) => [Some(self.mapping(kind, name)), None],
            Use::Bridge(name) => [Some(Need::new(NeedKind::Bridge, name)), None],
        }
    }

    /// `None` if every node has the storage.
    fn storage(&self, name: &str) -> Option<Need> {
        let need = Need::new(NeedKind::Storage, name);
        let Some(section) = self.storages.get(name).filter(|it| !it.flag("disable")) else {
            return Some(need);
        };
        // Proxmox VE ignores a list of nodes for its default storage.
        let nodes = section.nodes();
        (!nodes.is_empty() && name != "local").then(|| need.on(nodes))
    }

    fn local(&self, storage: &str) -> Option<&Section<'a>> {
        self.storages.get(storage).filter(|section| !section.is_shared())
    }

    fn local_disk(&self, id: u32, storage: &str, may_replicate: bool) -> Option<Need> {
        let kind = self.local(storage)?.kind;
        let is_replicated = may_replicate && ["zfspool", "btrfs"].contains(&kind);
        let replicas = self.replicas.get(&id).filter(|_| is_replicated);
        Some(Need::new(NeedKind::LocalDisk, storage).on(replicas.into_iter().flatten().copied()))
    }

    /// A mapping's section has no type, so its first line is only its name.
    fn mapping_section(&self, kind: SettingKind, name: &str) -> Section<'a> {
        let text = self.files.mappings.get(&kind).map_or("", String::as_str);
        let section = text.lines().skip_while(|line| line.trim_end() != name).skip(1);
        let lines = section.take_while(|line| line.starts_with(char::is_whitespace));
        Section { kind: "", name: "", lines: lines.collect() }
    }

    fn mapping(&self, kind: SettingKind, name: &str) -> Need {
        let section = self.mapping_section(kind, name);
        let maps = section.properties().filter(|(key, _, _)| *key == "map");
        let nodes: BTreeSet<&str> = maps.filter_map(|(_, map, _)| option(map, "node")).collect();
        Need::new(NeedKind::Mapping, name).on(nodes)
    }
}

/// The guest of a replication job such as `100-0`.
fn replicated_guest(job: &Section<'_>) -> Option<u32> {
    job.name.split('-').next()?.parse().ok()
}

/// A job changes its direction when its guest moves to the target, so either end may have the replica.
fn replicas(files: &PlacementFiles) -> BTreeMap<u32, BTreeSet<&str>> {
    let mut replicas: BTreeMap<u32, BTreeSet<&str>> = BTreeMap::new();
    let jobs = files.sections(ReferenceKind::ReplicationJob);
    for job in jobs.filter(|job| !job.flag("disable") && job.value("remove_job").is_none()) {
        let Some(id) = replicated_guest(&job) else { continue };
        let ends = ["source", "target"].into_iter().filter_map(|key| job.value(key));
        replicas.entry(id).or_default().extend(ends);
    }
    replicas
}

fn unknown_jobs(files: &PlacementFiles) -> BTreeMap<u32, Need> {
    let unknown = |job: Section<'_>| {
        let need = Need::unknown("a replication job", REPLICATION.unknown_in(&job)?);
        Some((replicated_guest(&job)?, need))
    };
    files.sections(ReferenceKind::ReplicationJob).filter_map(unknown).collect()
}
