//! The page of a running command: its plan, its question and its progress.

use maud::{Markup, html};

use super::buttons::Buttons;
use super::widgets::{icon, notice, plain, prose};
use crate::dialogue::user::YES;
use crate::output::label;
use crate::ui::page::View;
use crate::ui::run::{Entry, Phase, Transcript};
use crate::ui::state::{State, Tone};

/// The facts with these labels only name a command or a flag for what the page offers itself.
const FOR_TERMINALS: [&str; 3] = [label::APPROVE, label::HELP, label::STAGES];

pub fn view(buttons: Buttons<'_>, run: Option<&Transcript>) -> Markup {
    let Some(run) = run else {
        let why = "You have started another one, or the server has restarted. Its changes are under Changes.";
        return notice(Tone::Unknown, "This action is no longer followed", why);
    };
    let address = buttons.id.page(View::Run { id: run.id }).href();
    html! {
        section.card #run {
            h2 { (run.title) " " span #phase role="status" { (state(&run.phase).badge()) } }
            div.transcript role="log" { @for it in &run.entries { (entry(it)) } }
            @match &run.phase {
                // With its own ID, a new question does not inherit the focus of the last one.
                Phase::Asking(question) => {
                    form.question id={ "question-" (run.entries.len()) } method="post" action=(address) {
                        input type="hidden" name="after" value=(run.entries.len());
                        p.lead { (prose(&question.text)) }
                        p.buttons {
                            @for reply in question.options() {
                                button.button.act.first[reply == YES] name="reply" value=(reply) { (plain(reply)) }
                            }
                        }
                    }
                },
                Phase::Working => {
                    form #stop .buttons method="post" action=(address) {
                        button.button { "Stop" }
                        span.hint { "A change that has started goes on. You can also leave this page." }
                    }
                },
                Phase::Succeeded | Phase::Unfinished => {
                    a #back .button href=(buttons.id.page(View::STATUS).href()) { "Back to the cluster" }
                },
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
                a href=(buttons.id.page(View::Run { id: run.id }).href()) { (run.title) } ": "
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

fn entry(entry: &Entry) -> Markup {
    let text = entry.text();
    html! {
        @for (label, line) in text.lines() {
            @match label {
                Some(label) if FOR_TERMINALS.contains(&label) => {},
                Some(label) => { p.fact { span { (plain(label)) } span { (prose(&line)) } } },
                None => { p { (prose(&line)) } },
            }
        }
    }
}
