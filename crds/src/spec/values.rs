//! The values of the settings in a spec and on the hosts, in one form.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use ipnet::IpNet;
use pvecm_core::conf::{
    Compression, Config, Formation, LinkOptions, LoggingOptions, NodeEntry, TotemOptions, form,
};
use pvecm_core::ids::{ConfigVersion, HostName, LinkNumber, NodeId};
use pvecm_core::pve::datacenter::{Traffic, Transfer, TransferWish};
use pvecm_core::rollout::ManagedCluster;
use pvecm_core::situation::observed::{HostView, ObservedCluster};
use serde_json::{Value, json};

use super::describe;
use super::fields::{self, DEVICE, LINK, NETWORK};
use crate::cluster::{self, Node, PveClusterSpec, TransferType};

/// Settings by their paths, each with its value in YAML or `None` for "not set". A setting without an
/// entry is not stated, or is unknown.
pub(crate) type Values = BTreeMap<String, Option<String>>;

/// The value of a link or a network that exists.
const PRESENT: &str = "present";
/// The value of a cluster without a QDevice.
pub(crate) const NO_DEVICE: &str = r#"{"type":"None"}"#;
/// The MTU of an Ethernet interface whose stanza has none.
const DEFAULT_MTU: u32 = 1500;

/// The settings that a spec states.
pub(crate) fn stated(spec: &PveClusterSpec) -> Values {
    let mut values = Values::new();
    // A list of links is complete, so it also states which links are absent.
    if !spec.links.is_empty() {
        values.extend(LinkNumber::all().map(|link| (format!("spec.links[{link}]"), None)));
    }
    for address in spec.nodes.iter().flat_map(|node| &node.addresses) {
        values.insert(format!("spec.links[{}]", address.link), Some(PRESENT.to_owned()));
    }
    for (key, line) in [("migration", &spec.migration), ("replication", &spec.replication)] {
        if line.as_ref().is_some_and(|line| line.kind == TransferType::Default) {
            let none = cluster::Transfer::NO_NETWORK.to_owned();
            values.insert(format!("spec.{key}.network"), Some(none));
        }
    }
    add(&mut values, "spec", &json!(spec));
    values
}

/// Adds the settings in a part of a spec. A null stands for "not set".
fn add(values: &mut Values, field: &str, part: &Value) {
    let is_setting = fields::reset_of(field).is_some();
    let is_list_entry = [LINK, NETWORK].contains(&fields::shape(field).as_str());
    if is_setting && !is_list_entry {
        values.insert(field.to_owned(), (!part.is_null()).then(|| text(part)));
        return;
    }
    if is_list_entry {
        values.insert(field.to_owned(), Some(PRESENT.to_owned()));
    }
    for (name, inner) in part.as_object().into_iter().flatten() {
        add(values, &format!("{field}.{name}"), inner);
    }
    for item in part.as_array().into_iter().flatten() {
        if let Some(key) = list_key(item) {
            add(values, &format!("{field}[{key}]"), item);
        }
    }
}

/// The key of an entry in one of the spec's lists.
pub(crate) fn list_key(item: &Value) -> Option<String> {
    ["number", "link", "network", "name"].into_iter().find_map(|key| item.get(key)).map(text)
}

fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// The settings that the hosts have now. `networks` are those to look for on their interfaces.
pub(crate) fn present(
    spec: &PveClusterSpec,
    state: &ManagedCluster,
    networks: &BTreeSet<IpNet>,
) -> Values {
    let observed = &state.observed;
    let mut values = Values::new();
    let file = observed.file_in_force().and_then(|file| file.text.as_ref());
    if let Some(config) = file.and_then(|text| Config::parse(text).ok()) {
        values = of_config(spec, &config, observed);
        add_link_networks(&mut values, spec, &config, observed);
    } else if is_new_cluster(spec, observed)
        && let Some(config) = new_cluster_config()
    {
        values = of_config(spec, &config, observed);
        values.retain(|field, _| !matches!(fields::reset_of(field), Some(fields::Reset::Manual)));
    }
    let mut quorate = observed.current().filter(|(_, view)| view.quorate);
    if let Some(file) = quorate.find_map(|(_, view)| view.datacenter.as_ref()) {
        for traffic in Traffic::ALL {
            if let Ok(line) = file.line(traffic) {
                add_line(&mut values, traffic, line);
            }
        }
    }
    let members = members(spec, observed);
    for network in networks {
        add_network(&mut values, spec, &members, *network);
    }
    add_management(&mut values, &members);
    values
}

/// The settings as the last change has left them, for the files that may have been edited since.
pub(crate) fn left_by_last_change(spec: &PveClusterSpec, state: &ManagedCluster) -> Values {
    let observed = &state.observed;
    let left = observed.left.as_ref().filter(|_| state.known_digest.is_none());
    let config = left.and_then(|left| Config::parse(&left.text).ok());
    let mut values = config.map(|config| of_config(spec, &config, observed)).unwrap_or_default();
    for (traffic, line) in &observed.left_datacenter {
        add_line(&mut values, *traffic, *line);
    }
    values
}

fn is_new_cluster(spec: &PveClusterSpec, observed: &ObservedCluster) -> bool {
    let mut current = observed.current().peekable();
    current.peek().is_some()
        && current.all(|(_, view)| view.is_empty())
        && members(spec, observed).is_empty()
}

/// The file of a new cluster whose spec has no settings.
fn new_cluster_config() -> Option<Config> {
    let node = NodeEntry {
        name: "new".parse().ok()?,
        id: NodeId::try_from(1_u32).ok()?,
        votes: 1,
        addresses: BTreeMap::from([(LinkNumber::ZERO, "192.0.2.1".to_owned())]),
    };
    let formation = Formation {
        cluster_name: "new".parse().ok()?,
        version: ConfigVersion(1),
        nodes: vec![node],
        links: BTreeMap::from([(LinkNumber::ZERO, LinkOptions::default())]),
        totem: TotemOptions::default(),
        logging: LoggingOptions::default(),
    };
    Config::parse(&form(&formation).ok()?).ok()
}

/// Whether a link is to exist. A spec without a list of links keeps those of the file.
fn is_wanted(spec: &PveClusterSpec, config: &Config, link: LinkNumber) -> bool {
    let number = i32::from(link.get());
    if !spec.links.is_empty() {
        return spec.links.iter().any(|listed| listed.number == number);
    }
    let mut addresses = spec.nodes.iter().flat_map(|node| &node.addresses);
    config.has_link(link) || addresses.any(|address| address.link == number)
}

/// The settings in a corosync.conf. Nodes and links that are yet to be added have their defaults, and
/// those that leave have no settings.
pub(super) fn of_config(
    spec: &PveClusterSpec,
    config: &Config,
    observed: &ObservedCluster,
) -> Values {
    let mut values = Values::new();
    add(&mut values, "spec.totem", &totem(config));
    let logging = describe::logging(config.logging);
    let logging = json!({
        "debug": logging.debug, "toSyslog": logging.to_syslog, "syslogPriority": logging.syslog_priority,
    });
    add(&mut values, "spec.logging", &logging);
    let device = config.quorum.device.as_ref().map_or_else(
        || NO_DEVICE.to_owned(),
        |device| json!({"address": device.host, "algorithm": device.algorithm}).to_string(),
    );
    values.insert(DEVICE.to_owned(), Some(device));
    for link in LinkNumber::all() {
        let field = format!("spec.links[{link}]");
        if is_wanted(spec, config, link) {
            add(&mut values, &field, &link_options(config, link));
        }
        values.insert(field, config.has_link(link).then(|| PRESENT.to_owned()));
    }
    for Node { name, .. } in &spec.nodes {
        let listed = config.nodes.iter().find(|listed| listed.name.as_str() == name);
        let votes = listed.map_or(1, |listed| {
            listed.votes().saturating_sub(observed.lent.get(&listed.id).copied().unwrap_or(0))
        });
        values.insert(format!("spec.nodes[{name}].votes"), Some(votes.to_string()));
        for (link, address) in listed.into_iter().flat_map(|listed| &listed.addresses) {
            if is_wanted(spec, config, *link) {
                let field = format!("spec.nodes[{name}].addresses[{link}].address");
                values.insert(field, Some(address.clone()));
            }
        }
    }
    values
}

/// A key that a reload cannot remove counts with its default.
fn totem(config: &Config) -> Value {
    let file = config.totem;
    let crypto = config.crypto();
    json!({
        "tokenMillis": config.base_token_millis(),
        "tokenCoefficientMillis": file.token_coefficient_millis,
        "consensusMillis": file.consensus_millis,
        "mtuBytes": file.mtu_bytes,
        "compression": {
            "model": cluster::CompressionModel::from(file.compression.unwrap_or(Compression::None)),
            "thresholdBytes": file.compression_threshold_bytes,
            "level": file.compression_level,
        },
        "transport": cluster::Transport::from(config.transport()),
        "linkMode": cluster::LinkMode::from(config.link_mode()),
        "ipVersion": cluster::IpVersion::from(config.ip_version()),
        "crypto": cluster::Crypto { cipher: crypto.cipher.into(), hash: crypto.hash.into() },
    })
}

fn link_options(config: &Config, link: LinkNumber) -> Value {
    let options = config.link_options(link);
    json!({
        "priority": options.priority,
        "pingIntervalMillis": options.ping_interval_millis,
        "pingTimeoutMillis": options.ping_timeout_millis,
        "pingPrecision": options.ping_precision,
        "pongCount": options.pong_count,
        "port": config.port(link),
    })
}

fn add_line(values: &mut Values, traffic: Traffic, line: Option<Transfer>) {
    let line = describe::transfer(line.map_or(TransferWish::NoLine, TransferWish::Line));
    let network = line.network.as_deref().unwrap_or(cluster::Transfer::NO_NETWORK);
    let section = json!({"type": line.kind, "network": network});
    add(values, &format!("spec.{}", traffic.key()), &section);
}

/// corosync.conf has only addresses. The hosts know their networks.
fn add_link_networks(
    values: &mut Values,
    spec: &PveClusterSpec,
    config: &Config,
    observed: &ObservedCluster,
) {
    for link in config.links().into_iter().filter(|link| is_wanted(spec, config, *link)) {
        let addresses = config.nodes.iter().filter_map(|node| node.addresses.get(&link));
        let addresses: BTreeSet<IpAddr> = addresses.filter_map(|it| it.parse().ok()).collect();
        let mut on_hosts = observed.hosts.values().flat_map(|view| &view.addresses);
        if let Some(address) = on_hosts.find(|net| addresses.contains(&net.addr())) {
            values.insert(format!("spec.links[{link}].network"), Some(address.trunc().to_string()));
        }
    }
}

/// A node of the spec whose host is in the cluster.
struct Member<'a> {
    node: &'a Node,
    view: &'a HostView,
}

fn members<'a>(spec: &'a PveClusterSpec, observed: &'a ObservedCluster) -> Vec<Member<'a>> {
    let mut members = Vec::new();
    for node in &spec.nodes {
        let name = node.host().parse::<HostName>().ok();
        let found = name.and_then(|name| observed.hosts.get(&name));
        if let Some(view) = found.filter(|view| !view.is_empty()) {
            members.push(Member { node, view });
        }
    }
    members
}

fn add_network(values: &mut Values, spec: &PveClusterSpec, members: &[Member<'_>], network: IpNet) {
    let Some(Member { view, .. }) = members.first() else { return };
    let field = format!("spec.networks[{network}]");
    let is_inside = |address: &IpNet| network.contains(&address.addr());
    let is_on_all = members.iter().all(|member| member.view.addresses.iter().any(is_inside));
    let in_use = view.cards.iter().find(|(_, addresses)| addresses.iter().any(is_inside));
    let listed = spec.networks.iter().find(|listed| listed.network.parse() == Ok(network));
    let interface = in_use.map(|(name, _)| name).or(listed.map(|listed| &listed.interface));
    if let Some((interface, settings)) = interface.zip(view.settings.as_ref()) {
        let mtu = settings.mtus.get(interface).copied().unwrap_or(DEFAULT_MTU);
        values.insert(format!("{field}.mtuBytes"), Some(mtu.to_string()));
    }
    values.insert(field, is_on_all.then(|| PRESENT.to_owned()));
}

/// The network and the gateway are those of the first member.
fn add_management(values: &mut Values, members: &[Member<'_>]) {
    for Member { node, view } in members.iter().rev() {
        let Some(address) = view.name_address() else { continue };
        let field = format!("spec.nodes[{}].managementAddress", node.name);
        values.insert(field, Some(address.addr().to_string()));
        values.insert("spec.management.network".to_owned(), Some(address.trunc().to_string()));
        let settings = view.settings.as_ref();
        let mut gateways = settings.into_iter().flat_map(|settings| &settings.gateways);
        if let Some(gateway) = gateways.find(|gateway| address.contains(*gateway)) {
            values.insert("spec.management.gateway".to_owned(), Some(gateway.to_string()));
        }
    }
}
