//! Finds the changes between two files.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::super::dialect::Dialect;
use super::super::effective::Encryption;
use super::super::settings::{Keys, NodeSettings, Place, Settings};
use super::change::{Change, What};
use super::effect::{self, Context};
use super::sides::Sides;

/// These keys and those in `CRYPTO` are reported as dedicated changes, not as `What::Key`.
const NUMBERS: [&str; 2] = ["linknumber", "ringnumber"];
const CRYPTO: [&str; 3] = ["secauth", "crypto_cipher", "crypto_hash"];

/// Returns all changes except those to comments, order and spacing.
pub(super) fn changes(sides: &Sides<'_>) -> Vec<Change> {
    let context = Context::of(sides);
    let pairs = matched(sides);
    let mut found = Found { context: &context, changes: Vec::new() };
    found.nodes(sides, &pairs);
    found.links(sides, &pairs);
    found.interfaces(sides);
    found.transport(sides);
    found.encryption(sides);
    found.others(sides);
    found.changes
}

/// Pairs old and new nodes by ID, else by name. Duplicates, which corosync only rejects at startup,
/// are paired in file order.
fn matched<'a>(sides: &Sides<'a>) -> Vec<(&'a NodeSettings, &'a NodeSettings)> {
    let ids = |nodes: &'a [NodeSettings]| -> BTreeSet<u32> {
        nodes.iter().filter_map(NodeSettings::id).collect()
    };
    let old_ids = ids(&sides.old.nodes);
    let new_ids = ids(&sides.new.nodes);
    // A node whose ID exists in both files is matched by ID only, never by name.
    let mut by_id = BTreeMap::new();
    let mut by_label = BTreeMap::new();
    for node in &sides.new.nodes {
        match node.id().filter(|id| old_ids.contains(id)) {
            Some(id) => by_id.entry(id).or_insert_with(VecDeque::new).push_back(node),
            None => by_label.entry(node.label()).or_insert_with(VecDeque::new).push_back(node),
        }
    }
    let mut counterpart = |node: &NodeSettings| match node.id().filter(|id| new_ids.contains(id)) {
        Some(id) => by_id.get_mut(&id)?.pop_front(),
        None => by_label.get_mut(&node.label())?.pop_front(),
    };
    sides.old.nodes.iter().filter_map(|node| Some((node, counterpart(node)?))).collect()
}

struct Found<'a> {
    context: &'a Context,
    changes: Vec<Change>,
}

type Pairs<'a> = [(&'a NodeSettings, &'a NodeSettings)];

impl Found<'_> {
    fn push(&mut self, what: What) {
        self.changes.push(effect::change(what, self.context));
    }

    fn nodes(&mut self, sides: &Sides<'_>, pairs: &Pairs<'_>) {
        let lines: BTreeSet<usize> = pairs.iter().map(|(_, new)| new.line).collect();
        for node in sides.new.nodes.iter().filter(|node| !lines.contains(&node.line)) {
            let owned = |(link, address): (u32, &str)| (link, address.to_owned());
            let addresses = node.addresses().into_iter().map(owned).collect();
            self.push(What::NodeAdded { node: node.label(), addresses });
        }
        let lines: BTreeSet<usize> = pairs.iter().map(|(old, _)| old.line).collect();
        for node in sides.old.nodes.iter().filter(|node| !lines.contains(&node.line)) {
            self.push(What::NodeRemoved { node: node.label() });
        }
        for (old, new) in pairs {
            if old.id() != new.id() {
                let from = old.id();
                let to = new.id();
                self.push(What::NodeIdChanged { node: new.label(), from, to });
            }
            let path = format!("nodelist.node[{}]", old.label());
            let is_own =
                |key: &str| key == "nodeid" || super::super::keys::address_link(key).is_some();
            self.keys(&path, &old.keys, &new.keys, is_own);
        }
    }

    fn links(&mut self, sides: &Sides<'_>, pairs: &Pairs<'_>) {
        let old_links = sides.old.links();
        let new_links = sides.new.links();
        for link in new_links.difference(&old_links) {
            let address = |node: &NodeSettings| {
                Some((node.label(), (*node.addresses().get(link)?).to_owned()))
            };
            let addresses = sides.new.nodes.iter().filter_map(address).collect();
            let options = sides.new.interfaces.get(link).map(options).unwrap_or_default();
            self.push(What::LinkAdded { link: *link, addresses, options });
        }
        for link in old_links.difference(&new_links) {
            self.push(What::LinkRemoved { link: *link });
        }
        for link in old_links.intersection(&new_links) {
            for (old, new) in pairs {
                let of = |node: &NodeSettings| node.addresses().get(link).map(|a| (*a).to_owned());
                let from = of(old);
                let to = of(new);
                if from != to {
                    self.push(What::AddressChanged { node: new.label(), link: *link, from, to });
                }
            }
        }
    }

    /// Compares the options of remaining links, and of interface sections without a link.
    fn interfaces(&mut self, sides: &Sides<'_>) {
        let old = &sides.old.interfaces;
        let new = &sides.new.interfaces;
        let old_links = sides.old.links();
        let new_links = sides.new.links();
        let none = Keys::new();
        let numbers: BTreeSet<u32> = old.keys().chain(new.keys()).copied().collect();
        for link in numbers {
            if old_links.contains(&link) != new_links.contains(&link) {
                continue;
            }
            let path = format!("totem.interface[{link}]");
            let before = old.get(&link).unwrap_or(&none);
            let after = new.get(&link).unwrap_or(&none);
            self.keys(&path, before, after, |key| NUMBERS.contains(&key));
        }
    }

    fn transport(&mut self, sides: &Sides<'_>) {
        let from = transport(sides.old);
        let to = transport(sides.new);
        if from != to {
            self.push(What::TransportChanged { from, to });
        }
    }

    /// Compares encryption under the running transport, because a reload applies the encryption
    /// keys but not a new transport.
    fn encryption(&mut self, sides: &Sides<'_>) {
        let from = Encryption::of(sides.old);
        let to = match (sides.old.dialect, sides.new.dialect) {
            (Dialect::Knet, Dialect::Udp | Dialect::Udpu) => {
                Encryption::of(&Settings { dialect: Dialect::Knet, ..sides.new.clone() })
            }
            (_, _) => Encryption::of(sides.new),
        };
        if from != to {
            self.push(What::EncryptionChanged { from, to });
        }
    }

    fn others(&mut self, sides: &Sides<'_>) {
        let old = &sides.old.others;
        let new = &sides.new.others;
        let none = Keys::new();
        let places: BTreeSet<&Place> = old.keys().chain(new.keys()).collect();
        let encryption = Encryption::of(sides.old) != Encryption::of(sides.new);
        let own = |place: &Place, key: &str| {
            place.section == "totem" && (key == "transport" || encryption && CRYPTO.contains(&key))
        };
        for place in places {
            let before = old.get(place).unwrap_or(&none);
            let after = new.get(place).unwrap_or(&none);
            self.keys(&place.to_string(), before, after, |key| own(place, key));
        }
    }

    /// Compares the keys of one section, except those that have their own variant of `What`.
    fn keys(&mut self, path: &str, old: &Keys, new: &Keys, is_own: impl Fn(&str) -> bool) {
        let names: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
        for name in names.into_iter().filter(|name| !is_own(name)) {
            let value = |keys: &Keys| keys.get(name).map(|written| written.value.clone());
            let from = value(old);
            let to = value(new);
            if from != to {
                let key = if path.is_empty() { name.clone() } else { format!("{path}.{name}") };
                self.push(What::Key { key, from, to });
            }
        }
    }
}

fn options(keys: &Keys) -> BTreeMap<String, String> {
    let written = keys.iter().filter(|(key, _)| !NUMBERS.contains(&key.as_str()));
    written.map(|(key, written)| (key.clone(), written.value.clone())).collect()
}

fn transport(settings: &Settings) -> String {
    let written = settings.totem("transport");
    match (settings.dialect, written) {
        (Dialect::Corosync2, written) => format!("{} of corosync 2", written.unwrap_or("udp")),
        (_, written) => written.unwrap_or("knet").to_owned(),
    }
}
