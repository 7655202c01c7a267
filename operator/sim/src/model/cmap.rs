//! The cmap of one daemon. The agent's view is cached until something changes.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use pvecm_core::conf::Config;
use pvecm_core::ids::NodeId;

use super::parsed_config::Parsed;

type Values = BTreeMap<String, String>;

/// The keys that keep their old value on a reload, while the rest of the file is applied
/// (corosync.md 5.6).
const REFUSED: [&str; 4] =
    ["totem.transport", "totem.cluster_name", "totem.version", "quorum.provider"];
/// The prefixes of the keys that come from corosync.conf.
const OF_FILE: [&str; 4] = ["totem.", "nodelist.", "quorum.", "logging."];

/// Keys and values.
#[derive(Debug, Default)]
pub struct Cmap {
    /// The keys from the file, and the effective runtime values.
    values: Values,
    /// The daemon's position in its nodelist.
    position: Option<usize>,
    /// `runtime.members`: whether each member is in the ring, and its reported `config_version`.
    members: BTreeMap<NodeId, (bool, u64)>,
    shown: OnceCell<Arc<Values>>,
}

impl Cmap {
    /// The keys from the file, and the effective runtime values.
    pub const fn values(&self) -> &Values {
        &self.values
    }

    /// Loads a configuration into the daemon with this node ID.
    pub fn take(&mut self, id: NodeId, parsed: &Parsed, token_before: u64) {
        let mut values = after_reload(parsed, token_before, &self.values);
        for name in REFUSED {
            if let Some(kept) = self.values.get(name) {
                values.insert(name.to_owned(), kept.clone());
            }
        }
        self.values = values;
        let position = |config: &Config| config.nodes.iter().position(|node| node.id == id);
        self.position = parsed.config().and_then(position);
        self.shown.take();
    }

    /// Removes the keys of earlier files that this file lacks.
    pub fn forget_all_but(&mut self, parsed: &Parsed) {
        self.values.retain(|key, _| {
            parsed.values.contains_key(key) || !OF_FILE.iter().any(|part| key.starts_with(part))
        });
        self.shown.take();
    }

    /// Records the `config_version` that a member reports.
    pub fn record_version(&mut self, member: NodeId, version: u64) {
        self.members.insert(member, (true, version));
        self.shown.take();
    }

    /// Records a new ring. All other members are marked as left.
    pub fn form_ring(&mut self, versions: &BTreeMap<NodeId, u64>) {
        self.members.values_mut().for_each(|(joined, _)| *joined = false);
        self.members.extend(versions.iter().map(|(id, version)| (*id, (true, *version))));
        self.shown.take();
    }

    /// All keys, as the agent reads them.
    pub fn shown(&self) -> Arc<Values> {
        self.shown.get_or_init(|| Arc::new(self.put_together())).clone()
    }

    fn put_together(&self) -> Values {
        let mut values = self.values.clone();
        let position = self.position.map(|position| position.to_string());
        values.extend(position.map(|text| ("nodelist.local_node_pos".to_owned(), text)));
        for (id, (joined, version)) in &self.members {
            let status = if *joined { "joined" } else { "left" };
            values.insert(format!("runtime.members.{id}.status"), status.to_owned());
            values.insert(format!("runtime.members.{id}.config_version"), version.to_string());
        }
        values
    }
}

/// Computes cmap after a reload. The ping values are derived from the previous token timeout
/// (facts/corosync.md 5.4).
fn after_reload(parsed: &Parsed, token_before: u64, known: &Values) -> Values {
    const EFFECTIVE: &str = "runtime.config.totem.";
    let mut values = parsed.values.clone();
    // Runtime keys fall back to their defaults, but are never removed.
    let kept = known.iter().filter(|(key, _)| key.starts_with(EFFECTIVE));
    values.extend(kept.map(|(key, value)| (key.clone(), value.clone())));
    let written = |key: &str| parsed.values.get(&format!("totem.{key}")).cloned();
    let token = parsed.token();
    let numbers = [
        ("token", Some(token.to_string())),
        ("consensus", written("consensus").or(Some((token * 6 / 5).to_string()))),
        ("knet_mtu", written("knet_mtu").or(Some("0".to_owned()))),
        ("knet_compression_model", written("knet_compression_model").or(Some("none".to_owned()))),
        ("knet_compression_threshold", written("knet_compression_threshold")),
        ("knet_compression_level", written("knet_compression_level")),
    ];
    for (key, value) in numbers {
        values.extend(value.map(|value| (format!("{EFFECTIVE}{key}"), value)));
    }
    let links = parsed.config().map(Config::links).unwrap_or_default();
    for link in links {
        let own = |key: &str| written(&format!("interface.{link}.{key}"));
        let pongs = own("knet_pong_count").and_then(|text| text.parse().ok()).unwrap_or(2_u64);
        let interval =
            own("knet_ping_interval").unwrap_or((token_before / (2 * pongs)).to_string());
        let timeout = own("knet_ping_timeout").unwrap_or((token_before / pongs).to_string());
        values.insert(format!("{EFFECTIVE}interface.{link}.knet_ping_interval"), interval);
        values.insert(format!("{EFFECTIVE}interface.{link}.knet_ping_timeout"), timeout);
    }
    values
}
