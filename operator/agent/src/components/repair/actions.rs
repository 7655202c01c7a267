//! What each repair does to the host. `pvecm_core::node::repair::Repair` says why.

use futures::FutureExt;
use pvecm_core::ids::ConfigVersion;
use pvecm_core::node::boot_check::Said;
use pvecm_core::node::ledger::Ledger;
use pvecm_core::node::state::CorosyncView;

use crate::api::left_for;
use crate::components::env::Env;
use crate::host::backoff::Backoff;
use crate::host::ledger_file::{LedgerError, LedgerFile};
use crate::host::observe::observe;
use crate::host::operations::{
    expect_nodelist_votes, remove_authkey_copies, request_reload, stop_corosync,
};
use crate::host::small_file;
use crate::kinds::remove;
use crate::ports::{CorosyncError, DiskFile, Host, HostError, Source, Unit};
use crate::stage::conf_file;

/// Why corosync was not restarted.
#[derive(Debug, thiserror::Error)]
pub(super) enum RestartError {
    #[error(transparent)]
    Host(#[from] HostError),
    #[error(transparent)]
    Corosync(#[from] CorosyncError),
    #[error("the boot check found no newer corosync.conf for this host")]
    NothingFetched,
    #[error("corosync was not restarted: the boot check found no newer file")]
    NothingNewer,
}

pub(super) fn reload(host: &Host) {
    if let Err(error) = request_reload(host) {
        tracing::warn!(%error, "cannot reload corosync");
    }
}

/// Runs the boot check again, which fetches the cluster's current corosync.conf. Its unit stays
/// active after the boot, so it has to be stopped first.
async fn run_boot_check(host: &Host) -> Result<(), HostError> {
    host.services.stop(Unit::Gate).await?;
    host.services.start(Unit::Gate).await
}

/// A file that cannot be read before the boot check would afterwards look like a fetched one.
fn read_conf(host: &Host) -> Result<Option<Vec<u8>>, HostError> {
    Ok(small_file::read(host, DiskFile::Conf).or_fail()?)
}

/// Starts corosync only with a new file. With the old one it would exit again and disturb the
/// membership.
pub(super) async fn start_with_fetched_config(host: Host) -> Result<(), RestartError> {
    let before = read_conf(&host)?;
    let checked = run_boot_check(&host).await;
    // Use a fetched corosync.conf even if the boot check then timed out.
    if read_conf(&host)? == before {
        checked?;
        return Err(RestartError::NothingFetched);
    }
    Ok(host.services.start(Unit::Corosync).await?)
}

/// One attempt to rejoin the other nodes.
pub(super) struct Rejoin {
    /// Versions up to this one belong to the pending stage, which loads them by itself.
    stage_version: Option<ConfigVersion>,
    /// The files that finished changes have applied.
    applied: Vec<Said>,
}

impl Rejoin {
    pub fn new(env: &Env, ledger: &Ledger) -> Self {
        let stage = ledger.pending.as_ref().map(|pending| &pending.stage);
        let changes = env.api.changes().values().map(AsRef::as_ref).collect();
        Self {
            stage_version: stage.map(|stage| stage.back.as_ref().unwrap_or(&stage.config).version),
            applied: env.api.host().map(|own| left_for(own, changes)).unwrap_or_default(),
        }
    }

    /// Restarts corosync only with a file that the boot check has just fetched, or that a finished
    /// change has applied. Any other file may be an edit that an administrator has not completed.
    pub async fn run(self, host: Host) -> Result<(), RestartError> {
        let before = read_conf(&host)?;
        let checked = run_boot_check(&host).await;
        let state = observe(&host);
        let known_version = state.running_version().max(self.stage_version);
        let newer = state.disk_conf.as_ref().filter(|file| file.version() > known_version);
        let text = newer.and_then(|file| std::str::from_utf8(file).ok()).filter(|text| {
            before.as_deref() != Some(text.as_bytes())
                || self.applied.iter().any(|said| said.text == *text)
        });
        let Some(text) = text.filter(|_| state.corosync.is_some() && !state.quorate()) else {
            checked?;
            return Err(RestartError::NothingNewer);
        };
        host.corosync.check(text)?;
        stop_corosync(&host).await;
        Ok(host.services.start(Unit::Corosync).await?)
    }
}

pub(super) fn release_lock(host: &Host) {
    let pmxcfs = host.pmxcfs.clone();
    host.workers.spawn(async move { drop(pmxcfs.lock(0).await) }.boxed());
}

pub(super) fn remove_staged_authkeys(
    host: &Host,
    ledger_file: &mut LedgerFile,
) -> Result<(), LedgerError> {
    match remove_authkey_copies(host) {
        Ok(()) => ledger_file.change(|ledger| ledger.laid = None)?,
        Err(error) => tracing::warn!(%error, "cannot remove an unused authkey"),
    }
    Ok(())
}

/// A host with a corosync.conf keeps its key: either it is a member, or an administrator must
/// decide about its files.
pub(super) fn remove_received_authkey(
    host: &Host,
    ledger_file: &mut LedgerFile,
) -> Result<(), LedgerError> {
    let removed = match host.disk.read(DiskFile::Conf) {
        Ok(None) if host.ask(Source::Corosync, |host| host.corosync.view()) == Ok(None) => {
            host.disk.remove(DiskFile::Authkey)
        }
        Ok(_) => Ok(()),
        Err(error) => Err(error),
    };
    match removed {
        Ok(()) => ledger_file.change(|ledger| ledger.received = None)?,
        Err(error) => tracing::warn!(%error, "cannot remove the authkey of an aborted join"),
    }
    Ok(())
}

/// Records the result, which `doctor` shows. The next observation reports a missed deadline.
pub(super) fn finish_separation(
    host: &Host,
    ledger_file: &mut LedgerFile,
) -> Result<(), LedgerError> {
    let was_emptied = ledger_file.ledger().was_emptied;
    let finish = if was_emptied { remove::finish_removal } else { remove::finish_separation };
    let finish = move |host: &Host| finish(host).err().map(|why| why.to_string());
    match host.ask(Source::Pmxcfs, finish) {
        Ok(error) if error != ledger_file.ledger().separation_error => {
            ledger_file.change(|ledger| ledger.separation_error = error)
        }
        Ok(_) | Err(_) => Ok(()),
    }
}

/// Runs the command in the background, because it takes seconds.
pub(super) fn arm_ha(host: &Host) {
    let ha = host.ha.clone();
    let job = async move {
        match ha.arm().await {
            Ok(()) => tracing::info!("re-armed HA after a change"),
            Err(error) => tracing::warn!(%error, "cannot re-arm HA"),
        }
    };
    host.workers.spawn(job.boxed());
}

pub(super) fn drop_lrm_statuses(host: &Host, ledger: &Ledger) {
    let files = host.ha.files();
    let names = ledger.tombstones.iter().map(|tombstone| &tombstone.name);
    for node in names.filter(|node| files.crm_lists(node.as_str()) == Some(false)) {
        if let Err(error) = host.ha.drop_lrm_status(node) {
            tracing::debug!(%error, "cannot delete /etc/pve/nodes/{node}/lrm_status");
        }
    }
}

/// Makes corosync count by its nodelist again. `has_failed`: an earlier attempt had no effect.
pub(super) fn restore_expected_votes(
    env: &Env,
    ledger: &Ledger,
    has_failed: bool,
    restarts: &mut Backoff,
) {
    if has_failed || env.config().is_none() {
        replace_refused_file(env);
    }
    if env.state.corosync.as_ref().is_some_and(CorosyncView::has_two_node) {
        let restart =
            |host: Host| async move { expect_nodelist_votes::<RestartError>(&host).await };
        return restarts.restart_daemon(&env.host, "corosync", restart);
    }
    let asked = request_reload(&env.host);
    let change = ledger.lowered.as_ref().map(|note| note.change.0);
    tracing::warn!(change, ?asked, "reloading corosync to restore the expected votes");
}

/// Replaces a corosync.conf that corosync refuses with the one in /etc/pve. Only a successful
/// reload restores the expected votes, and until then the dead nodes could form a second quorate
/// partition.
fn replace_refused_file(Env { host, state, .. }: &Env) {
    let Some(cluster) = &state.pmxcfs_conf else { return };
    if state.disk_conf.as_ref() == Some(cluster) || cluster.version() < state.running_version() {
        return;
    }
    let written = conf_file::install(host, cluster);
    let old = state.disk_conf.as_deref().unwrap_or_default();
    tracing::warn!(
        ?written,
        replaced = %String::from_utf8_lossy(old),
        "replacing /etc/corosync/corosync.conf with the file in /etc/pve to restore the expected \
         votes"
    );
}

/// Stops the daemon first, because starting a hung unit does nothing.
pub(super) async fn restart_qdevice(host: Host) -> Result<(), HostError> {
    let stopped = host.services.stop(Unit::Qdevice).await;
    let started = host.services.start(Unit::Qdevice).await;
    stopped.and(started)
}
