//! Finds the references in a guest's configuration. Snapshots and pending changes count, because a
//! rollback or a restart makes them current.

use std::collections::BTreeSet;

use super::model::entry_name;
use crate::pve::guest_config::{VOLUME_KEYS, is_name_character, options, without_number};

/// What one guest needs from outside its own files.
#[derive(Debug, Default)]
pub(super) struct GuestReferences {
    pub names: BTreeSet<String>,
    /// The IDs in the names of its volumes. Removing the guest with such an ID deletes the volume.
    pub volume_owners: BTreeSet<u32>,
    /// One of its network interfaces is behind a firewall bridge.
    pub has_firewall_bridge: bool,
}

impl GuestReferences {
    pub fn of(config: &str) -> Self {
        let mut found = Self::default();
        let lines = config.lines().filter(|line| !line.starts_with(['#', '[']));
        for (key, value) in lines.filter_map(|line| line.split_once([':', '='])) {
            let key = without_number(key);
            if VOLUME_KEYS.contains(&key) || key == "args" || key.starts_with("lxc.") {
                found.add_paths(value);
            }
            for (option, value) in options(value) {
                found.add_option(key, option, value);
            }
        }
        found
    }

    fn add_option(&mut self, key: &str, option: &str, value: &str) {
        match (key, option) {
            ("cicustom", _) => self.add_volume(value),
            (_, "" | "file" | "volume") if VOLUME_KEYS.contains(&key) => self.add_volume(value),
            ("vmstatestorage", "") => self.add("storage", value),
            ("cpu" | "runningcpu", "" | "cputype") => {
                if let Some(model) = value.strip_prefix("custom-") {
                    self.add("cpu-model", model);
                }
            }
            ("hostpci", "mapping") => self.add("pci-mapping", value),
            ("usb", "mapping") => self.add("usb-mapping", value),
            ("virtiofs", "" | "dirid") => self.add("directory-mapping", value),
            ("net", "bridge") => self.add("vnet", value),
            ("net", "firewall") => {
                let is_on = ["1", "on", "yes", "true"].contains(&value.to_lowercase().as_str());
                self.has_firewall_bridge |= is_on;
            }
            _ => {}
        }
    }

    fn add(&mut self, kind: &str, name: &str) {
        self.names.insert(entry_name(kind, name));
    }

    fn add_volume(&mut self, volume: &str) {
        let Some((storage, name)) = volume.split_once(':') else { return };
        if storage.is_empty() || !storage.chars().all(is_name_character) {
            return;
        }
        self.add("storage", storage);
        // A linked clone names its template's volume first.
        self.volume_owners.extend(name.split('/').filter_map(|part| {
            let rest = ["vm-", "base-", "subvol-", "basevol-"].map(|it| part.strip_prefix(it));
            rest.into_iter().flatten().next()?.split_once('-')?.0.parse::<u32>().ok()
        }));
    }

    /// Proxmox VE mounts a storage at /mnt/pve/ID, and the join replaces all of /etc/pve.
    fn add_paths(&mut self, value: &str) {
        for rest in value.split("/mnt/pve/").skip(1) {
            self.add("storage", rest.split(|c| !is_name_character(c)).next().unwrap_or_default());
        }
        for rest in value.split("/etc/pve/").skip(1) {
            let path = rest.split(|c| !is_name_character(c) && c != '/').next();
            self.add("file", path.unwrap_or_default());
        }
    }
}
