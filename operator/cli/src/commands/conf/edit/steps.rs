//! Applies the requested edits to a document.

use std::collections::BTreeMap;
use std::net::IpAddr;

use anyhow::{Context as _, Result, bail, ensure};
use ipnet::IpNet;
use pvecm_core::conf::edit::{
    add_link, add_node, remove_link, remove_node, set, set_addresses, set_priority, unset,
};
use pvecm_core::conf::{Config, Document, LinkOptions, NodeEntry, SectionPath, carried};
use pvecm_core::ids::{NodeId, NodeName};

use super::flags::{Key, NewLink, NewNode, Priority, Setting, Step, Steps};

impl Steps {
    /// Whether a step sets or removes `totem.config_version`.
    pub(super) fn touch_version(&self) -> bool {
        self.0.iter().any(|step| {
            matches!(
                step,
                Step::Set(Setting { key, .. }) | Step::Unset(key)
                    if key.path == SectionPath::top("totem") && key.name == "config_version"
            )
        })
    }

    /// Applies all steps. Values that were chosen automatically are reported in `notes`.
    ///
    /// A setting may need the section of a new link, and a new link may need a setting such as
    /// `ip_version`. So if the given order is impossible, the settings go last, or else first.
    pub(super) fn make(&self, document: &Document, notes: &mut Vec<String>) -> Result<Document> {
        let given: Vec<&Step> = self.0.iter().collect();
        let (settings, others): (Vec<&Step>, Vec<&Step>) =
            given.iter().copied().partition(|step| matches!(step, Step::Set(_) | Step::Unset(_)));
        let made = make_all(document, &given, notes);
        if made.is_err() {
            for steps in [[&others[..], &settings].concat(), [&settings[..], &others].concat()] {
                let mut own_notes = Vec::new();
                if let Ok(edited) = make_all(document, &steps, &mut own_notes) {
                    *notes = own_notes;
                    return Ok(edited);
                }
            }
        }
        made
    }
}

fn make_all(document: &Document, steps: &[&Step], notes: &mut Vec<String>) -> Result<Document> {
    steps.iter().try_fold(document.clone(), |document, step| make(&document, step, notes))
}

fn make(document: &Document, step: &Step, notes: &mut Vec<String>) -> Result<Document> {
    let made = match step {
        Step::Set(Setting { key: Key { path, name }, value }) => set(document, path, name, value),
        Step::Unset(Key { path, name }) => unset(document, path, name),
        Step::AddLink(link) => {
            let addresses = addresses(document, link, notes)?;
            add_link(document, link.number, &addresses, &LinkOptions::default())
        }
        Step::MoveLink(link) => {
            let config = Config::read(document)?;
            let number = link.number;
            ensure!(config.has_link(number), "there is no link {number} to move; use --add-link");
            let mut all: BTreeMap<_, _> = config
                .nodes
                .iter()
                .filter_map(|it| Some((it.id, it.addresses.get(&number)?.clone())))
                .collect();
            all.extend(addresses(document, link, notes)?);
            set_addresses(document, number, &all)
        }
        Step::RemoveLink(link) => remove_link(document, *link),
        Step::Priority(Priority { link, value }) => set_priority(document, *link, *value),
        Step::AddNode(node) => add_node(document, &entry(document, node, notes)?),
        Step::RemoveNode(name) => remove_node(document, id_of(&Config::read(document)?, name)?),
    };
    Ok(made?)
}

/// Returns each node's address on a new link: the given one, or one derived from the network.
fn addresses(
    document: &Document,
    link: &NewLink,
    notes: &mut Vec<String>,
) -> Result<BTreeMap<NodeId, String>> {
    let config = Config::read(document)?;
    let mut addresses = BTreeMap::new();
    for typed in &link.addresses {
        let id = id_of(&config, &typed.node)?;
        if addresses.insert(id, typed.address.clone()).is_some() {
            bail!("node {} is given two addresses on link {}", typed.node, link.number);
        }
        let outside =
            |net: &IpNet| typed.address.parse().is_ok_and(|ip: IpAddr| !net.contains(&ip));
        if let Some(network) = link.network.as_ref().filter(|network| outside(network)) {
            bail!("{} of node {} is not in {network}", typed.address, typed.node);
        }
    }
    let missing: Vec<_> = config.nodes.iter().filter(|n| !addresses.contains_key(&n.id)).collect();
    let Some(network) = link.network.filter(|_| !missing.is_empty()) else {
        return Ok(addresses);
    };
    let number = link.number;
    let carried = carried(&config, network)
        .with_context(|| format!("cannot derive addresses for link {number} from {network}"))?;
    for node in missing {
        let address = carried[&node.id].clone();
        notes.push(format!("link {number}: node {} gets {address}", node.name));
        addresses.insert(node.id, address);
    }
    Ok(addresses)
}

fn entry(document: &Document, node: &NewNode, notes: &mut Vec<String>) -> Result<NodeEntry> {
    let NewNode { name, id, votes, addresses } = node;
    let id = if let Some(id) = id {
        *id
    } else {
        let id = lowest_free(&Config::read(document)?)?;
        notes.push(format!("node {name} gets nodeid {id}, the lowest free one"));
        id
    };
    let mut by_link = BTreeMap::new();
    for (link, address) in addresses {
        if by_link.insert(*link, address.clone()).is_some() {
            bail!("node {name} is given two addresses on link {link}");
        }
    }
    Ok(NodeEntry { name: name.clone(), id, votes: *votes, addresses: by_link })
}

fn lowest_free(config: &Config) -> Result<NodeId> {
    let mut ids = (1..=u32::from(u16::MAX)).filter_map(|id| NodeId::try_from(id).ok());
    ids.find(|id| config.node(*id).is_none()).context("no nodeid is free")
}

fn id_of(config: &Config, name: &NodeName) -> Result<NodeId> {
    let found = config.nodes.iter().find(|node| node.name == *name).map(|node| node.id);
    found.with_context(|| {
        let known: Vec<_> = config.nodes.iter().map(|node| node.name.as_str()).collect();
        format!("there is no node {name}; the nodes are {}", known.join(", "))
    })
}
