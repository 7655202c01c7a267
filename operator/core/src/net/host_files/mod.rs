//! The files that hold a host's addresses and its name, and what an edit changes in them (ADR 28).

mod hosts;
mod interfaces;
mod settings;

use std::collections::BTreeMap;
use std::net::IpAddr;

use ipnet::IpNet;
use serde::{Deserialize, Serialize};

pub(crate) use hosts::{OldName, name_address, renamed_hosts};
pub use interfaces::{
    INTERFACES, MissingCard, NetworkFiles, OWN_INTERFACES, OWN_INTERFACES_BESIDE,
};
pub use settings::Settings;

use crate::ids::NodeName;

/// The web interface's edits that are not applied yet. They replace the real file at the next boot.
pub const PENDING_INTERFACES: &str = "/etc/network/interfaces.new";
pub const HOSTS: &str = "/etc/hosts";
pub const HOSTNAME: &str = "/etc/hostname";
/// Has the old and the new name while a rename is unfinished.
pub const RENAMING: &str = "/var/lib/pvecm-agent/renaming";

/// The contents of the files that exist, by path. With [`INTERFACES`] come the files that it sources.
pub type Files = BTreeMap<&'static str, String>;

/// The old and the new name of an unfinished rename.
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
    #[error("{}; set `spec.management.gateway`", gateway_outside(.0, .1))]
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

/// The fault of [`EditRefusal::GatewayOutside`], without its next step.
pub fn gateway_outside(gateway: &IpAddr, address: &IpNet) -> String {
    format!("the gateway {gateway} is not in the network of {address}")
}
