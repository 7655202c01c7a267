//! Converts a corosync 2, udp or udpu configuration to knet.
//!
//! Only lines that knet interprets differently are changed. Comments, order, spacing and unknown
//! keys are kept. The conversion never guesses a node ID or an address.
//! It does not increment `config_version`: call [`super::edit::set_version`] once per new file.

mod error;
mod steps;

#[cfg(test)]
mod tests;

pub use error::ConvertError;
pub use steps::Step;
pub(super) use steps::is_obsolete;

use std::collections::BTreeSet;

use super::config::Config;
use super::dialect::Dialect;
use super::document::{Document, SectionView};
use super::effective::{Encryption, Timers};
use super::settings::{NodeSettings, Settings};
use steps::Steps;

/// The result of a conversion to knet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Converted {
    /// The converted file. It equals the original if `steps` is empty.
    pub document: Document,
    /// The changes, in file order.
    pub steps: Vec<Step>,
    /// Notes that the administrator should read before using the file.
    pub remarks: Vec<String>,
}

/// Converts a file to knet. A knet file is returned unchanged, except for corosync 2 leftovers.
pub fn convert(document: &Document) -> Result<Converted, ConvertError> {
    convert_as(document, Dialect::of(document))
}

/// Converts a file as corosync 3 interprets it, even if it was written for corosync 2. Traffic that
/// corosync 3 does not encrypt therefore stays unencrypted.
pub fn convert_running(document: &Document) -> Result<Converted, ConvertError> {
    convert_as(document, Dialect::of_corosync3(document))
}

/// Returns the names of the keys in `totem` that only corosync 2 or the udp transports use, and
/// that [`convert_running`] removes or renames. Returns none unless the transport is knet.
pub fn obsolete_keys(document: &Document) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    if Dialect::of_corosync3(document) != Dialect::Knet {
        return found;
    }
    for totem in document.root().sections("totem") {
        found.extend(steps::obsolete_in("totem", &totem));
        for interface in totem.sections("interface") {
            found.extend(steps::obsolete_in("totem.interface", &interface));
            found.extend(interface.sections("member").map(|_| "member".to_owned()));
        }
    }
    found
}

fn convert_as(document: &Document, dialect: Dialect) -> Result<Converted, ConvertError> {
    if let Some(problem) = document.problems().first() {
        return Err(problem.clone().into());
    }
    let settings = Settings { dialect, ..Settings::of(document) };
    check_nodes(&settings)?;
    let interfaces = numbered_interfaces(document, &settings)?;
    let mut steps = Steps::new(document, settings.dialect);
    for totem in document.root().sections("totem") {
        steps.totem(&totem)?;
    }
    for (ring, section) in &interfaces {
        steps.interface(*ring, section);
    }
    let rings = interfaces.into_iter().map(|(ring, _)| ring).collect();
    name_nodes(document, &settings, &mut steps)?;
    if let Some(totem) = document.root().sections("totem").next() {
        steps.missing_interfaces(&totem, &settings.links(), &rings);
        if settings.dialect == Dialect::Corosync2 {
            steps.crypto(&totem, &settings);
        }
        if matches!(settings.dialect, Dialect::Corosync2 | Dialect::Udp) {
            steps.ip_version(&totem, &settings);
        }
    }
    let is_on_knet = Dialect::of_corosync3(document) == Dialect::Knet;
    let (document, steps) = steps.finish();
    let remarks = remarks(&settings, is_on_knet, &document);
    Ok(Converted { document, steps, remarks })
}

/// Checks that every node has the ID and addresses that knet needs, since they cannot be derived.
fn check_nodes(settings: &Settings) -> Result<(), ConvertError> {
    let links = settings.links();
    if links.is_empty() {
        return Err(ConvertError::NoNodelist);
    }
    let mut ids = BTreeSet::new();
    for node in &settings.nodes {
        let line = node.line;
        let id = match node.id() {
            None | Some(0) => return Err(ConvertError::NoNodeId { line, node: node.label() }),
            Some(id @ 1..=65_535) => id,
            Some(id) => {
                return Err(ConvertError::NodeIdTooLarge { line, node: node.label(), id });
            }
        };
        if !ids.insert(id) {
            return Err(ConvertError::NodeIdTwice { line, id });
        }
        let addresses = node.addresses();
        if let Some(link) = links.iter().find(|link| !addresses.contains_key(link)) {
            return Err(ConvertError::UnevenLinks { line, node: node.label(), link: *link });
        }
    }
    Ok(())
}

/// Returns the interface sections with their ring numbers. Each ring must have node addresses.
fn numbered_interfaces<'a>(
    document: &'a Document,
    settings: &Settings,
) -> Result<Vec<(u32, SectionView<'a>)>, ConvertError> {
    let links = settings.links();
    let mut found: Vec<(u32, SectionView<'a>)> = Vec::new();
    let totem = document.root().sections("totem");
    for section in totem.flat_map(|totem| totem.sections("interface")) {
        let line = section.line();
        let ring = steps::ring_of(&section);
        if found.iter().any(|(other, _)| *other == ring) {
            return Err(ConvertError::RingTwice { line, ring });
        }
        if !links.contains(&ring) {
            return Err(ConvertError::RingWithoutAddresses { line, ring });
        }
        found.push((ring, section));
    }
    Ok(found)
}

/// Derives a missing node name from the first ring address, where Proxmox VE 4 wrote the host name.
fn derived_name<'a>(node: &NodeSettings, addresses: &'a [&'a str]) -> Option<&'a str> {
    let first = addresses.first().filter(|_| node.name().is_none())?;
    first.parse::<crate::ids::NodeName>().is_ok().then_some(*first)
}

fn name_nodes<'a>(
    document: &'a Document,
    settings: &Settings,
    steps: &mut Steps<'a>,
) -> Result<(), ConvertError> {
    let many = settings.links().len() > 1;
    let nodelists = document.root().sections("nodelist");
    let sections = nodelists.flat_map(|list| list.sections("node"));
    for (node, section) in settings.nodes.iter().zip(sections) {
        let addresses: Vec<&str> = node.addresses().into_values().collect();
        match derived_name(node, &addresses) {
            Some(name) => steps.name(&section, name),
            None if many && node.name().is_none() => {
                return Err(ConvertError::NoName { line: node.line, node: node.label() });
            }
            None => {}
        }
    }
    Ok(())
}

/// Returns instructions for switching the nodes to the new file.
fn rollout_notes(old: Dialect, is_on_knet: bool) -> Vec<String> {
    let stop = "corosync must be stopped on all nodes before any node starts with this file, \
                because knet cannot communicate with udp or udpu";
    let upgrade = "every node needs corosync 3; corosync 2 cannot read this file";
    let reload =
        "if corosync 3 already runs with the old file, it uses knet and a reload applies this file";
    let all = match old {
        Dialect::Knet => &[][..],
        Dialect::Udp | Dialect::Udpu => &[stop],
        Dialect::Corosync2 if is_on_knet => &[stop, upgrade, reload],
        Dialect::Corosync2 => &[stop, upgrade],
    };
    all.iter().map(ToString::to_string).collect()
}

/// Returns notes on consequences that are not obvious from the new file.
fn remarks(old: &Settings, is_on_knet: bool, converted: &Document) -> Vec<String> {
    let new = Settings::of(converted);
    let mut remarks = rollout_notes(old.dialect, is_on_knet);
    let mut note = |text: String| remarks.push(text);
    let before = Timers::of(old);
    let after = Timers::of(&new);
    if before.token_millis.is_default && before.token_millis != after.token_millis {
        let old = before.token_millis.value;
        let new = after.token_millis.value;
        note(format!("token is not set, and its default changes from {old} to {new} ms"));
    }
    let token = after.token_effective_millis;
    let consensus = after.consensus_millis.value;
    if consensus < token {
        note(format!("consensus ({consensus} ms) is shorter than the token timeout ({token} ms)"));
    }
    let before = Encryption::of(old);
    let after = Encryption::of(&new);
    if after.is_plain() {
        note(
            "traffic stays unencrypted; to encrypt it, set `secauth: on` and install the same \
             /etc/corosync/authkey on all nodes"
                .to_owned(),
        );
    } else if before != after {
        note(format!("encryption changes from {before} to {after}"));
    }
    if let Some(mtu) = new.totem("netmtu") {
        note(format!(
            "netmtu {mtu} now limits the size of messages passed to knet, which discovers the \
             path MTU itself"
        ));
    }
    let unnamed = new.nodes.iter().find(|node| node.name().is_none());
    if let Some(node) = unnamed {
        let label = node.label();
        note(format!("node {label} has no name; Proxmox VE and additional links require one"));
    }
    for section in ["qb", "service", "amf", "aisexec"] {
        if new.others.keys().any(|place| place.section == section) {
            note(format!("section {section} is kept, but corosync 3 ignores it"));
        }
    }
    if let (None, Err(error)) = (unnamed, Config::read(converted)) {
        note(format!("pvecm-operator cannot manage this file yet: {error}"));
    }
    remarks
}
