//! A node's address, as the spec and the status give it.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

/// A node's address on one link.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct LinkAddress {
    /// The link's number, 0 to 7.
    #[schemars(range(min = 0, max = 7))]
    pub link: i32,
    /// An IP address or a host name.
    #[schemars(length(min = 1, max = 253))]
    pub address: String,
}
