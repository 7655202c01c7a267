//! Restarts corosync with the file that all nodes of a cluster without quorum get. /etc/pve follows
//! once they are together.

use pvecm_core::change::Stage;
use pvecm_core::conf::Config;
use pvecm_core::kinds::rescue::host::nodes;
use pvecm_core::kinds::reunite::host::{has_regained_quorum, is_reunited, may_replace};
use pvecm_core::node::failure::{CheckFailure, ManagedFile};
use pvecm_core::node::verify::check_contents;

use super::refresh::keep;
use crate::host::observe::{Observation, observe, observe_known};
use crate::host::operations::stop_corosync;
use crate::host::paths::asks;
use crate::ports::{DiskFile, FileOperation, Host, Rejected, Source, Unit};
use crate::stage::conf_file;
use crate::stage::conf_file::{check_disk_writable, exit_reason};
use crate::stage::error::{ActionError, StageError, not_started};
use crate::stage::path_check::check_paths;
use crate::stage::task::Task;

const POLL_MS: u64 = 200;
/// All hosts want the lock at once. Those that do not get it soon find the file written.
const LOCK_MS: u64 = 1_000;

/// Checks that this host has no quorum to lose, and reaches the others at the file's addresses.
pub fn check(host: &Host, stage: &Stage) -> Result<(), StageError> {
    let observed = observe_known(host).state;
    if observed.quorate() {
        return Err(CheckFailure::NotLockedOut.into());
    }
    // A new file would lift the boot check's block on a node that was removed.
    exit_reason(host)?;
    host.corosync.check(&stage.config.text)?;
    check_disk_writable(host, stage)?;
    let config = Config::parse(&stage.config.text)?;
    let me = config.nodes.iter().find(|node| node.name.as_str() == observed.hostname);
    let me = me.ok_or(CheckFailure::NotInStage)?;
    let mut requests = asks(&config, None, me.id);
    let nodes = nodes(stage);
    requests.retain(|request| nodes.contains(&request.node));
    // One link that reaches every node is enough.
    let mut result = Ok(());
    for link in config.links() {
        let of_link: Vec<_> = requests.iter().filter(|it| it.link == link).cloned().collect();
        result = check_paths(host, stage, &of_link, &[], None);
        if result.is_ok() {
            break;
        }
    }
    Ok(result?)
}

/// Installs the file and restarts corosync. The host gets its own file back if corosync does not start
/// with the new one. If only the others are missing it keeps that, and meets them when they come.
pub async fn reunite(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let stage = &task.pending.stage;
    let new = stage.config.text.as_bytes();
    let old = host.disk.read(DiskFile::Conf).map_err(not_started)?;
    if old.as_deref() != Some(new) {
        if !may_replace(stage, old.as_deref()) {
            return Err(not_started(CheckFailure::UnknownLocalFile));
        }
        check_still_without_quorum(host, stage).map_err(not_started)?;
        exit_reason(host).map_err(not_started)?;
        keep(host, task, Rejected::LocalConf, old.as_deref())?;
        back_up_database(host, task).await.map_err(not_started)?;
        // The backup takes seconds, in which a node that has just booted can bring quorum back.
        check_still_without_quorum(host, stage).map_err(not_started)?;
        conf_file::install(host, new).map_err(not_started)?;
    }
    if observe_known(host).state.running_version() != Some(stage.config.version)
        && let Err(cause) = restart(host).await
    {
        let restored = async {
            old.iter().try_for_each(|old| conf_file::install(host, old))?;
            restart(host).await
        };
        return Err(ActionError::after(cause, "the rollback", restored.await));
    }
    let deadline_ms = task.renewed_deadline_ms(host);
    loop {
        match commit(host, stage).await {
            Err(_) if host.clock.now().millis < deadline_ms => host.clock.sleep_ms(POLL_MS).await,
            result => return result.map_err(ActionError::Failed),
        }
    }
}

fn check_still_without_quorum(host: &Host, stage: &Stage) -> Result<(), StageError> {
    let Observation { state, silent } = observe_known(host);
    if has_regained_quorum(stage, &state, silent.contains(&Source::Corosync)) {
        return Err(StageError::QuorumHasReturned);
    }
    Ok(())
}

/// pmxcfs keeps only one of the nodes' databases when they meet.
async fn back_up_database(host: &Host, task: &Task<'_>) -> Result<(), StageError> {
    host.services.stop(Unit::PveCluster).await?;
    let copied = host.disk.copy_database_aside(task.pending.attempt);
    if let Err(error) = host.services.start(Unit::PveCluster).await {
        tracing::warn!(%error, "pve-cluster does not start, and needs a repair of its own");
    }
    Ok(copied.map_err(FileOperation::Archive.of("the database"))?)
}

async fn restart(host: &Host) -> Result<(), StageError> {
    stop_corosync(host).await;
    Ok(host.services.start(Unit::Corosync).await?)
}

/// Succeeds once all nodes are together, and /etc/pve has the file if it is mounted here.
async fn commit(host: &Host, stage: &Stage) -> Result<(), StageError> {
    let config = &stage.config;
    let observed = observe(host);
    is_reunited(stage, &observed)?;
    let has_it = |bytes: Option<&[u8]>| check_contents(ManagedFile::ClusterConf, bytes, config);
    if !observed.mounted || observed.writable && has_it(observed.pmxcfs_conf.as_deref()).is_ok() {
        return Ok(());
    }
    if !observed.writable {
        return Err(StageError::PmxcfsDoesNotWork);
    }
    let lock = conf_file::lock(host, None, LOCK_MS).await?;
    let is_old = |found: Option<&[u8]>| Ok(may_replace(stage, found));
    Ok(has_it(conf_file::replace_under_lock(host, lock, &config.text, is_old).await?.as_deref())?)
}
