//! The individual line edits of a conversion.

use std::collections::BTreeSet;

use serde::Serialize;

use super::super::dialect::Dialect;
use super::super::document::{Document, SectionView, Value};
use super::super::keys::{Standing, Width, find};
use super::super::patch::Patch;
use super::super::reader::Mark;
use super::super::settings::Settings;
use super::super::values::text;
use super::error::ConvertError;

/// One change made by the conversion.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Step {
    /// The line in the original file, counted from 1. `None` for an addition unrelated to any line.
    pub line: Option<usize>,
    /// A one-sentence description of the change and its reason.
    pub what: String,
}

/// Returns the link of an interface section: `linknumber`, else `ringnumber`, else 0.
pub(super) fn ring_of(section: &SectionView<'_>) -> u32 {
    let number = |key: &str| Width::U8.read(section.value(key)?.bytes);
    let ring = number("linknumber").or_else(|| number("ringnumber"));
    ring.and_then(|ring| u32::try_from(ring).ok()).unwrap_or(0)
}

const WHY_SECAUTH: &str = "corosync 3 only encrypts when asked to; `on` selects aes256 and sha256 \
                           unless the file overrides them";

/// A key's position, name, value and line number.
type Entry<'a> = (&'a Mark, String, String, usize);

/// Changes collected so far.
pub(super) struct Steps<'a> {
    dialect: Dialect,
    patch: Patch<'a>,
    done: Vec<Step>,
}

impl<'a> Steps<'a> {
    pub(super) fn new(document: &'a Document, dialect: Dialect) -> Self {
        Self { dialect, patch: Patch::of(document), done: Vec::new() }
    }

    pub(super) fn finish(mut self) -> (Document, Vec<Step>) {
        self.done.sort_by_key(|step| step.line.unwrap_or(usize::MAX));
        (self.patch.apply(), self.done)
    }

    fn record(&mut self, line: Option<usize>, what: String) {
        self.done.push(Step { line, what });
    }

    /// Converts the keys directly inside `totem`.
    pub(super) fn totem(&mut self, section: &SectionView<'a>) -> Result<(), ConvertError> {
        for (place, name, value, line) in keys(section) {
            if name == "transport" {
                match value.as_str() {
                    "knet" => {}
                    "udp" | "udpu" => {
                        self.patch.replace_value(place, "knet");
                        self.record(Some(line), format!("transport {value} becomes knet"));
                    }
                    _ => return Err(ConvertError::Transport { line, transport: value }),
                }
            } else if self.dialect == Dialect::Corosync2 && is_ambiguous_secauth(&name, &value) {
                self.patch.replace_value(place, "on");
                self.record(Some(line), format!("secauth {value} becomes on: {WHY_SECAUTH}"));
            } else if name == "crypto_cipher" && value == "3des" {
                self.patch.replace_value(place, "aes256");
                let why = "corosync 3 no longer supports 3des";
                self.record(Some(line), format!("crypto_cipher 3des becomes aes256: {why}"));
            } else if is_obsolete("totem", &name) {
                self.patch.remove(place);
                self.record(Some(line), format!("{name} is removed: {}", why_obsolete(&name)));
            }
        }
        Ok(())
    }

    /// Converts one interface section.
    pub(super) fn interface(&mut self, ring: u32, section: &SectionView<'a>) {
        let numbered = section.value("linknumber").is_some();
        let mut renamed = false;
        for (place, name, value, line) in keys(section) {
            if name == "ringnumber" {
                self.patch.remove(place);
                if numbered || renamed {
                    self.record(Some(line), format!("ringnumber {value} is removed"));
                } else {
                    let pair = ("linknumber", ring.to_string());
                    self.patch.insert_behind(place, &[pair]);
                    self.record(
                        Some(line),
                        format!("ringnumber {value} becomes linknumber {ring}"),
                    );
                    renamed = true;
                }
            } else if is_obsolete("totem.interface", &name) || self.is_default_port(&name, &value) {
                self.patch.remove(place);
                self.record(Some(line), format!("{name} is removed: {}", why_obsolete(&name)));
            }
        }
        if !numbered && !renamed {
            let pair = ("linknumber", ring.to_string());
            self.patch.insert_keys(section, &[pair]);
            self.record(Some(section.line()), format!("linknumber {ring} is added"));
        }
        for member in section.sections("member") {
            self.patch.remove_section(&member);
            let what = "member is removed: the nodelist defines the nodes";
            self.record(Some(member.line()), what.to_owned());
        }
    }

    /// corosync 2 uses port 5405 on both rings. Keeping that `mcastport` would stop knet from
    /// giving link 1 its own default port.
    fn is_default_port(&self, name: &str, value: &str) -> bool {
        self.dialect != Dialect::Knet && name == "mcastport" && value == "5405"
    }

    /// Proxmox VE refuses `addnode` when only some links have an interface section (pve.md 2.3).
    pub(super) fn missing_interfaces(
        &mut self,
        totem: &SectionView<'a>,
        links: &BTreeSet<u32>,
        rings: &BTreeSet<u32>,
    ) {
        if rings.is_empty() {
            return;
        }
        for link in links.difference(rings) {
            let pair = ("linknumber", link.to_string());
            self.patch.append_sections(totem, "interface", &[vec![pair]]);
            self.record(None, format!("an interface section for link {link} is added"));
        }
    }

    pub(super) fn name(&mut self, node: &SectionView<'a>, name: &str) {
        self.patch.insert_keys(node, &[("name", name)]);
        let what = format!(
            "name {name} is added, derived from the node's address; it must be the host name"
        );
        self.record(Some(node.line()), what);
    }

    /// Keeps encryption on. It is the default in corosync 2, but not in corosync 3 (pve.md 2.4).
    pub(super) fn crypto(&mut self, totem: &SectionView<'a>, settings: &Settings) {
        if settings.totem("secauth").is_none() {
            self.patch.insert_keys(totem, &[("secauth", "on")]);
            let what = format!("secauth on is added: {WHY_SECAUTH}");
            self.record(None, what);
        }
    }

    /// Keeps host names resolving to IPv4, as with corosync 2 and udp. knet prefers IPv6
    /// (pve.md 2.4).
    pub(super) fn ip_version(&mut self, totem: &SectionView<'a>, settings: &Settings) {
        let is_name = |address: &str| address.parse::<std::net::IpAddr>().is_err();
        let mut nodes = settings.nodes.iter();
        let has_names = nodes.any(|node| node.addresses().into_values().any(is_name));
        if has_names && settings.totem("ip_version").is_none() {
            self.patch.insert_keys(totem, &[("ip_version", "ipv4")]);
            let what =
                "ip_version ipv4 is added so that host names resolve as before; knet prefers IPv6";
            self.record(None, what.to_owned());
        }
    }
}

fn keys<'a>(section: &SectionView<'a>) -> impl Iterator<Item = Entry<'a>> + use<'a> {
    let places = section.places();
    let entry = |(place, (name, value)): (&'a Mark, (&'a [u8], Value<'a>))| {
        (place, text(name), text(value.bytes), value.line)
    };
    places.zip(section.keys()).map(entry)
}

/// Detects a `secauth` value that corosync 2 reads as on and corosync 3 as off: anything other than
/// `on` and `off`.
fn is_ambiguous_secauth(name: &str, value: &str) -> bool {
    name == "secauth" && value != "on" && value != "off"
}

/// Returns the keys of the section at `path` that knet ignores.
pub(super) fn obsolete_in(path: &str, section: &SectionView<'_>) -> Vec<String> {
    section.keys().map(|(name, _)| text(name)).filter(|name| is_obsolete(path, name)).collect()
}

/// Returns whether knet ignores the key.
pub(in crate::conf) fn is_obsolete(section: &str, name: &str) -> bool {
    let standing = find(section, name).map(|key| key.standing);
    matches!(standing, Some(Standing::Corosync2Only | Standing::Deprecated | Standing::UdpOnly))
}

fn why_obsolete(name: &str) -> &'static str {
    match name {
        "bindnetaddr" => "knet reads the addresses from the nodelist",
        "mcastaddr" | "broadcast" | "ttl" => "knet only uses unicast",
        "mcastport" => "knet uses port 5405 + the link number",
        "nodeid" => "the nodelist defines the node IDs",
        _ => "knet handles link failures itself",
    }
}
