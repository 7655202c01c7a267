//! The custom resources of `pvecm.io/v1alpha1`: their types, validation rules and generated CRDs,
//! and the conversion between API objects and the validated types of `pvecm-core`.
//!
//! This crate defines the API format. All decisions about a cluster are made in `pvecm-core`.

pub mod bootstrap;
pub mod bounds;
#[cfg(feature = "cases")]
pub mod cases;
pub mod change;
mod changed_setting;
pub mod cluster;
pub mod condition;
pub mod convert;
pub mod decode;
pub mod edit_report;
pub mod file_edit;
mod file_history;
pub mod host;
pub mod install;
pub mod maintenance;
mod node_reference;
pub mod outside_copy;
pub mod problem;
mod protection;
pub mod reference;
pub mod restore_detection;
pub mod spec;
mod transfer_type;
pub mod trials;
pub mod yaml;

pub use change::{PveChange, PveChangeSpec, PveChangeStatus};
pub use cluster::{PveCluster, PveClusterSpec, PveClusterStatus};
pub use host::{PveHost, PveHostSpec, PveHostStatus};

/// The API group of all three kinds.
pub const GROUP: &str = "pvecm.io";
/// The label that ties a `PveChange` to the name of its `PveCluster`.
pub const CLUSTER_LABEL: &str = "pvecm.io/cluster";
/// The finalizer on a `PveChange`, from when the hosts may start its first stage until it ends.
pub const CHANGE_FINALIZER: &str = "pvecm.io/in-flight";
/// The finalizer on a `PveCluster` whose deletion makes its hosts standalone.
pub const CLUSTER_FINALIZER: &str = "pvecm.io/dissolve";
/// The finalizer on a `PveHost` that a cluster manages. It lets the removal of its node finish.
pub const HOST_FINALIZER: &str = "pvecm.io/removal";
/// The name of the Lease that the leading operator renews, in the operator's own namespace.
pub const LEADER_LEASE: &str = "pvecm-operator";
/// The annotation of that Lease with the version of the operator that holds it.
pub const VERSION_ANNOTATION: &str = "pvecm.io/version";
/// The largest counter that the schemas accept. Schemas store their bounds as JSON numbers, which
/// are exact up to this value.
pub const LARGEST: i64 = (1 << 53) - 1;

/// Truncates a message to the 1024 characters that the schemas allow.
pub fn limited(message: &str) -> String {
    message.chars().take(1024).collect()
}
