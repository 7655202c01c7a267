//! The page of one change: its risk, the Approve button, and its stages as a timeline.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use kube::ResourceExt as _;
use maud::{Markup, html};
use pvecm_core::change::Stage;
use pvecm_core::ids::text::escape;
use pvecm_core::rollout::approval::Interruption;
use pvecm_crds::change::{HostProgress, Outcome, Risk, StageResult};
use pvecm_crds::{PveChange, convert};

use super::buttons::Buttons;
use super::changes;
use super::widgets::{ago, card, icon, notice, prose};
use crate::exit::failure::describe;
use crate::output::render::affected;
use crate::output::render::plan_output::{PlanOutput, StageView};
use crate::output::terms;
use crate::source::live::{ClusterSnapshot, released};
use crate::source::plan;
use crate::ui::source::Powers;
use crate::ui::state::{State, Tone};

/// The diffs of a change with more stages than this start collapsed.
const MAX_OPEN_DIFFS: usize = 2;

const UNREADABLE: &str = "The plan cannot be read";
const CONFIRMED: State = State::new(Tone::Good, "Confirmed");

/// Shows the change with this UID.
pub fn view(buttons: Buttons<'_>, snapshot: &ClusterSnapshot, uid: &str) -> Markup {
    let shown = snapshot.changes.iter().find(|one| one.metadata.uid.as_deref() == Some(uid));
    let newer = snapshot.open().filter(|open| open.metadata.uid.as_deref() != Some(uid));
    html! {
        @if let Some(newer) = newer {
            div #newer .notice.busy {
                (icon(Tone::Busy))
                p {
                    strong { "Another change is now open" }
                    a href=(buttons.id.change_page(newer).href()) { (newer.name_any()) } ": "
                    (prose(&newer.spec.plan.summary))
                }
            }
        }
        @if let Some(change) = shown {
            (existing(buttons, snapshot, change))
        } @else {
            (notice(Tone::Unknown, "This change no longer exists", "It was deleted or replaced."))
        }
    }
}

fn existing(buttons: Buttons<'_>, snapshot: &ClusterSnapshot, change: &PveChange) -> Markup {
    let (parent, stages) = match convert::plan_stages(&change.spec.plan) {
        Ok(plan) => plan,
        Err(error) => return notice(Tone::Bad, UNREADABLE, &error.to_string()),
    };
    let parent_text = parent_text(change, &snapshot.changes);
    let views = StageView::list(parent, parent_text, &stages, &snapshot.observed());
    let is_open = snapshot.open().is_some_and(|open| open.uid() == change.uid());
    let plan = is_open.then(|| plan::of_cluster(snapshot));
    let timeline = html! {
        ol.timeline {
            @for (number, (planned, view)) in (1..).zip(stages.iter().zip(&views)) {
                (stage(buttons, change, number, planned, view))
            }
        }
    };
    html! {
        div.columns {
            div.side {
                section.card #summary {
                    (summary(buttons, change, &Interruption::of(&stages)))
                    @match &plan {
                        Some(Ok(plan)) => (start(buttons, change, plan)),
                        Some(Err(error)) => (notice(Tone::Bad, UNREADABLE, &describe(error))),
                        None => {},
                    }
                }
                @if let Some(Ok(plan)) = &plan { (later(buttons, plan)) }
            }
            div.wide { (card("stages", "Stages", &timeline)) }
        }
    }
}

/// The corosync.conf that a change starts from, if an earlier change wrote it. After the change,
/// no host has that file any more.
fn parent_text<'a>(change: &PveChange, all: &'a [PveChange]) -> Option<&'a str> {
    let digest = &change.spec.plan.parent.as_ref()?.digest;
    let stages = all.iter().flat_map(|change| &change.spec.plan.stages);
    let mut files = stages.flat_map(|stage| [&stage.config].into_iter().chain(&stage.back));
    files.find(|file| file.digest == *digest).map(|file| file.text.as_str())
}

fn summary(buttons: Buttons<'_>, change: &PveChange, interruption: &Interruption) -> Markup {
    let plan = &change.spec.plan;
    let message = change.status.as_ref().and_then(|status| status.message.as_ref());
    html! {
        h2 {
            (change.name_any()) " "
            span #state role="status" { (changes::state(change).badge()) }
        }
        p.lead { (prose(&affected::description(change))) }
        dl.facts {
            dt { "Risk" } dd { (changes::risk(plan.risk).inline()) }
            dt { "Impact" } dd { (buttons.sentence(&interruption.to_string())) }
            dt { "Planned" } dd { (ago(change.metadata.creation_timestamp.as_ref())) }
            @if change.spec.approved { dt { "Approved" } dd { "Yes" } }
            @if let Some(message) = message { dt { "Result" } dd { (buttons.sentence(message)) } }
        }
    }
}

/// The Approve button, if `plan` says that the change waits for it.
fn start(buttons: Buttons<'_>, change: &PveChange, plan: &PlanOutput) -> Markup {
    let why = plan.plan.as_ref().and_then(|plan| plan.waits.as_ref());
    let interrupted = plan.plan.as_ref().map(|it| &it.interruption.hosts);
    let guests = interrupted.and_then(|hosts| affected::guests(&plan.running_guests, hosts));
    html! {
        @if plan.stopped { (notice(Tone::Warning, "Blocked", &buttons.capitalised(&plan.sentence))) }
        @if let Some(why) = why.filter(|_| buttons.powers != Powers::Read) {
            form #approve method="post" action=(buttons.id.change_page(change).href()) autocomplete="off" {
                p { "This change needs approval, because " (prose(why)) "." }
                @if let Some(guests) = &guests { p { "Guests " (prose(guests)) "." } }
                @if change.spec.plan.risk != Risk::Live {
                    label { input type="checkbox" required; "I accept the impact above" }
                }
                button.button.primary { "Approve " (change.name_any()) }
            }
        }
    }
}

fn later(buttons: Buttons<'_>, plan: &PlanOutput) -> Markup {
    let changes = plan.changes().skip(1);
    let changes =
        changes.map(|change| format!("{} ({})", change.summary, terms::risk(change.risk)));
    let pending: Vec<_> = plan.waiting_for.iter().cloned().chain(changes).collect();
    if pending.is_empty() {
        html! {}
    } else {
        card("later", "Pending", &buttons.sentences(&pending))
    }
}

fn stage(
    buttons: Buttons<'_>,
    change: &PveChange,
    number: i32,
    planned: &Stage,
    view: &StageView,
) -> Markup {
    let hosts: BTreeSet<_> = planned.hosts().collect();
    let hosts: Vec<_> = hosts
        .into_iter()
        .map(|host| (host, host_progress(change, number, host.as_str())))
        .collect();
    let is_confirmed = hosts.iter().all(|(_, (state, _))| *state == CONFIRMED);
    let state = stage_state(change, number, is_confirmed);
    html! {
        li.(state.tone.class()) id={ "stage-" (number) } {
            span.number { (number) }
            h3 { span { (prose(&affected::summary(&view.summary, std::slice::from_ref(planned)))) } " " (state.badge()) }
            p.hint {
                (buttons.sentence(&terms::choose(format!("{:?}: {}", view.risk, view.interruption), view.interruption.to_string())))
                ". Rolled back unless confirmed within " (view.confirm_timeout_secs) " s."
            }
            ul.hosts aria-label="Hosts" {
                @for (host, (state, message)) in &hosts {
                    li { strong { (host) } " " (state.inline()) " " span.hint { (prose(message)) } }
                }
            }
            @for (host, key) in &view.sealing_keys {
                p.hint { "Sealing key of " (host) ": " code { (key) } }
            }
            (diff(&view.diff, change.spec.plan.stages.len() <= MAX_OPEN_DIFFS))
        }
    }
}

pub fn stage_state(change: &PveChange, number: i32, is_confirmed: bool) -> State {
    const DONE: State = State::new(Tone::Good, "Done");
    match (number.cmp(&released(change)), change.outcome()) {
        (Ordering::Greater, None) => State::new(Tone::Plain, "Not started"),
        (Ordering::Greater, Some(_)) => State::new(Tone::Plain, "Not run"),
        (Ordering::Less, _) | (Ordering::Equal, Some(Outcome::Succeeded)) => DONE,
        (Ordering::Equal, _) if is_confirmed => DONE,
        (Ordering::Equal, _) => changes::state(change),
    }
}

/// The state of a host in a stage, and its message. The status has only each host's last result.
/// The operator releases a stage only after every host has confirmed the one before.
fn host_progress<'a>(change: &'a PveChange, stage: i32, host: &str) -> (State, &'a str) {
    let mut reports = change.status.iter().flat_map(|status| &status.hosts);
    if let Some(HostProgress { result, message, .. }) =
        reports.find(|report| report.host == host && report.stage == stage)
    {
        return (result_state(*result), message);
    }
    let shown = match (stage.cmp(&released(change)), change.outcome()) {
        (Ordering::Less, _) | (Ordering::Equal, Some(Outcome::Succeeded)) => CONFIRMED,
        (Ordering::Equal, None) => State::new(Tone::Busy, "No result yet"),
        (Ordering::Equal, Some(_)) => State::new(Tone::Unknown, "No result"),
        (Ordering::Greater, None) => State::new(Tone::Plain, "Waiting"),
        (Ordering::Greater, Some(_)) => State::new(Tone::Plain, "Not run"),
    };
    (shown, "")
}

const fn result_state(result: StageResult) -> State {
    match result {
        StageResult::Prepared => State::new(Tone::Busy, "Prepared"),
        StageResult::Acting => State::new(Tone::Busy, "Applying"),
        StageResult::Confirmed => CONFIRMED,
        StageResult::RolledBack => State::new(Tone::Warning, "Rolled back"),
        StageResult::Refused => State::new(Tone::Warning, "Refused"),
        StageResult::Failed => State::new(Tone::Bad, "Failed"),
    }
}

pub fn diff(diff: &str, is_open: bool) -> Markup {
    let class = |index: usize, line: &str| match line.as_bytes().first() {
        _ if index < 2 => "header",
        Some(b'+') => "added",
        Some(b'-') => "removed",
        Some(b'@') => "header",
        _ => "context",
    };
    let diff = escape::lines(diff);
    let lines: Vec<_> =
        diff.lines().enumerate().map(|(at, line)| (class(at, line), line)).collect();
    let count = |wanted: &str| lines.iter().filter(|(class, _)| *class == wanted).count();
    html! {
        @if count("added") + count("removed") > 0 {
            details open[is_open] {
                summary { "Diff (" (count("added")) " added, " (count("removed")) " removed)" }
                pre.lines tabindex="0" { @for (class, line) in &lines { span.(class) { (line) "\n" } } }
            }
        }
    }
}
