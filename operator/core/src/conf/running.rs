//! What a running corosync shows in cmap when a text is in force.
//!
//! Owns the key names and the form of the values; reading cmap is the agent's business. An equal
//! `config_version` alone proves nothing: it is recorded even when other keys of the same file
//! were refused (corosync.md 4).

use std::collections::{BTreeMap, BTreeSet};

use compact_str::ToCompactString as _;

use super::config::{Config, Node, QuorumDevice};
use super::create::address_key;
use super::options::{Compression, LinkOptions, TotemOptions};
use crate::ids::LinkNumber;

/// The cmap keys that two texts differ in.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ChangedValues {
    /// Keys that must have these values.
    pub set: BTreeMap<String, String>,
    /// Keys that must not be there any more.
    pub gone: BTreeSet<String>,
}

/// The cmap keys that the operator's stages change, with the values that the daemon shows when
/// this text is in force, numbers in decimal. Keys that the file does not write are not in cmap
/// and not here.
#[must_use]
pub fn running_values(config: &Config) -> Vec<(String, String)> {
    let nodes = config.nodes.iter().enumerate().flat_map(|(at, node)| {
        let values = node_values(Some(node)).into_iter();
        values.filter_map(move |(name, value)| Some((Key::of_node(at, name), value?.into())))
    });
    nodes.chain(other_values(config)).map(in_words).collect()
}

/// A key of cmap. It is put into words only where that is asked for: a large cluster has hundreds, of which few change.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Key {
    /// The place of a node in the list, or the number of a link.
    at: Option<usize>,
    name: &'static str,
    /// What stands before these two, with its dot.
    tree: &'static str,
}

impl Key {
    const fn of(tree: &'static str, name: &'static str) -> Self {
        Self { at: None, name, tree }
    }

    const fn of_node(at: usize, name: &'static str) -> Self {
        Self { at: Some(at), name, tree: "nodelist.node." }
    }

    fn of_link(tree: &'static str, link: LinkNumber, name: &'static str) -> Self {
        Self { at: Some(link.get().into()), name, tree }
    }
}

impl From<Key> for String {
    fn from(Key { at, name, tree }: Key) -> Self {
        match at {
            Some(at) => [tree, &at.to_compact_string(), ".", name].concat(),
            None => [tree, name].concat(),
        }
    }
}

fn in_words((key, value): (Key, String)) -> (String, String) {
    (key.into(), value)
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Value<'a> {
    Number(u32),
    Text(&'a str),
}

impl From<Value<'_>> for String {
    fn from(value: Value<'_>) -> Self {
        match value {
            Value::Number(number) => number.to_string(),
            Value::Text(text) => text.to_owned(),
        }
    }
}

/// Every key that a node can have, always in the same order, with the values of this one.
fn node_values(node: Option<&Node>) -> [(&'static str, Option<Value<'_>>); 11] {
    let mut values = [("name", node.map(|node| Value::Text(node.name.as_str()))); 11];
    let [_name, id, votes, addresses @ ..] = &mut values;
    *id = ("nodeid", node.map(|node| Value::Number(node.id.get())));
    *votes = ("quorum_votes", node.and_then(|node| node.quorum_votes).map(Value::Number));
    for (address, link) in addresses.iter_mut().zip(LinkNumber::all()) {
        let text = node.and_then(|node| node.addresses.get(&link));
        *address = (address_key(link), text.map(|text| Value::Text(text)));
    }
    values
}

/// All but the nodes.
fn other_values(config: &Config) -> Vec<(Key, String)> {
    let below = |tree| move |(name, value)| (Key::of(tree, name), value);
    let mut values = vec![(Key::of("totem.", "config_version"), config.version.0.to_string())];
    for (link, interface) in &config.interfaces {
        let pairs = interface.options.pairs().into_iter();
        values.extend(
            pairs.map(|(name, value)| (Key::of_link("totem.interface.", *link, name), value)),
        );
    }
    let totem = config.totem.pairs().into_iter().filter_map(|(name, value)| Some((name, value?)));
    values.extend(totem.map(below("totem.")));
    values.extend(config.logging.pairs().into_iter().map(below("logging.")));
    let device = config.quorum.device.iter().flat_map(QuorumDevice::pairs);
    values.extend(device.map(below("quorum.device.")));
    values.extend(config.quorum.two_node.then(|| (Key::of("quorum.", "two_node"), "1".to_owned())));
    values.extend(effective_values(config));
    values
}

/// The keys that the daemon takes when it starts and at no reload, with the values that this text gives
/// them. cmap shows a new value at once and the daemon goes on with the old one (corosync.md 5.3): what
/// proves them is a start after the text was written.
#[must_use]
pub fn values_at_start(config: &Config) -> BTreeMap<String, String> {
    BTreeMap::from([
        (LINK_MODE.to_owned(), config.link_mode().to_string()),
        (IP_VERSION.to_owned(), config.ip_version().to_string()),
        (TRANSPORT.to_owned(), config.transport().to_string()),
    ])
}

/// The key of the link mode in cmap and in [`values_at_start`].
pub const LINK_MODE: &str = "totem.link_mode";
/// The same for the IP version.
pub const IP_VERSION: &str = "totem.ip_version";
/// The same for the transport, of which cmap goes on to show the one that the daemon was started with; none
/// where its file had none.
pub const TRANSPORT: &str = "totem.transport";

/// Where cmap shows what the daemon works with, not what it has read.
const EFFECTIVE: &str = "runtime.config.totem.";
const EFFECTIVE_OF_LINK: &str = "runtime.config.totem.interface.";

/// The effective numbers that a reload sets at once.
fn effective_values(config: &Config) -> impl Iterator<Item = (Key, String)> + '_ {
    let TotemOptions { consensus_millis, mtu_bytes, compression, .. } = config.totem;
    let TotemOptions { compression_threshold_bytes, compression_level, .. } = config.totem;
    let totem = [
        ("token", Some(config.token_in_force_millis().to_string())),
        ("consensus", consensus_millis.map(|v| v.to_string())),
        ("knet_mtu", mtu_bytes.map(|v| v.to_string())),
        ("knet_compression_model", Some(compression.unwrap_or(Compression::None).to_string())),
        ("knet_compression_threshold", compression_threshold_bytes.map(|v| v.to_string())),
        ("knet_compression_level", compression_level.map(|v| v.to_string())),
    ];
    let totem =
        totem.into_iter().filter_map(|(key, value)| Some((Key::of(EFFECTIVE, key), value?)));
    let pings = config.interfaces.iter().flat_map(|(link, interface)| {
        let LinkOptions { ping_interval_millis, ping_timeout_millis, .. } = interface.options;
        pings(*link, (ping_interval_millis, ping_timeout_millis))
    });
    totem.chain(pings)
}

/// The effective ping values that follow from the token timeout, where the file sets none. corosync
/// computes them anew only at the reload *after* the one that changes the timeout (corosync.md 5.4).
#[must_use]
pub fn derived_pings(config: &Config) -> Vec<(String, String)> {
    unwritten_pings(config).map(in_words).collect()
}

fn unwritten_pings(config: &Config) -> impl Iterator<Item = (Key, String)> + '_ {
    config.links().into_iter().flat_map(|link| {
        let options = config.link_options(link);
        let unset = |set: Option<u32>, derived| set.is_none().then_some(derived);
        let (interval, timeout) = config.pings_millis(link);
        let interval = unset(options.ping_interval_millis, interval);
        pings(link, (interval, unset(options.ping_timeout_millis, timeout)))
    })
}

/// The longest that a link of a running daemon counts as connected after the last answer, in milliseconds.
#[must_use]
pub fn ping_timeout_millis(config: &Config) -> u32 {
    config.links().into_iter().map(|link| config.pings_millis(link).1).max().unwrap_or(0)
}

fn pings(
    link: LinkNumber,
    (interval, timeout): (Option<u32>, Option<u32>),
) -> impl Iterator<Item = (Key, String)> {
    let all = [("knet_ping_interval", interval), ("knet_ping_timeout", timeout)];
    let key = move |(key, value): (_, Option<u32>)| {
        Some((Key::of_link(EFFECTIVE_OF_LINK, link, key), value?.to_string()))
    };
    all.into_iter().filter_map(key)
}

/// The keys that a reload from the old text to the new one changes. The token timeout in force is one
/// of them as soon as any part of it is another one, also where the parts make up for each other.
#[must_use]
pub fn changed_values(old: &Config, new: &Config) -> ChangedValues {
    let (before, after) = (other_values(old), other_values(new));
    let is_gone = |key: &Key| after.iter().all(|(other, _)| other != key);
    // An effective number falls back to a default and never goes, not even with its link.
    let (fall_back, mut gone): (Vec<_>, Vec<_>) = before
        .iter()
        .map(|(key, _)| *key)
        .filter(is_gone)
        .partition(|key| key.tree.starts_with(EFFECTIVE));
    let mut set: Vec<_> = after.into_iter().filter(|pair| !before.contains(pair)).collect();
    let token = new.token_in_force_millis();
    // Ping times that the text no longer sets follow from the token timeout at this very reload, unless
    // that is the one which moves the token timeout (corosync.md 5.4).
    if !fall_back.is_empty() && old.token_in_force_millis() == token {
        set.extend(unwritten_pings(new).filter(|(key, _)| fall_back.contains(key)));
    }
    let parts = |config: &Config| (config.totem.token_millis, config.token_growth_millis());
    if parts(old) != parts(new) {
        set.push((Key::of(EFFECTIVE, "token"), token.to_string()));
    }
    for at in 0..old.nodes.len().max(new.nodes.len()) {
        let (were, are) = (node_values(old.nodes.get(at)), node_values(new.nodes.get(at)));
        for ((_, was), (name, is)) in were.iter().zip(&are) {
            match is {
                _ if was == is => {}
                Some(value) => set.push((Key::of_node(at, name), (*value).into())),
                None => gone.push(Key::of_node(at, name)),
            }
        }
    }
    ChangedValues {
        set: set.into_iter().map(in_words).collect(),
        gone: gone.into_iter().map(String::from).collect(),
    }
}
