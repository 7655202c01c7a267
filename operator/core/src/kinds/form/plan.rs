//! Creates a cluster.
//!
//! All nodes start together, in one change (ADR 21). If an agent is too old for that, the cluster
//! is created on its first node, and the others join one by one. The first node then gets a
//! temporary extra vote. When the second node is listed, the first has two of three votes and stays
//! quorate while the second starts (pmxcfs.md 4). Without that vote, /etc/pve would be read-only
//! until the second node runs, which may never happen.

use std::collections::{BTreeMap, BTreeSet};

use crate::change::{Action, ConfText, Course, Plan, Probe, Proposed, Stage};
use crate::conf::{ConfError, Formation, LinkOptions, NodeEntry, form};
use crate::ids::{ConfigVersion, LinkNumber, NodeId};
use crate::kinds::common::plan::addresses::Owners;
use crate::kinds::common::plan::baseline::{Member, host_list, sealing_key};
use crate::kinds::common::plan::builder::{empty_stage, first_free};
use crate::kinds::common::plan::preflight::node_id;
use crate::kinds::common::plan::{addresses, corosync_build, preflight, transport};
use crate::kinds::join;
use crate::reason::Cause;
use crate::reason::Obstacle;
use crate::situation::desired::DesiredCluster;
use crate::situation::observed::ObservedCluster;

/// The largest number of hosts that the summary of a plan names.
const NAMED: usize = 8;

type Addresses = BTreeMap<LinkNumber, String>;

/// Plans the creation, and returns the summaries of the joins that it leaves for later. `nodes` are
/// all nodes of the spec, each connected and not in any cluster.
pub fn plan(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    nodes: &[Member<'_>],
) -> Result<(Plan<Proposed>, Vec<String>), Obstacle> {
    transport::refuse_forming(desired)?;
    corosync_build::refuse_spec(desired, observed)?;
    let Some((first, more)) = nodes.split_first() else {
        return Obstacle::stop(Cause::NoVotes, "the spec has no nodes");
    };
    let links = links(desired)?;
    // Check all addresses and hosts now, so that none of them stops the creation halfway.
    let mut owners = Owners::default();
    let mut faults = preflight::of_founders(nodes);
    let mut addresses = Vec::new();
    for member in nodes {
        match take_addresses(desired, *member, &links, &mut owners) {
            Ok(taken) => addresses.push(taken),
            Err(fault) => faults.push(fault),
        }
    }
    preflight::refuse(&faults)?;
    if !desired.nodes.iter().any(|node| node.votes != Some(0)) {
        return Obstacle::stop(Cause::NoVotes, "the spec gives no node a vote");
    }
    let creation = Creation { desired, observed, links };
    // Only a single join passes on the records of removed nodes, avoids their IDs, and imports
    // guests.
    let is_joint = !more.is_empty()
        && more.iter().all(|member| !member.view.import.is_requested)
        && observed.tombstones().next().is_none();
    if is_joint {
        return Ok((creation.of_all(nodes, addresses)?, Vec::new()));
    }
    let own = addresses.into_iter().next().unwrap_or_default();
    let later = more.iter().map(|member| join::plan::summary(member.node)).collect();
    Ok((creation.of_first(*first, own, !more.is_empty())?, later))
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
        return Obstacle::stop(Cause::AddressMissing, message);
    }
    Ok(links)
}

fn take_addresses(
    desired: &DesiredCluster,
    member: Member<'_>,
    links: &BTreeMap<LinkNumber, LinkOptions>,
    owners: &mut Owners,
) -> Result<Addresses, Obstacle> {
    let mut taken = BTreeMap::new();
    for link in links.keys() {
        let address = addresses::wanted(desired, member, *link)?;
        owners.take(member, &address)?;
        taken.insert(*link, address);
    }
    Ok(taken)
}

/// The input that both kinds of creation share.
struct Creation<'a> {
    desired: &'a DesiredCluster,
    observed: &'a ObservedCluster,
    links: BTreeMap<LinkNumber, LinkOptions>,
}

impl Creation<'_> {
    /// Plans a cluster of the first node alone.
    fn of_first(
        &self,
        Member { node, .. }: Member<'_>,
        addresses: Addresses,
        others_follow: bool,
    ) -> Result<Plan<Proposed>, Obstacle> {
        let id = node_id(self.desired, node, &[])?;
        let host = node.host.clone();
        let votes = node.votes.unwrap_or(1).max(if others_follow { 2 } else { 1 });
        let config =
            self.config(vec![NodeEntry { name: node.name.clone(), id, votes, addresses }])?;
        let summary = format!("Create the cluster {} on {host}", self.desired.name);
        let stage = Stage {
            actions: BTreeMap::from([(host, vec![Action::FormCluster {}])]),
            probes: vec![Probe::Membership { nodes: vec![id] }],
            ..empty_stage(self.desired, format!("{summary} (votes: {votes})"), config)
        };
        Ok(Plan::proposed(None, self.desired.generation, summary, vec![stage]))
    }

    /// Plans a cluster of all nodes. The first of them keeps its database.
    fn of_all(
        &self,
        nodes: &[Member<'_>],
        addresses: Vec<Addresses>,
    ) -> Result<Plan<Proposed>, Obstacle> {
        let mut ids = Vec::new();
        let mut entries = Vec::new();
        for (Member { node, .. }, addresses) in nodes.iter().zip(addresses) {
            let id = node_id(self.desired, node, &ids)?;
            let votes = node.votes.unwrap_or(1);
            ids.push(id);
            entries.push(NodeEntry { name: node.name.clone(), id, votes, addresses });
        }
        let config = self.config(entries)?;
        let stages = vec![self.prepare(nodes, config.clone())?, self.start(nodes, &ids, config)];
        let hosts = host_list(nodes.iter().map(|member| member.node));
        let hosts = if nodes.len() > NAMED { format!("{} hosts", nodes.len()) } else { hosts };
        let summary = format!("Create the cluster {} on {hosts}", self.desired.name);
        Ok(Plan::proposed(None, self.desired.generation, summary, stages))
    }

    /// The stage in which every host checks its network paths, and the first one sends the authkey.
    fn prepare(&self, nodes: &[Member<'_>], config: ConfText) -> Result<Stage, Obstacle> {
        let seal = |Member { node, view }: &Member<'_>| {
            let recipient = sealing_key(&node.host, Some(view))?;
            Ok(Action::SealAuthkey { to: node.host.clone(), recipient })
        };
        let seals = nodes.iter().skip(1).map(seal).collect::<Result<Vec<_>, Obstacle>>()?;
        let actions = std::iter::once(seals).chain(std::iter::repeat(Vec::new()));
        let limits = self.desired.links.iter().filter_map(|link| Some((link.number, link.limits?)));
        let summary = "Check the network paths between all hosts, and send the encrypted authkey";
        Ok(Stage {
            actions: nodes.iter().map(|member| member.node.host.clone()).zip(actions).collect(),
            limits: limits.collect(),
            ..empty_stage(self.desired, summary.to_owned(), config)
        })
    }

    /// The stage in which all hosts start. `ids` are in the order of `nodes`.
    fn start(&self, nodes: &[Member<'_>], ids: &[NodeId], config: ConfText) -> Stage {
        let hosts = || ids.iter().copied().zip(nodes.iter().map(|member| member.node.host.clone()));
        let join = vec![
            Action::ReceiveAuthkey { generation: 0 },
            Action::Join { tombstones: BTreeSet::new() },
        ];
        let actions = std::iter::once(vec![Action::FormCluster {}]).chain(std::iter::repeat(join));
        let connected = self.links.keys().map(|link| Probe::LinkConnected { link: *link });
        let mut members = ids.to_vec();
        members.sort_unstable();
        let first = host_list(nodes.iter().take(1).map(|member| member.node));
        let summary =
            format!("Start corosync and pmxcfs on all hosts, with the database of {first}");
        let stage = empty_stage(self.desired, summary, config);
        // Do not roll back a start that is merely slow: 32 nodes need 38 s to form a membership
        // (corosync.md 3).
        let needed_secs = 10 + 2 * u32::try_from(nodes.len()).unwrap_or(0);
        Stage {
            course: Course::Start,
            group: hosts().take(1).collect(),
            joining: hosts().skip(1).collect(),
            actions: hosts().map(|(_, host)| host).zip(actions).collect(),
            probes: connected.chain([Probe::Membership { nodes: members }]).collect(),
            confirm_timeout_secs: stage.confirm_timeout_secs.max(needed_secs),
            ..stage
        }
    }

    fn config(&self, nodes: Vec<NodeEntry>) -> Result<ConfText, Obstacle> {
        // A rollback leaves no file with the version, and a restored API server may have lost the
        // change. The hosts remember its number, so the version is at least the change's number.
        let least = ConfigVersion(self.observed.last_change.0.saturating_add(1));
        let version = first_free(self.observed)?.max(least);
        let formation = Formation {
            cluster_name: self.desired.name.clone(),
            version,
            nodes,
            links: self.links.clone(),
            totem: self.desired.totem,
            logging: self.desired.logging,
        };
        let text = form(&formation).map_err(|error| not_formable(&error))?;
        Ok(ConfText::new(version, String::from_utf8_lossy(&text).into_owned()))
    }
}

fn not_formable(error: &ConfError) -> Obstacle {
    let message = format!("the spec does not produce a valid corosync.conf: {error}");
    Obstacle::new(Cause::ConfigNotUnderstood, message)
}
