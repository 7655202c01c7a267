//! The decisions of a host that adds a rescue link on its own (ADR 0023).
//!
//! The hosts cannot vote, so /etc/pve decides once there is quorum: the first of the stage's two
//! files that a host writes there stays, and all others follow it.

use std::collections::BTreeSet;

use crate::change::{Probe, Stage, StageKind};
use crate::conf::{Config, Document, only_adds_links};
use crate::ids::{LinkNumber, NodeId};
use crate::node::boot_check::Idle;
use crate::node::failure::{CheckFailure, ManagedFile};
use crate::node::running_config::check_addresses;
use crate::node::state::{CorosyncView, HostState};
use crate::node::verify::{check_contents, is_cut_off, runs, runs_everywhere, which};
use crate::protocol::WhichConfig;

/// The links that have to connect all hosts of the stage.
pub fn new_links(stage: &Stage) -> BTreeSet<LinkNumber> {
    let link = |probe: &Probe| match probe {
        Probe::LinkConnected { link } => Some(*link),
        _other => None,
    };
    stage.probes.iter().filter_map(link).collect()
}

/// The nodes that take part in the stage.
pub fn nodes(stage: &Stage) -> BTreeSet<NodeId> {
    let listed = stage.probes.iter().filter_map(|probe| match probe {
        Probe::Membership { nodes } => Some(nodes),
        _other => None,
    });
    listed.flatten().copied().collect()
}

/// Checks that the stage's file takes nothing away from this host, and returns the host's node.
/// /etc/pve and corosync need not run, because a host that has just booted must still follow the
/// others.
pub fn may_load(stage: &Stage, observed: &HostState) -> Result<NodeId, CheckFailure> {
    let text = stage.config.text.as_bytes();
    let new = Document::parse(text);
    let config =
        Config::read(&new).map_err(|error| CheckFailure::InvalidConfig(Box::new(error)))?;
    let precedes = |bytes: &[u8]| bytes == text || may_replace(stage, bytes);
    if !observed.disk_conf.as_deref().is_some_and(precedes) {
        return Err(CheckFailure::NotOnlyNewLinks(ManagedFile::LocalConf));
    }
    if !observed.pmxcfs_conf.as_deref().is_none_or(precedes) {
        return Err(CheckFailure::NotOnlyNewLinks(ManagedFile::ClusterConf));
    }
    let mut back = stage.back.iter().map(|back| Document::parse(back.text.as_bytes()));
    if !back.all(|back| only_adds_links(&back, &new)) {
        return Err(CheckFailure::OtherRollbackConfig);
    }
    // A pmxcfs in local mode means that an administrator is separating the host.
    if observed.corosync.is_none() && observed.writable {
        return Err(CheckFailure::CorosyncNotRunning);
    }
    observed.corosync.iter().try_for_each(|corosync| check_addresses(&config, corosync))?;
    let own = config.nodes.iter().find(|node| node.name.as_str() == observed.hostname);
    own.map(|node| node.id).ok_or(CheckFailure::NotInStage)
}

/// What a host does next, once it has written the stage's file to its disk.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    /// corosync has to load the file.
    Load(CheckFailure),
    /// The other hosts are not there yet.
    Wait(CheckFailure),
    /// The link works, and /etc/pve has to follow.
    Commit,
    /// Both files and all daemons have the configuration.
    Done,
    /// Another host has rolled the stage back, or an administrator has edited a file.
    Overtaken(CheckFailure),
}

/// Decides the next step.
pub fn next_step(stage: &Stage, observed: &HostState) -> Step {
    let config = &stage.config;
    if is_rolled_back(stage, observed.disk_conf.as_deref()) {
        return Step::Overtaken(CheckFailure::RescueRolledBack);
    }
    if let Err(failure) =
        check_contents(ManagedFile::LocalConf, observed.disk_conf.as_deref(), config)
    {
        return Step::Overtaken(failure);
    }
    let Some(corosync) = &observed.corosync else {
        return Step::Load(CheckFailure::CorosyncNotRunning);
    };
    if let Err(failure) = runs(observed, config.version) {
        return Step::Load(failure);
    }
    let nodes = nodes(stage);
    let verified = check_connected(stage, corosync, &nodes).and_then(|()| {
        let missing = nodes.difference(&corosync.members).next();
        missing.map_or(Ok(()), |node| Err(CheckFailure::MemberNotJoined(*node)))?;
        runs_everywhere(config, observed)
    });
    match verified {
        Err(failure) => Step::Wait(failure),
        Ok(()) if observed.pmxcfs_conf.as_deref() == Some(config.text.as_bytes()) => Step::Done,
        Ok(()) => Step::Commit,
    }
}

/// Whether these bytes are the stage's rollback configuration.
pub fn is_rolled_back(stage: &Stage, bytes: Option<&[u8]>) -> bool {
    which(stage, None, bytes) == WhichConfig::Back
}

/// Whether corosync has exited because another host runs the rollback configuration. It would exit
/// again after each start, and that host would gain and lose quorum each time.
pub fn has_met_rollback(stage: &Stage, observed: &HostState, idle: Option<&Idle>) -> bool {
    let Some(Idle::Outrun { theirs, .. }) = idle else { return false };
    let is_committed = observed.pmxcfs_conf.as_deref() == Some(stage.config.text.as_bytes());
    !is_committed && stage.back.as_ref().is_some_and(|back| back.version.0 == *theirs)
}

fn check_connected(
    stage: &Stage,
    corosync: &CorosyncView,
    nodes: &BTreeSet<NodeId>,
) -> Result<(), CheckFailure> {
    for link in new_links(stage) {
        let mut peers = nodes.iter().copied().filter(|node| Some(*node) != corosync.local);
        if let Some(node) = peers.find(|node| corosync.links.get(&(*node, link)) != Some(&true)) {
            return Err(CheckFailure::LinkDown { link, node });
        }
    }
    Ok(())
}

/// Whether the link stays although the stage has not succeeded in time. It does if it connects all
/// hosts, or all members of a quorate partition, or if such a partition needs it.
pub fn must_stay(stage: &Stage, observed: &HostState) -> bool {
    let loaded =
        observed.corosync.as_ref().filter(|_| runs(observed, stage.config.version).is_ok());
    let Some(corosync) = loaded else { return false };
    let connects = |nodes| check_connected(stage, corosync, nodes).is_ok();
    let back = stage.back.as_ref().map(|back| Document::parse(back.text.as_bytes()));
    let back = back.and_then(|back| Config::read(&back).ok());
    let is_needed = back.is_some_and(|back| is_cut_off(corosync, &back));
    let serves_members = corosync.members.len() > 1 && connects(&corosync.members);
    connects(&nodes(stage)) || corosync.quorate && (serves_members || is_needed)
}

/// Whether the stage may replace a file with these contents. It may not once a host has written one
/// of the stage's files there, or an administrator has made an edit.
pub fn may_replace(stage: &Stage, bytes: &[u8]) -> bool {
    let old = Document::parse(bytes);
    let new = Document::parse(stage.config.text.as_bytes());
    old.version() < Some(stage.config.version) && only_adds_links(&old, &new)
}

/// Whether a rescue may take the place of a stage whose agents cannot agree over the failing ring.
/// That stage is not rolled back, so a host must not have acted in it, unless the rescue's file
/// contains all of its file.
pub fn may_interrupt(rescue: &Stage, stage: &Stage, has_acted: bool) -> bool {
    let reloads = StageKind::Reload { rotates_authkey: false, recovers_quorum: false };
    rescue.rescues()
        && stage.kind() == reloads
        && stage.removals().next().is_none()
        && (!has_acted || may_replace(rescue, stage.config.text.as_bytes()))
}
