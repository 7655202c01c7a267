//! The guard on plans that form a cluster of several nodes at once.

use std::collections::BTreeSet;

use crate::change::{Action, Probe};
use crate::ids::HostName;
use crate::kinds::common::guard::input::{GuardInput, Step};
use crate::reason::refusal::Refusal;
use crate::situation::observed::HostView;

/// Prevents the loss of the first node's guests, and a cluster that starts with a missing vote.
///
/// Every host but the first replaces its configuration database, and none has quorum before most of
/// them run. So the plan must have exactly the two stages that the agents can roll back together.
pub(crate) fn check_formation(case: &GuardInput<'_>) -> Result<(), Refusal> {
    if !case.forms_jointly() {
        return Ok(());
    }
    let refuse = |why| Err(Refusal::FormationUnsafe { why });
    let [prepare, start] = case.steps.as_slice() else {
        return refuse("it does not have exactly two stages");
    };
    let Some((first, others)) = case.situation.desired.nodes.split_first() else {
        return refuse("the spec has no nodes");
    };
    let first = &first.host;
    let others = others.iter().map(|node| &node.host).collect();
    let faults = [
        (case.parent.is_some(), "a cluster exists already"),
        (!prepare.stage.prepares_formation() || !start.forms(), "its stages are out of order"),
        (prepare.stage.config != start.stage.config, "it starts a file that it has not checked"),
        (start.back.is_some(), "its rollback would leave a corosync.conf"),
        (!lists_the_spec(case, start), "its hosts are not exactly the nodes of the spec"),
        (!keeps_one_database(start, first, &others), "it does not keep only the first database"),
        (!prepares_all(prepare, first, &others), "a host is not checked or gets no authkey"),
        (!probes_all_links(start), "it does not verify every link"),
        (has_unlike_hosts(case), "the hosts' versions or clocks differ"),
    ];
    faults.into_iter().find(|(fault, _)| *fault).map_or(Ok(()), |(_, why)| refuse(why))
}

/// Whether the nodelist has the spec's nodes, and each takes part once, under its own ID.
fn lists_the_spec(case: &GuardInput<'_>, start: &Step<'_>) -> bool {
    let stage = start.stage;
    let listed = &start.config.config.nodes;
    let takes_part = case.situation.desired.nodes.iter().all(|wanted| {
        let id = listed.iter().find(|node| node.name == wanted.name).map(|node| node.id);
        id.and_then(|id| stage.group.get(&id).or_else(|| stage.joining.get(&id)))
            == Some(&wanted.host)
    });
    let count = case.situation.desired.nodes.len();
    takes_part && listed.len() == count && stage.group.len() + stage.joining.len() == count
}

/// Whether the spec's first node keeps its database and decides the stage, and all others join it.
fn keeps_one_database(start: &Step<'_>, first: &HostName, others: &BTreeSet<&HostName>) -> bool {
    let stage = start.stage;
    let own = |host: &HostName| stage.actions.get(host).map(Vec::as_slice).unwrap_or_default();
    let joins = |host: &&HostName| {
        matches!(own(host), [Action::ReceiveAuthkey { generation: 0 }, Action::Join { .. }])
    };
    stage.group.values().eq([first])
        && own(first) == [Action::FormCluster {}]
        && others.iter().all(joins)
        && stage.actions.len() == others.len() + 1
}

/// Whether every host runs its checks, and the first node encrypts the authkey for each other one.
fn prepares_all(prepare: &Step<'_>, first: &HostName, others: &BTreeSet<&HostName>) -> bool {
    let actions = &prepare.stage.actions;
    let receivers = actions.get(first).into_iter().flatten().map(|action| match action {
        Action::SealAuthkey { to, .. } => Some(to),
        _other => None,
    });
    receivers.collect::<Option<BTreeSet<_>>>().as_ref() == Some(others)
        && others.iter().all(|host| actions.get(*host).is_some_and(Vec::is_empty))
        && actions.len() == others.len() + 1
}

fn probes_all_links(start: &Step<'_>) -> bool {
    let mut links = start.config.config.links().into_iter();
    links.all(|link| start.stage.probes.contains(&Probe::LinkConnected { link }))
}

fn has_unlike_hosts(case: &GuardInput<'_>) -> bool {
    let views = || case.situation.desired.nodes.iter().filter_map(|node| case.view(node));
    let differ = |one: &HostView, other: &HostView| {
        let one = &one.fitness;
        let other = &other.fitness;
        one.unlike(other).is_some() || one.reloads_apart_from(other) || one.is_apart_from(other)
    };
    views().any(|one| views().any(|other| differ(one, other)))
}
