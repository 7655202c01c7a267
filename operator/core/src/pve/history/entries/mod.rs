//! The entries of the files in /etc/pve: which ones a version has changed, and a file with one of them
//! as it was. Texts are in [`latin1`](crate::pve::latin1), so that an edit keeps all other bytes.

mod access;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::ops::Range;

use self::access::Entries;
use super::guest::changed_names;
use super::paths::configured_guest;
use super::related::Topic;
use crate::conf::{Document, flat};
use crate::pve::guest_config::is_name_character;
use crate::pve::latin1;

const SECTION_FILES: [&str; 8] = [
    "domains.cfg",
    "ha/groups.cfg",
    "ha/resources.cfg",
    "ha/rules.cfg",
    "jobs.cfg",
    "notifications.cfg",
    "replication.cfg",
    "storage.cfg",
];
/// The files of which one entry can be restored.
pub const RESTORABLE: [&str; 3] = ["jobs.cfg", "storage.cfg", access::FILE];

/// A file in which one entry is as it was.
#[derive(Debug, PartialEq, Eq)]
pub struct Restored {
    /// The new content.
    pub bytes: Vec<u8>,
    /// The parts of the entry that do not return, each with the reason.
    pub left: Vec<String>,
}

/// The entries of a file in a known format. Other files have none, because any part may be a secret.
fn entries(path: &str, text: &str) -> Entries {
    let mut entries = Entries::new();
    if path == access::FILE {
        return access::entries(text);
    } else if SECTION_FILES.contains(&path) {
        for (name, range) in section_ranges(text) {
            let lines = text[range].lines().map(with_sorted_list);
            entries.entry(name).or_default().extend(lines.filter(|line| !line.is_empty()));
        }
    } else if Topic::of(path) == Some(Topic::Corosync) {
        let settings = flat(&Document::parse(text.as_bytes())).into_iter();
        let settings = settings.filter(|(key, _)| key != "totem.config_version");
        entries.extend(settings.map(|(key, value)| (key, [value].into())));
    } else if Topic::of(path) == Some(Topic::Firewall) {
        let mut section = "";
        for line in text.lines().map(str::trim).filter(|line| !line.is_empty()) {
            if let Some(end) = line.find(']').filter(|_| line.starts_with('[')) {
                section = &line[..=end];
            } else if !section.is_empty() {
                // The order of rules matters.
                let lines = entries.entry(section.to_owned()).or_default();
                lines.insert(format!("{} {line}", lines.len()));
            }
        }
    } else if path == "datacenter.cfg" {
        let is_key = |key: &str| key.chars().all(is_name_character);
        for line in text.lines().filter(|line| !line.trim().is_empty()) {
            let key = line.split_once(':').map(|(key, _)| key).filter(|key| is_key(key));
            let key = key.unwrap_or("description").to_owned();
            entries.entry(key).or_default().insert(line.to_owned());
        }
    }
    entries
}

/// Proxmox VE writes lists such as `content` and `nodes` in another order each time.
fn with_sorted_list(line: &str) -> String {
    let Some((key, value)) = line.trim().split_once(char::is_whitespace) else {
        return line.trim().to_owned();
    };
    let mut items: Vec<&str> = value.trim().split(',').collect();
    items.sort_unstable();
    format!("{key} {}", items.join(","))
}

/// Each section with its bytes. A section ends at an empty line, as it does for Proxmox VE.
fn section_ranges(text: &str) -> Vec<(String, Range<usize>)> {
    let mut found: Vec<(String, Range<usize>)> = Vec::new();
    let mut is_open = false;
    let mut end = 0;
    for line in text.split_inclusive('\n') {
        let start = end;
        end += line.len();
        if line.trim().is_empty() {
            is_open = false;
        } else if line.starts_with(char::is_whitespace) {
            if let Some((_, range)) = found.last_mut().filter(|_| is_open) {
                range.end = end;
            }
        } else if let Some((kind, name)) = line.split_once(':').filter(|_| !line.starts_with('#')) {
            found.push((format!("{}:{}", kind.trim(), name.trim()), start..end));
            is_open = true;
        }
    }
    found
}

/// The names of the keys or entries in which two versions of a file differ. It has no value.
pub fn changed(path: &str, old: &[u8], new: &[u8]) -> Vec<String> {
    if configured_guest(path).is_some() {
        return changed_names(old, new);
    }
    let [old, new] = [old, new].map(|bytes| entries(path, &String::from_utf8_lossy(bytes)));
    let names: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
    names.into_iter().filter(|name| old.get(*name) != new.get(*name)).cloned().collect()
}

/// Each setting in which two versions of corosync.conf differ, with both values unless it is a key.
pub fn changed_settings(old: &[u8], new: &[u8]) -> Vec<String> {
    let settings = [old, new].map(|bytes| flat(&Document::parse(bytes)));
    let describe = |key: String| {
        let [old, new] =
            settings.each_ref().map(|it| it.get(&key).map_or("nothing", String::as_str));
        if key == "totem.key" { key } else { format!("{key} from {old} to {new}") }
    };
    changed("corosync.conf", old, new).into_iter().map(describe).collect()
}

/// Whether the administrator means this entry. The kind may be left out.
pub fn is_named(entry: &str, typed: &str) -> bool {
    entry == typed || entry.split_once(':').is_some_and(|(_, name)| name == typed)
}

/// The entries of these versions that the administrator may mean. Only user.cfg can have several.
pub fn named(path: &str, versions: &[&[u8]], typed: &str) -> Vec<String> {
    let all = versions.iter().flat_map(|bytes| entries(path, &String::from_utf8_lossy(bytes)));
    let names: BTreeSet<String> = all.map(|(entry, _)| entry).collect();
    let most = if path == access::FILE { usize::MAX } else { 1 };
    names.into_iter().filter(|entry| is_named(entry, typed)).take(most).collect()
}

/// Whether user.cfg has this user, and has it disabled. That is the first write of `pveum user delete`.
pub fn is_disabled_user(file: &[u8], typed: &str) -> bool {
    let start = format!("user:{}:0:", typed.trim_start_matches("user:"));
    String::from_utf8_lossy(file).lines().any(|line| line.starts_with(&start))
}

/// Whether Proxmox VE deletes a file together with an entry of storage.cfg. It has a password or a key.
pub fn is_secret_of_storage(path: &str, entry: &str) -> bool {
    let name = path.strip_prefix("priv/storage/").or_else(|| path.strip_prefix("priv/ceph/"));
    let endings = [".pw", ".enc", ".master.pem", ".keyring", ".secret", ".conf"];
    let id = name.and_then(|name| endings.iter().find_map(|ending| name.strip_suffix(ending)));
    id.is_some_and(|id| is_named(entry, id))
}

/// The present file, with one entry as an earlier version has it. That may lack the entry.
pub fn restore(path: &str, present: &[u8], earlier: &[u8], entry: &str) -> Restored {
    let [present, earlier] = [present, earlier].map(latin1::decode);
    let entry = latin1::decode(entry.as_bytes());
    let (text, left) = if path == access::FILE {
        access::restore(&present, &earlier, &entry)
    } else {
        (with_section(&present, &earlier, &entry), Vec::new())
    };
    Restored { bytes: latin1::encode(&text), left }
}

/// An ID is unique among all kinds, so the section replaces one of another kind too.
fn with_section(present: &str, earlier: &str, entry: &str) -> String {
    let id = entry.split_once(':').map_or(entry, |(_, id)| id);
    let find = |text| section_ranges(text).into_iter().find(|(name, _)| is_named(name, id));
    let section = find(earlier).map(|(_, range)| earlier[range].trim_end().to_owned() + "\n");
    let Some((_, range)) = find(present) else {
        return match section {
            Some(section) if present.trim().is_empty() => section,
            Some(section) => format!("{}\n\n{section}", present.trim_end()),
            None => present.to_owned(),
        };
    };
    let before = &present[..range.start];
    let after = &present[range.end..];
    match section {
        Some(section) => format!("{before}{section}{after}"),
        None => format!("{before}{}", after.strip_prefix('\n').unwrap_or(after)),
    }
}
