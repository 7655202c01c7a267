//! The input of every planner for an existing cluster.

use super::baseline::Baseline;
use crate::situation::Situation;

/// The situation, and the baseline that was established from it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PlanContext<'a> {
    /// Its spec is the [target](Situation::target).
    pub situation: Situation<'a>,
    pub baseline: &'a Baseline<'a>,
}
