//! The list of a cluster's changes, newest first.

use kube::ResourceExt as _;
use maud::{Markup, html};
use pvecm_crds::PveChange;
use pvecm_crds::change::{Outcome, Risk};
use pvecm_crds::condition::kind;

use super::buttons::Buttons;
use super::widgets::{ago, card, notice, plain, prose, table};
use crate::commands::spec::manual_edit;
use crate::dialogue::earlier::Earlier;
use crate::output::render::affected;
use crate::output::render::problems::{clock, now};
use crate::source::live::{ClusterSnapshot, condition, released};
use crate::ui::action::Kind;
use crate::ui::page::ClusterId;
use crate::ui::state::{State, Tone};

pub fn view(buttons: Buttons<'_>, snapshot: &ClusterSnapshot) -> Markup {
    html! { div.wide { (last_edit(buttons, snapshot)) (by_hand(buttons, snapshot)) (list(buttons.id, &snapshot.changes)) } }
}

/// Undo for an edit that is recorded or unfinished, and Retry after a failure.
fn last_edit(buttons: Buttons<'_>, snapshot: &ClusterSnapshot) -> Markup {
    let earlier = Earlier::of(&snapshot.cluster);
    let mut outcomes = snapshot.changes.iter().filter_map(PveChange::outcome);
    let last = outcomes.rfind(|outcome| *outcome != Outcome::Superseded);
    let has_failed = last.is_some_and(|outcome| outcome != Outcome::Succeeded)
        && condition(&snapshot.cluster, kind::READY, "True").is_none();
    let content = html! {
        div.spread {
            @if let Some(edit) = earlier.last() { p { (prose(&format!("`{}`", edit.command))) } }
            p.buttons { (buttons.one(Kind::Undo)) @if has_failed { (buttons.one(Kind::Retry)) } }
        }
    };
    let is_offered = buttons.are_shown() && (has_failed || earlier.last().is_some());
    html! { @if is_offered { (card("last-edit", "Last edit", &content)) } }
}

/// The manual edits of corosync.conf. The last one can be taken back.
fn by_hand(buttons: Buttons<'_>, snapshot: &ClusterSnapshot) -> Markup {
    let edits = snapshot.edit_report().manual_edits();
    let obstacle = manual_edit::obstacle(snapshot);
    let has_drift = snapshot.cluster.reported().is_some_and(|status| !status.drift.is_empty());
    let can_revert = !has_drift
        && obstacle.is_none()
        && snapshot.edit_report().config_before_manual_edit().is_some();
    let now = now();
    let rows = html! {
        @for (at, edit) in edits.iter().enumerate() {
            tr {
                th scope="row" { time datetime=(edit.time.0) { (clock(&edit.time, &now)) } }
                td { (plain(edit.node.as_deref().unwrap_or_default())) }
                td.summary {
                    div.spread {
                        div { @for key in &edit.keys { div { (plain(key)) } } }
                        @if at == 0 && can_revert { (buttons.one(Kind::RevertEdit)) }
                    }
                }
            }
        }
    };
    let content = html! {
        (table(&["Time", "Node", "Difference"], &rows))
        @if has_drift && buttons.are_shown() {
            p.buttons { (buttons.labelled("Revert all that differs from the spec", Kind::RevertEdit.into())) }
        }
        @if let Some(why) = obstacle {
            p.hint { (prose(&format!("No button takes the last one back: {why}."))) }
        }
    };
    html! { @if !edits.is_empty() { (card("manual-edits", "Manual edits of corosync.conf", &content)) } }
}

/// `changes` has the oldest first.
fn list(id: &ClusterId, changes: &[PveChange]) -> Markup {
    if changes.is_empty() {
        let hint =
            "A change appears here when you edit the cluster's settings, or a repair is planned.";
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
        Some(Outcome::Superseded) => State::new(Tone::Plain, "Replaced"),
        Some(Outcome::RolledBack) => State::new(Tone::Warning, "Rolled back"),
        Some(Outcome::Failed) => State::new(Tone::Bad, "Failed"),
    }
}

/// A risk. An administrator would take the API's `NodeRestart` for a reboot.
pub const fn risk(risk: Risk) -> State {
    match risk {
        Risk::Live => State::new(Tone::Good, "No interruption"),
        Risk::NodeRestart => State::new(Tone::Warning, "Daemon restart"),
        Risk::Outage => State::new(Tone::Bad, "Outage"),
        Risk::Recovery => State::new(Tone::Bad, "Recovery"),
        Risk::Dissolution => State::new(Tone::Bad, "Dissolution"),
    }
}
