//! Plans changes for which corosync has to stop on all nodes at once: the transport, and the order
//! of address families in which host names are resolved.
//!
//! A rolling restart does not work. Until all nodes have changed, a host with another transport is
//! isolated, and so is one that resolves its peers to other addresses. So every node stops, and
//! starts with the new configuration on its own disk.
//!
//! /etc/pve is written last. Otherwise pmxcfs would trigger a reload that the daemons cannot
//! follow, and they would drop their encryption if the new transport has none (corosync.md 5.6).

use crate::change::{Plan, Proposed};
use crate::conf::{Config, IP_VERSION, IpVersion, TRANSPORT, TotemOptions, Transport, edit};
use crate::kinds::common::plan::baseline::Baseline;
use crate::kinds::common::plan::builder::PlanBuilder;
use crate::kinds::common::plan::context::PlanContext;
use crate::kinds::common::plan::{quorum_options, transport};
use crate::kinds::qdevice;
use crate::reason::Obstacle;
use crate::situation::Situation;
use crate::situation::desired::DesiredCluster;

/// The values that corosync must start with, whether or not the file has them already.
#[derive(Debug, Clone, Copy)]
pub struct Goal {
    transport: Option<Transport>,
    ip_version: Option<IpVersion>,
    /// The keys that the file does not have yet.
    to_write: TotemOptions,
}

impl Goal {
    /// Returns the keys to write.
    pub const fn to_write(self) -> TotemOptions {
        self.to_write
    }

    /// Whether it sets an `ip_version` that accepts both IPv4 and IPv6 addresses.
    pub const fn allows_both_families(&self) -> bool {
        matches!(self.ip_version, Some(IpVersion::Ipv4Then6 | IpVersion::Ipv6Then4))
    }

    /// Returns the new transport, if it is a reason for the restart.
    pub const fn transport(&self) -> Option<Transport> {
        self.transport
    }

    /// Describes the change for the report.
    pub fn summary(&self) -> String {
        format!("Restart corosync on all nodes at once with {}", self.description())
    }

    fn description(&self) -> String {
        let Self { transport, ip_version, to_write } = *self;
        let description = TotemOptions { ip_version, transport, ..to_write }.to_string();
        match transport {
            Some(to) if !to.is_knet() => format!("{description}, one link and no encryption"),
            Some(_) | None => description,
        }
    }
}

/// Returns the pending change, if any. A switch to knet also applies the desired encryption.
pub fn goal(desired: &DesiredCluster, baseline: &Baseline<'_>) -> Option<Goal> {
    // Until the agent has reported the startup value, assume the file's.
    let runs_other = |key: &str, wanted: String| {
        let mut started = baseline.up().filter_map(|(_, m)| m.view.started_with.get(key));
        started.any(|started| *started != wanted)
    };
    let config = &baseline.config;
    let wanted = &desired.totem;
    let transport = wanted.transport.filter(|wanted| {
        config.transport() != *wanted || runs_other(TRANSPORT, wanted.to_string())
    });
    let ip_version = wanted.ip_version.filter(|wanted| {
        config.ip_version() != *wanted || runs_other(IP_VERSION, wanted.to_string())
    });
    if transport.is_none() && ip_version.is_none() {
        return None;
    }
    let mut goal = TotemOptions { ip_version, transport, ..TotemOptions::default() };
    if moves_to(config, transport).is_some_and(Transport::is_knet) {
        (goal.cipher, goal.hash) = (wanted.cipher, wanted.hash);
    }
    let mut to_write = goal.beyond(config.totem);
    // The default of `ip_version` depends on the transport.
    if moves_to(config, transport).is_some() {
        to_write.ip_version = wanted.ip_version.filter(|is| config.totem.ip_version != Some(*is));
    }
    Some(Goal { transport, ip_version: ip_version.or(to_write.ip_version), to_write })
}

/// Returns the transport if it differs from the file's.
fn moves_to(config: &Config, transport: Option<Transport>) -> Option<Transport> {
    transport.filter(|to| *to != config.transport())
}

/// Whether the file and all running daemons use knet.
fn runs_knet(baseline: &Baseline<'_>) -> bool {
    let mut started = baseline.up().filter_map(|(_, it)| it.view.started_with.get(TRANSPORT));
    baseline.config.transport().is_knet() && started.all(|transport| transport == "knet")
}

/// Plans the change.
pub fn plan(context: PlanContext<'_>, goal: Goal) -> Result<Plan<Proposed>, Obstacle> {
    let PlanContext { situation: Situation { desired, .. }, baseline } = context;
    // corosync-qdevice exits with corosync, and an unmanaged one would not be started again.
    if runs_knet(baseline) {
        quorum_options::refuse_all_but_two_node(context)?;
    } else {
        // Removing `two_node` is a reload, which udp and udpu cannot verify.
        quorum_options::refuse(context)?;
    }
    baseline.refuse_link_faults(&baseline.config.links())?;
    let moves = moves_to(&baseline.config, goal.transport);
    if let Some(to) = moves {
        transport::refuse_unsupported(desired, baseline, to)?;
    }
    let mut builder = PlanBuilder::new(context)?;
    let two_node = quorum_options::remove_two_node(&mut builder)?;
    qdevice::plan::suspend(&mut builder)?;
    let members = baseline.member_hosts();
    let summary = format!("Stop corosync on {members}, then start it with {}", goal.description());
    builder.outage(summary, |document| {
        let document =
            moves.map_or_else(|| Ok(document.clone()), |to| edit::set_transport(document, to))?;
        edit::set_totem(&document, &goal.to_write())
    })?;
    qdevice::plan::restore(&mut builder)?;
    Ok(builder.finish(format!("{} ({members}){two_node}", goal.summary())))
}
