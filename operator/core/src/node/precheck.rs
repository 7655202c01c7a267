//! The checks before a stage, while this host can still refuse it.

use std::collections::BTreeMap;

use super::conf_file::ConfFile;
use super::failure::{CheckFailure, ManagedFile};
use super::state::{CorosyncView, HostState};
use super::verify::runs;
use crate::change::{Parent, Probe, Risk, Stage};
use crate::conf::Config;
use crate::ids::{HostName, LinkNumber};
use crate::pve::ha::Ha;

/// Checks that the configuration from before the stage (its parent) is fully applied and that this
/// host is quorate.
pub fn parent_is_active(parent: Option<&Parent>, observed: &HostState) -> Result<(), CheckFailure> {
    parent_is_on_disk(parent, observed)?;
    if observed.quorate() { Ok(()) } else { Err(CheckFailure::NotQuorate) }
}

/// Checks that both copies of corosync.conf contain the configuration from before the stage, and
/// that corosync runs it. Quorum is not required.
pub fn parent_is_on_disk(
    parent: Option<&Parent>,
    observed: &HostState,
) -> Result<(), CheckFailure> {
    let Some(parent) = parent else {
        return Err(CheckFailure::NoParent);
    };
    let is_parent =
        |file: &Option<ConfFile>| file.as_ref().is_some_and(|file| file.digest() == parent.digest);
    if !is_parent(&observed.pmxcfs_conf) {
        return Err(CheckFailure::NotParent(ManagedFile::ClusterConf));
    }
    if !is_parent(&observed.disk_conf) {
        return Err(CheckFailure::NotParent(ManagedFile::LocalConf));
    }
    runs(observed, parent.version)
}

/// Checks that the existing links which the stage relies on are connected now. Otherwise, if one
/// failed after planning, the stage could remove the last working link between two nodes.
pub fn links_are_connected(
    stage: &Stage,
    corosync: Option<&CorosyncView>,
) -> Result<(), CheckFailure> {
    let Some(corosync) = corosync else { return Err(CheckFailure::CorosyncNotRunning) };
    let down = |link: LinkNumber| {
        let mut pairs = corosync
            .links
            .iter()
            .filter(|((node, number), _)| *number == link && stage.group.contains_key(node));
        pairs.find(|(_, connected)| !**connected).map(|((node, _), _)| *node)
    };
    let probed = stage.probes.iter().filter_map(|probe| match probe {
        Probe::LinkConnected { link } => Some(*link),
        Probe::RunningValue { .. }
        | Probe::StartedWith { .. }
        | Probe::AuthkeyTaken {}
        | Probe::Membership { .. } => None,
    });
    for link in probed {
        if let Some(node) = down(link) {
            return Err(CheckFailure::LinkDown { link, node });
        }
    }
    Ok(())
}

/// Checks that the HA watchdog cannot reset this host during the stage. HA may have been re-armed
/// since it was disarmed, by an administrator or by the agents after a long operator outage.
///
/// A recovery from lost quorum may always run. Without quorum HA cannot be disarmed and its files
/// are outdated, and a refusal would take away the quorum that an LRM needs to update its watchdog.
pub fn check_watchdog(stage: &Stage, ha: impl FnOnce() -> Ha) -> Result<(), CheckFailure> {
    let may_stall = stage.risk > Risk::Live && stage.risk != Risk::Recovery;
    if may_stall && ha().state.may_reset() {
        return Err(CheckFailure::WatchdogCouldReset);
    }
    Ok(())
}

/// Checks that this host belongs to no other cluster. The stage's own configuration is accepted,
/// because a crash can leave it behind.
pub fn may_form(observed: &HostState, text: &[u8]) -> Result<(), CheckFailure> {
    if !observed.mounted {
        return Err(CheckFailure::NotMounted);
    }
    let foreign = |file: &Option<ConfFile>| file.as_deref().is_some_and(|bytes| bytes != text);
    if foreign(&observed.pmxcfs_conf) || foreign(&observed.disk_conf) {
        return Err(CheckFailure::HasOtherConfig);
    }
    if observed.corosync.is_some() && observed.disk_conf.is_none() {
        return Err(CheckFailure::RunsWithoutConfig);
    }
    // The LRM's lock dates from the standalone host. In a cluster pmxcfs does not renew it, so the
    // watchdog would reset the host.
    if observed.ha.state.may_reset() {
        return Err(CheckFailure::WatchdogActive);
    }
    Ok(())
}

/// Like [`may_form`], but accepts no corosync.conf at all. The rollback of a formation would
/// dissolve a running cluster that happens to have the stage's file.
pub fn check_standalone(observed: &HostState) -> Result<(), CheckFailure> {
    if observed.pmxcfs_conf.is_some() || observed.disk_conf.is_some() {
        return Err(CheckFailure::HasOtherConfig);
    }
    may_form(observed, &[])
}

/// Whether the host may be in the nodelist. A node's name can differ from its PveHost's, so any
/// offline node could be this host.
pub fn may_be_listed(text: &str, host: &HostName, observed: &HostState) -> bool {
    let Ok(config) = Config::parse(text) else { return true };
    let members = observed.corosync.as_ref().map(|corosync| &corosync.members);
    let is_online = |id| members.is_some_and(|members| members.contains(&id));
    config.nodes.iter().any(|node| node.name.as_str() == host.as_str() || !is_online(node.id))
}

/// Checks the recipient's public key against the one that was pinned at first use. Write access to
/// the API must not be enough to obtain a secret.
pub fn check_pinned_key(
    pinned: &BTreeMap<HostName, String>,
    to: &HostName,
    recipient: &str,
) -> Result<(), CheckFailure> {
    if pinned.get(to).is_some_and(|pinned| pinned != recipient) {
        return Err(CheckFailure::RecipientKeyChanged(to.clone()));
    }
    Ok(())
}
