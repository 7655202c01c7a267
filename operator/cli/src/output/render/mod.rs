//! Views that several commands share. [`crate::output`] prints them.

pub mod absence;
pub mod affected;
pub mod cures;
pub mod diff;
pub mod later_changes;
pub mod plan_output;
pub mod plan_text;
pub mod problems;
pub mod short_plan;
pub mod verdict;
