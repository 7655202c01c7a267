//! The machines of a cluster before its rebuild. Their disks have the old database and the old guests.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

/// A restore lists them in this file below /etc/pve.
pub const OLD_MACHINES: &str = "priv/pvecm-old-machines.json";

/// One installation of a node.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct OldMachine {
    pub node: String,
    /// Unknown if the node had no agent.
    pub machine_id: Option<String>,
    /// Its public SSH host keys, in Base64.
    pub host_keys: BTreeSet<String>,
    pub addresses: BTreeSet<IpAddr>,
}

/// What a node has found at the addresses of the nodes that it misses.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Sightings {
    /// The nodes whose old system disk runs, each with an address at which it answers.
    pub old_disks: BTreeMap<String, IpAddr>,
    /// The nodes that are new installations with this host's certificate authority, and are not in its
    /// membership. Only a restore leads to that, so this host is the old one.
    pub rebuilt_peers: BTreeSet<String>,
    /// The nodes of the lost cluster that have not joined the rebuilt one.
    pub left_out: BTreeSet<String>,
    /// The machine IDs that must not be enrolled.
    pub machine_ids: BTreeSet<String>,
}
