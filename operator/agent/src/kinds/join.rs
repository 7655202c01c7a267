//! Joins a cluster, and rolls a join back.

use std::collections::BTreeSet;

use pvecm_core::change::Stage;
use pvecm_core::ids::HostName;
use pvecm_core::kinds::join::host::needs_joiner;
use pvecm_core::kinds::remove::host::check_daemons_stopped;
use pvecm_core::node::failure::CheckFailure;
use pvecm_core::node::ledger::Pending;
use pvecm_core::node::precheck::may_form;
use pvecm_core::node::verify::check_applied;
use pvecm_core::protocol::Attempt;
use pvecm_core::pve::guest_import::GuestImport;

use crate::history::survey::Survey;
use crate::host::guest_import;
use crate::host::guest_import::ImportError;
use crate::host::inventory::read_inventory;
use crate::host::observe::observe;
use crate::kinds::{authkey, qdevice};
use crate::ports::{DiskFile, Host, Unit};
use crate::stage::daemons::end_local_pmxcfs;
use crate::stage::error::StageError;
use crate::stage::task::{Task, wait, wait_for_quorum};
use crate::stage::{conf_file, database};

/// The number of attempts to roll back a join, and the pause between them.
const ROLLBACK_ATTEMPTS: usize = 3;
const ROLLBACK_PAUSE_MS: u64 = 2_000;

/// Checks that this host can join, while it can still refuse the stage.
pub fn may_join(host: &Host, stage: &Stage) -> Result<(), StageError> {
    let observed = observe(host);
    if check_applied(&stage.config, &observed).is_ok() {
        return Ok(());
    }
    may_form(&observed, stage.config.text.as_bytes())?;
    // The operator may have seen no guests only because pmxcfs was down.
    let inventory = read_inventory(host, &observed.hostname)?;
    if let Some((_, planned)) = stage.guest_import() {
        check_own_guests(host, planned)?;
    } else if let Some(guest) = inventory.guests.first() {
        return Err(CheckFailure::GuestWouldBeLost(*guest).into());
    }
    authkey::read(host, DiskFile::Authkey)?.ok_or(StageError::AuthkeyNotReceived)?;
    Ok(host.corosync.check(&stage.config.text)?)
}

/// Checks that the administrator, and not only the operator, has asked for the stage's import.
pub fn check_import_requested(pending: &Pending) -> Result<(), ImportError> {
    let is_allowed = pending.stage.guest_import().is_none() || pending.claim.imports_guests;
    is_allowed.then_some(()).ok_or(ImportError::NotRequested)
}

/// Checks an import before anything is written, on the joining host or on a member.
pub async fn check_import(host: &Host, planned: &GuestImport) -> Result<(), StageError> {
    let is_member = host.pmxcfs.read_conf().map_err(StageError::DatabaseUnreadable)?.is_some();
    if !is_member {
        return Ok(check_own_guests(host, planned)?);
    }
    let survey = Survey::take(host, BTreeSet::new()).await;
    Ok(guest_import::check_ids_free(host, planned, &survey.whereabouts)?)
}

fn check_own_guests(host: &Host, planned: &GuestImport) -> Result<(), ImportError> {
    if !host.guest_files.staged()?.is_empty() {
        return Err(ImportError::Unfinished);
    }
    guest_import::collect(host, planned).map(drop)
}

/// Joins the cluster. pmxcfs starts with an empty database, and only after corosync, because it would
/// retry a failed connection seconds later (facts/pmxcfs.md 1).
pub async fn join(host: &Host, task: &Task<'_>) -> Result<(), StageError> {
    let config = &task.pending.stage.config;
    let observed = observe(host);
    if check_applied(config, &observed).is_ok() {
        return wait_for_database(host, task).await;
    }
    // After an interruption, pmxcfs may be fetching the cluster's database right now.
    let is_set_aside = host.disk.has_database_backup(task.pending.attempt)?;
    if !is_set_aside {
        protect_guests(host, task).await?;
        // They are from an earlier membership.
        super::ha_rules::forget(host)?;
    }
    if observed.disk_conf.as_deref() != Some(config.text.as_bytes()) {
        conf_file::install(host, config.text.as_bytes())?;
    }
    // knet needs two seconds to connect, and pmxcfs up to two to stop. A standalone pmxcfs ignores corosync.
    host.services.start(Unit::Corosync).await?;
    // A database that contains corosync.conf was synced from the cluster before a crash.
    if !is_set_aside && observed.pmxcfs_conf.is_none() {
        set_own_database_aside(host, task).await?;
    }
    // The start takes another second. Without quorum, the empty database accepts no write.
    if !task.has_rollback_begun() {
        host.services.start(Unit::PveCluster).await?;
    }
    wait_for_quorum(host, task).await?;
    wait_for_database(host, task).await
}

/// Leaves pmxcfs stopped.
pub(super) async fn set_own_database_aside(host: &Host, task: &Task<'_>) -> Result<(), StageError> {
    host.services.stop(Unit::PveCluster).await?;
    end_local_pmxcfs(host).await?;
    host.disk.set_database_aside(task.pending.attempt)?;
    Ok(())
}

/// pmxcfs imports the local corosync.conf into an empty database, and looks writable as soon as it has
/// quorum. Only the members' database has directories of nodes.
async fn wait_for_database(host: &Host, task: &Task<'_>) -> Result<(), StageError> {
    let has_arrived = || host.node_files.node_directories().is_ok_and(|all| !all.is_empty());
    wait(host, task, |observed| {
        check_applied(&task.pending.stage.config, observed)?;
        has_arrived().then_some(()).ok_or(CheckFailure::DatabaseNotReceived)
    })
    .await
}

/// Stages this host's guests for their import. Without an import, checks that it has none.
async fn protect_guests(host: &Host, task: &Task<'_>) -> Result<(), StageError> {
    match task.pending.stage.guest_import() {
        Some((_, planned)) => {
            database::stage_before_joining(host, task.pending.attempt, planned).await?;
        }
        None => database::check_before_joining(host, task.pending.attempt).await?,
    }
    Ok(())
}

/// Returns whether the rollback must wait, because the members need this host's vote. The wait may
/// be long, so pmxcfs is started if the join did not get that far.
pub async fn keep_voting(host: &Host, stage: &Stage) -> bool {
    let observed = observe(host);
    if !needs_joiner(stage, &observed) {
        return false;
    }
    if !observed.mounted
        && let Err(error) = host.services.start(Unit::PveCluster).await
    {
        tracing::warn!(%error, "failed to start pve-cluster while the rollback of the join waits");
    }
    true
}

/// Rolls back a complete or partial join and restores the host's own database. Retries if a daemon
/// does not stop in time, because a half-joined host could never join again.
pub async fn roll_back_join(host: &Host, attempt: Attempt) -> Result<(), StageError> {
    for _ in 1..ROLLBACK_ATTEMPTS {
        match restore_standalone(host, attempt).await {
            Ok(()) => return Ok(()),
            Err(error) => tracing::warn!(%error, "failed to roll back the join; retrying"),
        }
        host.clock.sleep_ms(ROLLBACK_PAUSE_MS).await;
    }
    restore_standalone(host, attempt).await
}

async fn restore_standalone(host: &Host, attempt: Attempt) -> Result<(), StageError> {
    // This comes first, so that a failed rollback imports nothing. The backup has the same files.
    guest_import::discard(host)?;
    host.services.stop(Unit::PveCluster).await?;
    end_local_pmxcfs(host).await?;
    host.services.stop(Unit::Corosync).await?;
    conf_file::uninstall(host)?;
    host.disk.remove(DiskFile::Authkey)?;
    // An administrator may have started a daemon again while the other one stopped.
    check_daemons_stopped(&observe(host))?;
    host.disk.bring_database_back(attempt)?;
    host.services.start(Unit::PveCluster).await?;
    qdevice::decommission(host, attempt).await
}

/// Checks that the machine which a reinstalled one replaces is not running. The ledger then records the
/// new key, and the caller revokes the root key of the old machine.
pub fn accept_replacement(
    host: &Host,
    task: &Task<'_>,
    replaced: &HostName,
) -> Result<(), StageError> {
    let observed = observe(host);
    let nodes = observed.disk_conf.iter().filter_map(|file| file.config()).flat_map(|it| &it.nodes);
    let corosync = observed.corosync.as_ref().ok_or(CheckFailure::CorosyncNotRunning)?;
    let (seen, unseen): (Vec<_>, Vec<_>) =
        nodes.partition(|node| corosync.local == Some(node.id) || corosync.sees(node.id));
    // A recovery of quorum has taken the node out of the nodelist, and left its directory.
    let mut unlisted = observed.node_directories.leftover.keys();
    if unlisted.any(|name| name.as_str().eq_ignore_ascii_case(replaced.as_str())) {
        return Ok(());
    }
    // A node's name can differ from its PveHost's, so any node that is off could be this host.
    let is_named =
        seen.iter().any(|node| node.name.as_str().eq_ignore_ascii_case(replaced.as_str()));
    if is_named || unseen.is_empty() {
        return Err(StageError::OldMachineRuns(replaced.clone()));
    }
    let named =
        unseen.iter().find(|node| node.name.as_str().eq_ignore_ascii_case(replaced.as_str()));
    let node = named.or(unseen.first().filter(|_| unseen.len() == 1));
    // All members run this at once, and one write is enough.
    if let Some(node) = node.filter(|_| corosync.members.first() == corosync.local.as_ref()) {
        host.node_files.revoke_old_key(&node.name, &task.pending.claim.root_keys)?;
    }
    Ok(())
}
