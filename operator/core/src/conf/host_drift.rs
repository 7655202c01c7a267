//! Compares a host's three copies of the configuration: /etc/pve, the local disk and the running
//! daemon.
//!
//! Keys that a reload does not apply are not compared with the daemon. cmap shows the new value for
//! some of them and the old value for others (corosync.md 5.3, 5.6, 5.7), so it proves nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::conf::keys::{TakesEffect, find};
use crate::conf::{Document, Flat, flat, flat_cmap, section_and_name};
use crate::ids::Digest;

/// The maximum number of keys that a host reports in its status.
const MAX_KEYS: usize = 16;
/// The maximum length of a reported value, in characters.
const MAX_VALUE_CHARS: usize = 128;

/// The pseudo-key for a difference in the file as a whole.
pub const WHOLE_FILE: &str = "corosync.conf";

/// A key that differs between a host's copies. `None` means that the key is absent.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct HostDrift {
    /// The key, such as `totem.interface[1].knet_link_priority`, or [`WHOLE_FILE`].
    pub key: String,
    /// In /etc/pve/corosync.conf.
    pub pmxcfs: Option<String>,
    /// In /etc/corosync/corosync.conf.
    pub disk: Option<String>,
    /// In the daemon's cmap.
    pub running: Option<String>,
}

impl fmt::Display for HostDrift {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let value = |value: &Option<String>| value.clone().unwrap_or_else(|| "nothing".to_owned());
        let Self { key, pmxcfs, disk, running } = self;
        let pmxcfs = value(pmxcfs);
        let disk = value(disk);
        let running = value(running);
        write!(
            f,
            "{key}: /etc/pve has {pmxcfs}, the local file has {disk}, the running daemon has \
             {running}"
        )
    }
}

impl HostDrift {
    /// Whether the daemon has another address for a node than the file on disk has.
    pub(crate) fn is_of_old_address(&self) -> bool {
        let values = self.running.as_ref().zip(self.disk.as_ref());
        self.key.starts_with("nodelist.")
            && self.key.ends_with("_addr")
            && values.is_some_and(|(running, disk)| running != disk)
    }

    /// Whether the running value differs from /etc/pve for a key that a reload applies.
    pub fn is_running(&self) -> bool {
        is_applied(&self.key) && !same(self.pmxcfs.as_ref(), self.running.as_ref())
    }
}

/// A host's three copies of the configuration.
#[derive(Debug, Clone, Copy)]
pub struct Places<'a> {
    /// /etc/pve/corosync.conf.
    pub pmxcfs: &'a [u8],
    /// /etc/corosync/corosync.conf.
    pub disk: Option<&'a [u8]>,
    /// The daemon's cmap, or `None` if corosync is not running.
    pub cmap: Option<&'a BTreeMap<String, String>>,
}

/// Returns the keys that differ between the copies, limited in number and value length.
pub fn of_host(places: &Places<'_>) -> Vec<HostDrift> {
    let Places { pmxcfs, disk, cmap } = *places;
    let Some(disk) = disk else {
        return vec![whole(Some(pmxcfs), None)];
    };
    let running = cmap.map(flat_cmap);
    let one = flat(&Document::parse(pmxcfs));
    let other = (disk != pmxcfs).then(|| flat(&Document::parse(disk)));
    let other = other.as_ref().unwrap_or(&one);
    let of_daemon = running.iter().flat_map(Flat::keys).filter(|key| !key.starts_with("runtime."));
    let keys: BTreeSet<&String> = one.keys().chain(other.keys()).chain(of_daemon).collect();
    let differs = |key: &&&String| {
        let pmxcfs = one.get(**key);
        let disk = other.get(**key);
        let runs = running.as_ref().map(|running| running.get(**key));
        // Call the expensive `is_applied` last, since almost all keys are equal.
        pmxcfs != disk || runs.is_some_and(|runs| !same(disk, runs) && is_applied(key))
    };
    let drift = |key: &String| HostDrift {
        key: key.clone(),
        pmxcfs: clipped(one.get(key)),
        disk: clipped(other.get(key)),
        running: clipped(running.as_ref().and_then(|running| running.get(key))),
    };
    let found: Vec<_> = keys.iter().filter(differs).take(MAX_KEYS).map(|key| drift(key)).collect();
    // Report differences in comments, order or spacing too, since a parser may treat them as
    // significant.
    if found.is_empty() && disk != pmxcfs {
        return vec![whole(Some(pmxcfs), Some(disk))];
    }
    found
}

/// How a file compares with a daemon's cmap.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum CmapMatch {
    /// cmap has a value that the file does not have.
    Differs,
    /// cmap only lacks keys. corosync deletes the keys that a new file lacks before it decides
    /// whether to accept that file.
    LacksKeys,
    /// Both have the same values.
    Equal,
}

/// Compares the keys whose active value cmap shows, except the version. The logging keys are left
/// out too, because administrators change them at run time.
pub fn compare_with_cmap(file: &[u8], cmap: &BTreeMap<String, String>) -> CmapMatch {
    let written = flat(&Document::parse(file));
    let running = flat_cmap(cmap);
    let differs = |key: &&String| {
        !key.starts_with("runtime.")
            && !key.starts_with("logging.")
            && *key != "totem.config_version"
            && !same(written.get(*key), running.get(*key))
            && is_applied(key)
    };
    let kind = |key: &String| {
        if running.contains_key(key) { CmapMatch::Differs } else { CmapMatch::LacksKeys }
    };
    written.keys().chain(running.keys()).filter(differs).map(kind).min().unwrap_or(CmapMatch::Equal)
}

/// Returns whether cmap shows the active value of this key.
fn is_applied(key: &str) -> bool {
    let Some((section, name)) = section_and_name(key) else { return false };
    let compared = ["totem", "totem.interface", "nodelist.node", "quorum", "logging"];
    if !compared.contains(&section.as_str()) {
        return false;
    }
    match find(&section, name).map(|key| key.change.takes_effect) {
        Some(TakesEffect::Live | TakesEffect::LiveAfterSecondReload | TakesEffect::RefusesFile) => {
            true
        }
        Some(
            TakesEffect::Never
            | TakesEffect::QdeviceRestart
            | TakesEffect::RestartLogged
            | TakesEffect::RestartSilent
            | TakesEffect::FullStop,
        )
        | None => false,
    }
}

/// Compares two values, treating different spellings of a number as equal.
fn same(written: Option<&String>, running: Option<&String>) -> bool {
    let number = |text: Option<&String>| text.and_then(|text| text.parse::<i128>().ok());
    written == running || number(written).is_some_and(|n| number(running) == Some(n))
}

fn whole(pmxcfs: Option<&[u8]>, disk: Option<&[u8]>) -> HostDrift {
    let named = |bytes: &[u8]| format!("sha256 {:.12}", Digest::of(bytes).to_string());
    HostDrift {
        key: WHOLE_FILE.to_owned(),
        pmxcfs: pmxcfs.map(named),
        disk: disk.map(named),
        running: None,
    }
}

fn clipped(value: Option<&String>) -> Option<String> {
    value.map(|value| value.chars().take(MAX_VALUE_CHARS).collect())
}
