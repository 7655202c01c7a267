//! The input of every planner for an existing cluster.

use super::baseline::Baseline;
use crate::situation::desired::DesiredCluster;
use crate::situation::observed::ObservedCluster;

/// The spec, the hosts' reports, and the baseline that was established from both.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PlanContext<'a> {
    pub desired: &'a DesiredCluster,
    pub observed: &'a ObservedCluster,
    pub baseline: &'a Baseline<'a>,
}
