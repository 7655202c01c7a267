//! Writes datacenter.cfg and rolls it back. [`pvecm_core::kinds::datacenter::host`] derives its contents.

use pvecm_core::kinds::datacenter::host::{Files, files};
use pvecm_core::node::failure::{CheckFailure, ManagedFile};
use pvecm_core::node::ledger::Pending;
use pvecm_core::protocol::WhichConfig;

use crate::ports::{FileOperation, Host};
use crate::stage::error::StageError;

/// The lock timeout for a rollback. After a timeout, the rollback is retried.
const ROLLBACK_LOCK_TIMEOUT_MS: u64 = 10_000;

/// Writes the new file over the old one.
pub async fn write(host: &Host, pending: &Pending) -> Result<(), StageError> {
    let timeout_ms = u64::from(pending.stage.confirm_timeout_secs) * 1000;
    let files = files(pending)?;
    match put(host, &files, WhichConfig::New, timeout_ms).await? {
        WhichConfig::New => Ok(()),
        WhichConfig::Parent | WhichConfig::Back => {
            Err(CheckFailure::UnchangedByWrite(ManagedFile::Datacenter).into())
        }
        WhichConfig::Other => Err(CheckFailure::ChangedOutside(ManagedFile::Datacenter).into()),
    }
}

/// Restores the old file over the new one. Returns which file is current afterwards, with the old
/// one reported as `Back`.
pub async fn write_back(host: &Host, pending: &Pending) -> Result<WhichConfig, StageError> {
    let files = files(pending)?;
    Ok(match put(host, &files, WhichConfig::Parent, ROLLBACK_LOCK_TIMEOUT_MS).await? {
        WhichConfig::Parent => WhichConfig::Back,
        found @ (WhichConfig::New | WhichConfig::Back | WhichConfig::Other) => found,
    })
}

/// Replaces one of the stage's two files with the other, under Proxmox VE's lock. Reads the file
/// back, because the write's error code is unreliable.
async fn put(
    host: &Host,
    files: &Files<'_>,
    target: WhichConfig,
    timeout_ms: u64,
) -> Result<WhichConfig, StageError> {
    let etc = &host.datacenter;
    let lock = etc.lock_datacenter(timeout_ms).await;
    let lock = lock.map_err(FileOperation::Lock.of("datacenter.cfg"))?;
    let found = || {
        let bytes = etc.read_datacenter();
        let bytes = bytes.map_err(FileOperation::Read.of("datacenter.cfg"))?;
        Ok::<_, StageError>(files.which(&bytes))
    };
    let before = found()?;
    if before == target || before == WhichConfig::Other {
        return Ok(before);
    }
    if !lock.is_own() {
        return Err(StageError::LostLock("datacenter.cfg"));
    }
    let bytes = if target == WhichConfig::New { &files.new } else { files.old };
    let replaced = etc.replace_datacenter(bytes);
    let after = found()?;
    match replaced {
        Err(error) if after != target => {
            Err(FileOperation::Write.of("datacenter.cfg")(error).into())
        }
        Ok(()) | Err(_) => Ok(after),
    }
}
