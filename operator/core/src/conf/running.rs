//! Predicts the cmap values of a corosync that runs a given configuration.
//!
//! This module defines the key names and value formats, and the agent reads cmap. A matching
//! `config_version` alone proves nothing, because corosync records it even if it rejects other keys
//! in the same file (corosync.md 4).

use std::collections::{BTreeMap, BTreeSet};

use compact_str::ToCompactString as _;

use super::config::{Config, Node, QuorumDevice};
use super::create::address_key;
use super::options::{Compression, LinkOptions, TotemOptions};
use crate::ids::LinkNumber;

/// The cmap keys that differ between two configurations.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ChangedValues {
    /// Keys that must have these values.
    pub set: BTreeMap<String, String>,
    /// Keys that must no longer exist.
    pub gone: BTreeSet<String>,
}

/// Returns the cmap keys that the operator's stages change, with their values under this
/// configuration. Numbers are decimal. Keys that the file does not set are absent, as in cmap.
pub fn running_values(config: &Config) -> Vec<(String, String)> {
    let nodes = config.nodes.iter().enumerate().flat_map(|(at, node)| {
        let values = node_values(Some(node)).into_iter();
        values.filter_map(move |(name, value)| Some((Key::of_node(at, name), value?.into())))
    });
    nodes.chain(other_values(config)).map(format_entry).collect()
}

/// A cmap key, formatted only on demand. A large cluster has hundreds of keys, and few change.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Key {
    /// The node's index in the nodelist, or the link number.
    at: Option<usize>,
    name: &'static str,
    /// The prefix before `at` and `name`, including its trailing dot.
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

fn format_entry((key, value): (Key, String)) -> (String, String) {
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

/// Returns every possible node key in a fixed order, with this node's values.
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

/// Returns all values outside the nodelist.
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

/// Returns the keys that corosync only applies at startup, with their values under this
/// configuration.
///
/// cmap can show a new value while the daemon still uses the old one (corosync.md 5.3). Only a
/// start after the file was written proves that they are active.
pub fn values_at_start(config: &Config) -> BTreeMap<String, String> {
    BTreeMap::from([
        (LINK_MODE.to_owned(), config.link_mode().to_string()),
        (IP_VERSION.to_owned(), config.ip_version().to_string()),
        (TRANSPORT.to_owned(), config.transport().to_string()),
    ])
}

/// The key of the link mode in cmap and in [`values_at_start`].
pub const LINK_MODE: &str = "totem.link_mode";
/// The key of the IP version in cmap and in [`values_at_start`].
pub const IP_VERSION: &str = "totem.ip_version";
/// The key of the transport in cmap and in [`values_at_start`]. cmap keeps the value from startup,
/// and lacks the key if the file did not set it then.
pub const TRANSPORT: &str = "totem.transport";

/// The key of `wait_for_all` in cmap. A reload removes it from cmap, but the daemon keeps using it.
pub const WAIT_FOR_ALL: &str = "quorum.wait_for_all";

/// The cmap prefix of the values that the daemon uses, as opposed to those that it read.
const EFFECTIVE: &str = "runtime.config.totem.";
const EFFECTIVE_OF_LINK: &str = "runtime.config.totem.interface.";

/// The `runtime.config` values that corosync updates in the same reload as the file's keys.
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
        pings(*link, ping_interval_millis, ping_timeout_millis)
    });
    totem.chain(pings)
}

/// Returns the ping timers that corosync derives from the token timeout where the file sets none.
/// It only recomputes them at the reload *after* the one that changes the timeout
/// (corosync.md 5.4).
pub fn derived_pings(config: &Config) -> Vec<(String, String)> {
    default_pings(config).map(format_entry).collect()
}

fn default_pings(config: &Config) -> impl Iterator<Item = (Key, String)> + '_ {
    config.links().into_iter().flat_map(|link| {
        let options = config.link_options(link);
        let unset = |set: Option<u32>, derived| set.is_none().then_some(derived);
        let (interval, timeout) = config.pings_millis(link);
        let interval = unset(options.ping_interval_millis, interval);
        pings(link, interval, unset(options.ping_timeout_millis, timeout))
    })
}

/// Returns the longest ping timeout of any link in milliseconds, which is how long a link can still
/// count as connected after its last reply.
pub fn ping_timeout_millis(config: &Config) -> u32 {
    config.links().into_iter().map(|link| config.pings_millis(link).1).max().unwrap_or(0)
}

fn pings(
    link: LinkNumber,
    interval: Option<u32>,
    timeout: Option<u32>,
) -> impl Iterator<Item = (Key, String)> {
    let all = [("knet_ping_interval", interval), ("knet_ping_timeout", timeout)];
    let key = move |(key, value): (_, Option<u32>)| {
        Some((Key::of_link(EFFECTIVE_OF_LINK, link, key), value?.to_string()))
    };
    all.into_iter().filter_map(key)
}

/// Returns the keys that a reload from `old` to `new` changes. The effective token timeout is
/// included if either of its components changes, even if their sum does not.
pub fn changed_values(old: &Config, new: &Config) -> ChangedValues {
    let before = other_values(old);
    let after = other_values(new);
    let is_gone = |key: &Key| after.iter().all(|(other, _)| other != key);
    // An effective value reverts to its default and never disappears, even if its link is removed.
    let (fall_back, mut gone): (Vec<_>, Vec<_>) = before
        .iter()
        .map(|(key, _)| *key)
        .filter(is_gone)
        .partition(|key| key.tree.starts_with(EFFECTIVE));
    let mut set: Vec<_> = after.into_iter().filter(|pair| !before.contains(pair)).collect();
    let token = new.token_in_force_millis();
    // Ping timers that are no longer set are derived from the token timeout at this reload, unless
    // it also changes the token timeout (corosync.md 5.4).
    if !fall_back.is_empty() && old.token_in_force_millis() == token {
        set.extend(default_pings(new).filter(|(key, _)| fall_back.contains(key)));
    }
    let parts = |config: &Config| (config.totem.token_millis, config.token_growth_millis());
    if parts(old) != parts(new) {
        set.push((Key::of(EFFECTIVE, "token"), token.to_string()));
    }
    for at in 0..old.nodes.len().max(new.nodes.len()) {
        let were = node_values(old.nodes.get(at));
        let are = node_values(new.nodes.get(at));
        for ((_, was), (name, is)) in were.iter().zip(&are) {
            match is {
                _ if was == is => {}
                Some(value) => set.push((Key::of_node(at, name), (*value).into())),
                None => gone.push(Key::of_node(at, name)),
            }
        }
    }
    ChangedValues {
        set: set.into_iter().map(format_entry).collect(),
        gone: gone.into_iter().map(String::from).collect(),
    }
}
