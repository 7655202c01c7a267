//! Maps the spec to individual corosync.conf keys, even when nothing can be planned.
//!
//! Keys are named as in [`flat`](crate::conf::flat()). The differences come from the same goals as
//! the plans, so no key is shown as differing that a plan would leave alone.

use std::collections::{BTreeMap, BTreeSet};

use super::baseline::{Baseline, Member};
use super::links;
use super::members::votes;
use super::qdevice;
use super::settings::full_restart;
use super::settings::logging;
use super::settings::rolling_restart;
use super::settings::totem;
use crate::change::ConfText;
use crate::conf::{Config, Document, LINK_MODE};
use crate::desired::DesiredCluster;
use crate::ids::LinkNumber;
use crate::observed::ObservedCluster;

/// Keys with their desired values. `None` means that the key should be absent.
pub type ManagedKeys = BTreeMap<String, Option<String>>;

/// Returns the keys in which a configuration differs from the spec. Empty if it cannot be parsed.
#[must_use]
pub fn wishes(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    text: &ConfText,
) -> ManagedKeys {
    let Some(baseline) = assumed_baseline(desired, observed, text) else {
        return ManagedKeys::new();
    };
    let mut keys = nodes(desired, &baseline);
    let totem = totem::goal(desired, &baseline).pairs().into_iter();
    keys.extend(totem.map(|(key, value)| (format!("totem.{key}"), value)));
    let logging = logging::goal(desired, &baseline).pairs().into_iter();
    keys.extend(logging.map(|(key, value)| (format!("logging.{key}"), Some(value))));
    let mode = rolling_restart::goal(desired, &baseline).and_then(|goal| goal.to_write());
    keys.extend(mode.map(|mode| (LINK_MODE.to_owned(), Some(mode.to_string()))));
    let outage = full_restart::goal(desired, &baseline).map(|goal| goal.to_write().pairs());
    let outage = outage.into_iter().flatten();
    keys.extend(outage.map(|(key, value)| (format!("totem.{key}"), value)));
    // The plan reports errors, such as an address that no interface has.
    if let Ok(goal) = links::goal(desired, &baseline) {
        keys.extend(goal.differing_keys(&baseline));
    }
    if let Ok(votes) = votes::goal(&baseline) {
        let named = votes.into_iter().filter_map(|(id, votes)| {
            let node = baseline.config.node(id)?;
            Some((node_key(node.name.as_str(), "quorum_votes"), Some(votes.to_string())))
        });
        keys.extend(named);
    }
    keys.extend(qdevice::differing_keys(desired, observed, &baseline));
    keys
}

/// Whether the spec manages a key.
#[must_use]
pub fn is_managed(desired: &DesiredCluster, key: &str) -> bool {
    if let Some((link, option)) = inside(key, "totem.interface[") {
        let link = link.parse::<u32>().ok().and_then(|link| LinkNumber::try_from(link).ok());
        let options = link.map(|link| links::options(desired, link)).unwrap_or_default();
        return options.pairs().iter().any(|(known, _)| *known == option);
    }
    if let Some((name, key)) = inside(key, "nodelist.node[") {
        let node = desired.nodes.iter().find(|node| node.name.as_str() == name);
        return match key {
            "quorum_votes" => node.is_some_and(|node| node.votes.is_some()),
            "name" | "nodeid" => node.is_some(),
            _ => !desired.links.is_empty() && key.ends_with("_addr"),
        };
    }
    let mut totem = desired.totem.pairs().into_iter();
    let mut logging = desired.logging.pairs().into_iter();
    key == "totem.cluster_name"
        || (desired.device.is_some() && key.starts_with("quorum.device."))
        || key.strip_prefix("totem.").is_some_and(|key| totem.any(|(known, _)| known == key))
        || key.strip_prefix("logging.").is_some_and(|key| logging.any(|(known, _)| known == key))
}

/// Returns the full name of a node's key.
pub(super) fn node_key(name: &str, key: &str) -> String {
    format!("nodelist.node[{name}].{key}")
}

fn inside<'k>(key: &'k str, section: &str) -> Option<(&'k str, &'k str)> {
    key.strip_prefix(section)?.split_once("].")
}

/// Returns the nodes that are missing from the nodelist, or that are not in the spec.
fn nodes(desired: &DesiredCluster, baseline: &Baseline<'_>) -> ManagedKeys {
    let listed: BTreeSet<&str> = baseline.config.nodes.iter().map(|n| n.name.as_str()).collect();
    let wanted: BTreeSet<&str> = desired.nodes.iter().map(|node| node.name.as_str()).collect();
    let missing = wanted.difference(&listed).map(|name| (*name, Some((*name).to_owned())));
    let surplus = listed.difference(&wanted).map(|name| (*name, None));
    missing.chain(surplus).map(|(name, value)| (node_key(name, "name"), value)).collect()
}

/// Builds the planner's starting state (baseline) as if this configuration were active, whatever
/// state the hosts are in.
fn assumed_baseline<'a>(
    desired: &'a DesiredCluster,
    observed: &'a ObservedCluster,
    conf: &ConfText,
) -> Option<Baseline<'a>> {
    let document = Document::parse(conf.text.as_bytes());
    let config = Config::read(&document).ok()?;
    let members = desired.nodes.iter().filter_map(|node| {
        let listed = config.nodes.iter().find(|listed| listed.name == node.name)?;
        Some((listed.id, Member { node, view: observed.hosts.get(&node.host)? }))
    });
    let members = members.collect();
    let (leaving, stopped, gone) = (BTreeSet::new(), BTreeSet::new(), Vec::new());
    let (unstarted, away, drifted) = (None, BTreeSet::new(), BTreeMap::new());
    let conf = conf.clone();
    let is_lost = false;
    Some(Baseline {
        conf,
        document,
        config,
        members,
        unstarted,
        leaving,
        stopped,
        away,
        gone,
        drifted,
        is_lost,
    })
}
