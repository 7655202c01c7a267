//! The transport of guest traffic, which all three kinds name.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The transport for migration or replication traffic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum TransferType {
    /// Through an SSH tunnel.
    Secure,
    /// Unencrypted, which exposes the guests' memory with its passwords and keys. Only for fully
    /// private networks.
    Insecure,
    /// No line in datacenter.cfg. Proxmox VE then uses `Secure` for migration, and the migration
    /// settings for replication.
    Default,
}
