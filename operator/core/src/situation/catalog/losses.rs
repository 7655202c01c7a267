//! What a host loses when it joins, with or without its guests.

use std::collections::BTreeSet;

use super::backups::{IMPORTED_KEYS, added_and_lost_jobs};
use crate::pve::sections::sections;
use crate::situation::host_catalog::{
    Catalog, Files, Settings, differing_keys, entry_name, files_in, is_available, text,
};

/// The names in one description.
const SHOWN: usize = 5;
/// A host's status has room for 64 descriptions.
const MOST_FILE_LISTS: usize = 32;

/// The definition by which a catalog says that it names the files in all directories.
pub(super) const ALL_FILES: &str = "listing/all-files";

/// The section files that are never imported, with the plural noun for their entries.
pub(super) const OTHER_SECTION_FILES: [(&str, &str); 8] = [
    ("domains.cfg", "realms"),
    ("replication.cfg", "replication jobs"),
    ("ha/resources.cfg", "HA resources"),
    ("ha/rules.cfg", "HA rules"),
    ("ha/groups.cfg", "HA groups"),
    ("notifications.cfg", "notification settings"),
    ("status.cfg", "metric servers"),
    ("sdn/zones.cfg", "SDN zones"),
];

/// The lines of user.cfg: their type, the index of their name, and their plural noun.
const ACCESS: [(&str, usize, &str); 6] = [
    ("user", 1, "users"),
    ("token", 1, "API tokens"),
    ("group", 1, "user groups"),
    ("role", 1, "roles"),
    ("pool", 1, "pools"),
    ("acl", 2, "permissions"),
];

/// The definitions that stay behind unless the cluster has the same.
const DEFINITIONS: [(&str, &str); 13] = [
    ("storage", "storages"),
    ("firewall", "cluster.fw settings"),
    ("alias", "firewall aliases"),
    ("ipset", "IP sets"),
    ("group", "security groups"),
    ("cpu-model", "CPU models"),
    ("pci-mapping", "PCI mappings"),
    ("usb-mapping", "USB mappings"),
    ("directory-mapping", "directory mappings"),
    ("vnet", "VNets"),
    ("node-file", "node files"),
    ("ssh-key", "SSH keys for root"),
    ("copy-key", "outside copy and its key"),
];

/// Describes the configuration that no join imports. A new installation has none.
pub(super) fn unimported(files: &Files, node: &str) -> Vec<String> {
    let access = ACCESS.iter().filter_map(|(kind, at, noun)| {
        let lines = text(files, "user.cfg").lines().filter(|it| it.split(':').next() == Some(kind));
        let names = lines.filter_map(|line| line.split(':').nth(*at));
        describe(noun, names.filter(|name| *name != "root@pam"))
    });
    let others = OTHER_SECTION_FILES.iter().filter_map(|(file, noun)| {
        let entries = sections(text(files, file)).filter(|it| !["pam", "pve"].contains(&it.kind));
        describe(noun, entries.map(|entry| entry.name))
    });
    let options = text(files, "datacenter.cfg").lines().filter(|line| !line.starts_with('#'));
    let options = options.filter_map(|line| Some(line.split_once(':')?.0));
    let has = |path: &str, noun: &str| files.contains_key(path).then(|| noun.to_owned());
    let rest = [
        has("priv/tfa.cfg", "second factors"),
        describe("datacenter options", options.filter(|key| *key != "keyboard")),
        has(&format!("nodes/{node}/pveproxy-ssl.pem"), "web certificate"),
        describe("ACME files", files_in(files, "priv/acme").map(|(name, _)| name)),
    ];
    access.chain(others).chain(rest.into_iter().flatten()).collect()
}

/// Names these files, a few in each description.
pub(super) fn describe_files(paths: &[&str]) -> Vec<String> {
    let (named, rest) = paths.split_at(paths.len().min(SHOWN * (MOST_FILE_LISTS - 1)));
    let lists = named.chunks(SHOWN).chain([rest]);
    lists.filter_map(|list| describe("other files", list.iter().copied())).collect()
}

/// Returns `NOUN (NAMES)`, or `None` without names. It is short, because a plan has many of these.
fn describe<'a>(noun: &str, names: impl Iterator<Item = &'a str>) -> Option<String> {
    let names: BTreeSet<_> = names.collect();
    let shown: Vec<_> = names.iter().take(SHOWN).map(|name| format!("{name:.88}")).collect();
    let shown = shown.join(", ");
    match names.len() {
        0 => None,
        count if count > SHOWN => Some(format!("{noun} ({shown} and {} more)", count - SHOWN)),
        _ => Some(format!("{noun} ({shown})")),
    }
}

/// Describes what a node loses when the cluster's /etc/pve replaces its own.
pub(crate) fn losses(own: &Catalog, cluster: &Catalog, node: &str, imports: bool) -> Vec<String> {
    let is_lost = |kind: &str, id: &str, settings: &Settings| {
        let is_used = is_available(settings, node);
        match (kind, cluster.definitions.get(&entry_name(kind, id))) {
            ("node-file", _) => !imports,
            ("storage", _) if imports && is_used => false,
            (_, None) => true,
            (_, Some(theirs)) => {
                is_used && !is_available(theirs, node)
                    || !differing_keys(settings, theirs, node).is_empty()
            }
        }
    };
    let definitions = DEFINITIONS.iter().filter_map(|(kind, noun)| {
        let lost = own.of_kind(kind).filter(|(id, settings)| is_lost(kind, id, settings));
        describe(noun, lost.map(|(id, _)| id))
    });
    let unlisted = (!own.definitions.contains_key(ALL_FILES))
        .then(|| "unlisted files, if any (upgrade pvecm-agent to list them)".to_owned());
    let [_, jobs] = added_and_lost_jobs(own, cluster, node, imports);
    let jobs = describe("backup jobs", jobs.into_iter());
    definitions.chain(jobs).chain(own.unimported.iter().cloned()).chain(unlisted).collect()
}

/// Describes the other effects of a join that need the administrator's attention.
pub(crate) fn notes(own: &Catalog, cluster: &Catalog, node: &str, imports: bool) -> Vec<String> {
    let keys = describe("backup encryption keys", own.storage_keys()).map(|keys| {
        if imports && own.imports_keys() {
            format!(
                "{node} brings its {keys} to /etc/pve/{IMPORTED_KEYS}, unless the cluster has them"
            )
        } else {
            format!("{node} keeps its {keys} only in /var/lib/pve-cluster/backup")
        }
    });
    let [jobs, _] = added_and_lost_jobs(own, cluster, node, imports);
    let jobs = describe("backup jobs", jobs.into_iter());
    let jobs = jobs.map(|jobs| format!("{node} brings its {jobs}, which then run only there"));
    let is_new = |(id, storage): &(&str, &Settings)| {
        is_available(storage, node)
            && !storage.contains_key("shared")
            && !own.definitions.contains_key(&entry_name("storage", id))
    };
    let local =
        describe("local storages", cluster.of_kind("storage").filter(is_new).map(|it| it.0));
    let local = local.map(|local| {
        format!(
            "the cluster's {local} become enabled on {node}, which does not define them, unless \
             you restrict their `nodes`"
        )
    });
    keys.into_iter().chain(jobs).chain(local).collect()
}
