//! A summary of a file of any dialect: nodes, links, timers and votes, with defaults filled in.
//!
//! This module selects and computes the values. The caller formats them.

use std::collections::BTreeMap;

use serde::Serialize;

use super::defaults::{FIRST_PORT, PONG_COUNT, default_port, pings_millis};
use super::dialect::Dialect;
use super::document::Document;
use super::effective::{Encryption, Timers, Valued, Votes, u32_of};
use super::keys::{Key, Kind, Standing, find, sections};
use super::settings::{Keys, NodeSettings, Settings, read_number};
use crate::ids::LinkNumber;

/// The cluster settings that a corosync.conf results in.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Overview {
    /// The dialect in which the file is read. This is corosync 2 only if corosync 3 rejects it.
    pub dialect: Dialect,
    /// `totem.cluster_name`.
    pub cluster_name: Option<String>,
    /// `totem.config_version` as corosync reads it, or 0 if it is missing.
    pub config_version: Valued<u64>,
    /// The settings that apply to all links.
    pub totem: TotemView,
    /// The links that have node addresses or an interface section, ordered by number.
    pub links: Vec<LinkView>,
    /// The nodes, in file order.
    pub nodes: Vec<NodeView>,
    /// The votes and quorum options.
    pub quorum: QuorumView,
    /// The `logging` section. Per-subsystem overrides are in `rest`.
    pub logging: Vec<Row>,
    /// All other keys in the file, including unknown ones.
    pub rest: Vec<Row>,
    /// Numeric keys with an unparsable value. The other fields show their defaults.
    pub unreadable: Vec<Row>,
}

/// A key with its value.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Row {
    /// The key's dotted path.
    pub key: String,
    pub value: String,
    /// The line, counted from 1. `None` if the key is unset and the value is its default.
    pub line: Option<usize>,
    /// Whether corosync or a related daemon uses the key.
    pub is_known: bool,
}

/// The settings that apply to all links.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TotemView {
    /// `transport`.
    pub transport: Valued<String>,
    /// `ip_version`: which addresses host names are resolved to.
    pub ip_version: Valued<String>,
    /// `link_mode` of knet.
    pub link_mode: Option<Valued<String>>,
    /// The effective cipher and hash.
    pub crypto: Encryption,
    /// The failure detection timeouts.
    #[serde(flatten)]
    pub timers: Timers,
}

/// One link; corosync 2 calls it a ring.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct LinkView {
    pub number: u32,
    /// How many nodes have an address on it.
    pub nodes: usize,
    /// Whether the file has an interface section for it.
    pub has_interface: bool,
    /// The UDP port. Defaults to 5405, plus the link number with knet.
    pub port: Valued<u64>,
    /// The knet settings, or `None` with another transport.
    pub knet: Option<KnetView>,
}

/// The knet settings of one link.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KnetView {
    /// `knet_link_priority`: the higher is preferred (pve.md 0.4).
    pub priority: Valued<u64>,
    /// `knet_ping_interval` in milliseconds, by default derived from the token timeout.
    pub ping_interval_millis: Valued<u64>,
    /// `knet_ping_timeout` in milliseconds, by default derived from the token timeout.
    pub ping_timeout_millis: Valued<u64>,
    /// `knet_pong_count`.
    pub pong_count: Valued<u64>,
}

/// One node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct NodeView {
    /// `name`.
    pub name: Option<String>,
    /// `nodeid`.
    pub id: Option<u32>,
    /// `quorum_votes`.
    pub votes: Valued<u64>,
    /// Its addresses by link.
    pub addresses: BTreeMap<u32, String>,
}

/// Votes, and how they are counted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct QuorumView {
    /// `provider`. Without one there is no quorum service.
    pub provider: Option<String>,
    #[serde(flatten)]
    pub votes: Votes,
    /// `two_node`.
    pub two_node: bool,
    /// `wait_for_all`, which defaults to the value of `two_node`.
    pub wait_for_all: Valued<bool>,
    /// `last_man_standing`.
    pub last_man_standing: bool,
    /// `auto_tie_breaker`.
    pub auto_tie_breaker: bool,
    /// The keys of the `device` section, including defaults. Empty without a QDevice.
    pub device: Vec<Row>,
}

impl Overview {
    /// Summarises a document, skipping lines with syntax errors ([`Document::problems`]).
    pub fn of(document: &Document) -> Self {
        let settings = Settings::at_runtime(document);
        let timers = Timers::of(&settings);
        Self {
            dialect: settings.dialect,
            cluster_name: settings.totem("cluster_name").map(ToOwned::to_owned),
            config_version: Valued::new(settings.number("totem", "config_version"), 0),
            totem: totem(&settings, timers),
            links: links(&settings, &timers),
            nodes: settings.nodes.iter().map(node).collect(),
            quorum: quorum(&settings),
            logging: rows(&settings, "logging"),
            rest: rest(&settings),
            unreadable: unreadable(&settings),
        }
    }
}

fn totem(settings: &Settings, timers: Timers) -> TotemView {
    let or_default = |key: &str, default: &str| {
        Valued::new(settings.totem(key).map(ToOwned::to_owned), default.to_owned())
    };
    let (transport, ip_version) = match settings.dialect {
        Dialect::Corosync2 => ("udp", "ipv4"),
        Dialect::Udp => ("knet", "ipv4"),
        Dialect::Knet | Dialect::Udpu => ("knet", "ipv6-4"),
    };
    TotemView {
        transport: or_default("transport", transport),
        ip_version: or_default("ip_version", ip_version),
        link_mode: (settings.dialect == Dialect::Knet).then(|| or_default("link_mode", "passive")),
        crypto: Encryption::of(settings),
        timers,
    }
}

fn links(settings: &Settings, timers: &Timers) -> Vec<LinkView> {
    let mut numbers = settings.links();
    numbers.extend(settings.interfaces.keys());
    let link = |number: u32| {
        let keys = settings.interfaces.get(&number);
        let is_on = |node: &&NodeSettings| node.addresses().contains_key(&number);
        let value = |key: &str| read_number("totem.interface", key, &keys?.get(key)?.value);
        let is_knet = settings.dialect == Dialect::Knet;
        let port = match LinkNumber::try_from(number) {
            Ok(link) if is_knet => default_port(link),
            Ok(_) | Err(_) => FIRST_PORT,
        };
        LinkView {
            number,
            nodes: settings.nodes.iter().filter(is_on).count(),
            has_interface: keys.is_some(),
            port: Valued::new(value("mcastport"), u64::from(port)),
            knet: is_knet.then(|| knet(&value, timers.token_effective_millis)),
        }
    };
    numbers.into_iter().map(link).collect()
}

/// Each ping timer that is unset or 0 is derived from the token timeout (pve.md 2.5).
fn knet(value: &impl Fn(&str) -> Option<u64>, token_millis: u64) -> KnetView {
    let not_zero = |key: &str| value(key).filter(|number| *number > 0);
    let pong_count = Valued::new(not_zero("knet_pong_count"), u64::from(PONG_COUNT));
    let (interval, timeout) = pings_millis(u32_of(token_millis), u32_of(pong_count.value));
    let time = |key: &str, default: u32| Valued::new(not_zero(key), u64::from(default));
    KnetView {
        priority: Valued::new(value("knet_link_priority"), 1),
        ping_interval_millis: time("knet_ping_interval", interval),
        ping_timeout_millis: time("knet_ping_timeout", timeout),
        pong_count,
    }
}

fn node(settings: &NodeSettings) -> NodeView {
    let address = |(link, address): (u32, &str)| (link, address.to_owned());
    let written = settings.keys.contains_key("quorum_votes");
    NodeView {
        name: settings.name().map(ToOwned::to_owned),
        id: settings.id(),
        votes: Valued { value: settings.votes(), is_default: !written },
        addresses: settings.addresses().into_iter().map(address).collect(),
    }
}

fn quorum(settings: &Settings) -> QuorumView {
    let flag = |key: &str| settings.number("quorum", key).map(|value| value > 0);
    let two_node = flag("two_node").unwrap_or(false);
    let device = ["quorum.device", "quorum.device.net", "quorum.device.heuristics"];
    let device = if settings.has_device() { &device[..] } else { &[] };
    QuorumView {
        provider: settings.value("quorum", "provider").map(ToOwned::to_owned),
        votes: Votes::of(settings),
        two_node,
        wait_for_all: Valued::new(flag("wait_for_all"), two_node),
        last_man_standing: flag("last_man_standing").unwrap_or(false),
        auto_tie_breaker: flag("auto_tie_breaker").unwrap_or(false),
        device: device.iter().flat_map(|section| rows(settings, section)).collect(),
    }
}

/// Lists a section's known keys with their values or defaults. Obsolete aliases of keys appear only
/// if the file sets them.
fn rows(settings: &Settings, section: &str) -> Vec<Row> {
    let known = sections().filter(|known| known.path == section).flat_map(|known| known.keys);
    let row = |key: &Key| {
        let written = settings.written(section, key.name);
        let value = written.map_or(key.default, |written| &written.value).to_owned();
        let key = format!("{section}.{}", key.name);
        Row { key, value, line: written.map(|written| written.line), is_known: true }
    };
    let is_listed = |key: &&Key| {
        let is_old = key.standing == Standing::OldName;
        !key.name.ends_with('*') && (!is_old || settings.written(section, key.name).is_some())
    };
    known.filter(is_listed).map(row).collect()
}

/// Returns whether the key has a dedicated field in the overview.
fn is_shown(section: &str, key: &str) -> bool {
    const TOTEM: [&str; 11] = [
        "version",
        "cluster_name",
        "config_version",
        "transport",
        "ip_version",
        "link_mode",
        "secauth",
        "crypto_cipher",
        "crypto_hash",
        "token",
        "token_coefficient",
    ];
    const QUORUM: [&str; 6] = [
        "provider",
        "expected_votes",
        "two_node",
        "wait_for_all",
        "last_man_standing",
        "auto_tie_breaker",
    ];
    const INTERFACE: [&str; 7] = [
        "linknumber",
        "ringnumber",
        "mcastport",
        "knet_link_priority",
        "knet_ping_interval",
        "knet_ping_timeout",
        "knet_pong_count",
    ];
    match section {
        "totem" => TOTEM.contains(&key) || key == "consensus",
        "quorum" => QUORUM.contains(&key),
        "totem.interface" => INTERFACE.contains(&key),
        "nodelist.node" => find(section, key).is_some(),
        // Heuristics commands (`exec_*`) have arbitrary names, so `rows` does not list them.
        "quorum.device" | "quorum.device.net" | "quorum.device.heuristics" | "logging" => {
            find(section, key).is_some_and(|known| !known.name.ends_with('*'))
        }
        _ => false,
    }
}

fn rest(settings: &Settings) -> Vec<Row> {
    all_rows(settings)
        .filter(|(section, name, _)| !is_shown(section, name))
        .map(|(.., row)| row)
        .collect()
}

fn unreadable(settings: &Settings) -> Vec<Row> {
    let is_bad = |(section, name, row): &(&str, &str, Row)| match find(section, name)
        .map(|k| k.kind)
    {
        Some(Kind::Number(number)) => number.width.read(row.value.as_bytes()).is_none(),
        Some(Kind::OneOf(_) | Kind::Words { .. } | Kind::Address | Kind::Text(_)) | None => false,
    };
    all_rows(settings).filter(is_bad).map(|(.., row)| row).collect()
}

/// Lists every key in the file, with its section path and name as used in the key catalogue.
fn all_rows(settings: &Settings) -> impl Iterator<Item = (&str, &str, Row)> {
    let nodes = settings
        .nodes
        .iter()
        .map(|node| ("nodelist.node", format!("nodelist.node[{}]", node.label()), &node.keys));
    let interfaces = settings
        .interfaces
        .iter()
        .map(|(link, keys)| ("totem.interface", format!("totem.interface[{link}]"), keys));
    let others = settings
        .others
        .iter()
        .map(|(place, keys)| (place.section.as_str(), place.to_string(), keys));
    nodes
        .chain(interfaces)
        .chain(others)
        .flat_map(|(section, place, keys)| rows_of(section, &place, keys))
}

fn rows_of<'a>(section: &'a str, place: &str, keys: &'a Keys) -> Vec<(&'a str, &'a str, Row)> {
    let row = |name: &'a String, written: &super::settings::Written| {
        let key = if place.is_empty() { name.clone() } else { format!("{place}.{name}") };
        let is_known = find(section, name).is_some();
        let row = Row { key, value: written.value.clone(), line: Some(written.line), is_known };
        (section, name.as_str(), row)
    };
    keys.iter().map(|(name, written)| row(name, written)).collect()
}
