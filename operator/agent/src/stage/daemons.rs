//! Starts and stops corosync and pmxcfs.

use pvecm_core::node::removal::check_daemons_stopped;

use super::error::StageError;
use crate::observe::observe;
use crate::ports::{Host, Unit};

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
    host.services.stop(Unit::PveCluster).await?;
    end_local_pmxcfs(host).await?;
    Ok(check_daemons_stopped(&observe(host))?)
}
