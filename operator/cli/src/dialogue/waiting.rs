//! Keeps a command from approving work that waited before its edit, such as the revert of a manual edit.

use std::collections::BTreeSet;

use kube::ResourceExt as _;
use pvecm_core::change::Risk;
use pvecm_core::pve::history::entries::changed_settings;
use pvecm_crds::PveClusterSpec;

use super::earlier::has_acted;
use super::preview::Preview;
use crate::exit::refuse;
use crate::output::render::plan_output::PlanOutput;
use crate::source::live::{self, ClusterSnapshot};
use crate::source::plan;

/// How the plan for an edit relates to a change that waits for approval without that edit.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Overlap {
    /// The edit adds no work to the change with this summary.
    Beside(String),
    /// The plan has work of that change and of the edit.
    Mixed(String),
}

impl Overlap {
    pub fn of(preview: &Preview) -> Option<Self> {
        let status = preview.live.as_ref()?.reported()?;
        // An edit that is half done may need a correction, which shares work with its rest.
        let is_half_done = has_acted(&preview.edited, status.met.as_ref()?.generation + 1..);
        if preview.keeps_spec() || is_half_done && status.drift.is_empty() {
            return None;
        }
        preview.answer.plan.as_ref()?.waits.as_ref()?;
        Self::between(&preview.without_edit()?, &preview.answer, &present(&preview.edited)?)
    }

    pub fn between(without_edit: &PlanOutput, edited: &PlanOutput, present: &str) -> Option<Self> {
        let waiting = without_edit.plan.as_ref();
        let waiting = waiting.filter(|it| it.waits.is_some() && it.risk <= Risk::Outage)?;
        let summary = waiting.summary.clone();
        let [earlier, now] = [without_edit, edited].map(|answer| effects(answer, present));
        if now.is_disjoint(&earlier) {
            None
        } else if now.is_subset(&earlier) {
            Some(Self::Beside(summary))
        } else {
            Some(Self::Mixed(summary))
        }
    }
}

fn present(snapshot: &ClusterSnapshot) -> Option<String> {
    Some(snapshot.observed().file_in_force()?.text.as_deref()?.to_owned())
}

/// The settings that a plan changes in the end, and the summaries of its changes that change none.
fn effects(answer: &PlanOutput, present: &str) -> BTreeSet<String> {
    let differences = |old: &str, new: &str| changed_settings(old.as_bytes(), new.as_bytes());
    let mut effects = BTreeSet::new();
    let mut last = present;
    for change in answer.changes() {
        let next = change.planned.last().map_or(last, |stage| &stage.config.text);
        if differences(last, next).is_empty() {
            effects.insert(change.summary.clone());
        }
        last = next;
    }
    effects.extend(differences(present, last));
    effects
}

pub(super) fn refuse_mixed(snapshot: &ClusterSnapshot, summary: &str) -> anyhow::Result<()> {
    let name = snapshot.cluster.name_any();
    let namespace = snapshot.cluster.namespace().unwrap_or_default();
    refuse!(
        "not applied: this would also approve a change that waits already ({summary}); decide on \
         that first, as `kubectl pvecm status {name} -n {namespace}` describes"
    )
}

/// Refuses the revert of a manual edit, if an edit of the spec waits for approval too.
pub fn refuse_more_than_drift(snapshot: &ClusterSnapshot) -> anyhow::Result<()> {
    let others = beyond_drift(snapshot)?;
    if others.is_empty() { Ok(()) } else { refuse_mixed(snapshot, &others.join(", ")) }
}

/// What the edits of the spec ask for since the cluster last matched it.
pub fn beyond_drift(snapshot: &ClusterSnapshot) -> anyhow::Result<Vec<String>> {
    let Some((met, present)) = snapshot.cluster.met_spec().zip(present(snapshot)) else {
        return Ok(Vec::new());
    };
    let plan_for = |spec: PveClusterSpec| {
        let mut assumed = snapshot.clone();
        assumed.cluster.spec = spec;
        assumed.changes.retain(|it| it.outcome().is_some() || live::released(it) > 0);
        plan::of_cluster(&assumed)
    };
    let revert = effects(&plan_for(met)?, &present);
    let all = effects(&plan_for(snapshot.cluster.spec.clone())?, &present);
    Ok(all.difference(&revert).cloned().collect())
}
