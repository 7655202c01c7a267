//! The last changes of the guests, each with the button that takes it back.

use maud::{Markup, html};
use pvecm_crds::host::{GuestChange, GuestChangeKind};

use super::buttons::Buttons;
use super::widgets::{ago, card, notice, plain, prose, table};
use crate::output::render::problems::{clock, now};
use crate::source::live::ClusterSnapshot;
use crate::ui::action::{Action, Kind};
use crate::ui::guest_history::{GuestHistory, label};
use crate::ui::page::View;
use crate::ui::state::Tone;

const ON_STATUS_PAGE: usize = 4;

pub fn view(buttons: Buttons<'_>, snapshot: &ClusterSnapshot, search: &str) -> Markup {
    let Some(GuestHistory { node, changes, is_writable }) = GuestHistory::best(snapshot) else {
        let hint = "`pvecmctl files status` on a node shows whether its file history is recording.";
        return notice(Tone::Plain, "No node reports a change of a guest", hint);
    };
    let now = now();
    let wanted = search.to_lowercase();
    let found: Vec<_> =
        changes.iter().filter(|change| label(change).to_lowercase().contains(&wanted)).collect();
    let rows = html! {
        @for change in &found {
            @let offer = change.restore.as_ref().filter(|_| is_writable);
            // With its own ID, a button with the focus never becomes that of another row.
            tr id=[offer.map(|offer| format!("offer/{}", offer.id))] {
                th scope="row" { (plain(&label(change))) }
                td { (plain(&change.node)) }
                td { time datetime=(change.time.0) { (clock(&change.time, &now)) } }
                td.summary {
                    div.spread {
                        div { (description(buttons, change)) }
                        @if let Some(offer) = offer {
                            (buttons.one(Action::from(Kind::RestoreGuest).with("offer", &offer.id)))
                        }
                    }
                }
            }
        }
    };
    let source = format!(
        "From the file history of {node}. For the values, run `pvecmctl files diff ID` there. \
         `pvecmctl files log` also has older changes and other files."
    );
    let content = html! {
        @if !is_writable {
            (notice(Tone::Warning, "Nothing can be restored now", "/etc/pve is not writable."))
        }
        (search_form(buttons, search))
        @if found.is_empty() {
            p { "None of the last " (changes.len()) " changes is of such a guest." }
        } @else {
            (table(&["Guest", "Node", "Time", "Change"], &rows))
        }
        p.hint { (prose(&source)) }
    };
    card("guests", "Changes of guests", &content)
}

fn search_form(buttons: Buttons<'_>, search: &str) -> Markup {
    html! {
        form.fields #search action=(View::GUESTS.name()) role="search" {
            input type="hidden" name="cluster" value=(buttons.id);
            input name="search" value=(search) aria-label="Name or ID of a guest" placeholder="Name or ID";
            button.button { "Search" }
        }
    }
}

fn description(buttons: Buttons<'_>, change: &GuestChange) -> Markup {
    html! {
        (kind(change))
        @for setting in &change.settings { " " code { (plain(setting)) } }
        @if change.follows_gap { p.hint { "The history has a gap before this change." } }
        @if let Some(obstacle) = &change.obstacle { p.hint { (buttons.sentence(obstacle)) } }
    }
}

fn kind(change: &GuestChange) -> Markup {
    html! { span.deleted[change.kind == GuestChangeKind::Deleted] { (format!("{:?}", change.kind)) } }
}

/// The newest changes, for the status page.
pub fn latest(buttons: Buttons<'_>, snapshot: &ClusterSnapshot) -> Markup {
    let Some(history) = GuestHistory::best(snapshot) else { return html! {} };
    let content = html! {
        ul {
            @for change in history.changes.iter().take(ON_STATUS_PAGE) {
                li.spread {
                    span { (kind(change)) " " strong { (plain(&label(change))) } }
                    span.hint { (ago(Some(&change.time))) }
                }
            }
        }
        a href=(buttons.id.page(View::GUESTS).href()) { "Show the history" }
    };
    card("latest", "Guests", &content)
}
