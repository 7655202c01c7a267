//! Operations on the host that both stages and self-repairs use.

use std::io;

use crate::ports::{CorosyncError, DiskFile, Host, HostError, Source, Unit};

/// Stops corosync and only logs a failure, because the next step has to run in any case.
pub(crate) async fn stop_corosync(host: &Host) {
    if let Err(error) = host.services.stop(Unit::Corosync).await {
        tracing::warn!(%error, "corosync did not stop in time");
    }
}

/// Reloads corosync without waiting for a ring that has stalled.
pub(crate) fn request_reload(host: &Host) -> Result<(), CorosyncError> {
    host.ask(Source::Ring, |host| host.corosync.reload())?
}

/// Resets the expected votes to the configured value. With `two_node` this needs a restart, because
/// corosync keeps quorum once it has had it. After the restart it waits for the other node.
pub(crate) async fn expect_nodelist_votes<E>(host: &Host) -> Result<(), E>
where
    E: From<HostError> + From<CorosyncError>,
{
    if host.corosync.view().is_some_and(|corosync| corosync.has_two_node()) {
        host.services.stop(Unit::Corosync).await?;
        return Ok(host.services.start(Unit::Corosync).await?);
    }
    Ok(host.corosync.reload()?)
}

/// Deletes the staged authkey and the copy of the old one.
pub(crate) fn remove_authkey_copies(host: &Host) -> io::Result<()> {
    host.disk.remove(DiskFile::NewAuthkey)?;
    host.disk.remove(DiskFile::OldAuthkey)
}
