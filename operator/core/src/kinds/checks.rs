//! A host's checks that depend on the kind of a stage.

use crate::change::{Stage, StageKind};
use crate::ids::{Digest, HostName, NodeId};
use crate::kinds::datacenter;
use crate::kinds::list::definition;
use crate::kinds::remove::host::check_removed_nodes_stopped;
use crate::kinds::restart::host::has_restarted;
use crate::kinds::stage_check::{CurrentState, check};
use crate::node::excluded_nodes::check_excluded_nodes_offline;
use crate::node::failure::{CheckFailure, ManagedFile};
use crate::node::ledger::Pending;
use crate::node::precheck::{links_are_connected, parent_is_active};
use crate::node::running_config::check_addresses_loaded;
use crate::node::state::{CorosyncView, HostState};
use crate::node::verify::{holds, read_config, which};
use crate::protocol::{Phase, WhichConfig};

/// Runs the checks of a member that all group stages share. The active configuration must be the
/// one that the plan starts from. A manual edit requires a new plan, even if all hosts agree on it.
pub fn check_member(
    pending: &Pending,
    me: NodeId,
    observed: &HostState,
) -> Result<(), CheckFailure> {
    let stage = &pending.stage;
    let expects = pending.expects.as_ref();
    parent_is_active(expects, observed)?;
    check_addresses_loaded(observed)?;
    links_are_connected(stage, observed.corosync.as_ref())?;
    check_excluded_nodes_offline(stage, pending.parent.as_deref(), observed.corosync.as_ref())?;
    let found = pending.parent.as_ref().map(|text| Digest::of(text.as_bytes()));
    if found != expects.map(|parent| parent.digest) {
        return Err(CheckFailure::ChangedBeforeStage(ManagedFile::ClusterConf));
    }
    let name = stage.group.get(&me).or_else(|| stage.joining.get(&me));
    verify_stage(stage, name.ok_or(CheckFailure::NotInStage)?, observed)
}

/// Checks that a stage does what it declares on this host, without trusting the operator.
pub fn verify_stage(
    stage: &Stage,
    host: &HostName,
    observed: &HostState,
) -> Result<(), CheckFailure> {
    let conf = if stage.restores_config() { &observed.running_conf } else { &observed.pmxcfs_conf };
    let conf = conf.as_deref().or(observed.disk_conf.as_deref());
    let quorate = observed.corosync.as_ref().filter(|corosync| corosync.quorate);
    let quorate_members = quorate.map_or(0, |corosync| corosync.members.len());
    Ok(check(stage, CurrentState { host, conf, quorate_members })?)
}

/// While a host that has passed its checks waits for the others, checks that no file was edited and
/// that no removed node came online. The stage's write would overwrite such an edit.
pub fn check_still_prepared(pending: &Pending, observed: &HostState) -> Result<(), CheckFailure> {
    let Pending { stage, parent, record, .. } = pending;
    if !record.as_ref().is_some_and(|record| matches!(record.phase, Phase::Prepared { .. })) {
        return Ok(());
    }
    let on_disk = which(stage, parent.as_deref(), observed.disk_conf.as_deref());
    if !matches!(stage.kind(), StageKind::Join { .. }) && on_disk == WhichConfig::Other {
        return Err(CheckFailure::ChangedAfterChecks(ManagedFile::LocalConf));
    }
    if datacenter::host::which(pending, observed.datacenter.as_deref()) == Some(WhichConfig::Other)
    {
        return Err(CheckFailure::ChangedAfterChecks(ManagedFile::Datacenter));
    }
    check_removed_nodes_stopped(stage, observed.corosync.as_ref())
}

/// Runs all success checks of a group stage on this host, except the proof of a new authkey.
pub fn has_taken_effect(
    pending: &Pending,
    me: NodeId,
    observed: &HostState,
) -> Result<(), CheckFailure> {
    holds(&pending.stage, Some(me), observed)?;
    datacenter::host::holds(pending, observed)?;
    has_restarted(pending, me, observed)
}

/// Identifies the current contents of the file that the stage writes.
pub fn current_file(pending: &Pending, observed: &HostState) -> WhichConfig {
    let Pending { stage, parent, .. } = pending;
    let on_disk = || which(stage, parent.as_deref(), observed.pmxcfs_conf.as_deref());
    datacenter::host::which(pending, observed.datacenter.as_deref()).unwrap_or_else(on_disk)
}

/// Whether a rollback would now cost quorum or cut off a member, because a node or link failed
/// during the stage.
pub fn must_stay(stage: &Stage, corosync: Option<&CorosyncView>) -> bool {
    let configs = read_config(&stage.config).zip(stage.back.as_ref().and_then(read_config));
    let rule = definition(stage.change_kind()).rollback.must_stay;
    configs.zip(corosync).is_some_and(|((new, back), view)| rule(view, &new, &back))
}
