//! The storages in a catalog, and the retention of their backups.

use std::collections::BTreeSet;

use crate::pve::guest_config::options;
use crate::pve::guest_import::storage::{digest, locating_properties};
use crate::pve::sections::{Section, sections};
use crate::situation::host_catalog::{
    Catalog, Settings, differing_keys, list_items, restrict, setting,
};

/// The retention that deletes nothing, which is the default.
pub(super) const KEEP_ALL: &str = "keep-all=1";
pub(super) const RETENTION: &str = "prune-backups";

/// The keys that say where the volumes are.
pub(super) const PLACE_KEYS: [&str; 18] = [
    "base",
    "data-pool",
    "datastore",
    "export",
    "fs-name",
    "monhost",
    "namespace",
    "path",
    "pool",
    "portal",
    "server",
    "share",
    "subdir",
    "subsysnqn",
    "target",
    "thinpool",
    "type",
    "vgname",
];

/// The keys that neither say where the volumes are nor have a secret. A plugin may keep a password in a
/// key of its own.
const PUBLIC_KEYS: [&str; 23] = [
    "blocksize",
    "content-dirs",
    "create-base-path",
    "create-subdirs",
    "disable",
    "domain",
    "fingerprint",
    "fuse",
    "is_mountpoint",
    "iscsiprovider",
    "krbd",
    "managed-multipath",
    "mkdir",
    "mountpoint",
    "nocow",
    "on-volume-remove",
    "port",
    "saferemove",
    "shared",
    "smbversion",
    "snapshot-as-volume-chain",
    "tagged_only",
    "username",
];

/// Proxmox VE's entry if storage.cfg has none.
const DEFAULT_LOCAL: &str = "dir: local\n\tpath /var/lib/vz\n\tcontent backup\n";

/// Whether two entries are the same place, judged by the keys in which they differ. `None` if that is
/// not known.
pub(super) fn is_same_place(own: &Settings, theirs: &Settings, node: &str) -> Option<bool> {
    let is_hidden = |key: &str| {
        [own, theirs].iter().any(|side| side.get(key).is_some_and(|it| it.starts_with("hidden:")))
    };
    let keys = differing_keys(own, theirs, node);
    if keys.iter().any(|key| PLACE_KEYS.contains(key) && !is_hidden(key)) {
        return Some(false);
    }
    let others = ["encryption-key", "master-pubkey", "options"];
    keys.iter().all(|key| PUBLIC_KEYS.contains(key) || others.contains(key)).then_some(true)
}

/// Adds the entries of storage.cfg.
pub(super) fn define(catalog: &mut Catalog, storage_cfg: &str) {
    for section in sections(DEFAULT_LOCAL).chain(sections(storage_cfg)) {
        catalog.define("storage", section.name, settings(&section));
        let retention = format!("retention/{}", section.name);
        let default = if section.kind == "pbs" { "backup" } else { "" };
        if list_items(section.value("content").unwrap_or(default)).any(|it| it == "backup") {
            let kept = retention_of(section.value(RETENTION), section.value("maxfiles"));
            let kept = setting(RETENTION, kept.as_deref().unwrap_or(KEEP_ALL));
            catalog.definitions.insert(retention, Settings::from([kept]));
        } else {
            catalog.definitions.remove(&retention);
        }
    }
}

fn settings(section: &Section<'_>) -> Settings {
    let mut settings = Settings::from([setting("type", section.kind)]);
    for (key, value) in locating_properties(section) {
        let is_public = PLACE_KEYS.contains(&key)
            || PUBLIC_KEYS.contains(&key)
            || key == "options" && !value.contains("pass");
        // This digest covers the whole entry, and the host's status has it already.
        let hidden = || format!("hidden:{:.16}", digest(section).to_string());
        settings.extend([setting(key, &if is_public { value.to_owned() } else { hidden() })]);
    }
    if section.is_shared() {
        settings.extend([setting("shared", "1")]);
    }
    if section.name != "local" {
        restrict(&mut settings, section.nodes());
    }
    settings
}

/// The retention of a storage or a job in one spelling, or `None` if it sets none.
pub(super) fn retention_of(prune: Option<&str>, max_files: Option<&str>) -> Option<String> {
    let prune = prune.map(str::to_owned).or_else(|| Some(format!("keep-last={}", max_files?)))?;
    let kept = options(&prune).filter(|(_, count)| *count != "0");
    let kept: BTreeSet<_> = kept.map(|(period, count)| format!("{period}={count}")).collect();
    let keeps_all = kept.is_empty() || kept.contains(KEEP_ALL);
    Some(if keeps_all { KEEP_ALL.to_owned() } else { Vec::from_iter(kept).join(",") })
}
