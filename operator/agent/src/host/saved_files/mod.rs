//! Each node's own files outside /etc/pve, as the cluster keeps them for a reinstallation (ADR 39).

pub(crate) mod capture;
pub(crate) mod cards;
pub(crate) mod document;
pub(crate) mod store;
