//! The changes that follow the next one, as `plan` shows them.

use pvecm_core::change::Stage;
use pvecm_core::plan::{Forecast, later_changes, later_remarks};
use pvecm_core::rollout::approval::{Interruption, need_of_plan};
use pvecm_core::situation::Situation;

use super::plan_output::{LaterChange, PlanSource, PlanView, RemainingWork};

impl RemainingWork {
    /// The changes after these stages; `None` if the cluster matches the spec after them.
    pub fn after(stages: &[Stage], situation: Situation<'_>) -> Option<Self> {
        let observed = situation.observed;
        let Forecast { changes, blocked } = later_changes(situation, stages);
        if changes.is_empty() && blocked.is_none() {
            return None;
        }
        let later = changes.iter().map(|change| change.stages.as_slice());
        let all: Vec<&[Stage]> = [stages].into_iter().chain(later).collect();
        let highest_risk = all.iter().map(|stages| Stage::worst(stages)).max()?;
        let riskiest = all.iter().position(|stages| Stage::worst(stages) == highest_risk)?;
        let remarks = later_remarks(situation, stages, &changes);
        let later_changes = changes.iter().enumerate().map(|(at, change)| {
            let found = PlanSource {
                summary: &change.summary,
                change: None,
                waits: need_of_plan(&change.stages, situation),
                parent: change.parent,
                parent_text: all[at].last().map(|stage| stage.config.text.as_str()),
                stages: &change.stages,
                remarks: &remarks[at],
            };
            let plan = PlanView::of(&found, observed);
            LaterChange { summary: change.summary.clone(), plan }
        });
        Some(Self {
            highest_risk,
            riskiest_change: riskiest + 1,
            interruption: Interruption::of(all[riskiest]),
            later_changes: later_changes.collect(),
            blocked_by: blocked.map(|report| report.sentence),
        })
    }
}
