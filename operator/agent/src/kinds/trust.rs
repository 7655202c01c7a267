//! Corrects /etc/hosts, and renews this node's SSH keys, its certificate and the cluster's authority.

use pvecm_core::change::MovedName;
use pvecm_core::kinds::trust::host::corrected_hosts;

use super::refresh::keep;
use crate::host::observe::observe;
use crate::host::pveproxy;
use crate::ports::{Arrival, DiskFile, FileOperation, Host, Rejected, Source};
use crate::stage::daemons::{restart_pmxcfs, write_in_time};
use crate::stage::error::{ActionError, StageError, not_started};
use crate::stage::task::Task;

/// Backs up /etc/hosts and replaces it atomically. Only lines of listed nodes change, and this node's
/// own only to an address that it has.
pub fn correct_hosts(host: &Host, task: &Task<'_>, moves: &[MovedName]) -> Result<(), ActionError> {
    let observed = observe(host);
    let config = observed.disk_conf.as_ref().and_then(|file| file.config());
    let has = |ip| observed.addresses.iter().any(|address| address.ip() == Some(ip));
    let is_wrong = |it: &&MovedName| {
        !config.is_some_and(|config| config.nodes.iter().any(|node| node.name == it.node))
            || has(it.to) != (it.node.as_str() == observed.hostname)
    };
    if let Some(MovedName { node, to, .. }) = moves.iter().find(is_wrong) {
        return Err(not_started(StageError::NotAddressOf(*to, node.clone())));
    }
    let old = host.disk.read(DiskFile::Hosts).map_err(FileOperation::Read.of("/etc/hosts"));
    let old = old.map_err(not_started)?.unwrap_or_default();
    let text = std::str::from_utf8(&old);
    let text =
        text.map_err(|source| not_started(StageError::NotUtf8 { file: "/etc/hosts", source }))?;
    let new = corrected_hosts(text, moves);
    if new == text {
        return Ok(());
    }
    keep(host, task, Rejected::Hosts, Some(&old))?;
    let written = host.disk.replace(DiskFile::Hosts, new.as_bytes());
    written.map_err(FileOperation::Write.of("/etc/hosts")).map_err(not_started)
}

/// Restarts pve-cluster, so that the other nodes learn this node's address, and puts that address into
/// its certificate.
pub async fn announce_address(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    restart_pmxcfs(host, task).await.map_err(ActionError::RolledBack)?;
    follow_own_change(host, task).await
}

/// Renews the keys and the certificate after a new address or name. A pve-ssl.pem from another authority
/// stays, because the cluster cannot issue its like. The other nodes only compare its fingerprint.
pub async fn follow_own_change(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let files = host.ask(Source::Pmxcfs, |host| host.inspector.trust_files()).ok().flatten();
    update(host, task, files.is_none_or(|files| files.foreign_issuer().is_none())).await
}

/// Runs `pvecm updatecerts`. A partial run needs no rollback and can be repeated.
pub async fn update(
    host: &Host,
    task: &Task<'_>,
    renews_certificate: bool,
) -> Result<(), ActionError> {
    let arrival = if renews_certificate { Arrival::Joined } else { Arrival::Formed };
    let share = async move |host: Host| Ok(host.trust.share(arrival).await?);
    write_in_time(host, task, share).await.map_err(not_started)?;
    if (renews_certificate || pveproxy::serves_other_certificate(host))
        && let Err(error) = pveproxy::reload(host).await
    {
        tracing::warn!(%error, "pveproxy still uses the old certificate");
    }
    Ok(())
}

/// Keeps the old certificate among the backups. The one write is atomic, so it needs no rollback.
pub async fn reissue_authority(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let attempt = task.pending.attempt;
    let reissue = async move |host: Host| {
        let keep = |old: &[u8]| host.disk.keep_rejected(attempt, Rejected::Authority, old);
        Ok(host.trust.reissue_authority(&keep)?)
    };
    write_in_time(host, task, reissue).await.map_err(not_started)
}
