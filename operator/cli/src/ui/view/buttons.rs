//! The buttons of a user who may act. Each takes the place of the command that a message advises.

use maud::{Markup, html};
use pvecm_core::health::Code;
use pvecm_core::reason::{Cause, Means, Reason, Step};
use pvecm_crds::PveCluster;
use pvecm_crds::problem::{Problem, Severity};

use super::widgets::{bullets, capitalised, prose, verbatim};
use crate::ui::action::{Action, Kind};
use crate::ui::page::{ClusterId, View};
use crate::ui::source::Powers;

/// The ID of the empty form that a button inside a sentence submits.
pub const FORM: &str = "act";

/// Renders the buttons for a cluster, or nothing if the user may not act. It also knows the
/// names that begin a sentence without a capital.
#[derive(Debug, Clone, Copy)]
pub struct Buttons<'a> {
    pub id: &'a ClusterId,
    pub cluster: &'a PveCluster,
    pub powers: Powers,
}

impl Buttons<'_> {
    pub fn are_shown(self) -> bool {
        self.powers == Powers::Act
    }

    pub fn capitalised(self, message: &str) -> String {
        let specified = self.cluster.spec.nodes.iter().map(|node| node.name.as_str());
        let members = self.cluster.status.iter().flat_map(|status| &status.nodes);
        let names = specified.chain(members.map(|node| node.name.as_str()));
        capitalised(message, names.chain(self.cluster.spec.witness()).chain([&*self.id.name]))
    }

    pub fn sentence(self, message: &str) -> Markup {
        prose(&self.capitalised(message))
    }

    pub fn verbatim_sentence(self, line: &str) -> Markup {
        verbatim(&self.capitalised(line))
    }

    pub fn sentences(self, messages: &[String]) -> Markup {
        bullets(&messages.iter().map(|it| self.capitalised(it)).collect::<Vec<_>>())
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

    /// The next step, with a button for each command that has one.
    pub fn next_step(self, problem: &Problem) -> Markup {
        // The repair of a missing node logs in to nodes, which the page cannot do.
        let needs_terminal =
            [Code::NodeOffline, Code::NodeNotConnected, Code::NodeAway, Code::LeftoverDirectory];
        let repairs = problem.next_steps().iter().any(|step| step.means.is_command("repair"));
        if !self.are_shown() || repairs && needs_terminal.contains(&Code::named(&problem.code)) {
            return self.sentence(&problem.next);
        }
        let steps = problem.next_steps();
        let (kind, effect) = if Code::named(&problem.code) == Code::GuestChangesLost {
            (Kind::Restore, "what comes back")
        } else if has_waiting_repair(problem) {
            (Kind::Repair, "the planned repair")
        } else {
            return html! { @for (at, step) in steps.iter().enumerate() { (self.step(step, at == 0)) } };
        };
        html! {
            (self.sentence(&steps.iter().map(preconditions).collect::<String>()))
            (self.one(kind)) " shows " (effect) ", and asks you first."
        }
    }

    fn step(self, step: &Step, is_first: bool) -> Markup {
        let action = action_for(&step.means);
        let words = match action {
            Some(_) => preconditions(step) + &step.words,
            None => step.to_string(),
        };
        html! {
            @if is_first { (self.sentence(&words)) } @else { (prose(&words)) }
            @if let Some(action) = action { (self.one(action)) }
        }
    }

    /// The buttons that help with a condition of this reason. `can_undo` says that the change of the
    /// last edit was rolled back.
    pub fn for_reason(self, reason: &str, can_undo: bool) -> Markup {
        let known = [
            (Reason::Failed.as_str(), Kind::Retry),
            (Reason::RolledBack.as_str(), Kind::Retry),
            (Cause::ConfigChoiceNeeded.reason(), Kind::Repair),
            (Cause::HostNotConnected.reason(), Kind::Away),
            (Cause::HostNotEnrolled.reason(), Kind::Away),
        ];
        let found = known.into_iter().find(|(known, _)| *known == reason && self.are_shown());
        html! {
            @if let Some((_, kind)) = found {
                p.buttons {
                    @if can_undo && kind == Kind::Retry { (self.one(Kind::Undo)) }
                    (self.one(kind))
                }
            }
        }
    }

    /// The ways to live with a problem.
    pub fn alternatives(self, problem: &Problem) -> Markup {
        let node = problem.node.as_deref().unwrap_or_default();
        let code = Code::named(&problem.code);
        let action = if code == Code::NodeOffline {
            Some(Action::from(Kind::Away))
        } else if problem.severity == Severity::Critical || !code.can_be_accepted() {
            None
        } else if code.is_event() {
            // The time keeps the button from dismissing a later reboot that the user has not seen.
            let dismiss = Action::from(Kind::Dismiss).with("code", &problem.code);
            problem.since.as_ref().map(|since| dismiss.with("at", &since.0.to_string()))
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
    problem.is_fault() && problem.next_steps().iter().any(|step| step.means.is_command("approve"))
}

fn preconditions(step: &Step) -> String {
    step.preconditions.iter().map(ToString::to_string).collect()
}

/// The button for one of our commands. A step may come from a host, so it chooses only the kind of
/// button and its node.
fn action_for(means: &Means) -> Option<Action> {
    let Means::Command(words) = means else { return None };
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    if words.iter().any(|word| word.starts_with("--") && !["--in", "--because"].contains(word)) {
        return None;
    }
    Some(match words[..] {
        ["repair", ..] => Kind::Repair.into(),
        ["retry", ..] => Kind::Retry.into(),
        ["link", "add", ..] => Kind::AddLink.into(),
        ["maintenance", "begin", node, ..] => {
            Action::from(Kind::BeginMaintenance).with("node", node)
        }
        ["maintenance", "end", ..] => Kind::EndMaintenance.into(),
        ["maintenance", "resume", ..] => Kind::ResumeRun.into(),
        ["maintenance", "abort", ..] => Kind::AbortRun.into(),
        ["host", "away", node, ..] => Action::from(Kind::Away).with("node", node),
        ["host", "back", node, ..] => Action::from(Kind::Back).with("node", node),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_command_that_a_button_does_becomes_one() {
        let advised = |words| action_for(&Means::command(words));
        assert_eq!(advised("retry other -n pve"), Some(Kind::Retry.into()));
        let begin = Action::from(Kind::BeginMaintenance).with("node", "n2");
        assert_eq!(advised("maintenance begin n2"), Some(begin));
        for words in ["repair --standalone n1", "host dead n1 --because x", "repair --yes"] {
            assert_eq!(advised(words), None, "{words}");
        }
    }
}
