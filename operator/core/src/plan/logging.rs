//! Changes logging options in one stage. A reload applies them (corosync.md 5.6).

use super::baseline::Baseline;
use super::builder::PlanBuilder;
use super::report::Obstacle;
use crate::change::{Plan, Proposed};
use crate::conf::{LoggingOptions, edit};
use crate::desired::DesiredCluster;
use crate::observed::ObservedCluster;

/// Returns the desired options that differ from the file.
pub(super) fn goal(desired: &DesiredCluster, baseline: &Baseline<'_>) -> LoggingOptions {
    desired.logging.beyond(baseline.config.logging)
}

/// Describes the change for the report.
pub(super) fn summary(goal: LoggingOptions) -> String {
    format!("Set logging: {goal}")
}

/// Plans the change.
pub(super) fn plan(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    baseline: &Baseline<'_>,
    goal: LoggingOptions,
) -> Result<Plan<Proposed>, Obstacle> {
    let mut builder = PlanBuilder::new(desired, observed, baseline)?;
    let links = builder.links().clone();
    builder.write(format!("Set logging: {goal}"), &links, |document| {
        edit::set_logging(document, &goal)
    })?;
    let members = super::hosts(baseline.up().map(|(_, member)| member.node));
    Ok(builder.finish(format!("Set logging: {goal} (on {members})")))
}
