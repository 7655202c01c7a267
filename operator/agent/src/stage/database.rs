//! The last check before this host's configuration database is replaced: it must not contain
//! guests, unless they are staged for an import.
//!
//! The operator's information may be outdated, or missing because pmxcfs was down, so the agent
//! checks the database itself.

use std::collections::BTreeSet;

use pvecm_core::protocol::Attempt;
use pvecm_core::pve::guest_import::GuestImport;

use super::daemons::stop_pmxcfs_after_corosync;
use super::error::StageError;
use crate::host::catalog::keep_storage_keys;
use crate::host::guest_import;
use crate::host::inventory::read_inventory;
use crate::host::small_file::{self, Stored};
use crate::ports::{DiskFile, FileOperation, Host, Unit};

/// pmxcfs clears the write bit only after it has noticed that corosync is gone.
const READ_ONLY_WITHIN_MS: u64 = 1_200;
const POLL_MS: u64 = 50;

/// The contents of a pmxcfs database that decide whether it may be replaced.
struct Contents {
    /// This host's guests.
    guests: BTreeSet<u32>,
    /// The database contains a corosync.conf.
    is_clustered: bool,
}

/// Stops the daemons of a host that leaves, and checks its database in between, while /etc/pve is
/// read-only. A later check would have to start and stop pmxcfs, which takes three seconds.
pub(crate) async fn stop_and_check(host: &Host) -> Result<(), StageError> {
    host.services.stop(Unit::Corosync).await?;
    let is_final = becomes_read_only(host).await;
    let has_no_guests = is_final && read(host).is_ok_and(|contents| contents.guests.is_empty());
    stop_pmxcfs_after_corosync(host).await?;
    if let Some(stamp) = stamp(host).filter(|_| has_no_guests)
        && let Err(error) = host.disk.replace(DiskFile::CheckedDatabase, &stamp)
    {
        tracing::warn!(%error, "failed to record the check of the database");
    }
    Ok(())
}

async fn becomes_read_only(host: &Host) -> bool {
    for _ in 0..READ_ONLY_WITHIN_MS / POLL_MS {
        if !host.pmxcfs.writable() {
            return host.pmxcfs.mounted();
        }
        host.clock.sleep_ms(POLL_MS).await;
    }
    false
}

/// Identifies the database of a stopped pmxcfs, and the node whose guests count.
fn stamp(host: &Host) -> Option<Vec<u8>> {
    let stamp = host.disk.database_stamp().ok().filter(|_| !host.pmxcfs.mounted())?;
    Some(format!("{} {stamp}", host.machine.hostname()).into_bytes())
}

/// Checks the database of a host that has left the cluster, unless it is as [`stop_and_check`] left it.
pub(crate) async fn check_before_leaving(host: &Host) -> Result<(), StageError> {
    let checked = small_file::read(host, DiskFile::CheckedDatabase);
    if matches!(checked, Stored::Found(checked) if stamp(host).as_ref() == Some(&checked)) {
        return Ok(());
    }
    refuse_guests(host, &with_database(host, read).await?.guests).await
}

/// Checks the database of a host that joins. After an interrupted join it may already be a copy of
/// the cluster's, whose guests are safe on the other members.
pub(crate) async fn check_before_joining(host: &Host, attempt: Attempt) -> Result<(), StageError> {
    let read_and_keep = |host: &Host| {
        let contents = read(host)?;
        if !contents.is_clustered {
            keep_keys(host, attempt)?;
        }
        Ok(contents)
    };
    let Contents { guests, is_clustered } = with_database(host, read_and_keep).await?;
    if is_clustered { Ok(()) } else { refuse_guests(host, &guests).await }
}

/// Stages the guests of a host that joins with them.
pub(crate) async fn stage_before_joining(
    host: &Host,
    attempt: Attempt,
    planned: &GuestImport,
) -> Result<(), StageError> {
    let stage = |host: &Host| {
        keep_keys(host, attempt)?;
        Ok(guest_import::stage(host, planned)?)
    };
    with_database(host, stage).await
}

fn keep_keys(host: &Host, attempt: Attempt) -> Result<(), StageError> {
    let kept = keep_storage_keys(host, attempt);
    Ok(kept.map_err(FileOperation::Write.of("the copies of the keys in /etc/pve/priv/storage"))?)
}

async fn refuse_guests(host: &Host, guests: &BTreeSet<u32>) -> Result<(), StageError> {
    let Some(guest) = guests.first() else { return Ok(()) };
    // The guests need /etc/pve. Reading the database may also have made a concurrent start of
    // pmxcfs fail.
    if !host.pmxcfs.mounted()
        && let Err(error) = host.services.start(Unit::PveCluster).await
    {
        tracing::warn!(%error, "failed to start pve-cluster after checking its database");
    }
    Err(StageError::DatabaseHasGuest(*guest))
}

/// If pmxcfs is down, it is started in local mode for the read. In that mode it does not contact
/// corosync.
async fn with_database<T>(
    host: &Host,
    read: impl FnOnce(&Host) -> Result<T, StageError>,
) -> Result<T, StageError> {
    if host.pmxcfs.mounted() {
        return read(host);
    }
    host.services.start_local_pmxcfs().await.map_err(StageError::LocalPmxcfs)?;
    let contents = read(host);
    host.services.stop_local_pmxcfs().await?;
    contents
}

fn read(host: &Host) -> Result<Contents, StageError> {
    let conf = host.pmxcfs.read_conf().map_err(StageError::DatabaseUnreadable)?;
    let guests = read_inventory(host, &host.machine.hostname())?.guests;
    Ok(Contents { guests, is_clustered: conf.is_some() })
}
