//! The configuration of a virtual machine or a container. Its own keys come first. Snapshots and
//! pending changes follow, each below a line in brackets.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// The keys that hold volumes, without their numbers.
pub(crate) const VOLUME_KEYS: [&str; 14] = [
    "cdrom",
    "cicustom",
    "efidisk",
    "fleecing-images",
    "hookscript",
    "ide",
    "mp",
    "rootfs",
    "sata",
    "scsi",
    "tpmstate",
    "unused",
    "virtio",
    "vmstate",
];

/// The options of `meta` that identify a guest in its cluster.
const IDENTITY: [&str; 2] = ["rtime", "uid"];

/// One version of a guest's configuration.
#[derive(Clone, PartialEq, Eq)]
pub struct GuestConfig(String);

/// The text may have a password.
impl fmt::Debug for GuestConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "GuestConfig({} bytes)", self.0.len())
    }
}

impl GuestConfig {
    /// Any bytes are accepted, because a damaged file still belongs to a guest.
    pub fn new(bytes: &[u8]) -> Self {
        Self(String::from_utf8_lossy(bytes).into_owned())
    }

    /// The task that has locked the guest, such as `backup`. A version with a lock is an intermediate
    /// state of that task.
    pub fn lock(&self) -> Option<&str> {
        self.value("lock")
    }

    pub(crate) fn is_hibernated(&self) -> bool {
        self.lock() == Some("suspended")
    }

    /// The name of a virtual machine, or the host name of a container. Proxmox VE ignores one with a
    /// backtick, and our messages would show a part of it as a command.
    pub(crate) fn name(&self) -> Option<&str> {
        self.value("name").or_else(|| self.value("hostname")).filter(|name| !name.contains('`'))
    }

    /// The guest's own keys, without any that may name a disk, and without the start at boot. Disks
    /// are named by the guest's ID, so they cannot follow it to another one. Nor can its uid.
    pub fn without_disks(&self) -> String {
        let mut text = String::new();
        for line in self.own_lines() {
            let key = key_of(line);
            let value = line.split_once(':').map_or("", |(_, value)| value);
            let may_name_disk = VOLUME_KEYS.contains(&key)
                || key == "args"
                || key.starts_with("lxc.")
                || !line.starts_with('#') && options(value).any(|(_, it)| is_guest_volume(it));
            if key == "meta" {
                text += &meta_line(value, "");
            } else if !may_name_disk && !["parent", "onboot"].contains(&key) {
                text.extend([line, "\n"]);
            }
        }
        text
    }

    /// Gives an earlier file the uid of this version, and keeps its other bytes. A file without one would
    /// get a new uid, and Proxmox VE would then take the guest's backups for those of another guest.
    pub fn pass_identity_to(&self, file: &[u8]) -> Vec<u8> {
        let earlier = Self::new(file);
        let Some(meta) = self.value("meta").filter(|_| self.uid().is_some()) else {
            return file.to_vec();
        };
        let new = meta_line(earlier.value("meta").unwrap_or_default(), meta);
        let mut lines: Vec<&[u8]> = file.split_inclusive(|byte| *byte == b'\n').collect();
        let keys: Vec<&str> = earlier.own_lines().map(key_of).collect();
        if let Some(at) = keys.iter().position(|key| *key == "meta") {
            if earlier.uid() != self.uid() {
                lines[at] = new.as_bytes();
            }
        } else {
            // Proxmox VE writes the notes first, and then the keys in their order.
            let notes = earlier.own_lines().take_while(|line| line.starts_with('#')).count();
            let at = keys.iter().skip(notes).position(|key| *key > "meta").unwrap_or(0);
            lines.insert(notes + at, new.as_bytes());
        }
        lines.concat()
    }

    /// The text as it is when the task that has locked the guest changes nothing.
    pub fn unlocked(&self) -> String {
        let (own, sections) = self.0.split_at(self.0.find("\n[").map_or(self.0.len(), |at| at + 1));
        own.split_inclusive('\n').filter(|line| key_of(line) != "lock").chain([sections]).collect()
    }

    /// The whole text.
    pub fn text(&self) -> &str {
        &self.0
    }

    /// When Proxmox VE created a virtual machine.
    pub(crate) fn creation_time(&self) -> Option<&str> {
        option(self.value("meta")?, "ctime")
    }

    /// The ID that Proxmox VE 9.3 and later give to each guest.
    pub(crate) fn uid(&self) -> Option<&str> {
        option(self.value("meta")?, "uid")
    }

    /// The UUID of a virtual machine.
    pub(crate) fn uuid(&self) -> Option<&str> {
        option(self.value("smbios1")?, "uuid")
    }

    pub(crate) fn mac_addresses(&self) -> BTreeSet<String> {
        let is_mac = |text: &&str| text.len() == 17 && text.split(':').count() == 6;
        let mut found = BTreeSet::new();
        for (_, value) in self.entries().filter(|(key, _)| without_number(key) == "net") {
            let values = options(value).map(|(_, value)| value);
            found.extend(values.filter(is_mac).map(str::to_uppercase));
        }
        found
    }

    pub(crate) fn snapshots(&self) -> BTreeSet<&str> {
        let sections = self.0.lines().filter_map(|line| line.strip_prefix('[')?.strip_suffix(']'));
        // Such as `special:cloudinit`. The name of a snapshot has no colon.
        sections
            .filter(|name| !name.eq_ignore_ascii_case("pending") && !name.contains(':'))
            .collect()
    }

    /// Whether this is only the beginning of an earlier file, and no edit of it: it ends inside a line or
    /// a snapshot, or names a parent whose snapshot it has lost.
    pub(crate) fn is_cut_from(&self, earlier: &Self) -> bool {
        let rest = earlier.0.strip_prefix(&self.0).unwrap_or_default();
        if self.0.is_empty() || rest.trim().is_empty() {
            return false;
        }
        let next_line = if self.0.ends_with('\n') { Some(rest) } else { rest.strip_prefix('\n') };
        let Some(next_line) = next_line else { return true };
        let kept = self.snapshots();
        let lost = &earlier.snapshots() - &kept;
        let mut parents = self.0.lines().filter_map(|line| line.strip_prefix("parent:"));
        !kept.is_empty() && !next_line.starts_with(['\n', '['])
            || parents.any(|name| lost.contains(name.trim()))
    }

    /// The volumes of its disks, attached or not, each with its size if that is stated.
    pub(crate) fn disks(&self) -> BTreeMap<&str, Option<&str>> {
        let mut disks = BTreeMap::new();
        for (key, value) in self.entries() {
            let key = without_number(key);
            let is_disk = VOLUME_KEYS.contains(&key)
                && !["cdrom", "cicustom", "hookscript"].contains(&key)
                && option(value, "media") != Some("cdrom");
            let volume = ["", "file", "volume"].into_iter().find_map(|name| option(value, name));
            if let Some(volume) = volume.filter(|volume| is_disk && volume.contains(':')) {
                disks.insert(volume, option(value, "size"));
            }
        }
        disks
    }

    /// What must exist for the guest to start, each with its size if that is stated. Proxmox VE creates
    /// the drive of cloud-init again.
    pub(crate) fn needed_volumes(&self) -> BTreeMap<&str, Option<&str>> {
        let mut needed = BTreeMap::new();
        for (key, value) in self.entries().filter(|(key, _)| without_number(key) != "unused") {
            let size = option(value, "size").filter(|_| option(value, "media") != Some("cdrom"));
            let volumes = volumes_in(key, value).filter(|volume| !volume.contains("-cloudinit"));
            needed.extend(volumes.map(|volume| (volume, size)));
        }
        needed
    }

    /// Every volume that the file names, also in a snapshot or a pending change.
    pub(crate) fn named_volumes(&self) -> impl Iterator<Item = &str> {
        let entries = self.0.lines().filter_map(|line| line.split_once(':'));
        entries.flat_map(|(key, value)| volumes_in(key, value.trim()))
    }

    /// The lines that tell this guest from another one with its ID.
    pub(crate) fn identifying_lines(&self) -> String {
        let keys = ["hostname", "meta", "name", "net", "smbios"];
        self.own_lines()
            .filter(|line| keys.contains(&key_of(line)))
            .flat_map(|it| [it, "\n"])
            .collect()
    }

    /// Whether it has `onboot`.
    pub fn starts_at_boot(&self) -> bool {
        self.value("onboot") == Some("1")
    }

    /// The most memory that it may use. Proxmox VE's default is 512 MiB.
    pub fn memory_mebibytes(&self) -> u32 {
        let amount = self.value("memory").map(|value| value.trim_start_matches("current="));
        amount.and_then(|amount| amount.split(',').next()?.parse().ok()).unwrap_or(512)
    }

    pub fn is_template(&self) -> bool {
        self.value("template") == Some("1")
    }

    fn own_lines(&self) -> impl Iterator<Item = &str> {
        self.0.lines().take_while(|line| !line.starts_with('['))
    }

    pub(crate) fn entries(&self) -> impl Iterator<Item = (&str, &str)> {
        let pairs = self.own_lines().filter_map(|line| line.split_once(':'));
        pairs.map(|(key, value)| (key, value.trim()))
    }

    /// Its own keys with their values, without the lines of its notes.
    pub(crate) fn settings(&self) -> impl Iterator<Item = (&str, &str)> {
        self.entries().filter(|(key, _)| !key.starts_with('#'))
    }

    fn value(&self, wanted: &str) -> Option<&str> {
        self.entries().find(|(key, _)| *key == wanted).map(|(_, value)| value)
    }
}

/// The volumes of storages in the value of a key. A path of the host is none.
fn volumes_in<'a>(key: &'a str, value: &'a str) -> impl Iterator<Item = &'a str> {
    let key = without_number(key);
    let holds_volume = move |name: &str| {
        key == "cicustom" || VOLUME_KEYS.contains(&key) && ["", "file", "volume"].contains(&name)
    };
    let is_volume = |text: &str| text.contains(':') && !text.starts_with('/');
    options(value).filter(move |(name, it)| holds_volume(name) && is_volume(it)).map(|(_, it)| it)
}

/// The line `meta` with the identity from another value of that key. Empty if nothing is left.
fn meta_line(value: &str, identity: &str) -> String {
    let is_identity = |part: &&str| options(part).any(|(name, _)| IDENTITY.contains(&name));
    let kept = value.trim().split(',').filter(|part| !part.is_empty() && !is_identity(part));
    let parts: Vec<&str> = kept.chain(identity.split(',').filter(is_identity)).collect();
    if parts.is_empty() { String::new() } else { format!("meta: {}\n", parts.join(",")) }
}

/// The guest after which one part of a volume's name is named.
pub(crate) fn volume_owner(part: &str) -> Option<u32> {
    let prefixes = ["vm-", "base-", "subvol-", "basevol-"];
    let rest = prefixes.into_iter().find_map(|prefix| part.strip_prefix(prefix))?;
    rest.split_once('-')?.0.parse().ok()
}

/// Whether a value has the form of a guest's volume, whatever its key.
pub(crate) fn is_guest_volume(value: &str) -> bool {
    let Some((_, name)) = value.split_once(':') else { return false };
    name.split('/').any(|part| volume_owner(part).is_some())
}

fn key_of(line: &str) -> &str {
    line.split_once([':', '=']).map_or("", |(key, _)| without_number(key))
}

pub(crate) fn without_number(key: &str) -> &str {
    key.trim().trim_end_matches(|c: char| c.is_ascii_digit())
}

pub(crate) fn is_name_character(c: char) -> bool {
    c.is_ascii_alphanumeric() || "-_.".contains(c)
}

/// The options of a property string. The default option has an empty name.
pub(crate) fn options(value: &str) -> impl Iterator<Item = (&str, &str)> {
    value.split(',').map(str::trim).map(|part| {
        let named = part.split_once('=').filter(|(name, _)| name.chars().all(is_name_character));
        named.unwrap_or(("", part))
    })
}

pub(crate) fn option<'a>(value: &'a str, wanted: &str) -> Option<&'a str> {
    options(value).find(|(name, _)| *name == wanted).map(|(_, value)| value)
}
