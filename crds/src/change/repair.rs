//! The API form of the repairs' actions.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An action of a repair. Exactly one field is set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum RepairAction {
    /// Restart pve-cluster.
    RestartPmxcfs {},
    /// Back up a database that pmxcfs cannot open, and fetch the other members' copy.
    ReplaceDatabase {},
    /// Correct lines of /etc/hosts.
    CorrectHosts {
        /// The nodes whose addresses have changed.
        #[schemars(length(min = 1, max = 64))]
        moves: Vec<MovedName>,
    },
    /// Restart pve-cluster, which reads the node's address at its start, and renew its certificate.
    AnnounceAddress {},
    /// Run `pvecm updatecerts`, and reload a pveproxy that serves another certificate.
    UpdateTrust {
        /// Also replace the node's certificate.
        renews_certificate: bool,
    },
    /// Check that corosync accepts `config`, and that the other nodes answer at its addresses.
    CheckReunion {},
    /// Restart corosync with `config`, and write it to /etc/pve once there is quorum.
    Reunite {},
    /// Become standalone without quorum.
    Detach {
        /// Storages that the administrator allows both sides to keep using.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 64), inner(length(min = 1, max = 128)))]
        shared_storages: Vec<String>,
        /// Every other node becomes standalone too.
        with_all: bool,
    },
    /// Accept another public key for a host that was reinstalled.
    TrustMachine {
        /// The name of its `PveHost`.
        #[schemars(length(min = 1, max = 63))]
        host: String,
        /// Its `sealingKey` (age recipient).
        #[schemars(length(min = 1, max = 128))]
        recipient: String,
    },
    /// Settle lost writes that the host reports, by their IDs. Only the files of guests are written.
    RestoreFiles {
        /// The writes to restore, if nothing conflicts with them, or an ID from
        /// `spec.repairs.restoreGuests`.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 256), inner(length(min = 1, max = 64)))]
        restore: Vec<String>,
        /// The writes that replace a conflicting version.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 256), inner(length(min = 1, max = 64)))]
        overwrite: Vec<String>,
        /// The writes to give up.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 256), inner(length(min = 1, max = 64)))]
        dismiss: Vec<String>,
    },
    /// Replace the certificate of the cluster's authority by one with the same key and subject.
    ReissueAuthority {},
}

/// A node whose name has to resolve to another address.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MovedName {
    /// The node's name.
    #[schemars(length(min = 1, max = 63))]
    pub node: String,
    /// The IP address that it no longer has.
    #[schemars(length(min = 2, max = 45))]
    pub from: String,
    /// Its new IP address.
    #[schemars(length(min = 2, max = 45))]
    pub to: String,
}
