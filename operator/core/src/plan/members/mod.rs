//! Plans that change the members of a cluster or their votes.

pub mod create;
pub mod guest_import;
pub mod join;
pub mod join_review;
mod manual_removal;
pub mod name_resolution;
pub mod preflight;
pub mod recover;
mod removal_checks;
pub mod remove;
pub mod votes;
