//! Reads the hosts of an acceptance run, and refuses those that may be in use. It writes nothing.

mod storages;

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::net::Ipv4Addr;
use std::path::Path;

use anyhow::{Context as _, Result, bail, ensure};
use ipnet::Ipv4Net;
use serde_json::Value;

use self::storages::Storage;
use crate::hosts::{Shell as _, SshHost};

const SCRIPT: &str = include_str!("survey.sh");

/// What one host has answered.
#[derive(Debug)]
pub struct Facts {
    pub host: SshHost,
    pub name: String,
    pub boot_id: String,
    /// This machine's address, as the host sees it.
    pub caller: String,
    /// The address of a node's name, or that at which the witness was reached.
    pub address: Ipv4Addr,
    pub networks: Vec<Ipv4Net>,
    pub versions: Vec<String>,
    /// A container template, as a volume.
    pub template: Option<String>,
    bridges: Vec<String>,
    storages: Vec<Storage>,
}

/// The hosts, and what the nodes have in common.
#[derive(Debug)]
pub struct Survey {
    pub nodes: Vec<Facts>,
    pub witness: Option<Facts>,
    pub management: Ipv4Net,
    pub second_network: Option<Ipv4Net>,
    pub bridge: String,
    pub storage: String,
}

impl Survey {
    /// Names every host that is refused, so that one attempt shows all obstacles.
    pub fn take(nodes: &[String], witness: Option<&str>, config: Option<&Path>) -> Result<Self> {
        let nodes = nodes.iter().zip(1..).map(|(node, number)| (format!("n{number}"), &**node));
        let mut found = Vec::new();
        let mut refusals = Vec::new();
        for (role, destination) in nodes.chain(witness.map(|it| ("w1".to_owned(), it))) {
            let config = config.map(Path::to_owned);
            match Facts::read(SshHost { role, destination: destination.to_owned(), config }) {
                Ok(facts) => found.push(facts),
                Err(error) => refusals.push(format!("\n  {destination}: {error:#}")),
            }
        }
        ensure!(refusals.is_empty(), "give only freshly installed hosts:{}", refusals.concat());
        for (index, facts) in found.iter().enumerate() {
            found[..index].iter().try_for_each(|earlier| facts.differs_from(earlier))?;
        }
        let witness = witness.and_then(|_| found.pop());
        Self::of(found, witness)
    }

    fn of(nodes: Vec<Facts>, witness: Option<Facts>) -> Result<Self> {
        let networks = common(&nodes, |node| node.networks.iter().map(Ipv4Net::trunc).collect());
        let has_all_names = |it: &&Ipv4Net| nodes.iter().all(|node| it.contains(&node.address));
        let management = *networks.iter().find(has_all_names).context(
            "the nodes' names do not resolve to addresses in one network; correct /etc/hosts",
        )?;
        let second_network = networks.into_iter().find(|network| *network != management);
        let bridge = common(&nodes, |node| node.bridges.clone()).into_iter().next();
        let bridge = bridge.context("the nodes have no bridge with the same name; create one")?;
        let storage = common(&nodes, |node| storages::for_guests(&node.storages)).pop().context(
            "the nodes have no storage for guests with the same name; install all in the same way",
        )?;
        Ok(Self { nodes, witness, management, second_network, bridge, storage })
    }

    pub fn hosts(&self) -> impl Iterator<Item = &Facts> {
        self.nodes.iter().chain(&self.witness)
    }

    /// Lists the hosts and what was found on them.
    pub fn describe(&self) -> String {
        let mut text = String::new();
        for Facts { host, name, address, versions, .. } in self.hosts() {
            let SshHost { role, destination, .. } = host;
            let versions = versions.join("; ");
            let _ = writeln!(text, "- {role} is {name} at {address} ({destination}): {versions}");
        }
        let Self { management, bridge, storage, .. } = self;
        let second = self.second_network.map_or("none".to_owned(), |it| it.to_string());
        let _ = writeln!(text, "- Management network: {management}. Second network: {second}");
        let _ = writeln!(text, "- The guests use the bridge {bridge} and the storage {storage}");
        text
    }
}

/// The values that all nodes have, in the first node's order.
fn common<Item: PartialEq>(nodes: &[Facts], values: impl Fn(&Facts) -> Vec<Item>) -> Vec<Item> {
    let mut shared = values(&nodes[0]);
    shared.retain(|value| nodes.iter().all(|node| values(node).contains(value)));
    shared
}

impl Facts {
    fn read(host: SshHost) -> Result<Self> {
        let is_node = host.role != "w1";
        let kind = if is_node { "node" } else { "witness" };
        let output = host.exec(&["sh", "-c", SCRIPT, "survey", kind])?;
        ensure!(
            output.success(),
            "{}. Make `ssh {} true` work without a question",
            output.stderr.trim().trim_end_matches('.'),
            host.destination
        );
        let all = |key: &str| -> Vec<String> {
            let values = output.stdout.lines().filter_map(|line| line.split_once(' '));
            values.filter(|(it, _)| *it == key).map(|(_, value)| value.to_owned()).collect()
        };
        let one = |key: &str| all(key).pop().with_context(|| format!("its `{key}` is unknown"));

        let storages = storages::parse(&all("storage"));
        let mut refusals = all("refuse");
        for storage in storages.iter().filter(|storage| storage.may_be_shared()) {
            refusals.push(format!("its storage {} may hold the disks of others", storage.name));
        }
        ensure!(refusals.is_empty(), "{}", refusals.join("; "));

        let address = one(if is_node { "resolved" } else { "reached" })?;
        let interfaces: Vec<Value> = serde_json::from_str(&one("interfaces")?)?;
        let facts = Self {
            name: one("name")?,
            boot_id: one("boot")?,
            caller: one("caller")?,
            address: address.parse().with_context(|| format!("`{address}` is no IPv4 address"))?,
            networks: interfaces.iter().flat_map(networks_of).collect(),
            versions: all("version"),
            template: all("template").pop(),
            bridges: interfaces.iter().filter_map(bridge_name).collect(),
            storages,
            host,
        };
        facts.has_plain_names()?;
        Ok(facts)
    }

    /// The names become part of shell commands.
    fn has_plain_names(&self) -> Result<()> {
        let storages = self.storages.iter().map(|storage| &storage.name);
        let names = [&self.name, &self.caller].into_iter().chain(&self.template);
        for name in names.chain(&self.bridges).chain(storages) {
            let is_plain = |it: char| it.is_ascii_alphanumeric() || "._-:/+".contains(it);
            ensure!(name.chars().all(is_plain), "the name `{name}` has unusual characters");
        }
        Ok(())
    }

    fn differs_from(&self, other: &Self) -> Result<()> {
        let both = format!("{} and {}", other.host.destination, self.host.destination);
        if self.boot_id == other.boot_id {
            bail!("{both} are the same machine; name each host once");
        }
        let are_distinct = self.name != other.name && self.address != other.address;
        ensure!(are_distinct, "{both} have the same name or address; give each its own");
        Ok(())
    }

    /// Its address in a network.
    pub fn address_in(&self, network: Ipv4Net) -> Option<Ipv4Addr> {
        self.networks.iter().find(|own| own.trunc() == network).map(Ipv4Net::addr)
    }
}

fn networks_of(interface: &Value) -> BTreeSet<Ipv4Net> {
    let addresses = interface["addr_info"].as_array().into_iter().flatten();
    let global = addresses.filter(|address| address["scope"] == "global");
    let parse = |it: &Value| format!("{}/{}", it["local"].as_str()?, it["prefixlen"]).parse().ok();
    global.filter_map(parse).collect()
}

fn bridge_name(interface: &Value) -> Option<String> {
    let is_bridge = interface["linkinfo"]["info_kind"] == "bridge";
    interface["ifname"].as_str().filter(|_| is_bridge).map(str::to_owned)
}
