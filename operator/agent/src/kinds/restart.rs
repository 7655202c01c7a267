//! Restarts corosync, alone or together with all other members.

use pvecm_core::change::{Stage, StageKind};
use pvecm_core::ids::NodeId;
use pvecm_core::kinds::restart::host::is_restarted;
use pvecm_core::node::failure::CheckFailure;
use pvecm_core::node::verify::check_applied;
use pvecm_core::protocol::WhichConfig;

use crate::host::observe::observe;
use crate::host::operations::stop_corosync;
use crate::ports::{Host, Unit};
use crate::stage::conf_file;
use crate::stage::conf_file::{check_local_file, exit_reason};
use crate::stage::error::StageError;
use crate::stage::task::{Task, wait};

/// Restarts corosync and waits until this host is a member again. Skips the restart if it has
/// already happened in this stage, before a crash of the agent.
pub async fn restart(host: &Host, task: &Task<'_>) -> Result<(), StageError> {
    let config = &task.pending.stage.config;
    let before = task.pending.daemon;
    if !is_restarted(before, &observe(host)) {
        host.services.stop(Unit::Corosync).await?;
        host.services.start(Unit::Corosync).await?;
    }
    wait(host, task, |observed| {
        if is_restarted(before, observed) {
            return check_applied(config, observed);
        }
        Err(CheckFailure::NotRestarted)
    })
    .await
}

/// Stops corosync, writes one of the stage's configurations to the local disk, and starts corosync.
/// This also rolls back a failed restart.
///
/// corosync is started even if the write fails or the stop times out, so that the host does not
/// stay down. A manually edited file is kept and used. A host that the boot check has blocked stays
/// blocked, because its old nodelist could form a second quorate cluster.
pub async fn start_with(
    host: &Host,
    stage: &Stage,
    parent: Option<&str>,
    text: WhichConfig,
) -> Result<(), StageError> {
    let contents = match text {
        WhichConfig::New => Some(stage.config.text.as_str()),
        WhichConfig::Back => stage.back.as_ref().map(|back| back.text.as_str()),
        WhichConfig::Parent => parent,
        WhichConfig::Other => None,
    };
    let contents = contents.ok_or(StageError::NoSuchConfig)?;
    exit_reason(host)?;
    let mut written = check_local_file(host, stage, parent);
    if written.is_ok() {
        stop_corosync(host).await;
        written = conf_file::install(host, contents.as_bytes()).map_err(StageError::from);
    }
    host.services.start(Unit::Corosync).await?;
    written
}

/// Checks that corosync accepts the configurations that this host may start it with. While it
/// restarts on all nodes at once, a host cannot get a working file from the others.
pub fn check(host: &Host, stage: &Stage, me: NodeId) -> Result<(), StageError> {
    let restarts_all = stage.kind() == StageKind::RestartAll;
    if restarts_all || stage.kind().restarts_only(me) {
        host.corosync.check(&stage.config.text)?;
    }
    if restarts_all {
        stage.back.iter().try_for_each(|back| host.corosync.check(&back.text))?;
        conf_file::check_disk_writable(host, stage)?;
    }
    Ok(())
}
