//! The random inputs of a run: spec edits, faults and the actions of the administrator.

pub mod absence;
pub mod administrator;
pub mod bad_edits;
pub mod divergence;
pub mod faults;
pub mod features;
pub mod formation;
pub mod guests;
pub mod host_edits;
pub mod imports;
pub mod maintenance;
pub mod manual_edits;
pub mod moved_link;
pub mod repairs;
pub mod rescue;
pub mod separation;
pub mod spec_edits;
pub mod spec_options;
pub mod upgrade;
