//! `kubectl pvecm link add|move|remove|prefer`.

use std::net::IpAddr;

use anyhow::{Context as _, ensure};
use ipnet::IpNet;
use pvecm_crds::PveClusterSpec;

use super::interfaces::{Hosts, InterfaceFlags};
use crate::connection::Connection;
use crate::dialogue::editor::Editor;
use crate::dialogue::flags::EditFlags;
use crate::exit::{Verdict, refuse};
use crate::output;

/// corosync has links 0 to 7.
const LAST: i32 = 7;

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
    Number(i32),
    Network(IpNet),
}

fn link(text: &str) -> Result<Link, &'static str> {
    let number = text.parse().ok().filter(|number| (0..=LAST).contains(number)).map(Link::Number);
    number
        .or_else(|| network(text).ok().map(Link::Network))
        .ok_or("expected a number from 0 to 7, or a network")
}

impl LinkArg {
    fn number(&self, spec: &PveClusterSpec) -> anyhow::Result<i32> {
        let numbers = spec.link_numbers();
        let (found, given) = match self.given {
            Link::Number(number) => (numbers.get(&number).copied(), number.to_string()),
            Link::Network(network) => (link_in(spec, network), format!("in {network}")),
        };
        let all: Vec<_> = numbers.iter().map(i32::to_string).collect();
        found.with_context(|| {
            format!("the cluster has no link {given}; its links are {}", all.join(", "))
        })
    }
}

/// The link that has this network, or whose stated addresses are in it.
fn link_in(spec: &PveClusterSpec, network: IpNet) -> Option<i32> {
    let listed = spec.links.iter().find(|link| link.network == Some(network.to_string()));
    let mut stated = spec.nodes.iter().take(1).flat_map(|node| &node.addresses);
    let inside = stated.find(|it| it.address.parse().is_ok_and(|ip: IpAddr| network.contains(&ip)));
    listed.map(|link| link.number).or(inside.map(|address| address.link))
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

    pub fn add_link(&self, spec: &mut PveClusterSpec, hosts: &Hosts) -> anyhow::Result<()> {
        let cidr = self.cidr;
        let numbers = spec.link_numbers();
        let before = spec.networks.clone();
        self.interface.edit(spec, &cidr.to_string(), hosts)?;
        // A second run follows the change of the first.
        if let Some(number) = link_in(spec, cidr) {
            if spec.networks != before {
                refuse!("link {number} uses {cidr} already; choose another network");
            }
            output::note(format!("link {number} uses {cidr} already, so no link is added"));
            return Ok(());
        }
        let free = (0..=LAST).find(|number| !numbers.contains(number));
        let why = "all eight links are in use; see `kubectl pvecm link remove --help`";
        spec.set_link_network(free.context(why)?, cidr);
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
        Editor::edit(connection, flags, |spec, now| self.edit(spec, &now.hosts)).await
    }

    pub(super) fn edit(&self, spec: &mut PveClusterSpec, hosts: &Hosts) -> anyhow::Result<()> {
        match self {
            Self::Add { network, .. } => network.add_link(spec, hosts)?,
            Self::Move { link, network: NetworkArg { cidr, interface }, .. } => {
                interface.edit(spec, &cidr.to_string(), hosts)?;
                spec.set_link_network(link.number(spec)?, *cidr);
            }
            Self::Remove { link, .. } => {
                let number = link.number(spec)?;
                ensure!(
                    spec.link_numbers().len() > 1,
                    "link {number} is the only link; see `kubectl pvecm link move --help`"
                );
                spec.remove_link(number);
            }
            Self::Prefer { link, .. } => prefer(spec, link.number(spec)?),
        }
        Ok(())
    }
}

/// Raises the link's priority above all others, and keeps their order.
fn prefer(spec: &mut PveClusterSpec, number: i32) {
    const HIGHEST: i32 = 255;
    spec.list_links();
    let priority = |stated: Option<i32>| stated.unwrap_or(1).max(1);
    let others = spec.links.iter().filter(|link| link.number != number);
    let highest = others.map(|link| priority(link.priority)).max().unwrap_or(0);
    // An unset priority is not managed, and corosync.conf may have any. So every link gets one.
    for link in &mut spec.links {
        let own = priority(link.priority);
        link.priority = Some(if link.number != number {
            own.min(HIGHEST - 1)
        } else if own > highest {
            own
        } else {
            (highest + 10).min(HIGHEST)
        });
    }
}
