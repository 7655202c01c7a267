//! Reads and changes this host through the ports. Stages, self-repairs and commands share it.

pub(crate) mod backoff;
pub(crate) mod catalog;
pub(crate) mod ceph;
pub mod encryption;
pub mod guest_import;
pub(crate) mod guest_rule;
pub(crate) mod guest_table;
pub mod host_edit;
pub mod identity;
pub(crate) mod inspect;
pub mod inventory;
pub(crate) mod job;
pub mod ledger_file;
pub(crate) mod link_evidence;
pub(crate) mod no_server;
pub mod observe;
pub(crate) mod operations;
pub(crate) mod outside_copy;
pub mod paths;
pub(crate) mod pveproxy;
pub(crate) mod saved_files;
pub(crate) mod server_log;
pub(crate) mod silence;
pub(crate) mod small_file;
pub(crate) mod trials;
pub(crate) mod used_ids;
