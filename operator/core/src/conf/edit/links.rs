//! Edits of links: their addresses and their interface sections.

use std::collections::BTreeMap;

use super::{EditError, applied, check_free, node_views, remove_key, top};
use crate::conf::config::Config;
use crate::conf::create::{address_key, interface_pairs};
use crate::conf::document::{Document, SectionView};
use crate::conf::options::LinkOptions;
use crate::conf::patch::Patch;
use crate::conf::reader::Mark;
use crate::conf::values::{check_writable, plain_number};
use crate::ids::{LinkNumber, NodeId};

/// Adds a link, with a new address after each node's last one.
///
/// The link gets an interface section if it has options or the file already has such sections. If
/// it is the first section, the other links get one too, because Proxmox VE refuses `addnode` when
/// only some links have one (pve.md 2.3).
pub fn add_link(
    document: &Document,
    link: LinkNumber,
    addresses: &BTreeMap<NodeId, String>,
    options: &LinkOptions,
) -> Result<Document, EditError> {
    let config = Config::borrow(document)?;
    if config.has_link(link) {
        return Err(EditError::LinkExists(link));
    }
    if let Some(leftover) = interface_view(document, link)? {
        // The section is left over from a manually removed link, so its options do not apply.
        let mut splices = Patch::of(document);
        splices.remove_section(&leftover);
        return add_link(&applied(splices)?, link, addresses, options);
    }
    check_addresses(&config, link, addresses)?;
    // Every node has an address at this point, so any extra entry is for an unknown node.
    let unknown_node = || addresses.keys().find(|id| config.node(**id).is_none());
    if addresses.len() > config.nodes.len()
        && let Some(id) = unknown_node()
    {
        return Err(EditError::NoNode(*id));
    }
    let mut splices = Patch::of(document);
    let key = address_key(link);
    for (node, view) in node_views(document, &config)? {
        let Some(address) = addresses.get(&node.id) else { continue };
        match last_address(&view) {
            Some(last) => splices.insert_behind(last, &[(key, address)]),
            None => splices.insert_keys(&view, &[(key, address)]),
        }
    }
    if *options != LinkOptions::default() || !config.interfaces.is_empty() {
        append_interfaces(&mut splices, document, &config, link, options)?;
    }
    applied(splices)
}

/// Removes a link's addresses and its interface section. Fails for the last link.
pub fn remove_link(document: &Document, link: LinkNumber) -> Result<Document, EditError> {
    let config = config_with_link(document, link)?;
    if config.links().len() == 1 {
        return Err(EditError::LastLink(link));
    }
    let mut splices = Patch::of(document);
    for (_, view) in node_views(document, &config)? {
        remove_key(&mut splices, &view, address_key(link));
    }
    if let Some(view) = interface_view(document, link)? {
        splices.remove_section(&view);
    }
    applied(splices)
}

/// Sets the given options of a link and keeps the others.
pub fn set_link_options(
    document: &Document,
    link: LinkNumber,
    options: &LinkOptions,
) -> Result<Document, EditError> {
    let config = config_with_link(document, link)?;
    let mut splices = Patch::of(document);
    match interface_view(document, link)? {
        Some(view) => {
            let pairs = options.pairs();
            let (old, new): (Vec<_>, Vec<_>) =
                pairs.into_iter().partition(|(key, _)| view.place(key).is_some());
            for (key, value) in &old {
                if let Some(place) = view.place(key) {
                    splices.replace_value(place, value);
                }
            }
            splices.insert_keys(&view, &new);
        }
        None => append_interfaces(&mut splices, document, &config, link, options)?,
    }
    applied(splices)
}

/// Sets or removes a link's `knet_link_priority`. The highest priority is preferred. Removing an
/// unset priority is an error.
pub fn set_priority(
    document: &Document,
    link: LinkNumber,
    priority: Option<u8>,
) -> Result<Document, EditError> {
    const KEY: &str = "knet_link_priority";
    if priority.is_some() {
        let options = LinkOptions { priority, ..LinkOptions::default() };
        return set_link_options(document, link, &options);
    }
    let mut splices = Patch::of(document);
    match interface_view(document, link)? {
        Some(view) if remove_key(&mut splices, &view, KEY) => applied(splices),
        Some(_) | None => Err(EditError::NoPriority(link)),
    }
}

/// Removes a link's `knet_ping_interval`, if set. corosync then derives it from the token timeout.
pub fn unset_ping_interval(document: &Document, link: LinkNumber) -> Result<Document, EditError> {
    unset_link_option(document, link, "knet_ping_interval")
}

/// Removes a key from a link's interface section, if it is set.
pub(in crate::conf) fn unset_link_option(
    document: &Document,
    link: LinkNumber,
    key: &str,
) -> Result<Document, EditError> {
    let mut splices = Patch::of(document);
    if let Some(view) = interface_view(document, link)? {
        remove_key(&mut splices, &view, key);
    }
    applied(splices)
}

/// Replaces every node's address on an existing link.
///
/// A corosync that runs with the old addresses rejects the whole reload (corosync.md 5.2), so apply
/// the result only after a configuration without this link.
pub fn set_addresses(
    document: &Document,
    link: LinkNumber,
    addresses: &BTreeMap<NodeId, String>,
) -> Result<Document, EditError> {
    let config = config_with_link(document, link)?;
    check_addresses(&config, link, addresses)?;
    let mut splices = Patch::of(document);
    let key = address_key(link);
    for (node, view) in node_views(document, &config)? {
        if let (Some(place), Some(address)) = (view.place(key), addresses.get(&node.id)) {
            splices.replace_value(place, address);
        }
    }
    applied(splices)
}

fn config_with_link(document: &Document, link: LinkNumber) -> Result<Config<&str>, EditError> {
    let config = Config::borrow(document)?;
    if config.has_link(link) { Ok(config) } else { Err(EditError::NoLink(link)) }
}

/// Checks that every node gets a valid address that no other node uses.
fn check_addresses(
    config: &Config<&str>,
    link: LinkNumber,
    addresses: &BTreeMap<NodeId, String>,
) -> Result<(), EditError> {
    let key = address_key(link);
    for node in &config.nodes {
        let missing = EditError::AddressMissing { node: node.id, link };
        let address = addresses.get(&node.id).ok_or(missing)?;
        check_writable(key, address).map_err(EditError::from)?;
    }
    check_free(config, addresses.iter().map(|(id, address)| (address.as_str(), *id)))
}

/// Adds a link's interface section. If the file has none yet, adds one for every link.
fn append_interfaces<'d>(
    splices: &mut Patch<'d>,
    document: &'d Document,
    config: &Config<&str>,
    link: LinkNumber,
    options: &LinkOptions,
) -> Result<(), EditError> {
    let mut by_link = BTreeMap::from([(link, interface_pairs(link, options))]);
    if config.interfaces.is_empty() {
        for other in config.links() {
            by_link.entry(other).or_insert_with(|| interface_pairs(other, &LinkOptions::default()));
        }
    }
    let totem = top(document, "totem")?;
    let sections: Vec<_> = by_link.into_values().collect();
    splices.append_sections(&totem, "interface", &sections);
    Ok(())
}

fn interface_view(
    document: &Document,
    link: LinkNumber,
) -> Result<Option<SectionView<'_>>, EditError> {
    let totem = top(document, "totem")?;
    let number = |view: &SectionView<'_>| {
        view.value("linknumber").map_or(Some(0), |v| plain_number(v.bytes))
    };
    Ok(totem.sections("interface").find(|view| number(view) == Some(u64::from(link.get()))))
}

fn last_address<'a>(view: &SectionView<'a>) -> Option<&'a Mark> {
    let bytes = view.document().as_bytes();
    let is_address = |key: &&Mark| {
        let name = &bytes[key.name()];
        name.starts_with(b"ring") && name.ends_with(b"_addr")
    };
    view.places().rfind(is_address)
}
