//! Creates a cluster, with this host alone or with several hosts at once, and rolls that back
//! (ADR 21).
//!
//! When pmxcfs instances meet, the database with the most writes replaces the others
//! (facts/pve.md 3.4). The joiners can be quorate without the first node, so their empty databases
//! could collect writes and win. The order of the steps here prevents that.

use pvecm_core::change::{Action, Stage};
use pvecm_core::conf::{Config, Document, SectionPath};
use pvecm_core::ids::NodeName;
use pvecm_core::node::failure::CheckFailure;
use pvecm_core::node::ledger::Pending;
use pvecm_core::node::precheck::{check_standalone, may_form};
use pvecm_core::node::verify::check_applied;
use pvecm_core::protocol::Attempt;

use super::authkey;
use super::join::{may_join, roll_back_join, set_own_database_aside};
use crate::host::encryption::seal;
use crate::host::inventory::read_inventory;
use crate::host::observe::observe;
use crate::kinds::authkey::receive_authkey;
use crate::ports::{DiskFile, FileOperation, Host, Unit};
use crate::stage::daemons::{end_local_pmxcfs, start_pmxcfs};
use crate::stage::error::{ActionError, StageError, not_started};
use crate::stage::path_check::check_new_paths;
use crate::stage::task::{EncryptedSecrets, Task, wait, wait_behind, wait_for_quorum};
use crate::stage::{conf_file, database};

/// The first stage: checks this host and its network paths. The first node then encrypts its
/// authkey for the others.
pub fn prepare(
    host: &Host,
    stage: &Stage,
    actions: &[Action],
) -> Result<EncryptedSecrets, StageError> {
    // This also keeps a member from giving its cluster's key away.
    let observed = observe(host);
    check_standalone(&observed)?;
    let config = read_config(stage)?;
    let own = config.nodes.iter().find(|node| node.name.as_str() == observed.hostname);
    check_new_paths(host, stage, None, own.ok_or(CheckFailure::NotInStage)?.id)?;
    if actions.is_empty() {
        return Ok(EncryptedSecrets::new());
    }
    ensure_authkey(host)?;
    let key = authkey::read(host, DiskFile::Authkey)?.ok_or(StageError::NoAuthkey)?;
    let receivers = actions.iter().flat_map(Action::receivers);
    receivers.map(|(to, recipient)| Ok((to.clone(), seal(recipient, &key)?))).collect()
}

fn read_config(stage: &Stage) -> Result<Config, StageError> {
    Ok(Config::parse(&stage.config.text).map_err(Box::new)?)
}

/// The name of the node that keeps its database.
fn first_node(stage: &Stage) -> Result<NodeName, StageError> {
    let config = read_config(stage)?;
    let node = stage.group.keys().next().and_then(|id| config.node(*id));
    Ok(node.ok_or(CheckFailure::NotInStage)?.name.clone())
}

/// Checks the first node, while it can still refuse the stage.
pub fn check_first_node(host: &Host, stage: &Stage) -> Result<(), StageError> {
    check_standalone(&observe(host))?;
    authkey::read(host, DiskFile::Authkey)?.ok_or(StageError::NoAuthkey)?;
    Ok(host.corosync.check(&stage.config.text)?)
}

/// Installs the authkey on a joiner and checks it, while it can still refuse the stage.
pub fn check_joiner(host: &Host, task: &Task<'_>) -> Result<(), StageError> {
    check_standalone(&observe(host))?;
    receive_authkey(host, task).map_err(ActionError::into_cause)?;
    may_join(host, &task.pending.stage)
}

/// Starts corosync, and restarts pmxcfs in cluster mode while the links come up.
pub async fn start_first_node(host: &Host, task: &Task<'_>) -> Result<(), StageError> {
    let stage = &task.pending.stage;
    create_own_directory(host, first_node(stage)?.as_str())?;
    conf_file::create_in_cluster(host, &task.pending.stage.config.text, task.left_ms(host)).await?;
    conf_file::install(host, stage.config.text.as_bytes())?;
    host.services.start(Unit::Corosync).await?;
    host.services.stop(Unit::PveCluster).await?;
    host.disk.copy_database_aside(task.pending.attempt)?;
    Ok(host.services.start(Unit::PveCluster).await?)
}

/// Only the first node's database has this directory, so it shows a joiner which one has won.
fn create_own_directory(host: &Host, name: &str) -> Result<(), StageError> {
    let created = host.pmxcfs.create_node_directory(name);
    Ok(created.map_err(FileOperation::Write.of("this node's directory in /etc/pve/nodes"))?)
}

/// Starts corosync, and sets this host's database aside while the links come up. pmxcfs stays down.
pub async fn start_joiner(host: &Host, task: &Task<'_>) -> Result<(), StageError> {
    conf_file::install(host, task.pending.stage.config.text.as_bytes())?;
    host.services.start(Unit::Corosync).await?;
    // corosync has read the key. After a reboot it cannot start without the file, so the empty
    // database that pmxcfs then creates stays read-only and meets no other.
    host.disk.remove(DiskFile::Authkey)?;
    database::check_before_joining(host, task.pending.attempt).await?;
    set_own_database_aside(host, task).await
}

/// Starts a joiner's pmxcfs, and waits until it has the first node's database. From then on the
/// host may boot as a member.
pub async fn fetch_database(host: &Host, task: &Task<'_>) -> Result<(), StageError> {
    let stage = &task.pending.stage;
    let first = first_node(stage)?;
    host.services.start(Unit::PveCluster).await?;
    let has_arrived = || host.node_files.node_directories().is_ok_and(|all| all.contains(&first));
    wait_behind(host, task, has_arrived, |observed| {
        check_applied(&stage.config, observed)?;
        has_arrived().then_some(()).ok_or(CheckFailure::DatabaseNotReceived)
    })
    .await?;
    let key = task.secret().map_err(ActionError::into_cause)?;
    Ok(host.disk.replace(DiskFile::Authkey, &key)?)
}

/// Returns a joiner to its own database. If a guest was created here in the meantime, the cluster's
/// database is kept as a backup too, because the first node may never have received that guest.
pub async fn roll_back_joiner(host: &Host, attempt: Attempt) -> Result<(), StageError> {
    let is_clustered = host.pmxcfs.read_conf().is_ok_and(|conf| conf.is_some());
    let inventory = || read_inventory(host, &host.machine.hostname());
    if is_clustered && inventory().is_ok_and(|own| !own.guests.is_empty()) {
        host.services.stop(Unit::PveCluster).await?;
        host.disk.set_database_aside(attempt)?;
    }
    roll_back_join(host, attempt).await
}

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

pub(crate) fn ensure_authkey(host: &Host) -> Result<(), StageError> {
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
    create_own_directory(host, &host.machine.hostname())?;
    conf_file::create_in_cluster(host, &task.pending.stage.config.text, task.left_ms(host)).await?;
    conf_file::install(host, config.text.as_bytes())?;
    host.services.start(Unit::Corosync).await?;
    wait_for_quorum(host, task).await?;
    host.services.stop(Unit::PveCluster).await?;
    host.services.start(Unit::PveCluster).await?;
    wait(host, task, |observed| check_applied(config, observed)).await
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
    conf_file::uninstall(host)?;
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
    let stage = &pending.stage;
    let files = &host.pmxcfs;
    // Without quorum, pmxcfs is writable only in local mode.
    host.services.stop(Unit::PveCluster).await?;
    end_local_pmxcfs(host).await?;
    host.services.start_local_pmxcfs().await?;
    restore_replaced_database(host, pending).await?;
    let found = files.read_conf().map_err(StageError::from);
    let removed = match found {
        Ok(Some(bytes)) if is_own(stage, &bytes) => {
            conf_file::remove_in_local_mode(host).await.map_err(StageError::from)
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
        let found = Document::parse(bytes);
        let planned = Document::parse(planned);
        let name = |file: &Document| {
            file.value(&SectionPath::top("totem"), "cluster_name").map(|name| name.bytes.to_vec())
        };
        // A truncated file may have lost its name.
        name(&found).is_none_or(|found| Some(found) == name(&planned))
            && !Config::read(&found).is_ok_and(|config| config.nodes.len() == 1)
    };
    bytes == planned || stage.kind().forms() && is_edited()
}
