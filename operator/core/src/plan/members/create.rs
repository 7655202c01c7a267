//! Creates a cluster on its first node.
//!
//! If more nodes will join, the first node gets a temporary extra vote. When the second node is
//! listed, the first has two of three votes and stays quorate while the second starts (pmxcfs.md
//! 4).
//! Without that vote, /etc/pve would be read-only until the second node runs, which may never
//! happen.

use std::collections::BTreeMap;

use super::join::node_id;
use super::preflight;
use crate::change::{Action, ConfText, Course, Plan, Probe, Proposed, Risk, Stage};
use crate::conf::{ConfError, Formation, LinkOptions, NodeEntry, form};
use crate::desired::DesiredCluster;
use crate::ids::{LinkNumber, NodeId};
use crate::observed::ObservedCluster;
use crate::plan::baseline::Member;
use crate::plan::builder::first_free;
use crate::plan::links::addresses::{self, Owners};
use crate::plan::report::{Blocker, Obstacle};
use crate::plan::settings::transport;

/// Plans the creation. `nodes` are all nodes of the spec, each connected and not in any cluster.
pub fn plan(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    nodes: &[Member<'_>],
) -> Result<Plan<Proposed>, Obstacle> {
    transport::refuse_forming(desired)?;
    let Some((first, more)) = nodes.split_first() else {
        return Obstacle::stop(Blocker::NoVotes, "the spec has no nodes");
    };
    let links = links(desired)?;
    // Check all addresses and hosts now, so that none of them stops the creation halfway.
    let mut owners = Owners::default();
    let mut faults = preflight::of_founders(nodes);
    let taken = nodes.iter().map(|member| take_addresses(desired, *member, &links, &mut owners));
    faults.extend(taken.filter_map(Result::err));
    preflight::refuse(&faults)?;
    if !desired.nodes.iter().any(|node| node.votes != Some(0)) {
        return Obstacle::stop(Blocker::NoVotes, "the spec gives no node a vote");
    }
    let lent = if more.is_empty() { 1 } else { 2 };
    let entry = NodeEntry {
        name: first.node.name.clone(),
        id: node_id(desired, first.node, &[])?,
        votes: first.node.votes.unwrap_or(1).max(lent),
        addresses: take_addresses(desired, *first, &links, &mut owners)?,
    };
    let stage = stage(desired, observed, *first, entry, links)?;
    let summary = format!("Create the cluster {} on {}", desired.name, first.node.host);
    Ok(Plan::proposed(None, desired.generation, summary, vec![stage]))
}

/// Returns the links of a new cluster with their options.
fn links(desired: &DesiredCluster) -> Result<BTreeMap<LinkNumber, LinkOptions>, Obstacle> {
    let listed = desired.links.iter().map(|link| (link.number, link.options));
    let links: BTreeMap<_, _> = if desired.links.is_empty() {
        let stated = desired.nodes.iter().flat_map(|node| node.addresses.keys());
        stated.map(|link| (*link, LinkOptions::default())).collect()
    } else {
        listed.collect()
    };
    if links.is_empty() {
        let message =
            "the spec has neither links nor node addresses; a new cluster needs at least one link";
        return Obstacle::stop(Blocker::AddressMissing, message);
    }
    Ok(links)
}

fn take_addresses(
    desired: &DesiredCluster,
    member: Member<'_>,
    links: &BTreeMap<LinkNumber, LinkOptions>,
    owners: &mut Owners,
) -> Result<BTreeMap<LinkNumber, String>, Obstacle> {
    let mut taken = BTreeMap::new();
    for link in links.keys() {
        let address = addresses::wanted(desired, member, *link)?;
        owners.take(member, &address)?;
        taken.insert(*link, address);
    }
    Ok(taken)
}

fn stage(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    first: Member<'_>,
    entry: NodeEntry,
    links: BTreeMap<LinkNumber, LinkOptions>,
) -> Result<Stage, Obstacle> {
    let version = first_free(observed)?;
    let (host, id): (_, NodeId) = (first.node.host.clone(), entry.id);
    let summary = format!("Create the cluster {} on {host} (votes: {})", desired.name, entry.votes);
    let formation = Formation {
        cluster_name: desired.name.clone(),
        version,
        nodes: vec![entry],
        links,
        totem: desired.totem,
        logging: desired.logging,
    };
    let text = form(&formation).map_err(|error| not_formable(&error))?;
    let config = ConfText::new(version, String::from_utf8_lossy(&text).into_owned());
    Ok(Stage {
        summary,
        risk: Risk::Live,
        course: Course::Local,
        group: BTreeMap::new(),
        joining: BTreeMap::new(),
        config,
        back: None,
        actions: BTreeMap::from([(host, vec![Action::FormCluster {}])]),
        probes: vec![Probe::Membership { nodes: vec![id] }],
        limits: BTreeMap::new(),
        confirm_timeout_secs: desired.rollout.confirm_timeout_secs,
    })
}

fn not_formable(error: &ConfError) -> Obstacle {
    let message = format!("the spec does not produce a valid corosync.conf: {error}");
    Obstacle::new(Blocker::ConfigNotUnderstood, message)
}
