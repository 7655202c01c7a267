//! Measurements and records that span several observations. They change nothing on the host.

pub(crate) mod cluster_log;
pub(crate) mod drift;
pub(crate) mod exit_reason;
pub(crate) mod link_quality;
pub(crate) mod node_addresses;
pub(crate) mod packages;
pub(crate) mod path_probe;
