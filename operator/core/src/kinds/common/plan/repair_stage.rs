//! The stages of a repair. Each host acts alone in them, and confirms through the API server.

use super::baseline::{Member, present};
use super::builder::empty_stage;
use crate::change::{
    Action, ConfText, Parent, Plan, Proposed, RepairAction, Risk, Stage, StageResult,
};
use crate::conf::Config;
use crate::ids::HostName;
use crate::situation::Situation;
use crate::situation::desired::{DesiredCluster, DesiredNode};
use crate::situation::freshness::Freshness;
use crate::situation::observed::{Claim, FileView, ObservedCluster};

/// A stage in which each of these hosts runs one action.
pub(crate) fn local<'a>(
    desired: &DesiredCluster,
    summary: String,
    config: &ConfText,
    hosts: impl IntoIterator<Item = &'a HostName>,
    action: &Action,
) -> Stage {
    Stage {
        actions: hosts.into_iter().map(|host| (host.clone(), vec![action.clone()])).collect(),
        ..empty_stage(desired, summary, config.clone())
    }
}

/// pve-cluster may need 10 s to stop, and `pvecm updatecerts` 80 s.
const REPAIR_SECS: u32 = 120;

/// A valid corosync.conf of this cluster.
#[derive(Debug, Clone)]
pub(crate) struct KnownFile {
    pub conf: ConfText,
    pub config: Config,
}

impl KnownFile {
    /// A host may report only the digest of a file whose contents another host reports.
    pub fn text_of<'a>(observed: &'a ObservedCluster, file: &FileView) -> Option<&'a String> {
        let all = observed.hosts.values().flat_map(|it| it.pmxcfs_file.iter().chain(&it.disk_file));
        all.filter(|it| it.digest == file.digest).find_map(|it| it.text.as_ref())
    }

    pub fn read(
        desired: &DesiredCluster,
        observed: &ObservedCluster,
        file: &FileView,
    ) -> Option<Self> {
        let text = Self::text_of(observed, file)?;
        let config = Config::parse(text).ok().filter(|it| it.cluster_name == desired.name)?;
        Some(Self { conf: ConfText::new(config.version, text.clone()), config })
    }

    /// The file of the quorate members, or else the host's own, if it lists the host.
    pub fn of(
        desired: &DesiredCluster,
        observed: &ObservedCluster,
        member: Member<'_>,
    ) -> Option<Self> {
        let own = member.view.disk_file.as_ref()?;
        let mut files = observed.file_in_force().into_iter().chain([own]);
        let file = files.find_map(|file| Self::read(desired, observed, file))?;
        file.config.nodes.iter().any(|node| node.name == member.node.name).then_some(file)
    }

    /// A stage that carries this file, in which each of these hosts runs one action.
    pub fn stage<'a>(
        &self,
        desired: &DesiredCluster,
        summary: String,
        risk: Risk,
        hosts: impl IntoIterator<Item = &'a HostName>,
        action: RepairAction,
    ) -> Stage {
        let stage = local(desired, summary, &self.conf, hosts, &Action::Repair(action));
        Stage { risk, confirm_timeout_secs: stage.confirm_timeout_secs.max(REPAIR_SECS), ..stage }
    }

    /// A plan that starts from this file.
    pub fn plan(
        &self,
        desired: &DesiredCluster,
        summary: String,
        stages: Vec<Stage>,
    ) -> Plan<Proposed> {
        let ConfText { version, digest, .. } = self.conf;
        Plan::proposed(Some(Parent { version, digest }), desired.generation, summary, stages)
    }
}

/// The hosts of these nodes that have a current report and can begin a stage.
pub(crate) fn available<'a>(nodes: &'a [DesiredNode], situation: Situation<'a>) -> Vec<Member<'a>> {
    let can_begin = |Member { view, .. }: &Member<'_>| {
        let result = view.applied.as_ref().map(|applied| applied.result);
        view.claim == Claim::Ours
            && !view.paused
            && situation.observed.freshness(view) == Freshness::Current
            && !matches!(result, Some(StageResult::Prepared | StageResult::Acting))
    };
    nodes.iter().filter_map(|node| present(node, situation).ok()).filter(can_begin).collect()
}
