//! The changes that the user has seen and accepted. `apply` approves no others.
//!
//! The operator plans each change again when its turn comes, so a later change can differ from its
//! forecast. Changes are therefore compared by content and not by their summary or position.

use std::collections::BTreeMap;

use pvecm_core::change::{Action, ConfText, HostEdit, Stage};
use pvecm_core::ids::ConfigVersion;
use pvecm_core::reason::Remark;

use crate::output::render::plan_output::{PlanOutput, PlanView};

/// The accepted changes.
#[derive(Debug, Clone, Default)]
pub(super) struct Consent {
    open: Vec<Accepted>,
    /// Those that were approved, by the name of their PveChange.
    used: BTreeMap<String, Accepted>,
}

#[derive(Debug, Clone)]
struct Accepted {
    remarks: Vec<Remark>,
    /// Why it needs approval. A different reason is a warning that the user has not seen.
    waits: Option<String>,
    stages: Vec<Stage>,
    /// The user has to see the changes before it work, and is asked again.
    is_provisional: bool,
}

impl Consent {
    /// Accepts every change of a plan.
    pub fn to(answer: &PlanOutput) -> Self {
        let accepted = |(at, change)| Accepted {
            is_provisional: at > 0 && removes_addresses(change),
            ..Accepted::of(change)
        };
        Self { open: answer.changes().enumerate().map(accepted).collect(), used: BTreeMap::new() }
    }

    /// Whether every change of a newer plan was accepted.
    pub fn covers(&self, answer: &PlanOutput) -> bool {
        answer.changes().all(|change| self.position(change).is_some())
    }

    /// Uses up the consent to a change; false if there is none. A retry after a rollback interrupts
    /// the cluster a second time, so it needs a new one.
    pub fn take(&mut self, name: &str, change: &PlanView) -> bool {
        let accepted = self.position(change).map(|at| self.open.remove(at));
        let Some(accepted) = accepted.filter(|it| !it.is_provisional) else { return false };
        self.used.insert(name.to_owned(), accepted);
        true
    }

    /// Gives back the consent to a change that was superseded. Its work is still to be done.
    pub fn give_back(&mut self, name: &str) {
        self.open.extend(self.used.remove(name));
    }

    /// The plan that follows a superseded one lacks the stages that are done.
    fn position(&self, change: &PlanView) -> Option<usize> {
        let change = Accepted::of(change);
        self.open.iter().position(|accepted| {
            accepted.remarks == change.remarks
                && accepted.stages.ends_with(&change.stages)
                && accepted.stages.is_empty() == change.stages.is_empty()
                && (change.waits.is_none() || accepted.waits == change.waits)
        })
    }
}

impl Accepted {
    fn of(change: &PlanView) -> Self {
        Self {
            remarks: change.remarks.clone(),
            waits: change.waits.clone(),
            stages: change.planned.iter().filter(|it| !switches_ha(it)).map(comparable).collect(),
            is_provisional: false,
        }
    }
}

/// Whether a stage disarms or arms HA. The spec allows that, and a plan has it only while a watchdog
/// is open. HA opens and closes one by itself, for example just after the previous change.
fn switches_ha(stage: &Stage) -> bool {
    let mut actions = stage.actions.values().flatten();
    actions.any(|action| matches!(action, Action::DisarmHa {} | Action::ArmHa {}))
}

/// Whether a change removes former management addresses.
pub(super) fn removes_addresses(change: &PlanView) -> bool {
    change
        .planned
        .iter()
        .flat_map(Stage::host_actions)
        .any(|(_, it)| matches!(it.edit, HostEdit::RemoveAddresses { .. }))
}

/// Removes the details that may differ between the previewed change and the real one. A superseded
/// change uses up `config_version`s, which also appear in the stages' checks (probes). The plugin
/// does not read the Secret with the CA of an external QNetd, and another release may use other words.
fn comparable(stage: &Stage) -> Stage {
    let mut stage = Stage {
        config: without_version(&stage.config),
        back: stage.back.as_ref().map(without_version),
        probes: Vec::new(),
        summary: String::new(),
        ..stage.clone()
    };
    for action in stage.actions.values_mut().flatten() {
        if let Action::ImportCertificate { authority, .. } = action {
            authority.clear();
        }
    }
    stage
}

fn without_version(config: &ConfText) -> ConfText {
    let lines = config.text.split_inclusive('\n');
    let others = lines.filter(|line| !line.trim_start().starts_with("config_version"));
    ConfText::new(ConfigVersion(0), others.collect())
}
