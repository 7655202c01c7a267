//! The `migration` and `replication` lines of datacenter.cfg.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::rules;
use crate::transfer_type::TransferType;

/// Network and encryption for migration or replication: one line of /etc/pve/datacenter.cfg.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = rules::transfer_network_has_type(),
    validation = rules::in_the_clear_is_accepted()
)]
pub struct Transfer {
    /// `Secure`: use an SSH tunnel. `Insecure`: no encryption; use it only on a fully private
    /// network. `Default`: remove the line from datacenter.cfg. Proxmox VE then uses `Secure` for
    /// migration, and the migration settings for replication.
    #[serde(rename = "type")]
    pub kind: TransferType,
    /// The network in CIDR form. Every node must have exactly one address in it. `None`: use the
    /// address that the target's host name resolves to. Not managed if unset.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 43))]
    #[x_kube(validation = rules::is_transfer_network())]
    pub network: Option<String>,
    /// Acknowledges the risk of `type: Insecure`. It has no other effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unencrypted_traffic: Option<UnencryptedTraffic>,
}

/// Required with `type: Insecure`, and has no other effect. `Accepted` acknowledges that an
/// eavesdropper on that network can read the guests' memory, including passwords and keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum UnencryptedTraffic {
    /// An eavesdropper on that network can read the guests' memory.
    Accepted,
}

impl Transfer {
    /// The value of `network` that means no dedicated network.
    pub const NO_NETWORK: &str = "None";
}
