//! The properties that every run must keep.

pub mod causes;
pub mod checks;
pub mod convergence;
pub mod health;
pub mod isolated_rollback;
pub mod removed_nodes;
pub mod stages;
pub mod status_check;
#[cfg(test)]
mod tests;
pub mod votes;
