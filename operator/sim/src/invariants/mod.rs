//! The properties that every run must keep.

pub mod checks;
pub mod convergence;
pub mod isolated_rollback;
pub mod removed_nodes;
pub mod stages;
pub mod status_check;
pub mod votes;
