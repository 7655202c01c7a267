//! The entries in /etc/pve that name a node. Hosts report them, and a change removes them.

use kube::KubeSchema;
pub use pvecm_core::pve::references::ReferenceKind;
use serde::{Deserialize, Serialize};

/// A section of a file in /etc/pve that names a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Reference {
    /// The kind of section.
    pub kind: ReferenceKind,
    /// The section's name.
    #[schemars(length(max = 128))]
    pub name: String,
    /// The same list also names other nodes, so this node can be removed from it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub names_others: bool,
}
