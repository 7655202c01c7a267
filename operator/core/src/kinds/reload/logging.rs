//! Changes logging options in one stage. A reload applies them (corosync.md 5.6).

use crate::change::{Plan, Proposed};
use crate::conf::{LoggingOptions, edit};
use crate::kinds::common::plan::baseline::Baseline;
use crate::kinds::common::plan::builder::PlanBuilder;
use crate::kinds::common::plan::context::PlanContext;
use crate::reason::Obstacle;
use crate::situation::desired::DesiredCluster;

/// Returns the desired options that differ from the file.
pub fn goal(desired: &DesiredCluster, baseline: &Baseline<'_>) -> LoggingOptions {
    desired.logging.beyond(baseline.config.logging)
}

/// Describes the change for the report.
pub fn summary(goal: LoggingOptions) -> String {
    format!("Set logging: {goal}")
}

/// Plans the change.
pub fn plan(context: PlanContext<'_>, goal: LoggingOptions) -> Result<Plan<Proposed>, Obstacle> {
    let mut builder = PlanBuilder::new(context)?;
    let links = builder.links().clone();
    builder.write(format!("Set logging: {goal}"), &links, |document| {
        edit::set_logging(document, &goal)
    })?;
    let members = context.baseline.hosts_up();
    Ok(builder.finish(format!("Set logging: {goal} (on {members})")))
}
