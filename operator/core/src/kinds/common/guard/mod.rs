//! What the guards of all kinds share: the parsed plan (`input`), and the guards of no single kind.

pub(crate) mod actions;
pub(crate) mod away_nodes;
pub(crate) mod config;
pub(crate) mod hosts;
pub(crate) mod input;
pub(crate) mod lint;
pub(crate) mod merges;
pub(crate) mod quorum_options;
pub(crate) mod repairs;
pub(crate) mod unmanaged_keys;
pub(crate) mod votes;
