//! `kubectl pvecm link add|move|remove|prefer`.

use std::collections::BTreeSet;
use std::net::IpAddr;

use anyhow::{Context as _, ensure};
use ipnet::IpNet;
use serde_json::{Value, json};

use super::interfaces::InterfaceFlags;
use crate::connection::Connection;
use crate::dialogue::editor::Editor;
use crate::dialogue::flags::EditFlags;
use crate::exit::Verdict;
use crate::output;

/// corosync has links 0 to 7.
const LAST: u8 = 7;

/// The `link` commands.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Add a link. Every node needs one address in its network, or gets it with --interface.
    Add {
        #[command(flatten)]
        network: NetworkArg,
        #[command(flatten)]
        flags: EditFlags,
    },
    /// Move a link to another network while the cluster runs.
    Move {
        #[command(flatten)]
        link: LinkArg,
        #[command(flatten)]
        network: NetworkArg,
        #[command(flatten)]
        flags: EditFlags,
    },
    /// Remove a link.
    Remove {
        #[command(flatten)]
        link: LinkArg,
        #[command(flatten)]
        flags: EditFlags,
    },
    /// Let a link carry corosync's traffic whenever it is connected.
    Prefer {
        #[command(flatten)]
        link: LinkArg,
        #[command(flatten)]
        flags: EditFlags,
    },
}

/// The argument that names a link.
#[derive(Debug, clap::Args)]
pub struct LinkArg {
    /// The link's number, as `status` shows it, or its network.
    #[arg(id = "number", value_name = "LINK", value_parser = link)]
    given: Link,
}

#[derive(Debug, Clone, Copy)]
enum Link {
    Number(u8),
    Network(IpNet),
}

fn link(text: &str) -> Result<Link, &'static str> {
    let number = text.parse().ok().filter(|number| *number <= LAST).map(Link::Number);
    number
        .or_else(|| network(text).ok().map(Link::Network))
        .ok_or("expected a number from 0 to 7, or a network")
}

impl LinkArg {
    fn number(&self, spec: &Value) -> anyhow::Result<u8> {
        let numbers = numbers(spec);
        let (found, given) = match self.given {
            Link::Number(number) => (numbers.get(&number).copied(), number.to_string()),
            Link::Network(network) => (link_in(spec, network), format!("in {network}")),
        };
        let all: Vec<_> = numbers.iter().map(u8::to_string).collect();
        found.with_context(|| {
            format!("the cluster has no link {given}; its links are {}", all.join(", "))
        })
    }
}

/// The link that has this network, or whose stated addresses are in it.
fn link_in(spec: &Value, network: IpNet) -> Option<u8> {
    let listed = list(spec).into_iter().find(|link| link["network"] == network.to_string());
    let mut stated = spec["nodes"][0]["addresses"].as_array().into_iter().flatten();
    let is_inside = |it: &&Value| {
        it["address"]
            .as_str()
            .and_then(|text| text.parse().ok())
            .is_some_and(|ip: IpAddr| network.contains(&ip))
    };
    let number = listed.and_then(|link| link["number"].as_u64());
    number.or_else(|| stated.find(is_inside)?["link"].as_u64())?.try_into().ok()
}

/// The argument that names a network.
#[derive(Debug, clap::Args)]
pub struct NetworkArg {
    /// The network, such as 10.52.0.0/24.
    #[arg(id = "network", value_name = "CIDR", value_parser = network)]
    cidr: IpNet,
    #[command(flatten)]
    interface: InterfaceFlags,
}

impl NetworkArg {
    pub const fn new(cidr: IpNet, interface: Option<String>) -> Self {
        Self { cidr, interface: InterfaceFlags { interface, mtu: None } }
    }

    pub fn add_link(&self, spec: &mut Value) -> anyhow::Result<()> {
        let (cidr, numbers) = (self.cidr, numbers(spec));
        self.interface.edit(spec, &cidr.to_string());
        // A second run follows the change of the first.
        if let Some(number) = link_in(spec, cidr) {
            output::note(format!("link {number} uses {cidr} already, so no link is added"));
            return Ok(());
        }
        let free = (0..=LAST).find(|number| !numbers.contains(number));
        let why = "all eight links are in use; see `kubectl pvecm link remove --help`";
        set_network(spec, free.context(why)?, cidr);
        Ok(())
    }
}

/// Parses a network. An address with its prefix length stands for its network.
pub fn network(text: &str) -> Result<IpNet, &'static str> {
    text.parse()
        .map(|net: IpNet| net.trunc())
        .map_err(|_| "expected a network such as 10.52.0.0/24")
}

impl Command {
    pub async fn run(self, connection: &Connection) -> anyhow::Result<Verdict> {
        let (Self::Add { flags, .. }
        | Self::Move { flags, .. }
        | Self::Remove { flags, .. }
        | Self::Prefer { flags, .. }) = &self;
        Editor::edit(connection, flags, |spec, _| self.edit(spec)).await
    }

    pub(super) fn edit(&self, spec: &mut Value) -> anyhow::Result<()> {
        match self {
            Self::Add { network, .. } => network.add_link(spec)?,
            Self::Move { link, network: NetworkArg { cidr, interface }, .. } => {
                interface.edit(spec, &cidr.to_string());
                set_network(spec, link.number(spec)?, *cidr);
            }
            Self::Remove { link, .. } => {
                let number = link.number(spec)?;
                ensure!(
                    numbers(spec).len() > 1,
                    "link {number} is the only link; see `kubectl pvecm link move --help`"
                );
                remove(spec, number);
            }
            Self::Prefer { link, .. } => prefer(spec, link.number(spec)?),
        }
        Ok(())
    }
}

/// The numbers of the links that the spec lists or that its nodes have addresses on.
pub(super) fn numbers(spec: &Value) -> BTreeSet<u8> {
    let items = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let listed = items(&spec["links"]).into_iter().map(|link| link["number"].as_u64());
    let addresses = items(&spec["nodes"]).into_iter().flat_map(|node| items(&node["addresses"]));
    listed
        .chain(addresses.map(|it| it["link"].as_u64()))
        .filter_map(|number| number?.try_into().ok())
        .collect()
}

/// All links. An unset list stands for those of the nodes' addresses, and a set one must be complete.
fn list(spec: &Value) -> Vec<Value> {
    let listed = |number: u8| {
        spec["links"].as_array()?.iter().find(|link| link["number"] == number).cloned()
    };
    numbers(spec)
        .into_iter()
        .map(|number| listed(number).unwrap_or_else(|| json!({"number": number})))
        .collect()
}

/// Edits a link, which is added if it is missing.
pub(super) fn edit_link(spec: &mut Value, number: u8, edit: impl FnOnce(&mut Value)) {
    let mut links = list(spec);
    let at = links.partition_point(|link| link["number"].as_u64() < Some(number.into()));
    if links.get(at).is_none_or(|link| link["number"] != number) {
        links.insert(at, json!({"number": number}));
    }
    edit(&mut links[at]);
    spec["links"] = links.into();
}

fn drop_addresses(spec: &mut Value, link: u8) {
    for node in spec["nodes"].as_array_mut().into_iter().flatten() {
        if let Some(addresses) = node.get_mut("addresses").and_then(Value::as_array_mut) {
            addresses.retain(|it| it["link"] != link);
        }
    }
}

/// Makes every node use its address in this network.
pub fn set_network(spec: &mut Value, link: u8, network: IpNet) {
    edit_link(spec, link, |it| it["network"] = network.to_string().into());
    drop_addresses(spec, link);
}

pub(super) fn remove(spec: &mut Value, link: u8) {
    spec["links"] = list(spec).into_iter().filter(|it| it["number"] != link).collect();
    drop_addresses(spec, link);
}

/// Raises the link's priority above all others, and keeps their order.
fn prefer(spec: &mut Value, number: u8) {
    const HIGHEST: u64 = 255;
    let priority = |link: &Value| link["priority"].as_u64().unwrap_or(1).max(1);
    let mut links = list(spec);
    let highest = links.iter().filter(|it| it["number"] != number).map(priority).max().unwrap_or(0);
    // An unset priority is not managed, and corosync.conf may have any. So every link gets one.
    for link in &mut links {
        link["priority"] = if link["number"] == number {
            if priority(link) > highest { priority(link) } else { (highest + 10).min(HIGHEST) }
        } else {
            priority(link).min(HIGHEST - 1)
        }
        .into();
    }
    spec["links"] = links.into();
}
