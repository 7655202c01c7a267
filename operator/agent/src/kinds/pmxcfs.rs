//! Restarts pmxcfs, or replaces its damaged database with the other members' copy.

use crate::host::inspect::is_in_local_mode;
use crate::host::observe::{observe, observe_known};
use crate::ports::{FileOperation, Host, Source, Unit};
use crate::stage::conf_file;
use crate::stage::daemons::{restart_pmxcfs, wait_for_pmxcfs, write_in_time};
use crate::stage::error::{ActionError, StageError, not_started};
use crate::stage::task::Task;

/// Restarts pve-cluster. A restart that does not help has changed nothing.
pub async fn restart(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    // A pmxcfs in local mode runs outside the unit, and locks the database.
    if is_in_local_mode(host, &observe_known(host).state) {
        host.services.stop_local_pmxcfs().await.map_err(not_started)?;
    }
    restart_pmxcfs(host, task).await.map_err(ActionError::RolledBack)?;
    start_failed_daemons(host);
    Ok(())
}

/// A daemon that stays down is a problem of its own, and no reason to undo the repair.
fn start_failed_daemons(host: &Host) {
    if let Err(error) = host.services.start_failed_daemons() {
        tracing::warn!(%error, "cannot start a daemon that had failed without /etc/pve");
    }
}

/// Moves the database to the backup directory, and starts pmxcfs with an empty one. That has no
/// writes, so any other copy replaces it.
pub async fn replace_database(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let attempt = task.pending.attempt;
    if !host.disk.has_database_backup(attempt).map_err(not_started)? {
        check_replaceable(host).map_err(not_started)?;
        // systemd may be about to start it again.
        host.services.stop(Unit::PveCluster).await.map_err(not_started)?;
        let moved = host.disk.set_database_aside(attempt);
        moved.map_err(FileOperation::Archive.of("the damaged database")).map_err(not_started)?;
    }
    let fetched = async {
        host.services.start(Unit::PveCluster).await?;
        wait_for_pmxcfs(host, task, true).await?;
        // pmxcfs accepts a write only after it has got the others' copy.
        write_in_time(host, task, first_write).await
    };
    let Err(cause) = fetched.await else {
        start_failed_daemons(host);
        return Ok(());
    };
    let restored = async {
        host.services.stop(Unit::PveCluster).await?;
        Ok(host
            .disk
            .bring_database_back(attempt)
            .map_err(FileOperation::Restore.of("the database"))?)
    };
    Err(ActionError::after(cause, "the rollback", restored.await))
}

async fn first_write(host: Host) -> Result<(), StageError> {
    const LOCK_MS: u64 = 20_000;
    conf_file::lock(&host, None, LOCK_MS).await.map(drop)
}

/// The host itself has to see that its database is damaged, and that another copy is in reach.
fn check_replaceable(host: &Host) -> Result<(), StageError> {
    let unit = host.inspector.ended_unit(Unit::PveCluster);
    if observe_known(host).silent.contains(&Source::Pmxcfs)
        || !unit.is_some_and(|it| it.cannot_open_database())
    {
        return Err(StageError::DatabaseNotDamaged);
    }
    let members = host.ask(Source::Corosync, |host| host.corosync.pmxcfs_members());
    let has_peer = members.ok().flatten().is_some_and(|members| !members.is_empty());
    if has_peer && observe(host).quorate() { Ok(()) } else { Err(StageError::NoOtherDatabase) }
}
