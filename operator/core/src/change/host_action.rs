//! The actions that edit a host's addresses or its name (ADR 28).

use std::net::IpAddr;

use ipnet::IpNet;
use serde::{Deserialize, Serialize};

use super::kind::Kind;
use crate::ids::NodeName;

/// An action that a host runs alone, and only if it allows host edits.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct HostAction {
    pub edit: HostEdit,
    /// Only find out whether the edit is possible.
    pub only_checks: bool,
}

/// The agent matches on it exhaustively, so it is not part of the stable API.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum HostEdit {
    /// Give an interface an address, unless it has it.
    AddAddress {
        interface: String,
        address: IpNet,
        mtu: Option<u32>,
        /// The management address whose place it is to take.
        replaces: Option<IpAddr>,
        /// Other nodes' addresses that must answer afterwards.
        peers: Vec<IpAddr>,
        /// A gateway that must answer afterwards.
        gateway: Option<IpAddr>,
    },
    /// Point a node's name at another of its addresses. That node also announces the address, and
    /// takes the gateway.
    UseAddress { node: NodeName, from: Vec<IpAddr>, to: IpAddr, gateway: Option<IpAddr> },
    /// Remove former management addresses.
    RemoveAddresses { addresses: Vec<IpAddr> },
    /// Rename a node. The other nodes only edit /etc/hosts.
    Rename { from: NodeName, to: NodeName },
}

impl HostAction {
    /// Its kind, and whether it has that kind's risk.
    pub(super) const fn kind(&self) -> (Kind, bool) {
        match self.edit {
            HostEdit::AddAddress { .. } | HostEdit::RemoveAddresses { .. } => {
                (Kind::Address, false)
            }
            HostEdit::UseAddress { .. } => (Kind::Address, !self.only_checks),
            HostEdit::Rename { .. } => (Kind::Rename, !self.only_checks),
        }
    }
}
