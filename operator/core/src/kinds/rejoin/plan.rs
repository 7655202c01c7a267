//! Brings back a member that its own corosync.conf or authkey locks out, while the others have
//! quorum (ADR 0022). Nothing changes on the others, unless one of them locks it out with a
//! `config_version` that was raised in its local file.

use super::addresses;
use crate::change::{Action, ConfText, Parent, Plan, Probe, Proposed, Risk, Stage, StageResult};
use crate::conf::{Config, Node};
use crate::kinds::common::plan::baseline::{Member, present};
use crate::kinds::common::plan::repair_stage::local;
use crate::situation::Situation;
use crate::situation::desired::DesiredCluster;
use crate::situation::observed::{Claim, FileView, HostView, KeyView};
use crate::situation::problem::listed;

/// The members that have quorum, and what they all run.
#[derive(Debug)]
struct Quorate<'a> {
    first: Member<'a>,
    conf: ConfText,
    config: Config,
    authkey: Option<KeyView>,
    /// Those that run the same file with a higher version.
    ahead: Vec<Member<'a>>,
}

/// Plans the return of the first member that is locked out. Without a plan, the baseline names the
/// member as missing.
pub(crate) fn plan(situation: Situation<'_>) -> Option<Plan<Proposed>> {
    let Situation { desired, observed, .. } = situation;
    let is_outside = |view: &HostView| !view.quorate && view.pmxcfs_file.is_some();
    if !observed.hosts.values().any(is_outside) {
        return None;
    }
    let connected = desired.nodes.iter().filter_map(|node| present(node, situation).ok());
    let connected: Vec<Member<'_>> = connected.collect();
    let quorate = Quorate::find(desired, &connected)?;
    let mut outside = connected.iter().filter(|member| is_outside(member.view));
    outside.find_map(|member| {
        let listed = quorate.config.nodes.iter().find(|node| node.name == member.node.name)?;
        let was_removed = observed.tombstones().any(|gone| gone.node_id == listed.id);
        let health = &member.view.health;
        let cannot_start = health.cannot_start_corosync();
        // With the authkey, the database of such a disk could replace the cluster's.
        let is_old_disk =
            observed.hosts.values().any(|it| it.health.names_old_disk(listed.name.as_str()));
        if was_removed || cannot_start || is_old_disk || !quorate.admits(listed, member.view) {
            return None;
        }
        if health.is_outrun() {
            return quorate.plan_after_exit(desired, *member, listed);
        }
        let is_free = member.view.idle.is_none() && quorate.ahead.is_empty();
        is_free.then(|| quorate.plan(desired, *member, listed))?
    })
}

fn read(file: Option<&FileView>) -> Option<Config> {
    Config::parse(file?.text.as_deref()?).ok()
}

/// Whether a member's disk and daemon differ from the cluster's file only in a higher version.
fn is_only_ahead(view: &HostView, file: &FileView) -> bool {
    let is_file =
        |other: &Option<FileView>| other.as_ref().is_some_and(|it| it.digest == file.digest);
    // The agent reports drift only once that has lasted.
    let is_drift_known = is_file(&view.disk_file) || !view.drift.is_empty();
    is_file(&view.pmxcfs_file)
        && view.running_version > file.version
        && is_drift_known
        && view.drift.iter().all(|drift| drift.key == "totem.config_version")
}

impl<'a> Quorate<'a> {
    fn find(desired: &DesiredCluster, connected: &[Member<'a>]) -> Option<Self> {
        let members = || connected.iter().filter(|member| member.view.quorate);
        // An agent that restarted during the edit may know only the running version.
        let informed = members().filter(|member| member.view.loaded_file().is_some());
        let first = *informed.min_by_key(|member| member.view.running_version)?;
        let file = first.view.loaded_file()?;
        let authkey = first.view.authkey;
        let runs_file = |view: &HostView| {
            view.running_version == file.version
                && view.loaded_file().is_none_or(|other| other.digest == file.digest)
        };
        let agrees = |Member { view, .. }: &Member<'_>| {
            view.ring == first.view.ring
                && (runs_file(view) || is_only_ahead(view, file))
                && view.authkey.map(|key| key.fingerprint) == authkey.map(|key| key.fingerprint)
        };
        let config = read(Some(file)).filter(|config| config.cluster_name == desired.name)?;
        let conf = ConfText::new(config.version, file.text.clone()?);
        let ahead = members().filter(|member| !runs_file(member.view)).copied().collect();
        members().all(agrees).then_some(Self { first, conf, config, authkey, ahead })
    }

    /// Whether a host outside the membership is this node, and can safely come back.
    fn admits(&self, listed: &Node, view: &HostView) -> bool {
        // Node IDs are never reused, so a machine that was removed under this name has another one.
        let own = read(view.pmxcfs_file.as_ref()).or_else(|| read(view.disk_file.as_ref()));
        let is_this_node = own.is_none_or(|own| {
            own.cluster_name == self.config.cluster_name
                && own.node(listed.id).is_some_and(|node| node.name == listed.name)
        });
        // A newer file was written without quorum, and the host's database could replace the
        // cluster's.
        let version = |view: &HostView| view.pmxcfs_file.as_ref().and_then(|file| file.version);
        let is_ahead = version(view) > version(self.first.view).max(Some(self.conf.version));
        let is_in_stage = view.applied.as_ref().is_some_and(|applied| {
            matches!(applied.result, StageResult::Prepared | StageResult::Acting)
        });
        is_this_node
            && !is_ahead
            && !is_in_stage
            && view.claim == Claim::Ours
            && !view.pmxcfs_writable
            && !self.first.view.members.contains(&listed.id)
            && (addresses::has_all(view, listed) || self.prepares_rescue(listed, view))
    }

    /// Whether the cluster's file is all that a renumbered host lacks for a rescue link. If /etc/pve
    /// has another file, an administrator may be moving all nodes to it.
    fn prepares_rescue(&self, listed: &Node, view: &HostView) -> bool {
        let in_cluster = self.first.view.pmxcfs_file.as_ref();
        addresses::is_renumbered_alone(view, listed)
            && in_cluster.is_some_and(|file| file.digest == self.conf.digest)
            && view.authkey.map(|key| key.fingerprint) == self.authkey.map(|key| key.fingerprint)
    }

    /// Whether the host's own file, or the one that its daemon started with, keeps it out. A file
    /// that is only outdated does not count, because the agent fetches the newer one by itself.
    fn has_wrong_file(&self, view: &HostView) -> bool {
        if view.disk_file.as_ref().is_some_and(|file| file.digest == self.conf.digest) {
            let mut nodelist = view.drift.iter().filter(|it| it.key.starts_with("nodelist."));
            return nodelist.any(|drift| drift.running.is_some() && drift.running != drift.disk);
        }
        read(view.disk_file.as_ref()).is_none_or(|own| own.version >= self.conf.version)
    }

    /// Starts a member that has exited although it has the cluster's file, after the others have
    /// returned to that file's version. The agent fetches a newer file by itself.
    fn plan_after_exit(
        &self,
        desired: &DesiredCluster,
        Member { node, view }: Member<'_>,
        entry: &Node,
    ) -> Option<Plan<Proposed>> {
        let ConfText { version, digest, .. } = self.conf;
        let has_file = view.disk_file.as_ref().is_some_and(|file| file.digest == digest);
        if !has_file || !addresses::has_all(view, entry) {
            return None;
        }
        let host = &node.host;
        let mut stages = Vec::new();
        let ahead = || self.ahead.iter().map(|member| &member.node.host);
        let mut summary = format!("Start corosync on {host}");
        let rejoin = Action::RejoinCluster { generation: None };
        let start = local(desired, summary.clone(), &self.conf, [host], &rejoin);
        if !self.ahead.is_empty() {
            let names = listed(ahead());
            let disks =
                format!("Restore version {version} of corosync.conf on the disk of {names}");
            stages.push(local(desired, disks, &self.conf, ahead(), &Action::RefreshStaleConfig {}));
            let reload = format!("Reload corosync on {names}");
            stages.push(local(desired, reload, &self.conf, ahead(), &Action::Reload {}));
            summary = format!(
                "Take back the raised config_version of {names}, and start corosync on {host}"
            );
        }
        stages.push(Stage { risk: Risk::NodeRestart, ..start });
        Some(Plan::proposed(Some(Parent { version, digest }), desired.generation, summary, stages))
    }

    fn plan(
        &self,
        desired: &DesiredCluster,
        member: Member<'_>,
        listed: &Node,
    ) -> Option<Plan<Proposed>> {
        let host = &member.node.host;
        let view = member.view;
        let own = view.authkey.map(|key| key.fingerprint);
        let needed_key = self.authkey.filter(|key| Some(key.fingerprint) != own);
        let what = match (self.has_wrong_file(view), needed_key.is_some()) {
            (true, true) => "corosync.conf and authkey",
            (true, false) => "corosync.conf",
            (false, true) => "authkey",
            (false, false) => return None,
        };
        let mut stages = Vec::new();
        if needed_key.is_some() {
            let Member { node: sender, view: of_sender } = self.first;
            // The sender acts only on the file that it runs.
            let can_send = of_sender.running_file.is_none();
            let recipient = view.sealing_key.clone().filter(|_| can_send)?;
            let seal = Action::SealAuthkey { to: host.clone(), recipient };
            let summary = format!("Encrypt the authkey for {host} on {}", sender.host);
            stages.push(local(desired, summary, &self.conf, [&sender.host], &seal));
        }
        let rejoin = Action::RejoinCluster { generation: needed_key.map(|key| key.generation) };
        let summary = format!("Install the cluster's {what} on {host}, and restart corosync");
        let stage = local(desired, summary, &self.conf, [host], &rejoin);
        let is_renumbered = !addresses::has_all(view, listed);
        let stays_alone = is_renumbered.then(|| Probe::Membership { nodes: vec![listed.id] });
        let probes = stays_alone.into_iter().collect();
        stages.push(Stage { risk: Risk::NodeRestart, probes, ..stage });
        let ConfText { version, digest, .. } = self.conf;
        let summary = if is_renumbered {
            format!("Give {host} the cluster's {what}, before all nodes learn its new address")
        } else {
            format!("Bring back {host}, which is locked out by its {what}")
        };
        Some(Plan::proposed(Some(Parent { version, digest }), desired.generation, summary, stages))
    }
}
