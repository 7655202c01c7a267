//! Creates a cluster with this host as its only member, and removes a new cluster from its first
//! node again.

use pvecm_core::change::Stage;
use pvecm_core::conf::{Config, Document, SectionPath};
use pvecm_core::node::ledger::Pending;
use pvecm_core::node::precheck::may_form;
use pvecm_core::node::verify::check_applied;

use super::authkey;
use super::daemons::{end_local_pmxcfs, start_pmxcfs};
use crate::execute::error::{ActionError, StageError, not_started};
use crate::execute::task::{Task, wait, wait_for_quorum};
use crate::observe::observe;
use crate::ports::{DiskFile, FileOperation, Host, Unit};

/// Creates a cluster with this host as its only member.
pub async fn form(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let config = &task.pending.stage.config;
    if !host.pmxcfs.mounted() {
        // The agent may have crashed while it had pmxcfs stopped.
        start_pmxcfs(host).await.map_err(not_started)?;
    }
    let observed = observe(host);
    if task.pending.expects.is_some() {
        return check_applied(config, &observed)
            .map_err(|_| not_started(StageError::ClusterExists));
    }
    // After a crash all steps are repeated. A pmxcfs that was not restarted looks the same, but is
    // still in local mode.
    may_form(&observed, config.text.as_bytes()).map_err(not_started)?;
    // `corosync -t` reads the authkey before it validates the configuration.
    let checked = ensure_authkey(host).and_then(|()| Ok(host.corosync.check(&config.text)?));
    let formed = match checked {
        Ok(()) => start_cluster(host, task).await,
        Err(why) => Err(why),
    };
    let Err(why) = formed else { return Ok(()) };
    Err(ActionError::after(why, "the rollback", roll_back_form(host, task.pending).await))
}

pub(super) fn ensure_authkey(host: &Host) -> Result<(), StageError> {
    if host.disk.read(DiskFile::Authkey)?.is_some() {
        return Ok(());
    }
    let key = authkey::random_authkey()?;
    Ok(host.disk.replace(DiskFile::Authkey, &key)?)
}

/// Writes both copies of corosync.conf, starts corosync, and only then restarts pmxcfs. This order
/// keeps /etc/pve unavailable for the shortest time (facts/pmxcfs.md 1).
async fn start_cluster(host: &Host, task: &Task<'_>) -> Result<(), StageError> {
    let config = &task.pending.stage.config;
    write_first_config(host, task).await?;
    host.disk.replace(DiskFile::Conf, config.text.as_bytes())?;
    host.services.start(Unit::Corosync).await?;
    wait_for_quorum(host, task).await?;
    host.services.stop(Unit::PveCluster).await?;
    host.services.start(Unit::PveCluster).await?;
    wait(host, task, |observed| check_applied(config, observed)).await
}

/// Writes /etc/pve/corosync.conf under the lock that `pvecm create` also takes. If both run at
/// once, the slower one finds the other's file.
pub(super) async fn write_first_config(host: &Host, task: &Task<'_>) -> Result<(), StageError> {
    let bytes = task.pending.stage.config.text.as_bytes();
    let files = &host.pmxcfs;
    let left_ms = task.left_ms(host);
    let lock = files.lock(left_ms).await.map_err(FileOperation::Lock.of("corosync.conf"))?;
    match files.read_conf()? {
        Some(found) if found == bytes => Ok(()),
        Some(_) => Err(StageError::CreatedMeanwhile),
        None if !lock.is_own() => Err(StageError::LostLock("corosync.conf")),
        None => Ok(files.replace_conf(Some(bytes)).await?),
    }
}

/// Removes the cluster and every file that this stage created. Keeps the database, which contains
/// the guests' configurations, and any corosync.conf that is not the stage's.
pub async fn roll_back_form(host: &Host, pending: &Pending) -> Result<(), StageError> {
    let removed = remove_cluster(host, pending).await;
    // The guests need /etc/pve, even if the rollback failed.
    start_pmxcfs(host).await.and(removed)
}

async fn remove_cluster(host: &Host, pending: &Pending) -> Result<(), StageError> {
    let stage = &pending.stage;
    let files = &host.pmxcfs;
    let in_cluster = files.read_conf()?;
    refuse_foreign(stage, in_cluster.as_ref())?;
    refuse_foreign(stage, host.disk.read(DiskFile::Conf)?.as_ref())?;
    host.services.stop(Unit::Corosync).await?;
    // If /etc/pve is not mounted, the database may still contain the file.
    if in_cluster.is_some() || !files.mounted() {
        remove_from_database(host, pending).await?;
    }
    host.disk.remove(DiskFile::Conf)?;
    // corosync could be started again as long as it had its file.
    host.services.stop(Unit::Corosync).await?;
    if !pending.had_authkey {
        host.disk.remove(DiskFile::Authkey)?;
    }
    Ok(())
}

fn refuse_foreign(stage: &Stage, bytes: Option<&Vec<u8>>) -> Result<(), StageError> {
    match bytes {
        Some(bytes) if !is_own(stage, bytes) => Err(StageError::ForeignConf),
        Some(_) | None => Ok(()),
    }
}

/// Removes the stage's corosync.conf from the database, and leaves pmxcfs stopped.
async fn remove_from_database(host: &Host, pending: &Pending) -> Result<(), StageError> {
    let (stage, files) = (&pending.stage, &host.pmxcfs);
    // Without quorum, pmxcfs is writable only in local mode. No other node can write in that
    // mode, so no lock is needed.
    host.services.stop(Unit::PveCluster).await?;
    end_local_pmxcfs(host).await?;
    host.services.start_local_pmxcfs().await?;
    restore_replaced_database(host, pending).await?;
    let found = files.read_conf().map_err(StageError::from);
    let removed = match found {
        Ok(Some(bytes)) if is_own(stage, &bytes) => {
            files.replace_conf(None).await.map_err(StageError::from)
        }
        found => found.and_then(|bytes| refuse_foreign(stage, bytes.as_ref())),
    };
    host.services.stop_local_pmxcfs().await?;
    removed
}

/// Restores the first node's backup if a joiner's database has replaced its own. pmxcfs runs in
/// local mode before and after.
async fn restore_replaced_database(host: &Host, pending: &Pending) -> Result<(), StageError> {
    let own = host.machine.hostname();
    if !pending.stage.kind().forms()
        || host.node_files.node_directories()?.iter().any(|name| name.as_str() == own)
    {
        return Ok(());
    }
    tracing::warn!("the database lacks this node's directory; restoring its backup");
    host.services.stop_local_pmxcfs().await?;
    host.disk.bring_database_back(pending.attempt)?;
    Ok(host.services.start_local_pmxcfs().await?)
}

/// Whether a corosync.conf belongs to the cluster that this stage creates. If the other hosts roll
/// back too, that includes an edited or damaged file, which would leave this host without quorum.
/// It never includes a file of another cluster, or one with a single node as `pvecm create` writes.
fn is_own(stage: &Stage, bytes: &[u8]) -> bool {
    let planned = stage.config.text.as_bytes();
    let is_edited = || {
        let (found, planned) = (Document::parse(bytes), Document::parse(planned));
        let name = |file: &Document| {
            file.value(&SectionPath::top("totem"), "cluster_name").map(|name| name.bytes.to_vec())
        };
        // A truncated file may have lost its name.
        name(&found).is_none_or(|found| Some(found) == name(&planned))
            && !Config::read(&found).is_ok_and(|config| config.nodes.len() == 1)
    };
    bytes == planned || stage.kind().forms() && is_edited()
}
