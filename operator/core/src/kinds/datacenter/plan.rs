//! Changes the `migration` and `replication` lines of datacenter.cfg in one stage, without touching
//! any daemon.
//!
//! Every member must have exactly one address of its own in the network. Proxmox VE cannot migrate
//! a guest to a node that has none or several (pve.md 6.3). For a member that is away, its last
//! reported addresses are used.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use ipnet::IpNet;

use crate::change::{Plan, Proposed};
use crate::ids::HostName;
use crate::kinds::common::plan::baseline;
use crate::kinds::common::plan::baseline::{Baseline, Member, MemberState};
use crate::kinds::common::plan::builder::PlanBuilder;
use crate::kinds::common::plan::context::PlanContext;
use crate::pve::datacenter::{DatacenterView, DatacenterWrite, Lines, Traffic, TransferWish};
use crate::reason::Cause;
use crate::reason::Obstacle;
use crate::situation::Situation;
use crate::situation::desired::DesiredCluster;
use crate::situation::join_requirements::REPLICATION_SINCE;
use crate::situation::observed::{HostView, ObservedCluster};

/// Returns the lines that differ from the spec on some member, or that a member has not reported.
pub fn goal(desired: &DesiredCluster, baseline: &Baseline<'_>) -> BTreeSet<Traffic> {
    let is_applied = |traffic: Traffic, setting: TransferWish, view: &HostView| {
        let line = view.datacenter.as_ref().map(|view| view.line(traffic));
        line.is_some_and(|line| line.is_ok_and(|line| setting.is_met_by(line)))
            && ignoring_version(traffic, setting, view).is_none()
    };
    let differs = |(traffic, setting): &(&Traffic, &TransferWish)| {
        baseline.up().any(|(_, member)| !is_applied(**traffic, **setting, member.view))
    };
    desired.datacenter.iter().filter(differs).map(|(traffic, _)| *traffic).collect()
}

/// The host's version of pve-cluster, if that version ignores the requested line.
fn ignoring_version(traffic: Traffic, setting: TransferWish, view: &HostView) -> Option<&str> {
    let sets_replication = traffic == Traffic::Replication && setting != TransferWish::NoLine;
    sets_replication.then(|| view.fitness.version_without_replication()).flatten()
}

/// Refuses a line that a member's pve-cluster is too old to read, because it would be reported as
/// applied.
fn refuse_ignored(desired: &DesiredCluster, baseline: &Baseline<'_>) -> Result<(), Obstacle> {
    let outdated = baseline.up().filter_map(|(_, Member { node, view })| {
        let mut settings = desired.datacenter.iter();
        let version =
            settings.find_map(|(traffic, setting)| ignoring_version(*traffic, *setting, view))?;
        Some(format!("{} has {version}", node.host))
    });
    let outdated = outdated.collect::<Vec<_>>().join(", ");
    if outdated.is_empty() {
        return Ok(());
    }
    let [major, minor, patch] = REPLICATION_SINCE;
    let message = format!(
        "spec.replication needs pve-cluster {major}.{minor}.{patch} or later, but {outdated}: \
         remove it from the spec, and spec.migration applies to replication too"
    );
    Obstacle::stop(Cause::ReplicationNotSupported, message)
}

/// Describes the change for the report.
pub fn summary(goal: &BTreeSet<Traffic>) -> String {
    let keys: Vec<_> = goal.iter().map(|traffic| traffic.key()).collect();
    format!("Change datacenter.cfg: {}", keys.join(", "))
}

/// Plans the change.
pub fn plan(
    context: PlanContext<'_>,
    goal: &BTreeSet<Traffic>,
) -> Result<Plan<Proposed>, Obstacle> {
    let PlanContext { situation: Situation { desired, .. }, baseline } = context;
    refuse_ignored(desired, baseline)?;
    let view = agreed_file(baseline)?;
    let settings = desired.datacenter.iter().filter(|(traffic, _)| goal.contains(traffic));
    let lines = settings.map(|(traffic, setting)| {
        let now = match (setting, view.line(*traffic)) {
            (_, Ok(line)) => line,
            // An invalid line can still be removed.
            (TransferWish::NoLine, Err(_)) => None,
            (TransferWish::Type(_) | TransferWish::Line(_), Err(why)) => {
                return not_understood(*traffic, why);
            }
        };
        Ok((*traffic, setting.line(now)))
    });
    let lines = lines.collect::<Result<Lines, _>>()?;
    let networks = lines.iter().filter_map(|(traffic, line)| Some((*traffic, (*line)?.network?)));
    let members = || {
        baseline
            .members()
            .filter(|(id, _)| !baseline.state(**id).is_some_and(MemberState::is_stopped))
    };
    let faults: Vec<_> = networks
        .flat_map(|(traffic, network)| {
            faults(traffic, network, members().map(|(_, member)| (&member.node.host, member.view)))
        })
        .collect();
    if !faults.is_empty() {
        return Obstacle::stop(Cause::TransferNetworkUnfit, faults.join("; "));
    }
    let write = DatacenterWrite { parent: view.digest, lines };
    let mut builder = PlanBuilder::new(context)?;
    builder.datacenter(format!("Edit datacenter.cfg: {write}"), &write);
    let members = baseline.hosts_up();
    Ok(builder.finish(format!("Edit datacenter.cfg: {write} (on {members})")))
}

/// Returns the file if all members report the same one.
fn agreed_file<'a>(baseline: &'a Baseline<'_>) -> Result<&'a DatacenterView, Obstacle> {
    let mut agreed: Option<(&HostName, &DatacenterView)> = None;
    for (_, Member { node, view }) in baseline.up() {
        let host = &node.host;
        let Some(own) = &view.datacenter else {
            let message = format!("{host} has not reported its datacenter.cfg yet");
            return Obstacle::stop(Cause::DatacenterUnknown, message);
        };
        let (first, known) = *agreed.get_or_insert((host, own));
        if known.digest != own.digest {
            let message =
                format!("{first} and {host} have not reported the same datacenter.cfg yet");
            return Obstacle::stop(Cause::DatacenterUnknown, message);
        }
    }
    agreed.map(|(_, view)| view).ok_or_else(|| {
        Obstacle::new(Cause::DatacenterUnknown, "no member has reported its datacenter.cfg yet")
    })
}

fn not_understood<T>(traffic: Traffic, why: &str) -> Result<T, Obstacle> {
    let key = traffic.key();
    let message = format!(
        "Proxmox VE ignores the invalid `{key}` line in /etc/pve/datacenter.cfg ({why}); correct \
         or remove it"
    );
    Obstacle::stop(Cause::DatacenterNotUnderstood, message)
}

/// Returns the reasons why these hosts cannot use a network for migration or replication.
fn faults<'a>(
    traffic: Traffic,
    network: IpNet,
    hosts: impl Iterator<Item = (&'a HostName, &'a HostView)>,
) -> Vec<String> {
    let key = traffic.key();
    let mut faults = Vec::new();
    let mut owners: BTreeMap<IpAddr, &HostName> = BTreeMap::new();
    for (host, view) in hosts {
        let found: BTreeSet<IpAddr> = view.addresses_in(&network).collect();
        let listed = found.iter().map(IpAddr::to_string).collect::<Vec<_>>().join(" and ");
        match found.len() {
            0 => faults.push(format!("{host} has no address in {network}, the network of `{key}`")),
            1 => {}
            _ => faults.push(format!(
                "{host} has {listed} in {network}, the network of `{key}`, but only one address \
                 per node is allowed"
            )),
        }
        for address in found {
            if let Some(other) = owners.insert(address, host) {
                faults.push(format!(
                    "{other} and {host} both have {address}, in the network of `{key}`"
                ));
            }
        }
    }
    faults
}

/// Returns warnings about nodes without a usable address in a network that is already configured.
pub fn remarks(desired: &DesiredCluster, observed: &ObservedCluster) -> Vec<String> {
    let views = || {
        let all = desired.nodes.iter();
        all.filter_map(|node| Some((&node.host, baseline::view(node, observed)?)))
    };
    let active = |(traffic, setting): (&Traffic, &TransferWish)| {
        let mut reported =
            views().filter_map(|(_, view)| view.datacenter.as_ref()?.line(*traffic).ok());
        let line = reported.find(|line| line.is_some() && setting.is_met_by(*line))??;
        Some((*traffic, line.network?))
    };
    let networks = desired.datacenter.iter().filter_map(active);
    let faults = networks.flat_map(|(traffic, network)| {
        faults(traffic, network, views().filter(|(_, view)| view.running_version.is_some()))
    });
    faults.map(|fault| format!("{fault}: guests cannot be moved to or from there")).collect()
}
