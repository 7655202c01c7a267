//! Lossless parsing, editing, creation and comparison of corosync.conf.
//!
//! - [`Document`]: the unchanged bytes, with the sections and keys that corosync's parser finds.
//! - [`Config`]: the typed view. It rejects anything whose meaning would have to be guessed.
//! - [`edit`]: edits that return a new document and keep every other line byte-identical.
//! - [`derive_addresses`](carried()): derives addresses in a new subnet from the current ones.
//! - [`create`]: generates the file for a new cluster, as Proxmox VE 9 writes it.
//! - [`Dialect`], [`Overview`] and [`convert`](convert()): summarise a file of any dialect and
//!   convert it to knet, even if [`Config`] rejects it.
//! - [`diff`](mod@diff): the changes between two files, and the effect of a reload.
//! - [`keys`]: all known keys, their valid values, and how a change takes effect.
//! - [`quorum`]: the arithmetic of votes.
//! - [`flat`](flat()): the keys of a file or of a running daemon, under common names.
//! - [`running_values`] and [`changed_values`]: the cmap keys that show that a configuration is
//!   active.
//!
//! This module does no I/O, reads no clock, and never repairs input that it does not understand.
//! Files that only corosync 2 can run are parsed losslessly, but [`Config::read`] rejects them.
//! Files for udp and udpu can be read, but the only supported edit is a change of transport.

mod braces;
mod config;
mod convert;
mod create;
mod default_build;
mod defaults;
mod derive_addresses;
mod dialect;
pub mod diff;
mod document;
mod duplicate_addresses;
pub mod edit;
mod effective;
pub(crate) mod entries;
mod flat;
pub(crate) mod host_drift;
pub mod keys;
mod link_additions;
pub mod lint;
mod logging;
mod old_transports;
mod options;
pub mod overview;
mod patch;
pub mod quorum;
mod reader;
mod running;
mod scan;
mod settings;
pub(crate) mod stall;
mod suspended_qdevice;
pub(crate) mod text;
mod unset_key;
mod validation_errors;
mod values;

#[cfg(test)]
mod tests;

pub use braces::with_braces_restored;
pub use config::{Config, Interface, Node, Quorum, QuorumDevice};
pub use convert::{ConvertError, Converted, Step, convert, convert_running, obsolete_keys};
pub use create::{Formation, NodeEntry, form};
pub(crate) use default_build::BuildConflict;
pub(crate) use defaults::QUICK_MILLIS;
pub use defaults::{default_port, token_growth_millis};
pub use derive_addresses::{CarryError, carried};
pub use dialect::Dialect;
pub use diff::{Change, Diff, Reload, What, diff};
pub use document::{Document, SectionPath, SectionView, Value};
pub use edit::EditError;
pub use effective::{Encryption, Timers, Valued, Votes};
pub use flat::{Flat, flat, flat_cmap, section_and_name};
pub use link_additions::only_adds_links;
pub use logging::{Debugging, LoggingOptions, Priority, Switch};
pub use options::{
    Cipher, Compression, Crypto, Hash, IpVersion, LinkMode, LinkOptions, TotemOptions, Transport,
};
pub use overview::Overview;
pub use running::{
    ChangedValues, IP_VERSION, LINK_MODE, TRANSPORT, WAIT_FOR_ALL, changed_values, derived_pings,
    ping_timeout_millis, running_values, values_at_start,
};
pub use scan::{Problem, ProblemKind};
pub use suspended_qdevice::QNETD_PORT;
pub use unset_key::UnsetKey;
pub use validation_errors::objections;
pub use values::{ConfError, first_version_for_pmxcfs};
