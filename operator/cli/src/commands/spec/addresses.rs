//! `kubectl pvecm network move` and `node address`.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use anyhow::Context as _;
use ipnet::IpNet;
use pvecm_core::conf::Config;
use pvecm_core::pve::datacenter::{Traffic, Transfer, TransferWish};
use pvecm_core::situation::observed::ObservedCluster;
use pvecm_crds::PveClusterSpec;
use pvecm_crds::cluster::{Management, Node};
use pvecm_crds::spec::{name_address, transfer};

use super::links;
use crate::connection::Connection;
use crate::dialogue::editor::Editor;
use crate::dialogue::flags::{ApplyFlags, EditFlags};
use crate::dialogue::user;
use crate::exit::Verdict;
use crate::output;
use crate::provision::firewall::{self, Rule};

/// The `network` commands.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Move every node's management address to another network, while both are reachable.
    ///
    /// Each node keeps its interface and the host part of its address. Links and the migration network
    /// on the old addresses follow. The old addresses are removed after a second approval.
    Move {
        /// The network, such as 10.60.0.0/24.
        #[arg(value_name = "CIDR", value_parser = links::network)]
        network: IpNet,
        /// The default gateway in that network.
        #[arg(long, value_name = "IP")]
        gateway: Option<IpAddr>,
        #[command(flatten)]
        uses: UseFlags,
        #[command(flatten)]
        flags: EditFlags,
    },
}

/// The flag of the commands that take an address or a name away.
#[derive(Debug, clap::Args)]
pub struct UseFlags {
    /// Go on although this place has the former address or name, such as /etc/motd or /etc/motd:3.
    #[arg(long, value_name = "PLACE")]
    accept_use: Vec<String>,
}

impl UseFlags {
    /// Replaces the list, so that what was accepted for an earlier change does not count for this one.
    pub(super) fn write(&self, spec: &mut PveClusterSpec) {
        let places: BTreeSet<_> = self.accept_use.iter().cloned().collect();
        spec.accepted_uses = places.into_iter().collect();
    }
}

impl Command {
    pub async fn run(self, connection: &Connection) -> anyhow::Result<Verdict> {
        let Self::Move { network, gateway, uses, flags } = self;
        let editor = Editor::open(connection, flags.cluster_name.as_deref()).await?;
        let before = editor.snapshot().await?;
        let rules = admit_network(&before.observed(), network, &flags.apply)?;
        let result = Box::pin(editor.propose(&flags.apply, |spec, snapshot| {
            uses.write(spec);
            move_network(spec, &snapshot.observed(), network, gateway)
        }))
        .await;
        if !rules.is_empty() {
            // A move that was refused or declined changes nothing.
            let management = editor.snapshot().await?.cluster.spec.management;
            if management.and_then(|it| it.network) != Some(network.to_string()) {
                firewall::remove(&rules)?;
            }
        }
        result
    }
}

/// On a node, repeats the server's firewall rules for the new network. Without them, the search for the
/// former addresses stops the move. Returns the rules that it has added.
fn admit_network(
    observed: &ObservedCluster,
    network: IpNet,
    flags: &ApplyFlags,
) -> anyhow::Result<Vec<Rule>> {
    let addresses: Vec<_> =
        observed.hosts.values().filter_map(name_address).map(|net| net.addr()).collect();
    let rules = firewall::rules_for_move(&addresses, network);
    for rule in &rules {
        output::note(format!("firewall: {}", rule.step()));
    }
    if rules.is_empty() || flags.dry_run {
        return Ok(Vec::new());
    }
    user::require_consent(flags.is_agreed(), "Do this first? No address is changed yet.")?;
    firewall::add(&rules).map(|()| rules)
}

fn config(observed: &ObservedCluster) -> anyhow::Result<Config> {
    let text = observed.file_in_force().and_then(|file| file.text.as_ref());
    Ok(Config::parse(
        text.context("no node with quorum has reported corosync.conf; run `kubectl pvecm status`")?,
    )?)
}

pub(super) fn move_network(
    spec: &mut PveClusterSpec,
    observed: &ObservedCluster,
    network: IpNet,
    gateway: Option<IpAddr>,
) -> anyhow::Result<()> {
    let management = Management {
        network: Some(network.to_string()),
        gateway: gateway.map(|gateway| gateway.to_string()),
    };
    spec.management = Some(management);
    for node in &mut spec.nodes {
        node.management_address
            .take_if(|it| !it.parse().is_ok_and(|ip: IpAddr| network.contains(&ip)));
    }
    let views = observed
        .hosts
        .values()
        .filter_map(|view| Some((view.hostname.as_str(), name_address(view)?.addr())));
    let now: BTreeMap<_, _> = views.collect();
    for node in config(observed)?.nodes {
        let name = node.name.as_str();
        let own = now.get(node.name.as_str()).map(IpAddr::to_string);
        for (link, address) in &node.addresses {
            if Some(address) == own.as_ref() || address.split('.').next() == Some(name) {
                spec.set_link_network(link.get().into(), network);
            }
        }
    }
    let file =
        observed.hosts.values().find_map(|view| view.datacenter.as_ref().filter(|_| view.quorate));
    let lines =
        [(Traffic::Migration, &mut spec.migration), (Traffic::Replication, &mut spec.replication)];
    for (traffic, stated) in lines {
        let Some(line) = file.and_then(|file| file.line(traffic).ok()?) else { continue };
        if line
            .network
            .is_some_and(|old| now.values().any(|ip| old.contains(ip)) && !old.contains(&network))
        {
            *stated =
                Some(transfer(TransferWish::Line(Transfer { network: Some(network), ..line })));
        }
    }
    Ok(())
}

/// Sets a node's management address. Its links on the old one follow.
pub(super) fn move_node(
    node: &mut Node,
    observed: &ObservedCluster,
    address: IpAddr,
) -> anyhow::Result<()> {
    let name = node.name.as_str();
    let view = observed.hosts.values().find(|view| view.hostname == name);
    let unknown = || format!("{name} has not reported its address; run `kubectl pvecm status`");
    let old = view.and_then(name_address).with_context(unknown)?.addr();
    node.management_address = Some(address.to_string());
    for stated in &mut node.addresses {
        if stated.address.parse() == Ok(old) || stated.address.split('.').next() == Some(name) {
            stated.address = address.to_string();
        }
    }
    Ok(())
}
