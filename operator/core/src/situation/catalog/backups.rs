//! The backup jobs and the keys of encrypted backups that a joining host brings along.
//!
//! A job is imported for its node alone. A key is stored apart from those of the cluster's storages,
//! because a storage with its ID would begin to encrypt with it.

use std::collections::{BTreeMap, BTreeSet};

use super::conflict::Conflict;
use super::stale::backup_jobs;
use super::storage::{KEEP_ALL, RETENTION, retention_of};
use crate::ids::Digest;
use crate::pve::sections::sections;
use crate::situation::host_catalog::{
    Catalog, Files, Settings, digest, entry_name, is_available, list_items, restrict, setting,
};

/// The file with the jobs, below /etc/pve.
pub const JOBS: &str = "jobs.cfg";
/// The directory of the imported keys, below /etc/pve.
pub(super) const IMPORTED_KEYS: &str = "priv/pvecm-imported";

const JOB: &str = "job";
const KEY: &str = "storage-key";
/// A setting of a key. An agent that does not import keys leaves it out.
const IS_IMPORTED: &str = "imported";
/// The settings of a job: the digest of its options apart from the node, and why it cannot be imported.
const OPTIONS: &str = "options";
const OBSTACLE: &str = "obstacle";
/// Proxmox VE's limit for the ID of a job.
const LONGEST_ID: usize = 50;

/// The obstacles to the import of a job. Each has its name in a catalog, the problem, and the remedy.
const OBSTACLES: [(&str, &str, &str); 4] = [
    (
        "cron",
        "is a line of vzdump.cron",
        "create it again in the web interface, and delete that line",
    ),
    (
        "pool",
        "selects the guests of a pool, which is not imported",
        "let it select its guests by their IDs",
    ),
    (
        "storage",
        "writes to a storage that is not enabled",
        "choose another storage, or delete the job",
    ),
    (
        "retention",
        "could prune the backups of the cluster's guests on its shared storage",
        "let it select only the host's own guests by their IDs, or remove its own retention",
    ),
];

pub(super) fn define_key(catalog: &mut Catalog, name: &str) {
    catalog.define(KEY, name, [setting(IS_IMPORTED, "1")].into());
}

/// Adds all jobs. The catalog must have its storages.
pub(super) fn define_jobs(
    catalog: &mut Catalog,
    files: &Files,
    node: &str,
    owners: &BTreeMap<u32, String>,
) {
    let is_own =
        |id: &str| id.parse().ok().and_then(|id| owners.get(&id)).is_some_and(|it| it == node);
    for (id, mut options) in backup_jobs(files) {
        let mut settings = Settings::new();
        restrict(&mut settings, options.remove("node"));
        settings.extend([setting(OPTIONS, &digest(&format!("{options:?}")))]);
        let get = |key: &str| options.get(key).copied();
        let storage =
            catalog.definitions.get(&entry_name("storage", get("storage").unwrap_or("local")));
        let storage = storage.filter(|storage| is_available(storage, node));
        let prunes = retention_of(get(RETENTION), get("maxfiles")).is_some_and(|it| it != KEEP_ALL);
        let selects_own = get("vmid").is_some_and(|list| list_items(list).all(is_own));
        let obstacle = match storage {
            _ if id.starts_with("vzdump.cron:") => Some("cron"),
            _ if get("pool").is_some() => Some("pool"),
            None => Some("storage"),
            Some(storage) if storage.contains_key("shared") && prunes && !selects_own => {
                Some("retention")
            }
            Some(_) => None,
        };
        settings.extend(obstacle.map(|name| setting(OBSTACLE, name)));
        catalog.define(JOB, &id, settings);
    }
}

/// What an import does with a job.
enum Fate {
    /// The cluster runs the same job on this node.
    Covered,
    /// It is added under this ID.
    Added(String),
    Refused {
        problem: &'static str,
        remedy: &'static str,
    },
}

/// The jobs that run on a node, by their IDs. The nodes of one former cluster bring the same ID, so
/// the later ones get their names appended.
fn fates<'a>(own: &'a Catalog, cluster: &Catalog, node: &str) -> BTreeMap<&'a str, Fate> {
    let fate = |id: &str, job: &Settings| {
        let ids = [id.to_owned(), format!("{id}-{node}")];
        let theirs = |id: &String| cluster.definitions.get(&entry_name(JOB, id));
        let is_same = |it: &Settings| is_available(it, node) && it.get(OPTIONS) == job.get(OPTIONS);
        if ids.iter().filter_map(theirs).any(is_same) {
            return Fate::Covered;
        }
        let obstacle = job.get(OBSTACLE).map(String::as_str);
        let is_free = |it: &String| {
            let is_other_own = it != id && own.definitions.contains_key(&entry_name(JOB, it));
            theirs(it).is_none() && !is_other_own && it.len() <= LONGEST_ID
        };
        let (problem, remedy) = match (obstacle, ids.into_iter().find(is_free)) {
            (None, Some(free)) => return Fate::Added(free),
            (None, None) => ("has an ID that the cluster uses", "create it again under another ID"),
            (Some(name), _) => match OBSTACLES.iter().find(|(known, ..)| *known == name) {
                Some((_, problem, remedy)) => (*problem, *remedy),
                None => ("cannot be imported", "upgrade pvecm-operator to learn why"),
            },
        };
        Fate::Refused { problem, remedy }
    };
    let jobs = own.of_kind(JOB).filter(|(_, job)| is_available(job, node));
    jobs.map(|(id, job)| (id, fate(id, job))).collect()
}

/// The jobs and keys that a join would leave behind. `imports`: the host joins with its guests.
pub(crate) fn backup_conflicts(
    own: &Catalog,
    cluster: &Catalog,
    node: &str,
    imports: bool,
) -> Vec<Conflict> {
    let not_imported = ("comes along only in a join with guests", "join with `--with-guests`");
    let mut found = Vec::new();
    for (id, fate) in fates(own, cluster, node) {
        let (problem, remedy) = match fate {
            Fate::Refused { problem, remedy } => (problem, remedy),
            Fate::Added(_) if !imports => not_imported,
            Fate::Added(_) | Fate::Covered => continue,
        };
        found.push(Conflict::named(&entry_name(JOB, id), &format!("of {node} {problem}"), remedy));
    }
    for (name, key) in own.of_kind(KEY) {
        let (problem, remedy) = match (imports, key.contains_key(IS_IMPORTED)) {
            (_, false) => ("needs a newer agent to come along", "upgrade its pvecm-agent"),
            (false, true) => not_imported,
            (true, true) => continue,
        };
        found.push(Conflict::named(
            &entry_name(KEY, name),
            &format!("of {node} {problem}"),
            remedy,
        ));
    }
    found
}

/// The IDs of the jobs that a join adds to the cluster, and of those that end.
pub(super) fn added_and_lost_jobs<'a>(
    own: &'a Catalog,
    cluster: &Catalog,
    node: &str,
    imports: bool,
) -> [BTreeSet<&'a str>; 2] {
    let [mut added, mut lost] = [BTreeSet::new(), BTreeSet::new()];
    for (id, fate) in fates(own, cluster, node) {
        match fate {
            Fate::Covered => {}
            Fate::Added(_) if imports => _ = added.insert(id),
            Fate::Added(_) | Fate::Refused { .. } => _ = lost.insert(id),
        }
    }
    [added, lost]
}

/// The sections that the cluster's jobs.cfg lacks. `own_jobs` is that file of the joining host.
pub fn imported_jobs(own_jobs: &str, own: &Catalog, cluster: &Catalog, node: &str) -> String {
    let fates = fates(own, cluster, node);
    let mut text = String::new();
    for job in sections(own_jobs).filter(|job| job.kind == "vzdump") {
        let Some(Fate::Added(id)) = fates.get(job.name) else { continue };
        text.extend(["\nvzdump: ", id.as_str(), "\n"]);
        for (_, _, line) in job.properties().filter(|(key, ..)| *key != "node") {
            text.extend([line, "\n"]);
        }
        text.extend(["\tnode ", node, "\n"]);
    }
    text
}

/// Where a key is imported to, below /etc/pve. A later join of the node never replaces it with another.
pub fn imported_key_path(node: &str, name: &str, key: &[u8]) -> String {
    format!("{IMPORTED_KEYS}/{node}-{:.8}-{name}", Digest::of(key).to_string())
}

impl Catalog {
    /// The names of the keys of encrypted backups in `priv/storage`.
    pub fn storage_keys(&self) -> impl Iterator<Item = &str> {
        self.of_kind(KEY).map(|(name, _)| name)
    }

    pub(super) fn imports_keys(&self) -> bool {
        self.of_kind(KEY).all(|(_, key)| key.contains_key(IS_IMPORTED))
    }
}
