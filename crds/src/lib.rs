//! The custom resources of `pvecm.io/v1alpha1`: their types, their rules, the generated YAML, and
//! the way between API objects and the checked types of `pvecm-core`.
//!
//! Owns the wire form. Never decides what happens to a cluster: that is `pvecm-core`.

pub mod bootstrap;
pub mod bounds;
#[cfg(feature = "cases")]
pub mod cases;
pub mod change;
pub mod cluster;
mod compat;
pub mod condition;
pub mod convert;
pub mod decode;
pub mod host;
pub mod install;
pub mod reference;
pub mod restore_detection;
pub mod yaml;

pub use change::{PveChange, PveChangeSpec, PveChangeStatus};
pub use cluster::{PveCluster, PveClusterSpec, PveClusterStatus};
#[allow(deprecated)]
pub use compat::revision;
pub use host::{PveHost, PveHostSpec, PveHostStatus};

/// The API group of all three kinds.
pub const GROUP: &str = "pvecm.io";
/// The label that ties a `PveChange` to the name of its `PveCluster`.
pub const CLUSTER_LABEL: &str = "pvecm.io/cluster";
/// The name of the Lease that the leading operator renews, in the operator's own namespace.
pub const LEADER_LEASE: &str = "pvecm-operator";
/// The largest counter that a schema takes: JSON numbers are exact up to here, and schemas keep
/// their bounds as JSON numbers.
pub const LARGEST: i64 = (1 << 53) - 1;

/// A sentence within the 1024 characters that the schemas have for one.
#[must_use]
pub fn limited(sentence: &str) -> String {
    sentence.chars().take(1024).collect()
}
