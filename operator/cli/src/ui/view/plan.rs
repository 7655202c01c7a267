//! A plan for the user to confirm. Once its changes exist, each stage shows its progress.

use std::slice::from_ref;

use jiff::Timestamp;
use kube::ResourceExt as _;
use maud::{Markup, html};
use pvecm_core::change::{PlanIdentity, Risk};
use pvecm_core::rollout::approval::Need;
use pvecm_crds::PveChange;
use pvecm_crds::change::Outcome;

use super::buttons::Buttons;
use super::change::{diff, stage_state};
use super::widgets::{icon, notice};
use crate::dialogue::user::{Detail, ShownPlan};
use crate::output::label::WARNING;
use crate::output::render::plan_output::{PlanOutput, PlanView};
use crate::output::render::{affected, short_plan};
use crate::ui::state::{State, Tone};

/// The changes that may carry out a plan: those that it names, and those from after this time.
#[derive(Debug, Clone, Copy)]
pub struct Attempts<'a> {
    pub changes: &'a [PveChange],
    pub since: Timestamp,
}

impl<'a> Attempts<'a> {
    fn at(self, planned: &PlanView) -> Option<&'a PveChange> {
        let identity = Some(PlanIdentity::of(&planned.planned));
        let is_new = |change: &PveChange| {
            change.creation_timestamp().is_some_and(|it| it.0.as_second() >= self.since.as_second())
        };
        let mut changes =
            self.changes.iter().filter(|it| it.outcome() != Some(Outcome::Superseded));
        changes.find(|change| match &planned.change {
            Some(name) => change.name_any() == *name,
            None => is_new(change) && change.plan_identity() == identity,
        })
    }
}

pub fn view(buttons: Buttons<'_>, shown: &ShownPlan, attempts: Attempts<'_>) -> Markup {
    if let Detail::Blocked { cause, text } = &shown.detail {
        return html! {
            (notice(Tone::Bad, "Blocked", &buttons.capitalised(cause)))
            details { summary { "Commands that help" } pre.lines tabindex="0" { span { (text) } } }
        };
    }
    let plan = &shown.plan;
    html! {
        @if plan.stopped { (notice(Tone::Bad, "Blocked", &buttons.capitalised(&plan.sentence))) }
        section {
            h3 { "What changes" }
            div {
                @for planned in plan.changes() { (change(buttons, planned, attempts.at(planned))) }
                @if plan.plan.is_none() { p { "Only the stored settings. No node changes now." } }
            }
        }
        @if plan.plan.is_some() {
            section { h3 { "What is interrupted" } div { (interruptions(buttons, plan)) } }
            section { h3 { "Duration" } p { (buttons.sentence(&short_plan::duration(plan))) } }
        }
    }
}

fn change(buttons: Buttons<'_>, planned: &PlanView, attempt: Option<&PveChange>) -> Markup {
    let state = |number| {
        html! {
            @if let Some(change) = attempt { (stage_state(change, number, false).badge()) }
        }
    };
    // The only stage of a harmless change says the same in other words.
    let is_one_step = matches!(&planned.stages[..], [only] if only.risk == Risk::Live || only.summary == planned.summary);
    html! {
        div.spread { p.lead { (buttons.sentence(&planned.summary)) } @if is_one_step { (state(1)) } }
        @for line in &planned.addresses { p { (buttons.sentence(line)) } }
        @for ((number, stage), view) in (1..).zip(&planned.planned).zip(&planned.stages) {
            @if !is_one_step {
                div.spread.step {
                    span { (buttons.sentence(&affected::summary(&stage.summary, from_ref(stage)))) }
                    (state(number))
                }
            }
            (diff(&view.diff, false))
        }
    }
}

fn interruptions(buttons: Buttons<'_>, plan: &PlanOutput) -> Markup {
    let interrupting = || plan.changes().filter(|change| change.risk > Risk::Live);
    let hosts = interrupting().flat_map(|change| change.interruption.hosts.clone()).collect();
    let mut lines: Vec<_> = interrupting().map(|change| change.interruption.to_string()).collect();
    lines.dedup();
    html! {
        @if lines.is_empty() { (State::new(Tone::Good, "Nothing").inline()) }
        @for line in &lines { (warning(buttons, line)) }
        @if let Some(guests) = affected::guests(&plan.running_guests, &hosts) { p { "Guests " (guests) } }
    }
}

pub fn warning(buttons: Buttons<'_>, message: &str) -> Markup {
    html! { p.caution { (icon(Tone::Warning)) span { (buttons.sentence(message)) } } }
}

/// The losses and warnings, and each reason for an approval that is more than a rule.
pub fn warnings(ShownPlan { plan, detail }: &ShownPlan) -> Vec<String> {
    let known = match detail {
        Detail::Summary { known } => known.as_slice(),
        Detail::Stages { .. } => &[],
        Detail::Blocked { .. } => return Vec::new(),
    };
    let mut lines = Vec::new();
    let mut last_label = "";
    for (label, text) in short_plan::warnings(plan, known) {
        last_label = if label.is_empty() { last_label } else { label };
        lines.push(if last_label == WARNING { text } else { format!("{last_label}: {text}") });
    }
    let reasons = plan.changes().filter(|it| !it.waits_by_policy).filter_map(|it| it.waits.clone());
    lines.extend(reasons.filter(|why| *why != Need::Always.to_string()));
    lines
}
