//! Converts the parts of hosts and plans that concern a join with guests.

use pvecm_core::pve::guest_import::storage::Storage;
use pvecm_core::pve::guest_import::{self as core, ImportState, ImportView};

use super::{ConvertError, id, number};
use crate::change::GuestImport;
use crate::host::{HostStorage, PendingImport, PveHostSpec, PveHostStatus};

pub(super) fn import_view(
    spec: &PveHostSpec,
    status: &PveHostStatus,
) -> Result<ImportView, ConvertError> {
    Ok(ImportView {
        is_requested: spec.import_guests,
        storages: status.storages.iter().map(storage_to_core).collect::<Result<_, _>>()?,
        state: match &status.pending_import {
            None => ImportState::Idle,
            Some(PendingImport { error: None }) => ImportState::Pending,
            Some(PendingImport { error: Some(error) }) => ImportState::Failed(error.clone()),
        },
    })
}

fn storage_to_core(storage: &HostStorage) -> Result<Storage, ConvertError> {
    let HostStorage { name, scope, digest, content, used } = storage;
    Ok(Storage {
        name: name.clone(),
        scope: *scope,
        digest: id("status.storages.digest", digest)?,
        content: content.iter().cloned().collect(),
        is_used: *used,
    })
}

/// Shortens the name to the schema's limit.
impl From<&Storage> for HostStorage {
    fn from(Storage { name, scope, digest, content, is_used }: &Storage) -> Self {
        Self {
            name: name.chars().take(128).collect(),
            scope: *scope,
            digest: digest.to_string(),
            content: content.iter().cloned().collect(),
            used: *is_used,
        }
    }
}

pub(super) fn import_to_core(import: &GuestImport) -> Result<core::GuestImport, ConvertError> {
    let guests = import.guests.iter().map(|guest| number("importGuests.guests", *guest));
    Ok(core::GuestImport {
        guests: guests.collect::<Result<_, _>>()?,
        storages: import.storages.iter().cloned().collect(),
    })
}

/// The IDs come from a host's status, so they fit.
impl From<&core::GuestImport> for GuestImport {
    fn from(core::GuestImport { guests, storages }: &core::GuestImport) -> Self {
        Self {
            guests: guests.iter().map(|id| i32::try_from(*id).unwrap_or(i32::MAX)).collect(),
            storages: storages.iter().cloned().collect(),
        }
    }
}
