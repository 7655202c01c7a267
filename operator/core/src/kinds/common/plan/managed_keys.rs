//! The corosync.conf keys that a spec manages, named as in [`flat`](crate::conf::flat()).

use std::collections::BTreeMap;

use crate::conf::entries::is_stated_qdevice_key;
use crate::ids::LinkNumber;
use crate::situation::desired::DesiredCluster;

/// Keys with their desired values. `None` means that the key should be absent.
pub type ManagedKeys = BTreeMap<String, Option<String>>;

/// Whether the spec manages a key.
pub fn is_managed(desired: &DesiredCluster, key: &str) -> bool {
    if let Some((link, option)) = inside(key, "totem.interface[") {
        let link = link.parse::<u32>().ok().and_then(|link| LinkNumber::try_from(link).ok());
        let options = link.map(|link| desired.link_options(link)).unwrap_or_default();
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
        || (desired.device.is_some() && is_stated_qdevice_key(key))
        || key.strip_prefix("totem.").is_some_and(|key| totem.any(|(known, _)| known == key))
        || key.strip_prefix("logging.").is_some_and(|key| logging.any(|(known, _)| known == key))
}

/// Returns the full name of a node's key.
pub(crate) fn node_key(name: &str, key: &str) -> String {
    format!("nodelist.node[{name}].{key}")
}

fn inside<'k>(key: &'k str, section: &str) -> Option<(&'k str, &'k str)> {
    key.strip_prefix(section)?.split_once("].")
}
