//! Forms a cluster of several hosts at once, and rolls that back (ADR 21).
//!
//! When pmxcfs instances meet, the database with the most writes replaces the others
//! (facts/pve.md 3.4). The joiners can be quorate without the first node, so their empty databases
//! could collect writes and win. The order of the steps here prevents that.

use pvecm_core::change::{Action, Stage};
use pvecm_core::conf::{Config, Document};
use pvecm_core::ids::NodeName;
use pvecm_core::node::failure::CheckFailure;
use pvecm_core::node::precheck::check_standalone;
use pvecm_core::node::verify::check_applied;
use pvecm_core::protocol::Attempt;

use super::authkey_handoff::receive_authkey;
use super::create::{ensure_authkey, write_first_config};
use super::daemons::end_local_pmxcfs;
use super::join::{may_join, roll_back_join};
use super::{authkey, database};
use crate::encryption::seal;
use crate::execute::error::{ActionError, StageError};
use crate::execute::path_check::check_new_paths;
use crate::execute::task::{EncryptedSecrets, Task, wait_behind};
use crate::inventory::read_inventory;
use crate::observe::observe;
use crate::ports::{DiskFile, FileOperation, Host, Unit};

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
    Ok(Config::read(&Document::parse(stage.config.text.as_bytes())).map_err(Box::new)?)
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
    // Only this database has the directory, so it shows which one has won.
    let created = host.pmxcfs.create_node_directory(first_node(stage)?.as_str());
    created.map_err(FileOperation::Write.of("this node's directory in /etc/pve/nodes"))?;
    write_first_config(host, task).await?;
    host.disk.replace(DiskFile::Conf, stage.config.text.as_bytes())?;
    host.services.start(Unit::Corosync).await?;
    host.services.stop(Unit::PveCluster).await?;
    host.disk.copy_database_aside(task.pending.attempt)?;
    Ok(host.services.start(Unit::PveCluster).await?)
}

/// Starts corosync, and sets this host's database aside while the links come up. pmxcfs stays down.
pub async fn start_joiner(host: &Host, task: &Task<'_>) -> Result<(), StageError> {
    host.disk.replace(DiskFile::Conf, task.pending.stage.config.text.as_bytes())?;
    host.services.start(Unit::Corosync).await?;
    // corosync has read the key. After a reboot it cannot start without the file, so the empty
    // database that pmxcfs then creates stays read-only and meets no other.
    host.disk.remove(DiskFile::Authkey)?;
    database::check_before_joining(host, task.pending.attempt).await?;
    host.services.stop(Unit::PveCluster).await?;
    end_local_pmxcfs(host).await?;
    Ok(host.disk.set_database_aside(task.pending.attempt)?)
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
