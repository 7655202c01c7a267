//! The actions of the repairs that the health checks lead to.

use std::collections::BTreeSet;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use super::kind::Kind;
use crate::ids::{HostName, NodeName};

/// An action that always needs approval. Each host runs it alone.
///
/// The agent matches on it exhaustively, so it is not part of the stable API.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum RepairAction {
    /// Restart pve-cluster.
    RestartPmxcfs {},
    /// Back up a database that pmxcfs cannot open, and fetch the other members' copy.
    ReplaceDatabase {},
    /// Correct these nodes' lines in /etc/hosts.
    CorrectHosts { moves: Vec<MovedName> },
    /// Restart pve-cluster, which reads the node's address at its start, and renew its certificate.
    AnnounceAddress {},
    /// Run `pvecm updatecerts`, and reload a pveproxy that serves another certificate.
    UpdateTrust { renews_certificate: bool },
    /// Check that corosync accepts `config`, and that the other nodes answer at its addresses.
    CheckReunion {},
    /// Restart corosync with `config`, and write it to /etc/pve once there is quorum.
    Reunite {},
    /// Become standalone without quorum. `with_all`: so does every other node.
    Detach { shared_storages: BTreeSet<String>, with_all: bool },
    /// Accept another public key for a host that was reinstalled.
    TrustMachine { host: HostName, recipient: String },
    /// Settle lost writes by their IDs: restore those without a conflict, overwrite the current
    /// version with others, and give up the rest. `restore` may also name an offer of the history.
    RestoreFiles {
        restore: BTreeSet<String>,
        overwrite: BTreeSet<String>,
        dismiss: BTreeSet<String>,
    },
    /// Replace the certificate of the cluster's authority by one with the same key and subject.
    ReissueAuthority {},
}

/// A node whose name has to resolve to another address.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MovedName {
    pub node: NodeName,
    pub from: IpAddr,
    pub to: IpAddr,
}

impl RepairAction {
    /// Its kind, and whether it has that kind's risk.
    pub(super) const fn kind(&self) -> (Kind, bool) {
        match self {
            Self::RestartPmxcfs {} | Self::ReplaceDatabase {} => (Kind::Pmxcfs, true),
            Self::CorrectHosts { .. } | Self::AnnounceAddress {} => (Kind::Trust, true),
            Self::UpdateTrust { .. } | Self::ReissueAuthority {} => (Kind::Trust, false),
            Self::CheckReunion {} => (Kind::Reunite, false),
            Self::Reunite {} => (Kind::Reunite, true),
            Self::Detach { .. } => (Kind::Detach, true),
            Self::TrustMachine { .. } => (Kind::Join, true),
            Self::RestoreFiles { .. } => (Kind::Files, true),
        }
    }
}
