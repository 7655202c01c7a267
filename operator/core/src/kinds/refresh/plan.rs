//! Corrects members whose corosync.conf on disk or in the daemon differs from /etc/pve.
//!
//! /etc/pve is shared by the cluster, so it is the reference and is not written. All disks are
//! corrected before any reload, because a reload makes every member read its own disk (corosync.md
//! 4, pmxcfs.md 2).

use std::collections::BTreeMap;

use crate::change::{Action, Plan, Proposed};
use crate::ids::HostName;
use crate::kinds::common::plan::baseline::{Baseline, MemberDrift};
use crate::kinds::common::plan::builder::PlanBuilder;
use crate::kinds::common::plan::context::PlanContext;
use crate::reason::Obstacle;

/// Plans the correction of the drifted members.
pub(crate) fn plan(context: PlanContext<'_>) -> Result<Plan<Proposed>, Obstacle> {
    let mut builder = PlanBuilder::new(context)?;
    let baseline = context.baseline;
    let version = baseline.conf.version;
    let disks = named(baseline, |drift| drift.disk);
    if !disks.is_empty() {
        let summary =
            format!("Restore version {version} of corosync.conf on the disk of {}", list(&disks));
        builder.local(summary, actions(&disks, &Action::RefreshStaleConfig {}));
    }
    let daemons = named(baseline, |drift| drift.daemon);
    if !daemons.is_empty() {
        let summary = format!("Reload corosync on {}", list(&daemons));
        builder.local(summary, actions(&daemons, &Action::Reload {}));
    }
    let hosts: Vec<&HostName> = baseline.drifted.keys().collect();
    Ok(builder.finish(format!("Restore the configuration from /etc/pve on {}", list(&hosts))))
}

fn named<'g>(baseline: &'g Baseline<'_>, is: impl Fn(&MemberDrift) -> bool) -> Vec<&'g HostName> {
    baseline.drifted.iter().filter(|(_, drift)| is(drift)).map(|(host, _)| host).collect()
}

fn actions(hosts: &[&HostName], action: &Action) -> BTreeMap<HostName, Vec<Action>> {
    hosts.iter().map(|host| ((*host).clone(), vec![action.clone()])).collect()
}

fn list(hosts: &[&HostName]) -> String {
    hosts.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}
