//! The checks after a stage: whether it has taken effect, and whether a rollback is safe.

use super::failure::{CheckFailure, ManagedFile};
use super::ledger::Pending;
use super::state::{CorosyncView, HostState};
use crate::change::{ConfText, Probe, Stage, StageKind};
use crate::conf::quorum;
use crate::conf::{Config, Node};
use crate::ids::{ConfigVersion, LinkNumber, NodeId};
use crate::protocol::WhichConfig;

/// Checks that the stage has taken effect on this host, and returns the first failure. Only
/// observed state counts, never a command's exit status (facts/corosync.md 4).
pub fn holds(stage: &Stage, me: Option<NodeId>, observed: &HostState) -> Result<(), CheckFailure> {
    // A stage that restarts corosync on all nodes at once writes /etc/pve only after these checks
    // have passed.
    let outage = stage.kind() == StageKind::RestartAll;
    if outage {
        runs_everywhere(&stage.config, observed)?;
    } else {
        check_applied(&stage.config, observed)?;
    }
    let Some(corosync) = &observed.corosync else {
        return Err(CheckFailure::CorosyncNotRunning);
    };
    let members = stage.group.keys().chain(stage.joining.keys());
    let others: Vec<NodeId> = members.copied().filter(|node| Some(*node) != me).collect();
    let starts = outage || me.is_some_and(|me| stage.joining.contains_key(&me));
    // Check links first. They take longest to come up, while the many cmap values are correct right
    // after the reload.
    let is_link = |probe: &&Probe| matches!(probe, Probe::LinkConnected { .. });
    let rest = stage.probes.iter().filter(|probe| !is_link(probe));
    stage.probes.iter().filter(is_link).chain(rest).try_for_each(|probe| match probe {
        Probe::StartedWith { key, value } if starts => {
            let started = observed.started.get(key);
            if started == Some(value) {
                return Ok(());
            }
            let key = key.clone();
            let expected = value.clone();
            Err(CheckFailure::OtherStartValue { key, started: started.cloned(), expected })
        }
        Probe::LinkConnected { link } => down(corosync, *link, &others)
            .map_or(Ok(()), |node| Err(CheckFailure::LinkDown { link: *link, node })),
        probe => check_probe(probe, corosync),
    })
}

/// Returns the first of these nodes to which the link is not connected.
fn down(corosync: &CorosyncView, link: LinkNumber, others: &[NodeId]) -> Option<NodeId> {
    let is_down = |node: &&NodeId| corosync.links.get(&(**node, link)) != Some(&true);
    others.iter().find(is_down).copied()
}

/// Checks that /etc/pve, the local disk and corosync all have the configuration, and that this host
/// is quorate and /etc/pve is writable.
pub fn check_applied(config: &ConfText, observed: &HostState) -> Result<(), CheckFailure> {
    if !observed.mounted {
        return Err(CheckFailure::NotMounted);
    }
    check_contents(ManagedFile::ClusterConf, observed.pmxcfs_conf.as_deref(), config)?;
    runs_everywhere(config, observed)
}

/// Like [`check_applied`], but ignores the file in /etc/pve.
pub(crate) fn runs_everywhere(config: &ConfText, observed: &HostState) -> Result<(), CheckFailure> {
    let Some(corosync) = &observed.corosync else {
        return Err(CheckFailure::CorosyncNotRunning);
    };
    check_contents(ManagedFile::LocalConf, observed.disk_conf.as_deref(), config)?;
    runs(observed, config.version)?;
    every_member_runs(corosync, config.version)?;
    if !corosync.quorate {
        return Err(CheckFailure::NotQuorate);
    }
    if observed.writable { Ok(()) } else { Err(CheckFailure::ReadOnly) }
}

/// Checks that a file contains exactly this configuration.
pub fn check_contents(
    file: ManagedFile,
    bytes: Option<&[u8]>,
    config: &ConfText,
) -> Result<(), CheckFailure> {
    if bytes == Some(config.text.as_bytes()) {
        return Ok(());
    }
    Err(CheckFailure::FileDiffers { file, version: config.version })
}

/// Checks that this host's corosync runs this version.
pub fn runs(observed: &HostState, version: ConfigVersion) -> Result<(), CheckFailure> {
    match observed.running_version() {
        Some(running) if running == version => Ok(()),
        Some(running) => Err(CheckFailure::RunsOtherVersion { running, expected: version }),
        None => Err(CheckFailure::NoRunningVersion),
    }
}

/// Each member broadcasts its version after a reload, so one host can check all of them.
fn every_member_runs(corosync: &CorosyncView, version: ConfigVersion) -> Result<(), CheckFailure> {
    let expected = version.to_string();
    for node in &corosync.members {
        let value = |key: &str| corosync.values.get(&format!("runtime.members.{node}.{key}"));
        if value("status").map(String::as_str) != Some("joined") {
            return Err(CheckFailure::MemberNotJoined(*node));
        }
        let running = value("config_version");
        if running != Some(&expected) {
            let node = *node;
            let running = running.cloned();
            return Err(CheckFailure::MemberRunsOtherVersion { node, running, expected: version });
        }
    }
    Ok(())
}

fn check_probe(probe: &Probe, corosync: &CorosyncView) -> Result<(), CheckFailure> {
    match probe {
        Probe::RunningValue { key, value } => {
            let running = corosync.values.get(key);
            if running == value.as_ref() {
                return Ok(());
            }
            let key = key.clone();
            let expected = value.clone();
            Err(CheckFailure::OtherRunningValue { key, running: running.cloned(), expected })
        }
        // Checked elsewhere: `StartedWith` and `LinkConnected` by `holds`, and `AuthkeyTaken`,
        // which takes time, by `AuthkeyProof`.
        Probe::StartedWith { .. } | Probe::AuthkeyTaken {} | Probe::LinkConnected { .. } => Ok(()),
        Probe::Membership { nodes } => {
            if nodes.iter().copied().eq(corosync.members.iter().copied()) {
                return Ok(());
            }
            Err(CheckFailure::OtherMembership(corosync.members.clone()))
        }
    }
}

/// Identifies which of the stage's configurations these bytes are. `New` takes precedence, because
/// it equals the previous configuration in a stage that writes nothing.
pub fn which(stage: &Stage, parent: Option<&str>, bytes: Option<&[u8]>) -> WhichConfig {
    let Some(bytes) = bytes else {
        return if parent.is_none() { WhichConfig::Parent } else { WhichConfig::Other };
    };
    if bytes == stage.config.text.as_bytes() {
        WhichConfig::New
    } else if stage.back.as_ref().is_some_and(|back| bytes == back.text.as_bytes()) {
        WhichConfig::Back
    } else if parent.is_some_and(|parent| bytes == parent.as_bytes()) {
        WhichConfig::Parent
    } else {
        WhichConfig::Other
    }
}

/// Whether the local disk keeps the stage's file after a rollback, because pmxcfs is down and does
/// not deliver the rollback's. The next reload could then cut this host off from the others.
pub fn misses_rollback(pending: &Pending, observed: &HostState) -> bool {
    let Pending { stage, parent, .. } = pending;
    matches!(stage.kind(), StageKind::Reload { .. })
        && !observed.mounted
        && which(stage, parent.as_deref(), observed.disk_conf.as_deref()) == WhichConfig::New
}

/// Whether the rollback of a reload would cost quorum or cut off a member.
pub(crate) fn reload_must_stay(view: &CorosyncView, new: &Config, back: &Config) -> bool {
    is_quorate(view, &[new]) && !is_quorate(view, &[new, back]) || is_cut_off(view, back)
}

pub(crate) fn read_config(conf: &ConfText) -> Option<Config> {
    Config::parse(&conf.text).ok()
}

/// Whether a member is connected only over links that the configuration lacks.
pub(crate) fn is_cut_off(view: &CorosyncView, by: &Config) -> bool {
    let kept = by.links();
    view.members.iter().any(|member| {
        let up = || view.links.iter().filter(|((node, _), up)| node == member && **up);
        up().next().is_some() && !up().any(|((_, link), _)| kept.contains(link))
    })
}

/// Whether the current members would be quorate while each runs any of these configurations. The
/// daemons reload one after another, and the highest expected votes apply to all.
pub(crate) fn is_quorate(view: &CorosyncView, configs: &[&Config]) -> bool {
    let qdevice_votes = |counts: bool| if counts { u64::from(view.device.votes) } else { 0 };
    let votes = |node: &Node| u64::from(node.votes());
    let least = |id: &NodeId| configs.iter().map(|it| it.node(*id).map_or(0, votes)).min();
    let present: u64 = view.members.iter().filter_map(least).sum();
    let listed =
        configs.iter().map(|it| it.nodes.iter().map(votes).sum::<u64>()).max().unwrap_or(0);
    quorum::is_quorate(
        present + qdevice_votes(view.device.casts),
        listed + qdevice_votes(view.device.registered),
    )
}

#[cfg(test)]
mod tests;
