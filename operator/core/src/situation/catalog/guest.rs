//! Finds the references in a guest's configuration. Snapshots and pending changes count, because a
//! rollback or a restart makes them current.

use std::collections::BTreeSet;

use crate::pve::guest_config::{
    VOLUME_KEYS, is_guest_volume, is_name_character, options, without_number,
};
use crate::situation::host_catalog::entry_name;

/// What one guest needs from outside its own files.
#[derive(Debug, Default)]
pub(super) struct GuestReferences {
    pub names: BTreeSet<String>,
    /// Its volumes, each as its storage and its name there.
    pub volumes: BTreeSet<(String, String)>,
    /// The storages that it needs, each with a content type.
    pub content: BTreeSet<(String, &'static str)>,
    /// The content type of its disks.
    disk_content: &'static str,
    pub is_template: bool,
    /// One of its network interfaces is behind a firewall bridge.
    pub has_firewall_bridge: bool,
}

impl GuestReferences {
    pub fn of(config: &str, disk_content: &'static str) -> Self {
        let mut current = config.lines().take_while(|line| !line.starts_with('['));
        let is_template = current.any(|line| line.trim_end() == "template: 1");
        let mut found = Self { disk_content, is_template, ..Self::default() };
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
            ("cicustom", _) => self.add_volume(value, self.disk_content),
            ("vmstate", "") => self.add_volume(value, "vm-state"),
            (_, "" | "file" | "volume") if VOLUME_KEYS.contains(&key) => {
                self.add_volume(value, self.disk_content);
            }
            ("vmstatestorage", "") => {
                self.add("storage", value);
                self.content.insert((value.to_owned(), "vm-state"));
            }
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
            // An unknown key may hold any type of volume.
            _ if is_guest_volume(value) => {
                self.add_volume(value, self.disk_content);
                self.add_volume(value, "images");
            }
            _ => {}
        }
    }

    fn add(&mut self, kind: &str, name: &str) {
        self.names.insert(entry_name(kind, name));
    }

    fn add_volume(&mut self, volume: &str, default_content: &'static str) {
        let Some((storage, name)) = volume.split_once(':') else { return };
        if storage.is_empty() || !storage.chars().all(is_name_character) {
            return;
        }
        self.add("storage", storage);
        let content = match name.split_once('/') {
            Some(("iso", _)) => "iso",
            Some(("snippets", _)) => "snippets",
            _ => default_content,
        };
        self.content.insert((storage.to_owned(), content));
        self.volumes.insert((storage.to_owned(), name.to_owned()));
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
