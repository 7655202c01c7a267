//! The files that hold a host's addresses and its name, and what an edit changes in them (ADR 28).

mod hosts;
mod interfaces;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use ipnet::IpNet;
use serde::{Deserialize, Serialize};

pub(crate) use hosts::{OldName, name_address, renamed_hosts};
pub use interfaces::{
    INTERFACES, MissingCard, NetworkFiles, OWN_INTERFACES, OWN_INTERFACES_BESIDE,
};

use crate::ids::NodeName;

/// The web interface's edits that are not applied yet. They replace the real file at the next boot.
pub const PENDING_INTERFACES: &str = "/etc/network/interfaces.new";
pub const HOSTS: &str = "/etc/hosts";
pub const HOSTNAME: &str = "/etc/hostname";
/// Has the old and the new name while a rename is unfinished.
pub const RENAMING: &str = "/var/lib/pvecm-agent/renaming";

/// The contents of the files that exist, by path. With [`INTERFACES`] come the files that it sources.
pub type Files = BTreeMap<&'static str, String>;

/// What a host that allows edits reports of its files.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Settings {
    /// The address of its name in /etc/hosts.
    pub name_address: Option<IpAddr>,
    pub gateways: Vec<IpAddr>,
    pub mtus: BTreeMap<String, u32>,
    /// Its management addresses during a move. The one in use comes first.
    pub moving: Vec<IpAddr>,
    /// It has its new name, and has yet to move its files.
    pub is_renaming: bool,
    /// The names in /etc/hosts without their domains, each with its address.
    pub known_names: BTreeSet<(String, IpAddr)>,
}

impl Settings {
    pub const PATHS: &[&str] =
        &[INTERFACES, OWN_INTERFACES, OWN_INTERFACES_BESIDE, HOSTS, RENAMING];

    #[must_use]
    pub fn of(files: &Files, hostname: &str) -> Self {
        let network = NetworkFiles::read(files);
        Self {
            name_address: name_address(files, hostname),
            gateways: network.gateways().map(|(_, gateway)| gateway).collect(),
            mtus: network.mtus(),
            moving: network.moving(),
            is_renaming: renaming(files).is_some_and(|[_, to]| to.as_str() == hostname),
            known_names: hosts::known_names(files, hostname),
        }
    }

    /// Whether /etc/hosts gives a node one of these addresses.
    pub(crate) fn lists(&self, node: &NodeName, addresses: &[IpAddr]) -> bool {
        self.known_names.iter().any(|(name, ip)| name == node.as_str() && addresses.contains(ip))
    }
}

/// The old and the new name of an unfinished rename.
#[must_use]
pub fn renaming(files: &Files) -> Option<[NodeName; 2]> {
    let (from, to) = files.get(RENAMING)?.trim().split_once(' ')?;
    Some([from.parse().ok()?, to.parse().ok()?])
}

/// A change of the running kernel. Each can be repeated.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum KernelStep {
    Link { interface: String, up: bool },
    Mtu { interface: String, bytes: u32 },
    AddAddress { interface: String, address: IpNet },
    RemoveAddress { interface: String, address: IpNet },
    Gateway { interface: String, address: IpAddr },
    Hostname(String),
}

/// What an edit does to a host.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Changes {
    /// The new contents. An empty file is removed.
    pub files: Files,
    /// Each step, with the one that reverses it.
    pub steps: Vec<[KernelStep; 2]>,
}

/// Why a host refuses an edit.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EditRefusal {
    #[error(
        "this host does not allow edits of its addresses and name; run `pvecm-agent host-edits allow` on it"
    )]
    NotAllowed,
    #[error(
        "{PENDING_INTERFACES} has edits that would replace this one at the next boot; apply or revert them in \
         the web interface, under System > Network"
    )]
    PendingEdits,
    #[error("there is no interface {0}; `ip -brief link` lists them")]
    NoInterface(String),
    #[error("{0} is a port of {1}; name {1} as the interface")]
    IsPort(String, String),
    #[error("{0} gets its address by DHCP; give it a static one in {INTERFACES}")]
    Dynamic(String),
    #[error(
        "a `source` line in {INTERFACES} would read the agent's file {OWN_INTERFACES_BESIDE} too early or \
         twice; change its pattern so that it does not match that file"
    )]
    NotSourced,
    #[error(
        "no stanza of its interface has the address {0}, in {INTERFACES} or in a file below /etc that it \
         sources; add it there"
    )]
    NotInFiles(IpAddr),
    #[error("{INTERFACES} has no gateway that {0} could replace; add it there")]
    NoGateway(IpAddr),
    #[error("the gateway {0} is not in the network of {1}; set `spec.management.gateway`")]
    GatewayOutside(IpAddr, IpNet),
    #[error("/etc/hosts does not give {0} the address {1}; correct it")]
    NotInHosts(String, IpAddr),
    #[error("{0} is not a management address that this host moves from or to")]
    NotMoving(IpAddr),
    #[error("{what} is used by {}; change that first", users.join("; "))]
    InUse { what: String, users: Vec<String> },
    #[error(
        "the name {0} would not resolve on this host, and pve-cluster does not start without it; add {0} \
         with this host's management address to /etc/hosts on it, or to DNS"
    )]
    NameUnresolved(NodeName),
    #[error(
        "the name {0} would resolve to {1}, which this host does not have; correct /etc/hosts on it, or DNS"
    )]
    NameOfAnother(NodeName, IpAddr),
}
