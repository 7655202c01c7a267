//! Removing a node: the actions of the host that leaves, and the checks of the hosts that stay.
//!
//! Nothing is deleted. The host's cluster files are moved to pmxcfs's backup directory. Without
//! /etc/corosync/corosync.conf, systemd does not start corosync. Without the database, pmxcfs does
//! not recreate that file. So the host stays out of the cluster after a reboot.

use std::collections::BTreeSet;

use futures::FutureExt;
use pvecm_core::change::{Action, Risk, Stage, Tombstone};
use pvecm_core::conf::{Config, Document};
use pvecm_core::ids::NodeId;
use pvecm_core::node::state::HostState;

use crate::execute::ActionError;
use crate::execute::actions::qdevice::decommission;
use crate::execute::actions::separate::refuse_shared;
use crate::execute::actions::{database, ha};
use crate::execute::local::{Task, end_local_pmxcfs, not_started};
use crate::execute::probe::parent_is_active;
use crate::inventory::{allows_removal, check_settings, read_inventory};
use crate::observe::observe;
use crate::ports::{Arrival, CorosyncView, Host, Unit};

/// Stops corosync and pmxcfs. If they cannot be stopped, the host stays a member.
///
/// All other listed nodes must be online, because the cluster loses this host's votes. The host
/// must have no guests, which would be orphaned. No Proxmox VE job may refer to it, because that
/// job could not be removed afterwards.
///
/// `alone` is set for a host that becomes standalone. It keeps its guests and may share the listed
/// storages.
pub async fn stop(
    host: &Host,
    task: &Task<'_>,
    alone: Option<&BTreeSet<String>>,
) -> Result<(), ActionError> {
    let observed = observe(host);
    if observed.corosync.is_some() {
        parent_is_active(task.pending.expects.as_ref(), &observed)
            .map_err(ActionError::NotStarted)?;
        all_nodes_are_online(task, &observed).map_err(ActionError::NotStarted)?;
        ha::check_watchdog(host, &task.pending.stage).map_err(ActionError::NotStarted)?;
    }
    // If pmxcfs is down already, the remaining members check this node's guests and references
    // before they remove it.
    if observed.mounted {
        let inventory = read_inventory(host, &observed.hostname).map_err(not_started)?;
        allows_removal(&inventory, &observed.hostname, alone.is_some())
            .map_err(ActionError::NotStarted)?;
        check_settings(&inventory, &observed.hostname, alone.is_some())
            .map_err(ActionError::NotStarted)?;
        if let Some(accepted) = alone {
            refuse_shared(&inventory, accepted).map_err(ActionError::NotStarted)?;
        }
    }
    // A host that becomes standalone with its guests keeps its database, which contains root's
    // authorized keys.
    if alone.is_none() {
        keep_keys(host, task);
    }
    stop_or_stay(host).await
}

/// The HA daemons stop first, while they can still release their locks. Otherwise the cluster has
/// no CRM master until the lock of this host expires two minutes later.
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
            ActionError::Failed(format!("{why}; restarting the daemons failed too: {also}"))
        }
    })
}

/// Saves root's authorized keys. A failure is only logged, because password login still works.
fn keep_keys(host: &Host, task: &Task<'_>) {
    if host.pmxcfs.mounted()
        && let Err(error) = host.trust.keep_keys(&task.pending.claim.root_keys)
    {
        tracing::warn!(%error, "failed to save root's authorized SSH keys");
    }
}

/// Stops both daemons and verifies that they are gone, without trusting the exit status.
pub(crate) async fn stop_units(host: &Host) -> Result<(), String> {
    host.services.stop(Unit::Corosync).await?;
    host.services.stop(Unit::PveCluster).await?;
    end_local_pmxcfs(host).await?;
    let observed = observe(host);
    match (observed.corosync.is_some(), observed.mounted) {
        (true, _) => Err("corosync is still running after it was stopped".to_owned()),
        (_, true) => Err("/etc/pve is still mounted after pmxcfs was stopped".to_owned()),
        (false, false) => Ok(()),
    }
}

fn all_nodes_are_online(task: &Task<'_>, observed: &HostState) -> Result<(), String> {
    let members = observed.corosync.iter().flat_map(|corosync| &corosync.members);
    let online: BTreeSet<NodeId> = members.copied().collect();
    match nodes(&task.pending.stage.config.text)?.difference(&online).next() {
        Some(missing) => Err(format!(
            "node {missing} is not in the membership; stopping this host too could make the \
             cluster lose quorum"
        )),
        None => Ok(()),
    }
}

pub(crate) fn nodes(text: &str) -> Result<BTreeSet<NodeId>, String> {
    let config = Config::read(&Document::parse(text.as_bytes()));
    let config = config.map_err(|error| format!("cannot parse corosync.conf: {error}"))?;
    Ok(config.nodes.iter().map(|node| node.id).collect())
}

/// Archives the cluster's files and starts pmxcfs with a new, standalone database.
pub async fn archive(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let name = host.machine.hostname();
    let text = &task.pending.stage.config.text;
    let config = Config::read(&Document::parse(text.as_bytes())).map_err(not_started)?;
    if config.nodes.iter().any(|node| node.name.as_str() == name) {
        return Err(not_started("this host is still in the cluster's nodelist"));
    }
    if !task.pending.claim.removed_as_dead {
        database::check_before_leaving(host).await.map_err(ActionError::NotStarted)?;
    }
    let moved = move_all(host, task).await;
    moved.map_err(ActionError::Failed)
}

async fn move_all(host: &Host, task: &Task<'_>) -> Result<(), String> {
    let describe = |error: std::io::Error| format!("cannot archive the cluster's files: {error}");
    // A node that was declared dead and then powered on still has /etc/pve mounted.
    keep_keys(host, task);
    stop_units(host).await?;
    let attempt = task.pending.attempt;
    host.disk.set_corosync_aside(attempt).map_err(describe)?;
    host.disk.set_database_aside(attempt).map_err(describe)?;
    host.trust
        .take_kept_keys()
        .map_err(|error| format!("cannot restore root's authorized SSH keys: {error}"))?;
    host.services.start(Unit::PveCluster).await?;
    create_certificates(host);
    ha::start_after_leaving(host).await;
    decommission(host, attempt).await
}

/// Creates the certificates that the web interface needs in an empty /etc/pve. This runs in the
/// background, because it takes seconds and the next boot would do it too.
fn create_certificates(host: &Host) {
    let own = host.clone();
    let shared = async move {
        if let Err(error) = own.trust.share(Arrival::Formed).await {
            tracing::warn!(
                error,
                "failed to create SSH keys and certificates for the standalone host"
            );
        }
    };
    host.workers.spawn(shared.boxed());
}

/// The nodes that a stage removes from the nodelist.
fn removed_nodes(stage: &Stage) -> impl Iterator<Item = &Tombstone> {
    stage.actions.values().flatten().filter_map(|action| match action {
        Action::Bury(tombstone) => Some(tombstone),
        _other => None,
    })
}

/// Checks that the nodes which a stage removes have stopped. Removing a running node causes a token
/// loss, which stalls the cluster for seconds (facts/corosync.md 5.1).
///
/// A node that was declared dead must have no connected link either, because that is the first sign
/// of a host that is booting.
pub fn check_removed_nodes_stopped(
    stage: &Stage,
    corosync: Option<&CorosyncView>,
) -> Result<(), String> {
    let Some(corosync) = corosync else { return Ok(()) };
    let is_seen = |removed: &Tombstone| match removed.keeps_key {
        Some(_dead) => is_seen(corosync, removed.node_id),
        None => corosync.members.contains(&removed.node_id),
    };
    match removed_nodes(stage).find(|removed| is_seen(removed)) {
        Some(Tombstone { name, .. }) => {
            Err(format!("cannot remove {name} from the nodelist because it is still running"))
        }
        None => Ok(()),
    }
}

/// Whether a node is in the membership, or a link to it is connected.
pub(crate) fn is_seen(corosync: &CorosyncView, node: NodeId) -> bool {
    let mut links = corosync.links.iter();
    corosync.members.contains(&node) || links.any(|((to, _), connected)| *to == node && *connected)
}

/// Checks that nothing in /etc/pve refers to the removed nodes. A dead node cannot report its
/// references, and its last report may be outdated.
pub fn check_removed_nodes_not_needed(host: &Host, stage: &Stage) -> Result<(), String> {
    // Without quorum, the administrator could not have moved anything off these nodes.
    if stage.risk == Risk::Recovery {
        return Ok(());
    }
    for Tombstone { name, lives_alone, .. } in removed_nodes(stage).collect::<BTreeSet<_>>() {
        let inventory = read_inventory(host, name.as_str()).map_err(|error| error.to_string())?;
        allows_removal(&inventory, name.as_str(), *lives_alone)?;
    }
    Ok(())
}
