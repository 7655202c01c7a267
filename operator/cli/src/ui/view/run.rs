//! The page of a running command: its plan, its question and its progress.

use maud::{Markup, html};

use super::buttons::Buttons;
use super::matrix;
use super::plan::{self, Attempts};
use super::widgets::{icon, notice, plain, prose};
use crate::dialogue::user::{Question, Replies, ShownPlan, YES};
use crate::output::{Text, label};
use crate::source::live::ClusterSnapshot;
use crate::ui::action::Kind;
use crate::ui::page::View;
use crate::ui::run::{Entry, Phase, Transcript};
use crate::ui::state::{State, Tone};

/// The facts with these labels only name a command or a flag for what the page offers itself.
const FOR_TERMINALS: [&str; 3] = [label::APPROVE, label::HELP, label::STAGES];

/// The parts of a dialogue that matter now. The log has the others.
#[derive(Default)]
struct Screen<'a> {
    /// What the command has said right before its last plan.
    introduction: Text,
    plan: Option<&'a ShownPlan>,
    /// That plan has had its answer.
    is_answered: bool,
    progress: Option<&'a str>,
    /// What the command has said since.
    messages: Text,
}

impl<'a> Screen<'a> {
    fn of(entries: &'a [Entry]) -> Self {
        let mut screen = Self::default();
        for entry in entries {
            match entry {
                Entry::Text(text) => screen.messages.append(text.clone()),
                Entry::Plan(plan) => {
                    let introduction = screen.messages;
                    screen = Self { introduction, plan: Some(plan), ..Self::default() };
                }
                Entry::Progress(progress) => {
                    (screen.progress, screen.messages) =
                        (Some(progress.line.as_str()), Text::default());
                }
                Entry::Answer(_) => (screen.is_answered, screen.messages) = (true, Text::default()),
            }
        }
        screen
    }

    fn warnings(&self) -> Vec<String> {
        let lines = self.introduction.lines().into_iter().chain(self.messages.lines());
        let said = lines.filter(|(label, _)| *label == Some(label::WARNING)).map(|(_, line)| line);
        said.chain(self.plan.into_iter().flat_map(plan::warnings)).collect()
    }
}

pub fn view(buttons: Buttons<'_>, snapshot: &ClusterSnapshot, run: Option<&Transcript>) -> Markup {
    let Some(run) = run else {
        let why = "You have started another one, or the server has restarted. Its changes are under Changes.";
        return notice(Tone::Unknown, "This action is no longer followed", why);
    };
    let screen = Screen::of(&run.entries);
    let changes = if screen.is_answered { snapshot.changes.as_slice() } else { &[] };
    let warnings = screen.warnings();
    let state = state(&run.phase);
    let has_log = run.entries.iter().any(|entry| matches!(entry, Entry::Progress(_)));
    html! {
        section.card #run {
            h2.spread { (run.action.kind.label()) " " span #phase role="status" { (state.badge()) } }
            div.sheet #plan {
                (text(buttons, &screen.introduction))
                @if let Some(shown) = screen.plan {
                    (plan::view(buttons, shown, Attempts { changes, since: run.started }))
                }
                @if !warnings.is_empty() {
                    section { h3 { "Warnings" } div { @for it in &warnings { (plan::warning(buttons, it)) } } }
                }
            }
            div.sheet.notice[!run.is_open()].(state.tone.class()) #messages role="log" {
                (text(buttons, &screen.messages))
            }
            @if run.action.kind == Kind::Measure && !run.is_open() { (matrix::all(snapshot)) }
            @if has_log {
                details #log {
                    summary { "Log" }
                    pre.lines tabindex="0" { @for entry in &run.entries { span { (entry.text()) } } }
                }
            }
            (controls(buttons, run, &screen))
        }
    }
}

fn controls(buttons: Buttons<'_>, run: &Transcript, screen: &Screen<'_>) -> Markup {
    let address = |view| buttons.id.page(view).href();
    let own = address(View::Run { id: run.id });
    let kind = run.action.kind;
    let has_plan = screen.plan.is_some_and(|it| !it.plan.stopped) || kind == Kind::RestoreGuest;
    let is_about_plan = !screen.is_answered && has_plan;
    html! {
        @match &run.phase {
            // With its own ID, a new question does not inherit the focus of the last one.
            Phase::Asking(asked) => {
                form.question id={ "question-" (run.entries.len()) } method="post" action=(own) {
                    input type="hidden" name="after" value=(run.entries.len());
                    (question(buttons, asked, is_about_plan.then_some(kind)))
                }
            },
            Phase::Working => {
                progress aria-label="Progress" {}
                @if let Some(line) = screen.progress { p.hint { (buttons.sentence(line)) } }
                form #stop .buttons method="post" action=(own) {
                    button.button { "Stop following" }
                    span.hint { "A change that has started goes on. You can also leave this page." }
                }
            },
            Phase::Succeeded | Phase::Unfinished => {
                p.buttons {
                    @if run.phase == Phase::Unfinished && kind == Kind::AddLink && !is_about_plan {
                        (buttons.labelled("Choose another network", run.action.clone()))
                    }
                    a #back .button href=(address(View::STATUS)) { "Back to the cluster" }
                }
            },
        }
    }
}

/// If the question is about the plan of an action, the button names that action in its place.
fn question(buttons: Buttons<'_>, question: &Question, action: Option<Kind>) -> Markup {
    let action = action.filter(|_| question.replies == Replies::YesOrNo);
    let label = |reply: &str| match action {
        Some(kind) if reply == YES => kind.confirmation().to_owned(),
        Some(_) => "Cancel".to_owned(),
        None => plain(&buttons.capitalised(reply)),
    };
    html! {
        @if action.is_none() { p.lead { (prose(&question.text)) } }
        p.buttons {
            @for reply in question.options() {
                button.button.act.first[reply == YES] name="reply" value=(reply) { (label(reply)) }
            }
        }
    }
}

/// Leads from the other pages back to a command that has not ended.
pub fn reminder(buttons: Buttons<'_>, run: &Transcript) -> Markup {
    html! {
        div #reminder .notice.busy {
            (icon(Tone::Busy))
            p {
                a href=(buttons.id.page(View::Run { id: run.id }).href()) { (run.action.kind.label()) } ": "
                (state(&run.phase).label)
            }
        }
    }
}

const fn state(phase: &Phase) -> State {
    match phase {
        Phase::Working => State::new(Tone::Busy, "Running"),
        Phase::Asking(_) => State::new(Tone::Warning, "Waiting for your answer"),
        Phase::Succeeded => State::new(Tone::Good, "Done"),
        Phase::Unfinished => State::new(Tone::Warning, "Not completed"),
    }
}

fn text(buttons: Buttons<'_>, text: &Text) -> Markup {
    html! {
        @for (label, line) in text.lines() {
            @match label {
                Some(label) if FOR_TERMINALS.contains(&label) || label == label::WARNING => {},
                Some(label) => { section { strong { (plain(label)) } p { (buttons.verbatim_sentence(&line)) } } },
                None if line.is_empty() => {},
                None => { p { (buttons.verbatim_sentence(&line)) } },
            }
        }
    }
}
