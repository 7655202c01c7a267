//! Removes the keys that an upgrade from corosync 2 left in the file. knet ignores them, so one
//! reload changes no behaviour (corosync.md 11).

use crate::change::{Plan, Proposed};
use crate::conf::{convert_running, obsolete_keys};
use crate::kinds::common::plan::baseline::Baseline;
use crate::kinds::common::plan::builder::PlanBuilder;
use crate::kinds::common::plan::context::PlanContext;
use crate::reason::Cause;
use crate::reason::{Field, Obstacle, STEP};
use crate::situation::desired::DesiredCluster;

/// Describes the change for the report. The plan's summary starts with the same words.
pub const SUMMARY: &str = "Remove the keys of corosync 2";

/// Whether the spec asks for the removal, and the file has such keys.
pub fn is_pending(desired: &DesiredCluster, baseline: &Baseline<'_>) -> bool {
    desired.removes_obsolete_keys && !obsolete_keys(&baseline.document).is_empty()
}

/// Plans the change.
pub fn plan(context: PlanContext<'_>) -> Result<Plan<Proposed>, Obstacle> {
    let baseline = context.baseline;
    let converted = convert_running(&baseline.document).map_err(|error| {
        let cure = Field::of_cluster("totem.obsoleteKeys").remove();
        let message = format!(
            "the keys of corosync 2 cannot be removed: {error}; correct /etc/pve/corosync.conf, \
             or {STEP}"
        );
        Obstacle::new(Cause::ConfigNotUnderstood, message).cured_by([cure])
    })?;
    let keys = Vec::from_iter(obsolete_keys(&baseline.document)).join(", ");
    let mut builder = PlanBuilder::new(context)?;
    let links = builder.links().clone();
    builder.write(format!("{SUMMARY}: {keys}"), &links, |_| Ok(converted.document))?;
    Ok(builder.finish(format!("{SUMMARY} (on {})", baseline.hosts_up())))
}
