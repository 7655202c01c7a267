//! The checks after a stage: whether it has taken effect, and whether a rollback is safe.

use super::conf_file::ConfFile;
use super::datacenter;
use super::failure::{CheckFailure, ManagedFile};
use super::ledger::Pending;
use super::state::{CorosyncView, HostState};
use crate::change::{ConfText, Probe, Stage, StageKind};
use crate::conf::{Config, Document, Node, derived_pings, values_at_start};
use crate::ids::{ConfigVersion, LinkNumber, NodeId};
use crate::protocol::WhichConfig;
use crate::quorum;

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
            let (key, expected) = (key.clone(), value.clone());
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
pub(super) fn runs_everywhere(config: &ConfText, observed: &HostState) -> Result<(), CheckFailure> {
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
pub(super) fn runs(observed: &HostState, version: ConfigVersion) -> Result<(), CheckFailure> {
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
            let (node, running) = (*node, running.cloned());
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
            let (key, expected) = (key.clone(), value.clone());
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
#[must_use]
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

/// While corosync restarts on all nodes at once, identifies the configuration that is both on the
/// local disk and running.
#[must_use]
pub fn running_config(stage: &Stage, parent: Option<&str>, observed: &HostState) -> WhichConfig {
    if stage.kind() != StageKind::RestartAll {
        return WhichConfig::Other;
    }
    let on_disk = which(stage, parent, observed.disk_conf.as_deref());
    let version = observed.disk_conf.as_ref().and_then(ConfFile::version);
    let runs = version.is_some() && version == observed.running_version();
    if runs && was_started_with(stage, on_disk, observed) { on_disk } else { WhichConfig::Other }
}

/// Whether the values that corosync reads only at startup match this configuration. A reload
/// triggered by pmxcfs does not change them (facts/corosync.md 5.6). Values are assumed to match if
/// the agent did not see the start.
fn was_started_with(stage: &Stage, text: WhichConfig, observed: &HostState) -> bool {
    let values = |conf: &ConfText| {
        let config = Config::read(&Document::parse(conf.text.as_bytes()));
        config.as_ref().map(values_at_start).unwrap_or_default()
    };
    let new = values(&stage.config);
    let old = stage.back.as_ref().map(values).unwrap_or_default();
    let expected = if text == WhichConfig::New { &new } else { &old };
    let mut changed = expected.iter().filter(|(key, _)| new.get(*key) != old.get(*key));
    changed.all(|(key, value)| observed.started.get(key).is_none_or(|started| started == value))
}

/// Runs all success checks of a group stage on this host, except the proof of a new authkey.
pub fn has_taken_effect(
    pending: &Pending,
    me: NodeId,
    observed: &HostState,
) -> Result<(), CheckFailure> {
    holds(&pending.stage, Some(me), observed)?;
    datacenter::holds(pending, observed)?;
    has_restarted(pending, me, observed)
}

/// Identifies the current contents of the file that the stage writes.
#[must_use]
pub fn current_file(pending: &Pending, observed: &HostState) -> WhichConfig {
    let Pending { stage, parent, .. } = pending;
    let on_disk = || which(stage, parent.as_deref(), observed.pmxcfs_conf.as_deref());
    datacenter::which(pending, observed.datacenter.as_deref()).unwrap_or_else(on_disk)
}

/// Whether the local disk keeps the stage's file after a rollback, because pmxcfs is down and does
/// not deliver the rollback's. The next reload could then cut this host off from the others.
#[must_use]
pub fn misses_rollback(pending: &Pending, observed: &HostState) -> bool {
    let Pending { stage, parent, .. } = pending;
    matches!(stage.kind(), StageKind::Reload { .. })
        && !observed.mounted
        && which(stage, parent.as_deref(), observed.disk_conf.as_deref()) == WhichConfig::New
}

/// Checks that corosync was restarted, if the stage restarts it on this host. The stage's success
/// checks (probes) alone do not prove it: they pass early if the host rebooted while the change
/// waited for approval.
pub fn has_restarted(
    pending: &Pending,
    me: NodeId,
    observed: &HostState,
) -> Result<(), CheckFailure> {
    let restarts = pending.stage.kind().restarts_only(me);
    if restarts && !is_restarted(pending.daemon, observed) {
        return Err(CheckFailure::NotRestartedYet);
    }
    Ok(())
}

/// Whether corosync is another process than the one that started at `before`.
#[must_use]
pub fn is_restarted(before: Option<u64>, observed: &HostState) -> bool {
    let started = observed.corosync.as_ref().and_then(|corosync| corosync.started);
    started.is_some() && started != before
}

/// Checks that corosync runs the configuration without drift after a reload.
pub fn check_reloaded(config: &ConfText, observed: &HostState) -> Result<(), CheckFailure> {
    match observed.drift().into_iter().next() {
        Some(drift) => Err(CheckFailure::ValueNotReloaded(drift.key)),
        None if observed.running_version() == Some(config.version) => Ok(()),
        None => Err(CheckFailure::VersionNotReloaded),
    }
}

/// Whether the running ping timers match the configuration's token timeout.
#[must_use]
pub fn has_pings(observed: &HostState, text: &str) -> bool {
    let Ok(config) = Config::read(&Document::parse(text.as_bytes())) else { return true };
    let Some(corosync) = &observed.corosync else { return false };
    derived_pings(&config).iter().all(|(key, value)| corosync.values.get(key) == Some(value))
}

/// Infers that every corosync uses the new key, which corosync does not report. Each daemon reads
/// the key when it reloads, and one with a different key drops out of the ring within seconds.
#[derive(Debug, Default)]
pub struct AuthkeyProof {
    since_ms: Option<u64>,
}

impl AuthkeyProof {
    /// Adds the check that the new authkey is in use to the result of the stage's other success
    /// checks (probes), if the stage has that check.
    pub fn judge(
        &mut self,
        pending: &Pending,
        observed: &HostState,
        probes: Result<(), CheckFailure>,
        now_ms: u64,
    ) -> Result<(), CheckFailure> {
        if !pending.stage.probes.contains(&Probe::AuthkeyTaken {}) {
            return probes;
        }
        let result = probes.and_then(|()| {
            let lies =
                observed.authkey.is_some() && observed.authkey == pending.keys.map(|keys| keys.new);
            if lies { Ok(()) } else { Err(CheckFailure::NewAuthkeyMissing) }
        });
        if result.is_err() {
            self.since_ms = None;
            return result;
        }
        let since_ms = *self.since_ms.get_or_insert(now_ms);
        if now_ms < since_ms + lifetime_ms(observed) {
            return Err(CheckFailure::AuthkeyUnconfirmed);
        }
        Ok(())
    }
}

/// The longest time for which a dead link can still count as connected.
fn lifetime_ms(observed: &HostState) -> u64 {
    let values = observed.corosync.iter().flat_map(|corosync| &*corosync.values);
    let is_time = |key: &str| {
        key.starts_with("runtime.config.totem.interface.") && key.ends_with(".knet_ping_timeout")
    };
    let times = values.filter(|(key, _)| is_time(key)).filter_map(|(_, value)| value.parse().ok());
    times.max().unwrap_or(0)
}

/// Whether a rollback would now cost quorum or cut off a member, because a node or link failed
/// during the stage. A recovery from lost quorum is always rolled back, because there was no quorum
/// before it (ADR 0011).
#[must_use]
pub fn must_stay(stage: &Stage, corosync: Option<&CorosyncView>) -> bool {
    let back = stage.back.as_ref().and_then(read_config);
    let (Some(new), Some(back), Some(view)) = (read_config(&stage.config), back, corosync) else {
        return false;
    };
    let costs_quorum = |during: &[&Config]| is_quorate(view, &[&new]) && !is_quorate(view, during);
    match stage.kind() {
        StageKind::Reload { recovers_quorum: false, .. } => {
            costs_quorum(&[&new, &back]) || is_cut_off(view, &back)
        }
        // The joining host votes until the members have reloaded (`needs_joiner`).
        StageKind::Join { .. } => costs_quorum(&[&back]),
        StageKind::Reload { recovers_quorum: true, .. }
        | StageKind::Local
        | StageKind::Form { .. }
        | StageKind::RestartOne { .. }
        | StageKind::RestartAll
        | StageKind::Datacenter => false,
    }
}

/// Whether the members would lose quorum if this joining host stopped corosync now. That ends when
/// they run the rollback configuration, or when enough of them are back.
#[must_use]
pub fn needs_joiner(stage: &Stage, observed: &HostState) -> bool {
    let StageKind::Join { joiners } = stage.kind() else { return false };
    let (Some(config), Some(view)) = (read_config(&stage.config), &observed.corosync) else {
        return false;
    };
    let mut without = view.clone();
    without.members.retain(|member| !joiners.contains_key(member));
    runs(observed, stage.config.version).is_ok()
        && view.quorate
        && !without.members.is_empty()
        && !is_quorate(&without, &[&config])
}

fn read_config(conf: &ConfText) -> Option<Config> {
    Config::read(&Document::parse(conf.text.as_bytes())).ok()
}

/// Whether a member is connected only over links that the configuration lacks.
pub(super) fn is_cut_off(view: &CorosyncView, by: &Config) -> bool {
    let kept = by.links();
    view.members.iter().any(|member| {
        let up = || view.links.iter().filter(|((node, _), up)| node == member && **up);
        up().next().is_some() && !up().any(|((_, link), _)| kept.contains(link))
    })
}

/// Whether the current members would be quorate while each runs any of these configurations. The
/// daemons reload one after another, and the highest expected votes apply to all.
fn is_quorate(view: &CorosyncView, configs: &[&Config]) -> bool {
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
