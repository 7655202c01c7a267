//! Plans the repair of one node's pmxcfs.

use crate::change::{Plan, Proposed, RepairAction, Risk};
use crate::conf::Node;
use crate::conf::quorum::is_quorate;
use crate::health::Code;
use crate::kinds::common::plan::baseline::Member;
use crate::kinds::common::plan::repair_stage::{KnownFile, available};
use crate::situation::Situation;
use crate::situation::observed::HostView;
use crate::situation::problem::listed;
use crate::situation::symptoms::Symptoms;

/// Restarts come first, because a damaged database needs all other copies to work.
pub(crate) fn plan(situation: Situation<'_>, symptoms: &Symptoms) -> Option<Plan<Proposed>> {
    let Situation { desired, observed, .. } = situation;
    let members = available(&desired.nodes, situation);
    let restart = restart(situation, symptoms, |code| match code {
        Code::PmxcfsHangs => Some("does not answer"),
        Code::PmxcfsOutdated => Some("has stopped following the cluster"),
        Code::PmxcfsLocal => Some("runs in local mode"),
        Code::PmxcfsStopped => Some("is stopped"),
        _other => None,
    });
    let is_damaged = |it: &&Member<'_>| symptoms.of(&it.node.name).contains(&Code::DatabaseDamaged);
    restart.or_else(|| {
        members.iter().filter(is_damaged).find_map(|member| {
            let file = KnownFile::of(desired, observed, *member)?;
            let summary = format!(
                "Back up the damaged database of {}, and fetch the other members' copy{}",
                member.node.host,
                missing_writes(*member, &members, &file)
            );
            has_other_copies(*member, &members, &file, situation).then(|| {
                on_member(situation, *member, &file, summary, RepairAction::ReplaceDatabase {})
            })
        })
    })
}

/// A pmxcfs that is stopped moves its deleted write-ahead log into config.db, so nothing is lost.
pub(crate) fn renew_log(situation: Situation<'_>, symptoms: &Symptoms) -> Option<Plan<Proposed>> {
    restart(situation, symptoms, |code| {
        (code == Code::DatabaseLogDeleted).then_some("has lost its write-ahead log")
    })
}

/// Restarts pve-cluster on the first member that has a problem for which `reason` gives one.
fn restart(
    situation: Situation<'_>,
    symptoms: &Symptoms,
    reason: fn(Code) -> Option<&'static str>,
) -> Option<Plan<Proposed>> {
    let Situation { desired, observed, .. } = situation;
    available(&desired.nodes, situation).into_iter().find_map(|member| {
        let why = symptoms.of(&member.node.name).into_iter().find_map(reason)?;
        let summary = format!("Restart pve-cluster on {}, where it {why}", member.node.host);
        let file = KnownFile::of(desired, observed, member)?;
        Some(on_member(situation, member, &file, summary, RepairAction::RestartPmxcfs {}))
    })
}

fn on_member(
    Situation { desired, .. }: Situation<'_>,
    member: Member<'_>,
    file: &KnownFile,
    summary: String,
    action: RepairAction,
) -> Plan<Proposed> {
    let stage =
        file.stage(desired, summary.clone(), Risk::NodeRestart, [&member.node.host], action);
    file.plan(desired, summary, vec![stage])
}

/// The end of the summary, which says what the other members' copy lacks.
fn missing_writes(damaged: Member<'_>, members: &[Member<'_>], file: &KnownFile) -> String {
    let works = |node: &&Node| {
        members.iter().any(|it| it.node.name == node.name && it.view.pmxcfs_writable)
    };
    let working: Vec<&Node> = file.config.nodes.iter().filter(works).collect();
    let host = &damaged.node.host;
    let Some(database) = &damaged.view.health.database else {
        // Only a majority is sure to include a node that has got the last write.
        let votes = |node: &Node| u64::from(node.votes());
        let all = file.config.nodes.iter().map(votes).sum();
        let is_majority = is_quorate(working.into_iter().map(votes).sum(), all);
        return if is_majority {
            String::new()
        } else {
            format!(", which lacks any change that {host} made alone")
        };
    };
    let mut missing = Vec::new();
    for (item, lacking) in &database.unshared {
        if working.iter().all(|node| lacking.contains(&node.id.get())) {
            missing.push(item);
        }
    }
    if missing.is_empty() {
        return String::new();
    }
    format!(", which may lack the changes to {}; the history of {host} keeps them", listed(missing))
}

/// Whether at least half of the votes have a working copy, and no running node has an unknown one.
fn has_other_copies(
    damaged: Member<'_>,
    members: &[Member<'_>],
    file: &KnownFile,
    situation: Situation<'_>,
) -> bool {
    let mut working = 0;
    let mut all = 0;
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
