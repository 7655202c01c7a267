//! Changes the link mode, which corosync only reads at startup.
//!
//! The configuration is written first, which has no effect yet (corosync.md 5.3). Then corosync is
//! restarted host by host. The other nodes keep the majority each time, with temporary votes if
//! needed (pmxcfs.md 4). The active mode is the one that a daemon started with, not the one in its
//! cmap.

use crate::change::{MOST_RESTARTS, Plan, Proposed};
use crate::conf::{Document, LINK_MODE, LinkMode, TotemOptions, edit};
use crate::ids::NodeId;
use crate::kinds::common::plan::baseline::Baseline;
use crate::kinds::common::plan::builder::PlanBuilder;
use crate::kinds::common::plan::context::PlanContext;
use crate::kinds::common::plan::{quorum_options, vote_steps};
use crate::kinds::qdevice;
use crate::reason::Obstacle;
use crate::situation::desired::DesiredCluster;

/// The desired link mode, whether the file has it, and the members that run with another mode.
#[derive(Debug)]
pub struct Goal {
    mode: LinkMode,
    written: bool,
    restart: Vec<NodeId>,
}

impl Goal {
    /// Returns the mode to write, or `None` if the file already has it.
    pub fn to_write(&self) -> Option<LinkMode> {
        (!self.written).then_some(self.mode)
    }

    /// Describes the change for the report.
    pub fn summary(&self) -> String {
        match (self.written, self.restart.is_empty()) {
            (false, true) => format!("Set link_mode {}", self.mode),
            (false, false) => format!("Set link_mode {} and restart corosync", self.mode),
            (true, _) => format!("Restart corosync to apply link_mode {}", self.mode),
        }
    }
}

/// Returns the pending change, if any. A single node is not restarted and applies the mode at its
/// next start: no other node could keep quorum, and it has no peers to send to.
pub fn goal(desired: &DesiredCluster, baseline: &Baseline<'_>) -> Option<Goal> {
    let mode = desired.totem.link_mode?;
    let in_file = baseline.config.link_mode();
    let runs_other = |started: Option<&String>| {
        // Until the agent has reported the startup value, assume the file's.
        started.map_or(in_file != mode, |started| *started != mode.to_string())
    };
    let others = baseline.up().filter(|(_, m)| runs_other(m.view.started_with.get(LINK_MODE)));
    let alone = baseline.members().count() == 1;
    let restart: Vec<_> = others.map(|(id, _)| *id).filter(|_| !alone).collect();
    let written = in_file == mode;
    (!written || !restart.is_empty()).then_some(Goal { mode, written, restart })
}

/// Plans the change.
pub fn plan(context: PlanContext<'_>, goal: &Goal) -> Result<Plan<Proposed>, Obstacle> {
    if !goal.restart.is_empty() {
        quorum_options::refuse_all_but_two_node(context)?;
    }
    let mut builder = PlanBuilder::new(context)?;
    let mut two_node = "";
    if !goal.restart.is_empty() {
        two_node = quorum_options::remove_two_node(&mut builder)?;
        qdevice::plan::suspend(&mut builder)?;
    }
    let origin = builder.document().clone();
    if !goal.written {
        let options = TotemOptions { link_mode: Some(goal.mode), ..TotemOptions::default() };
        let links = builder.links().clone();
        builder.write(format!("Set {options}"), &links, |document| {
            edit::set_totem(document, &options)
        })?;
    }
    for id in goal.restart.iter().take(MOST_RESTARTS) {
        restart(&mut builder, *id, &origin)?;
    }
    qdevice::plan::restore(&mut builder)?;
    let members = context.baseline.member_hosts();
    Ok(builder.finish(format!("{} (on {members}){two_node}", goal.summary())))
}

/// Adds a restart, with the temporary votes that the other nodes need during it.
fn restart(builder: &mut PlanBuilder<'_>, id: NodeId, origin: &Document) -> Result<(), Obstacle> {
    let lent = vote_steps::lend_without(builder, id)?;
    builder.restart(id, origin)?;
    vote_steps::take_back(builder, lent)
}
