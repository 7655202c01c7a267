//! The keys of logging, which a reload takes (corosync.md 5.6): one stage.

use super::baseline::Baseline;
use super::builder::PlanBuilder;
use super::report::Obstacle;
use crate::change::{Plan, Proposed};
use crate::conf::{LoggingOptions, edit};
use crate::desired::DesiredCluster;
use crate::observed::ObservedCluster;

/// The wanted keys that the file does not have.
pub(super) fn goal(desired: &DesiredCluster, ground: &Baseline<'_>) -> LoggingOptions {
    desired.logging.beyond(ground.config.logging)
}

/// What a goal does, in words.
pub(super) fn summary(goal: LoggingOptions) -> String {
    format!("set logging: {goal}")
}

/// Plans the way to the wanted keys.
pub(super) fn plan(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    ground: &Baseline<'_>,
    goal: LoggingOptions,
) -> Result<Plan<Proposed>, Obstacle> {
    let mut builder = PlanBuilder::new(desired, observed, ground)?;
    let links = builder.links().clone();
    builder.write(format!("Set logging: {goal}"), &links, |text| edit::set_logging(text, &goal))?;
    let members = super::hosts(ground.up().map(|(_, member)| member.node));
    Ok(builder.finish(format!("On {members}: set logging: {goal}")))
}
