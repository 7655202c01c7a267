//! What a host's /etc/pve defines and what its guests refer to, so that a join can be compared with
//! the cluster before the host's database is replaced (ADR 25).
//!
//! The agent reads the files ([`is_parsed`]) and builds a [`Catalog`], which has no secrets. The
//! planner, the joining agent and `merge-check` then make the same comparison: [`conflicts`] for
//! the references, and `losses` for everything that stays behind.

mod backups;
mod build;
mod compare;
mod conflict;
mod definitions;
mod firewall;
mod free_ids;
mod guest;
mod join;
mod losses;
mod merge;
mod other_files;
mod stale;
mod storage;
#[cfg(test)]
mod tests;
mod volumes;

pub use super::host_catalog::{Catalog, CatalogReport, Files, HostCatalog, Settings};
pub(crate) use backups::backup_conflicts;
pub use backups::{JOBS, imported_jobs, imported_key_path};
pub use build::{KEY_DIRECTORY, NODE_FILES, directories, is_parsed, is_storage_key};
pub use compare::conflicts;
pub use conflict::Conflict;
pub use join::Node;
pub(crate) use join::{hidden_content, join_conflicts};
pub(crate) use losses::{losses, notes};
pub use merge::{HostComparison, compare_clusters};
