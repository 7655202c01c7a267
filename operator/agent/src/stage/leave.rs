//! This host leaves its cluster, or another one does.
//!
//! Nothing is ever deleted: what a host has of the cluster is moved into pmxcfs's backup folder. Without
//! /etc/corosync/corosync.conf systemd does not start corosync, and without the database pmxcfs does not
//! write that file again: the machine stays out when it boots, whoever boots it.

use std::collections::BTreeSet;

use futures::FutureExt;
use pvecm_core::change::{Action, Risk, Stage, Tombstone};
use pvecm_core::conf::{Config, Document};
use pvecm_core::ids::NodeId;

use super::ActionError;
use super::action::{Task, end_local_pmxcfs, not_started};
use super::database;
use super::ha;
use super::probe::parent_is_active;
use super::qdevice::give_up;
use super::separate::refuse_shared;
use crate::inventory::Inventory;
use crate::observe::Observation;
use crate::ports::{Arrival, CorosyncView, Host, Unit};

/// Stops corosync and pmxcfs, but only while every other node in the file is there, because the cluster
/// lacks this host's votes from then on. A host that leaves must have no guests, which would belong to
/// nobody afterwards, and no job may name it, since that job could not be removed any more. If the
/// daemons cannot be stopped, the host goes on as a member. A host that goes on alone takes its guests
/// along, and may share some storages (`alone`).
pub async fn stop(
    host: &Host,
    task: &Task<'_>,
    alone: Option<&BTreeSet<String>>,
) -> Result<(), ActionError> {
    let seen = Observation::take(host);
    if seen.corosync.is_some() {
        parent_is_active(task.pending.expects.as_ref(), &seen).map_err(ActionError::NotStarted)?;
        all_are_here(task, &seen).map_err(ActionError::NotStarted)?;
        ha::leaves_room(host, &task.pending.stage).map_err(ActionError::NotStarted)?;
    }
    // If pmxcfs is down already, the members check this node's inventory before they remove it.
    if seen.mounted {
        let inventory = Inventory::read(host, &seen.hostname).map_err(not_started)?;
        inventory
            .allows_removal(&seen.hostname, alone.is_some())
            .map_err(ActionError::NotStarted)?;
        inventory
            .check_settings(&seen.hostname, alone.is_some())
            .map_err(ActionError::NotStarted)?;
        if let Some(accepted) = alone {
            refuse_shared(&inventory, accepted).map_err(ActionError::NotStarted)?;
        }
    }
    // One that goes on alone keeps its database, and root's keys in it.
    if alone.is_none() {
        keep_keys(host, task);
    }
    stop_or_stay(host).await
}

/// The HA daemons stop first, while they can still release their locks. Otherwise the cluster has no
/// CRM master until the lock of this host expires two minutes later.
async fn stop_or_stay(host: &Host) -> Result<(), ActionError> {
    let ha_ran = host.ha.files().lrm_runs();
    let stopped = async {
        host.ha.stop_daemons().await?;
        stop_units(host).await
    };
    let Err(why) = stopped.await else { return Ok(()) };
    let mut started = Ok(());
    for unit in [Unit::Corosync, Unit::PveCluster] {
        started = started.and(host.services.start(unit).await);
    }
    // The administrator may have stopped HA for this change, and then it must stay stopped.
    if ha_ran {
        started = started.and(host.ha.start_daemons().await);
    }
    Err(match started {
        Ok(()) => ActionError::RolledBack(why),
        Err(also) => {
            ActionError::Failed(format!("{why}; and it could not be started again: {also}"))
        }
    })
}

/// Whoever leaves without them can be reached by password alone, which stops nothing.
fn keep_keys(host: &Host, task: &Task<'_>) {
    if host.cluster_files.mounted()
        && let Err(error) = host.trust.keep_keys(&task.pending.claim.root_keys)
    {
        tracing::warn!(%error, "the keys of root are not kept");
    }
}

/// What a command returned is no evidence: it is looked whether anything still runs.
pub(super) async fn stop_units(host: &Host) -> Result<(), String> {
    host.services.stop(Unit::Corosync).await?;
    host.services.stop(Unit::PveCluster).await?;
    end_local_pmxcfs(host).await?;
    let seen = Observation::take(host);
    match (seen.corosync.is_some(), seen.mounted) {
        (true, _) => Err("corosync still runs after it was stopped".to_owned()),
        (_, true) => Err("/etc/pve is still mounted after pmxcfs was stopped".to_owned()),
        (false, false) => Ok(()),
    }
}

fn all_are_here(task: &Task<'_>, seen: &Observation) -> Result<(), String> {
    let members = seen.corosync.iter().flat_map(|corosync| &corosync.members);
    let here: BTreeSet<NodeId> = members.copied().collect();
    match nodes(&task.pending.stage.config.text)?.difference(&here).next() {
        Some(missing) => Err(format!(
            "node {missing} is not in the membership: without this host as well, the rest may lose quorum"
        )),
        None => Ok(()),
    }
}

pub(super) fn nodes(text: &str) -> Result<BTreeSet<NodeId>, String> {
    let config = Config::read(&Document::parse(text.as_bytes()));
    let config = config.map_err(|error| format!("corosync.conf is not understood: {error}"))?;
    Ok(config.nodes.iter().map(|node| node.id).collect())
}

/// Moves everything aside and starts pmxcfs with a database of this host alone.
pub async fn put_away(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let name = host.machine.hostname();
    let text = &task.pending.stage.config.text;
    let config = Config::read(&Document::parse(text.as_bytes())).map_err(not_started)?;
    if config.nodes.iter().any(|node| node.name.as_str() == name) {
        return Err(not_started("the cluster still lists this host"));
    }
    if !task.pending.claim.removed_as_dead {
        database::check_before_leaving(host).await.map_err(ActionError::NotStarted)?;
    }
    let moved = move_all(host, task).await;
    moved.map_err(ActionError::Failed)
}

async fn move_all(host: &Host, task: &Task<'_>) -> Result<(), String> {
    let words = |error: std::io::Error| format!("cannot move the cluster's files: {error}");
    // One that was declared dead and is switched on again has them mounted.
    keep_keys(host, task);
    stop_units(host).await?;
    let attempt = task.pending.attempt;
    host.disk.set_corosync_aside(attempt).map_err(words)?;
    host.disk.set_database_aside(attempt).map_err(words)?;
    host.trust.take_kept_keys().map_err(|error| format!("cannot keep root's keys: {error}"))?;
    host.services.start(Unit::PveCluster).await?;
    begin_anew(host);
    ha::start_after_leaving(host).await;
    give_up(host, attempt).await
}

/// An empty /etc/pve has no certificate for the web interface either. Beside the stage, since making one takes seconds,
/// and the next start of the machine does the same.
fn begin_anew(host: &Host) {
    let own = host.clone();
    let shared = async move {
        if let Err(error) = own.trust.share(Arrival::Formed).await {
            tracing::warn!(error, "this host has no keys and certificates of its own yet");
        }
    };
    host.workers.spawn(shared.boxed());
}

/// Who a stage takes off the list.
fn the_gone(stage: &Stage) -> impl Iterator<Item = &Tombstone> {
    stage.actions.values().flatten().filter_map(|action| match action {
        Action::Bury(tombstone) => Some(tombstone),
        _other => None,
    })
}

/// That the nodes which a stage takes off the list have stopped: of one that runs the others hear only when
/// the token is lost, and everybody stalls for seconds (facts/corosync.md 5.1). Of the dead no link is connected
/// either: a machine that is switched on is seen by that first.
pub fn check_removed_nodes_stopped(
    stage: &Stage,
    corosync: Option<&CorosyncView>,
) -> Result<(), String> {
    let Some(corosync) = corosync else { return Ok(()) };
    let is_seen = |gone: &Tombstone| match gone.keeps_key {
        Some(_dead) => is_seen(corosync, gone.node_id),
        None => corosync.members.contains(&gone.node_id),
    };
    match the_gone(stage).find(|gone| is_seen(gone)) {
        Some(Tombstone { name, .. }) => {
            Err(format!("{name} is to be taken off the list and still runs"))
        }
        None => Ok(()),
    }
}

/// Whether a node is in the membership, or a link to it is connected.
pub(super) fn is_seen(corosync: &CorosyncView, node: NodeId) -> bool {
    let mut links = corosync.links.iter();
    corosync.members.contains(&node) || links.any(|((to, _), connected)| *to == node && *connected)
}

/// That nothing in the cluster's own files needs them. A node that died does not tell any more what refers to
/// it, and what it told before may be old.
pub fn check_removed_nodes_not_needed(host: &Host, stage: &Stage) -> Result<(), String> {
    // Before quorum was recovered nobody could move anything away from them.
    if stage.risk == Risk::Recovery {
        return Ok(());
    }
    for Tombstone { name, lives_alone, .. } in the_gone(stage).collect::<BTreeSet<_>>() {
        let inventory = Inventory::read(host, name.as_str()).map_err(|error| error.to_string())?;
        inventory.allows_removal(name.as_str(), *lives_alone)?;
    }
    Ok(())
}
