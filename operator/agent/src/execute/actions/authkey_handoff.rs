//! Sends an authkey to other hosts in encrypted form, and receives one.

use std::collections::BTreeMap;

use pvecm_core::ids::HostName;
use pvecm_core::node::precheck::{check_pinned_key, may_be_listed};

use super::authkey;
use crate::encryption::seal;
use crate::execute::error::{ActionError, StageError, not_started};
use crate::execute::task::{EncryptedSecrets, Task};
use crate::observe::observe;
use crate::ports::{DiskFile, Host};

/// Encrypts the active key for a host that is to join.
pub fn seal_authkey(
    host: &Host,
    task: &Task<'_>,
    to: &HostName,
    recipient: &str,
) -> Result<String, ActionError> {
    let observed = observe(host);
    task.check_parent(&observed)?;
    // A host outside the nodelist is new or was removed, so its public encryption key may
    // legitimately differ from the pinned one.
    if may_be_listed(&task.pending.stage.config.text, to, &observed) {
        check_pinned_key(task.pinned, to, recipient).map_err(not_started)?;
    }
    let key = authkey::read(host, DiskFile::Authkey).map_err(not_started)?;
    let key = key.ok_or_else(|| not_started(StageError::NoAuthkey))?;
    seal(recipient, &key).map_err(not_started)
}

/// Installs the key of the cluster that this host is to join.
pub fn receive_authkey(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let authkey = task.secret()?;
    let found = authkey::read(host, DiskFile::Authkey).map_err(not_started)?;
    if found.is_some_and(|found| found == authkey) {
        return Ok(());
    }
    if host.corosync.view().is_some() {
        return Err(not_started(StageError::RunsWithOtherAuthkey));
    }
    host.disk.replace(DiskFile::Authkey, &authkey).map_err(not_started)
}

/// Stages a new key and encrypts it for the other members. The key is always new, because the key
/// of an earlier attempt may have reached only some hosts.
pub fn make_authkey(
    host: &Host,
    task: &Task<'_>,
    receivers: &BTreeMap<HostName, String>,
) -> Result<EncryptedSecrets, ActionError> {
    task.check_parent(&observe(host))?;
    receivers
        .iter()
        .try_for_each(|(to, recipient)| check_pinned_key(task.pinned, to, recipient))
        .map_err(not_started)?;
    let key = authkey::random_authkey().map_err(not_started)?;
    let seal_for = |(to, recipient): (&HostName, &String)| {
        Ok((to.clone(), seal(recipient, &key).map_err(not_started)?))
    };
    let sealed = receivers.iter().map(seal_for).collect::<Result<_, ActionError>>()?;
    host.disk.replace(DiskFile::NewAuthkey, &key).map_err(not_started)?;
    Ok(sealed)
}

/// Stages the key that another member has generated.
pub fn stage_authkey(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let key = task.secret()?;
    host.disk.replace(DiskFile::NewAuthkey, &key).map_err(not_started)
}
