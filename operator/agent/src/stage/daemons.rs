//! Starts and stops corosync and pmxcfs.

use pvecm_core::kinds::remove::host::check_daemons_stopped;

use super::error::StageError;
use super::task::Task;
use crate::host::inspect::is_in_local_mode;
use crate::host::job::Job;
use crate::host::observe::{observe, observe_known};
use crate::ports::{Host, Source, Unit};

const POLL_MS: u64 = 200;

/// Starts pve-cluster, even if a crash of the agent left pmxcfs running in local mode.
pub(crate) async fn start_pmxcfs(host: &Host) -> Result<(), StageError> {
    let started = host.services.start(Unit::PveCluster).await;
    if started.is_ok() || !host.pmxcfs.mounted() {
        return Ok(started?);
    }
    host.services.stop_local_pmxcfs().await?;
    Ok(host.services.start(Unit::PveCluster).await?)
}

/// Stops a local-mode pmxcfs that was left running when the agent crashed. It locks the database,
/// so pve-cluster could not start.
pub(crate) async fn end_local_pmxcfs(host: &Host) -> Result<(), StageError> {
    if host.pmxcfs.mounted() {
        host.services.stop_local_pmxcfs().await?;
    }
    Ok(())
}

/// Stops both daemons and verifies that they are gone, without trusting the exit status.
pub(crate) async fn stop_units(host: &Host) -> Result<(), StageError> {
    host.services.stop(Unit::Corosync).await?;
    stop_pmxcfs_after_corosync(host).await
}

/// The second half of [`stop_units`].
pub(super) async fn stop_pmxcfs_after_corosync(host: &Host) -> Result<(), StageError> {
    host.services.stop(Unit::PveCluster).await?;
    end_local_pmxcfs(host).await?;
    Ok(check_daemons_stopped(&observe(host))?)
}

/// Restarts a pve-cluster that may hang, and waits until it works.
pub(crate) async fn restart_pmxcfs(host: &Host, task: &Task<'_>) -> Result<(), StageError> {
    host.services.force_restart(Unit::PveCluster).await?;
    wait_for_pmxcfs(host, task, false).await
}

/// Runs writes to /etc/pve, and gives up on them at the stage's deadline. They block for as long as the pmxcfs
/// of any member hangs, and that one's repair waits for the end of this stage.
pub(crate) async fn write_in_time<F: Future<Output = Result<(), StageError>> + Send + 'static>(
    host: &Host,
    task: &Task<'_>,
    writes: impl FnOnce(Host) -> F,
) -> Result<(), StageError> {
    let mut job = Job::default();
    let deadline_ms = task.renewed_deadline_ms(host);
    job.start(host, writes(host.clone()));
    while host.clock.now().millis < deadline_ms {
        if let Some(result) = job.collect() {
            return result;
        }
        host.clock.sleep_ms(POLL_MS).await;
    }
    Err(StageError::WriteBlocks)
}

/// Waits until /etc/pve answers, and is writable if the host has quorum or `needs_quorum`.
pub(crate) async fn wait_for_pmxcfs(
    host: &Host,
    task: &Task<'_>,
    needs_quorum: bool,
) -> Result<(), StageError> {
    let deadline_ms = task.renewed_deadline_ms(host);
    while host.clock.now().millis < deadline_ms {
        let observed = observe_known(host);
        let state = &observed.state;
        let follows = state.writable && state.quorate() || !needs_quorum && !state.quorate();
        if !observed.silent.contains(&Source::Pmxcfs)
            && state.mounted
            && follows
            && !is_in_local_mode(host, state)
        {
            return Ok(());
        }
        host.clock.sleep_ms(POLL_MS).await;
    }
    Err(StageError::PmxcfsDoesNotWork)
}
