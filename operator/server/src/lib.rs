//! The control plane of the standalone server: its settings, certificates and command lines.
//!
//! The `pvecm-server` binary runs it under systemd. The lab runs it under its own supervisor, so
//! every scenario uses the same certificates and flags.

mod command_line;
mod component;
mod config;
pub mod etcd;
pub mod files;
pub mod kubeconfig;
mod page_settings;
mod pki;

pub use command_line::arguments;
pub use component::Component;
pub use config::{Address, Config, ConfigError};
pub use page_settings::PageSettings;
pub use pki::{Identity, Pki, PkiError};

/// The namespace of hosts and clusters, and the default of every kubeconfig.
pub const PVE_NAMESPACE: &str = "pve";

/// The name that the clients of a server on a node verify, because the node's address can change. The
/// agents and the plugin recognise such a server by it.
pub const NODE_SERVER_NAME: &str = "pvecm-server";

/// The port on 127.0.0.1 with the operator's metrics.
pub const METRICS_PORT: u16 = 12381;

/// The namespace of the operator's ServiceAccount and Lease.
pub const OPERATOR_NAMESPACE: &str = "pvecm-system";
