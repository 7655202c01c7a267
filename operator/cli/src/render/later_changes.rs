//! The changes that follow the next one, as `plan` shows them.

use pvecm_core::approval::Interruption;
use pvecm_core::change::{Risk, Stage};
use pvecm_core::desired::DesiredCluster;
use pvecm_core::observed::ObservedCluster;
use pvecm_core::plan::{Forecast, forecast};
use serde::Serialize;

use super::plan_output::{PlanSource, PlanView};

/// Everything that remains to be done after the next change.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RemainingWork {
    /// The highest risk of all changes, including the next one.
    pub highest_risk: Risk,
    /// The first change with that risk; the next change is number 1.
    pub riskiest_change: usize,
    /// The hosts that this change interrupts.
    pub interruption: Interruption,
    /// The changes after the next one, in order.
    pub later_changes: Vec<LaterChange>,
    /// Why no further change can be planned yet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub blocked_by: Option<String>,
}

/// A predicted change, for which the operator has not created a `PveChange` yet.
#[derive(Debug, Serialize)]
pub struct LaterChange {
    /// Its description in one line.
    pub summary: String,
    /// Its risk and stages.
    #[serde(flatten)]
    pub plan: PlanView,
}

impl RemainingWork {
    /// The changes after these stages; `None` if the cluster matches the spec after them.
    pub fn after(
        stages: &[Stage],
        desired: &DesiredCluster,
        observed: &ObservedCluster,
    ) -> Option<Self> {
        let Forecast { changes, blocked } = forecast(desired, observed, stages);
        if changes.is_empty() && blocked.is_none() {
            return None;
        }
        let later = changes.iter().map(|change| change.stages.as_slice());
        let all: Vec<&[Stage]> = [stages].into_iter().chain(later).collect();
        let highest_risk = all.iter().map(|stages| Stage::worst(stages)).max()?;
        let riskiest = all.iter().position(|stages| Stage::worst(stages) == highest_risk)?;
        let later_changes = changes.iter().zip(&all).map(|(change, before)| {
            let found = PlanSource {
                summary: &change.summary,
                change: None,
                approved: false,
                held: None,
                parent: change.parent,
                parent_text: before.last().map(|stage| stage.config.text.as_str()),
                stages: &change.stages,
            };
            let plan = PlanView::of(&found, &desired.rollout, observed);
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
