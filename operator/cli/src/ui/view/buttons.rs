//! The buttons of a user who may act. Each takes the place of the command that a message advises.

use maud::{Markup, html};
use pvecm_core::health::Code;
use pvecm_crds::problem::{Problem, Severity};

use super::widgets::{prose, prose_with};
use crate::ui::action::{Action, Kind};
use crate::ui::page::{ClusterId, View};
use crate::ui::source::Powers;

/// The ID of the empty form that a button inside a sentence submits.
pub const FORM: &str = "act";

/// Renders the buttons for a cluster, or nothing if the user may not act.
#[derive(Debug, Clone, Copy)]
pub struct Buttons<'a> {
    pub id: &'a ClusterId,
    pub powers: Powers,
}

impl Buttons<'_> {
    pub fn are_shown(self) -> bool {
        self.powers == Powers::Act
    }

    pub fn one(self, action: impl Into<Action>) -> Markup {
        let action = action.into();
        self.labelled(action.kind.label(), action)
    }

    pub fn labelled(self, label: &str, action: Action) -> Markup {
        let starts = action.kind.asks_by_itself();
        let address = self.id.page(View::Action(action)).href();
        html! {
            @if self.are_shown() && starts {
                button.button.act form=(FORM) formaction=(address) { (label) }
            } @else if self.are_shown() {
                a.button.act href=(address) { (label) }
            }
        }
    }

    /// A message, with a button for each command that has one.
    pub fn advice(self, text: &str) -> Markup {
        prose_with(text, |command| {
            Action::advised_by(command).filter(|_| self.are_shown()).map(|action| self.one(action))
        })
    }

    pub fn next_step(self, problem: &Problem) -> Markup {
        if !self.are_shown() {
            prose(&problem.next)
        } else if Code::named(&problem.code) == Code::GuestChangesLost {
            html! { (self.one(Kind::Restore)) " shows what comes back, and asks you first." }
        } else if has_waiting_repair(problem) {
            html! { (self.one(Kind::Repair)) " shows the planned repair, and asks you first." }
        } else {
            self.advice(&problem.next)
        }
    }

    /// The ways to live with a problem.
    pub fn alternatives(self, problem: &Problem) -> Markup {
        let node = problem.node.as_deref().unwrap_or_default();
        let action = if Code::named(&problem.code) == Code::NodeOffline {
            Some(Action::from(Kind::Away))
        } else if problem.severity == Severity::Critical {
            None
        } else {
            Some(Action::from(Kind::Accept).with("code", &problem.code))
        };
        html! {
            @if let Some(action) = action.filter(|_| self.are_shown()) {
                p.buttons { (self.one(action.with("node", node))) }
            }
        }
    }
}

/// Whether the problem's next step is the approval of the open change.
pub fn has_waiting_repair(problem: &Problem) -> bool {
    problem.is_fault() && problem.next.contains("`kubectl pvecm approve")
}
