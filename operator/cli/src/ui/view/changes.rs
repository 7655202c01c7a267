//! The list of a cluster's changes, newest first.

use kube::ResourceExt as _;
use maud::{Markup, html};
use pvecm_crds::PveChange;
use pvecm_crds::change::{Outcome, Risk};

use super::widgets::{ago, card, notice, prose, table};
use crate::render::affected;
use crate::source::live::released;
use crate::ui::page::ClusterId;
use crate::ui::state::{State, Tone};

/// `changes` has the oldest first.
pub fn view(id: &ClusterId, changes: &[PveChange]) -> Markup {
    if changes.is_empty() {
        let hint = "The operator plans a change when the spec differs from the cluster.";
        return notice(Tone::Plain, "No changes", hint);
    }
    let rows = html! {
        @for change in changes.iter().rev() {
            tr id={ "change/" (change.name_any()) } {
                th scope="row" { a href=(id.change_page(change).href()) { (change.name_any()) } }
                td { (state(change).inline()) }
                td.summary { (prose(&affected::description(change))) }
                td { (risk(change.spec.plan.risk).label) }
                td { (released(change)) "/" (change.spec.plan.stages.len()) }
                td { (ago(change.metadata.creation_timestamp.as_ref())) }
            }
        }
    };
    let header = ["Change", "State", "Summary", "Risk", "Stages", "Planned"];
    card("changes", "Changes", &table(&header, &rows))
}

/// How far a change has got, in words.
pub fn position(change: &PveChange) -> String {
    match released(change) {
        0 => "not started".to_owned(),
        stage => format!("stage {stage} of {}", change.spec.plan.stages.len()),
    }
}

/// The state of a change as a whole.
pub fn state(change: &PveChange) -> State {
    match change.outcome() {
        None if released(change) == 0 => State::new(Tone::Busy, "Waiting"),
        None => State::new(Tone::Busy, "In progress"),
        Some(Outcome::Succeeded) => State::new(Tone::Good, "Succeeded"),
        Some(Outcome::Superseded) => State::new(Tone::Plain, "Superseded"),
        Some(Outcome::RolledBack) => State::new(Tone::Warning, "Rolled back"),
        Some(Outcome::Failed) => State::new(Tone::Bad, "Failed"),
    }
}

/// A risk, under the name that `rollout.maxRisk` uses.
pub const fn risk(risk: Risk) -> State {
    match risk {
        Risk::Live => State::new(Tone::Good, "Live"),
        Risk::NodeRestart => State::new(Tone::Warning, "NodeRestart (no reboot)"),
        Risk::Outage => State::new(Tone::Bad, "Outage"),
        Risk::Recovery => State::new(Tone::Bad, "Recovery"),
        Risk::Dissolution => State::new(Tone::Bad, "Dissolution"),
    }
}
