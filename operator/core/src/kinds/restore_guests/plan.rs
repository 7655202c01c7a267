//! Plans the restore of the lost writes that one host reports, or of a configuration that it offers.

use std::collections::BTreeSet;

use crate::change::{Plan, Proposed, RepairAction, Risk};
use crate::kinds::common::plan::baseline::Member;
use crate::kinds::common::plan::repair_stage::{KnownFile, available};
use crate::pve::history::loss::{Conflict, LostWrite, Removal};
use crate::situation::Situation;
use crate::situation::problem::listed;
use crate::situation::symptoms::Symptoms;

/// One host is enough. The others see the restored files, and its agent tells them what was decided.
pub(crate) fn plan(situation: Situation<'_>, symptoms: &Symptoms) -> Option<Plan<Proposed>> {
    let members = available(&situation.desired.nodes, situation);
    let requested = members.iter().find_map(|member| plan_requested(*member, situation, symptoms));
    requested.or_else(|| members.iter().find_map(|member| plan_on(*member, situation, symptoms)))
}

/// One at a time, because each restore ends the other offers for its guest.
fn plan_requested(
    member: Member<'_>,
    situation: Situation<'_>,
    symptoms: &Symptoms,
) -> Option<Plan<Proposed>> {
    let Situation { desired, observed, .. } = situation;
    let host = &member.node.host;
    let health = member.view.has_the_clusters_files().then_some(&member.view.health)?;
    let (id, guest) =
        health.restorable_guests.iter().find(|(id, _)| symptoms.restore_guests.contains(*id))?;
    let file = KnownFile::of(desired, observed, member)?;
    let summary = format!("Restore the configuration of guest {guest} from the history of {host}");
    let action = RepairAction::RestoreFiles {
        restore: [id.clone()].into(),
        overwrite: BTreeSet::new(),
        dismiss: BTreeSet::new(),
    };
    let stage = file.stage(desired, summary.clone(), Risk::Live, [host], action);
    Some(file.plan(desired, summary, vec![stage]))
}

fn plan_on(
    member: Member<'_>,
    situation: Situation<'_>,
    symptoms: &Symptoms,
) -> Option<Plan<Proposed>> {
    let Situation { desired, observed, .. } = situation;
    let host = &member.node.host;
    let health = member.view.has_the_clusters_files().then_some(&member.view.health)?;
    let mut restore = Vec::new();
    let mut overwrite = Vec::new();
    let mut dismiss = Vec::new();
    for write in &health.lost_writes {
        match write.conflict {
            _ if symptoms.keep_current.contains(&write.id) => dismiss.push(write),
            _ if write.item.guest().is_none() => {}
            None if situation.has_later_loss(write) => {}
            None => restore.push(write),
            Some(Conflict::BothChanged) if symptoms.keep_lost.contains(&write.id) => {
                overwrite.push(write);
            }
            Some(Conflict::BothChanged | Conflict::IdInUse) => {}
        }
    }
    let (removed, replaced): (Vec<&LostWrite>, Vec<&LostWrite>) =
        overwrite.iter().partition(|write| health.lost_removals.contains_key(&write.id));
    let is_deletion =
        |write: &&LostWrite| health.lost_removals.get(&write.id) == Some(&Removal::Deleted);
    let (deletions, versions): (Vec<&LostWrite>, Vec<&LostWrite>) =
        dismiss.iter().copied().partition(is_deletion);
    let parts = [
        ("restore", &restore),
        ("replace the current version with the lost one for", &replaced),
        ("give up the lost version of", &versions),
        ("give up the lost deletion of", &deletions),
    ];
    let mut steps = Vec::new();
    for (verb, writes) in parts.into_iter().filter(|(_, writes)| !writes.is_empty()) {
        steps.push(format!("{verb} {}", listed(writes.iter().map(|write| &write.item))));
    }
    if !removed.is_empty() {
        let step = |write: &&LostWrite| match health.lost_removals.get(&write.id) {
            Some(Removal::Moved { to }) => format!("move {} to {to}", write.item),
            Some(Removal::Deleted) | None => format!("delete {}", write.item),
        };
        steps.push(format!("unless the guest runs, {}", listed(removed.iter().map(step))));
    }
    let file = KnownFile::of(desired, observed, member).filter(|_| !steps.is_empty())?;
    let summary = format!("From the history of {host}, {}", steps.join("; "));
    let action = RepairAction::RestoreFiles {
        restore: ids(&restore),
        overwrite: ids(&overwrite),
        dismiss: ids(&dismiss),
    };
    let stage = file.stage(desired, summary.clone(), Risk::Live, [host], action);
    Some(file.plan(desired, summary, vec![stage]))
}

fn ids(writes: &[&LostWrite]) -> BTreeSet<String> {
    writes.iter().map(|write| write.id.clone()).collect()
}
