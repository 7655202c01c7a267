//! Plans the repair of one node's pmxcfs.

use crate::change::{Plan, Proposed, RepairAction, Risk};
use crate::health::Code;
use crate::kinds::common::plan::baseline::Member;
use crate::kinds::common::plan::repair_stage::{KnownFile, available};
use crate::situation::Situation;
use crate::situation::observed::HostView;
use crate::situation::symptoms::Symptoms;

/// Restarts come first, because a damaged database needs all other copies to work.
pub(crate) fn plan(situation: Situation<'_>, symptoms: &Symptoms) -> Option<Plan<Proposed>> {
    let Situation { desired, observed, .. } = situation;
    let members = available(&desired.nodes, situation);
    let plan = |member: &Member<'_>, file: KnownFile, summary: String, action| {
        let stage =
            file.stage(desired, summary.clone(), Risk::NodeRestart, [&member.node.host], action);
        file.plan(desired, summary, vec![stage])
    };
    let restart = members.iter().find_map(|member| {
        let why = symptoms.of(&member.node.name).into_iter().find_map(|code| match code {
            Code::PmxcfsHangs => Some("does not answer"),
            Code::PmxcfsOutdated => Some("has stopped following the cluster"),
            Code::PmxcfsStopped => Some("is stopped"),
            _other => None,
        })?;
        let summary = format!("Restart pve-cluster on {}, where it {why}", member.node.host);
        let file = KnownFile::of(desired, observed, *member)?;
        Some(plan(member, file, summary, RepairAction::RestartPmxcfs {}))
    });
    let is_damaged = |it: &&Member<'_>| symptoms.of(&it.node.name).contains(&Code::DatabaseDamaged);
    restart.or_else(|| {
        members.iter().filter(is_damaged).find_map(|member| {
            let file = KnownFile::of(desired, observed, *member)?;
            let summary = format!(
                "Back up the damaged database of {}, and fetch the other members' copy",
                member.node.host
            );
            has_other_copies(*member, &members, &file, situation)
                .then(|| plan(member, file, summary, RepairAction::ReplaceDatabase {}))
        })
    })
}

/// Whether the other nodes are known to have every write that the damaged database has.
fn has_other_copies(
    damaged: Member<'_>,
    members: &[Member<'_>],
    file: &KnownFile,
    situation: Situation<'_>,
) -> bool {
    let (mut working, mut all) = (0, 0);
    for node in &file.config.nodes {
        all += u64::from(node.votes());
        let works = members.iter().any(|it| {
            it.node.name == node.name
                && it.view.pmxcfs_writable
                && it.view.ring == damaged.view.ring
        });
        let is_of_node = |view: &&HostView| situation.node_name(view) == node.name.as_str();
        let mut views = situation.observed.hosts.values().filter(is_of_node);
        if works {
            working += u64::from(node.votes());
        } else if node.name != damaged.node.name
            && !views.any(|it| !it.connected && it.absence.is_some())
        {
            return false;
        }
    }
    let own = damaged.view.disk_file.as_ref().and_then(|file| file.version);
    damaged.view.quorate && 2 * working >= all && own <= Some(file.conf.version)
}
