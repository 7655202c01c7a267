//! The settings of one version of a configuration. An edit counts from the moment it is made, whether
//! Proxmox VE has applied it or keeps it as a pending change.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::keys::{self, DESCRIPTION, OTHER_LINES};
use crate::pve::guest_config::{GuestConfig, is_name_character};

/// The values by the names of their settings. A name may leave the host, and a value may not.
#[derive(Default)]
pub(super) struct Settings {
    /// What the guest's process has.
    current: BTreeMap<String, String>,
    /// What it has after its next start.
    intended: BTreeMap<String, String>,
}

impl fmt::Debug for Settings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.intended.keys()).finish()
    }
}

pub(super) fn is_pending_header(line: &str) -> bool {
    ["[pending]", "[pve:pending]"].iter().any(|header| line.trim().eq_ignore_ascii_case(header))
}

/// The lines before the next header, without the empty ones.
fn section(text: &str) -> impl Iterator<Item = &str> {
    text.lines().filter(|line| !line.trim().is_empty()).take_while(|line| !line.starts_with('['))
}

/// Looks only at the lines with a bracket, because snapshots can have ten thousand others.
fn after_pending_header(text: &str) -> &str {
    let mut rest = text;
    while let Some(bracket) = rest.find('[') {
        let start = rest[..bracket].rfind('\n').map_or(0, |end| end + 1);
        let Some((line, later)) = rest[start..].split_once('\n') else { break };
        if is_pending_header(line) {
            return later;
        }
        rest = later;
    }
    ""
}

/// The keys in the value of `delete`. An exclamation mark forces a deletion.
pub(super) fn deleted_keys(list: &str) -> impl Iterator<Item = &str> {
    list.split([',', ';', ' ']).filter(|key| !key.is_empty())
}

/// The name and the value of a line. A note or a damaged line may have a colon too, and what stands
/// before that must not leave the host.
pub(super) fn setting(line: &str) -> (&str, &str) {
    if line.starts_with('#') {
        return (DESCRIPTION, line);
    }
    let Some((key, value)) = line.split_once(':') else { return (OTHER_LINES, line) };
    let is_name = key.len() <= 32
        && key.starts_with(|first: char| first.is_ascii_lowercase())
        && key.chars().all(is_name_character);
    let is_known = keys::is_plain(key) || keys::is_slot(key);
    match key {
        DESCRIPTION => (DESCRIPTION, line),
        _ if is_name && (is_known || value.starts_with(' ')) => (key, value.trim()),
        _ => (OTHER_LINES, line),
    }
}

/// The names of the settings in which two versions differ, and `snapshots` if those do.
pub(in crate::pve::history) fn changed_names(old: &[u8], new: &[u8]) -> Vec<String> {
    let configs = [old, new].map(GuestConfig::new);
    let [before, after] = configs.each_ref().map(Settings::new);
    let mut names = before.differences(&after);
    let keys = before.current.keys().chain(after.current.keys()).map(String::as_str);
    names.extend(keys.filter(|key| *key != "parent" && before.current(key) != after.current(key)));
    if configs[0].snapshots() != configs[1].snapshots() {
        names.insert("snapshots");
    }
    names.into_iter().map(str::to_owned).collect()
}

impl Settings {
    pub fn new(config: &GuestConfig) -> Self {
        let text = config.text();
        let mut current = BTreeMap::<String, String>::new();
        for (name, value) in section(text).map(setting) {
            let has_several_lines =
                [DESCRIPTION, OTHER_LINES].contains(&name) || name.starts_with("lxc.");
            match current.get_mut(name).filter(|_| has_several_lines) {
                Some(earlier) => earlier.extend(["\n", value]),
                None => _ = current.insert(name.to_owned(), value.to_owned()),
            }
        }
        let mut intended = current.clone();
        for (name, value) in section(after_pending_header(text)).map(setting) {
            if name == "delete" {
                deleted_keys(value)
                    .for_each(|key| _ = intended.remove(key.trim_start_matches('!')));
            } else {
                intended.insert(name.to_owned(), value.to_owned());
            }
        }
        Self { current, intended }
    }

    pub fn current(&self, name: &str) -> Option<&str> {
        self.current.get(name).map(String::as_str)
    }

    pub fn intended(&self, name: &str) -> Option<&str> {
        self.intended.get(name).map(String::as_str)
    }

    pub fn is_pending(&self, name: &str) -> bool {
        self.current(name) != self.intended(name)
    }

    /// The names of the settings that differ.
    pub fn differences<'a>(&'a self, other: &'a Self) -> BTreeSet<&'a str> {
        let differs = |name: &&str| match (self.intended(name), other.intended(name)) {
            // A new value tells the guest that its disks were rolled back.
            (Some(_), Some(_)) if *name == "vmgenid" => false,
            (own, others) => own != others,
        };
        self.names().chain(other.names()).filter(differs).collect()
    }

    /// The volume that a slot has after the next start.
    pub fn volume(&self, slot: &str) -> Option<&str> {
        keys::volume(self.intended(slot).filter(|_| keys::is_slot(slot))?)
    }

    /// The slot that has a volume now, or is about to get it, with its value.
    pub fn attachment(&self, volume: &str) -> Option<(&str, &str)> {
        let entries = self.intended.iter().chain(&self.current);
        let mut slots = entries.filter(|(key, _)| keys::is_slot(key));
        let (slot, value) = slots.find(|(_, value)| keys::volume(value) == Some(volume))?;
        Some((slot, value))
    }

    /// The key that lists a volume as unused.
    pub fn unused_key(&self, volume: &str) -> Option<&str> {
        let mut unused = self.intended.iter().filter(|(key, _)| keys::is_unused(key));
        unused.find(|(_, value)| keys::volume(value) == Some(volume)).map(|(key, _)| key.as_str())
    }

    /// All volumes, attached or not.
    pub fn volumes(&self) -> BTreeSet<&str> {
        let entries = self.intended.iter().chain(&self.current);
        let listed = entries.filter(|(key, _)| keys::is_slot(key) || keys::is_unused(key));
        listed.filter_map(|(_, value)| keys::volume(value)).collect()
    }

    /// Whether this is a fragment of a neighbouring version: damage, or the first step of a restore
    /// from a backup. A version with a volume of its own is none, or a restore would drop that volume.
    pub fn is_fragment_of(&self, complete: &Self) -> bool {
        let own = self.volumes();
        let all = complete.volumes();
        let has_all_volumes = !all.is_empty() && own == all;
        let has_lost = |key: &str| self.current(key).is_none() && complete.current(key).is_some();
        let lacks_most = self.count() * 2 < complete.count();
        let lacks_essentials = has_lost("rootfs") || has_lost("smbios1") && !all.is_empty();
        own.is_subset(&all) && !has_all_volumes && (lacks_most || lacks_essentials)
    }

    /// Whether it has no other setting than these.
    pub fn has_only(&self, names: &[&str]) -> bool {
        self.names().all(|name| name == DESCRIPTION || names.contains(&name))
    }

    fn count(&self) -> usize {
        self.names().filter(|name| ![DESCRIPTION, OTHER_LINES].contains(name)).count()
    }

    fn names(&self) -> impl Iterator<Item = &str> {
        self.intended.keys().map(String::as_str).filter(|name| !keys::is_record(name))
    }
}
