//! The table of trials, and what is accepted.

use maud::{Markup, html};
use pvecm_crds::PveCluster;

use super::buttons::Buttons;
use super::widgets::{card, plain, prose};
use crate::output::render::verdict as words;
use crate::ui::action::{Action, Kind};

/// One entry of a list of facts.
pub fn trials(buttons: Buttons<'_>) -> Markup {
    let table = words::trials(buttons.cluster);
    let Some(summary) = table.summary() else { return html! {} };
    html! {
        dt { "Trials" }
        dd #trials { "SSH and the web interface: " (summary) (buttons.sentences(&table.failures())) }
    }
}

pub fn accepted(buttons: Buttons<'_>, cluster: &PveCluster) -> Markup {
    let accepted = words::accepted(cluster);
    let content = html! {
        @for (entry, command) in &accepted {
            article.problem {
                h3 { (plain(&entry.to_string())) }
                @if buttons.are_shown() {
                    @let action = Action::from(Kind::Withdraw).with("code", &entry.code);
                    p.buttons { (buttons.one(action.with("node", entry.node.as_deref().unwrap_or_default()))) }
                } @else {
                    p { "To show it again: " (prose(command)) }
                }
            }
        }
    };
    html! { @if !accepted.is_empty() { (card("accepted", "Accepted and hidden", &content)) } }
}
