//! The problems of a cluster, its risks and their history.

use maud::{Markup, html};
use pvecm_core::reason::is_progress;
use pvecm_crds::PveCluster;
use pvecm_crds::cluster::PveClusterStatus;
use pvecm_crds::condition::reason::WAITING_FOR_APPROVAL;
use pvecm_crds::problem::{Problem, Severity};

use super::buttons::Buttons;
use super::widgets::{card, icon, notice, plain, prose, table, verbatim};
use crate::commands::explain::{Matter, explain_during};
use crate::commands::status::health::{Health, Level};
use crate::dialogue::earlier::Earlier;
use crate::output::render::problems as words;
use crate::source::live::ClusterSnapshot;
use crate::ui::action::{Action, Kind};
use crate::ui::guest_history::offer_for;
use crate::ui::page::ClusterId;
use crate::ui::state::Tone;

/// The one list of what is wrong, the most urgent first.
pub fn view(buttons: Buttons<'_>, snapshot: &ClusterSnapshot) -> Markup {
    let status = snapshot.cluster.reported();
    let problems = status.map(|it| it.problems.as_slice()).unwrap_or_default();
    let reboots: Vec<_> = problems.iter().filter(|it| it.is_event()).collect();
    let parts = [
        list(buttons, snapshot, "faults", &status.map(words::incidents).unwrap_or_default()),
        attention(buttons, snapshot),
        list(buttons, snapshot, "reboots", &reboots),
    ];
    let risks = list(buttons, snapshot, "risks", &words::risks(problems));
    let heading = match (parts.iter().all(|part| part.0.is_empty()), risks.0.is_empty()) {
        (true, true) => return html! {},
        (true, false) => "Risks",
        (false, true) => "Problems",
        (false, false) => "Problems and risks",
    };
    card("news", heading, &html! { @for part in &parts { (part) } (risks) })
}

fn list(
    buttons: Buttons<'_>,
    snapshot: &ClusterSnapshot,
    id: &str,
    problems: &[&Problem],
) -> Markup {
    let now = words::now();
    let tone = |problem: &Problem| match problem.severity {
        Severity::Critical => Tone::Bad,
        Severity::Warning => Tone::Warning,
        Severity::Risk => Tone::Plain,
    };
    let content = html! {
        @for problem in problems {
            article.problem {
                h3 { (icon(tone(problem))) span { (verbatim(&problem.headline)) (words::since(problem, &now)) } }
                @if problem.is_event() {
                    (timeline(buttons, problem))
                } @else {
                    @for line in problem.evidence.lines() { p { (buttons.verbatim_sentence(line)) } }
                }
                @for edit in &problem.recent_edits {
                    p.next { strong { "Recent edit " } (prose(&words::recent_edit(edit, &now))) }
                }
                div.spread.steps {
                    p.next {
                        strong { "Next step " }
                        @if let Some(offer) = offer_for(snapshot, problem).filter(|_| buttons.are_shown()) {
                            (buttons.one(Action::from(Kind::RestoreGuest).with("offer", offer)))
                            " brings the deleted configuration back, and asks you first."
                        } @else {
                            (buttons.next_step(problem))
                        }
                    }
                    (buttons.alternatives(problem))
                }
            }
        }
    };
    html! { @if !problems.is_empty() { div id=(id) { (content) } } }
}

/// The events that led to a reboot, and the remarks on it.
fn timeline(buttons: Buttons<'_>, reboot: &Problem) -> Markup {
    let entries = reboot.timeline_entries();
    let events: Vec<_> =
        entries.iter().filter_map(|it| Some((it.time.as_ref()?, &it.text))).collect();
    html! {
        @if !events.is_empty() {
            ol.events {
                @for (time, event) in events { li { b { (plain(time)) } " " (buttons.verbatim_sentence(event)) } }
            }
        }
        @for remark in entries.iter().filter(|it| it.time.is_none()) { p { (verbatim(&remark.text)) } }
    }
}

/// The problems that have ended. The others are on the page already.
pub fn history(buttons: Buttons<'_>, status: &PveClusterStatus) -> Markup {
    let now = words::now();
    let mut listed = words::history(status, &now);
    listed.retain(|past| !status.problems.contains(past));
    let rows = html! {
        @for problem in &listed {
            @let [times @ .., headline] = words::history_row(problem, &now);
            tr {
                @for time in &times { td { (plain(time)) } }
                td.summary {
                    @if problem.is_event() {
                        details { summary { (plain(&headline)) } (timeline(buttons, problem)) }
                    } @else {
                        (plain(&headline))
                    }
                }
            }
        }
    };
    let content = table(&words::HISTORY_HEADER, &rows);
    html! { @if !listed.is_empty() { (card("history", "Past problems of the last 30 days", &content)) } }
}

/// What `explain` says beyond the problems.
fn attention(buttons: Buttons<'_>, snapshot: &ClusterSnapshot) -> Markup {
    let cluster = &snapshot.cluster;
    let explanation = explain_during(cluster, None);
    // A change that runs normally has a section of its own.
    let has_section =
        |reason: &str| is_progress(reason) || buttons.are_shown() && reason == WAITING_FOR_APPROVAL;
    let is_planned = Health::of(cluster).level == Level::Planned;
    let matters = || explanation.own_matters().filter(|it| !is_planned && !has_section(&it.reason));
    let warnings = cluster.reported().map(|it| it.warnings.as_slice()).unwrap_or_default();
    let has_more = matters().next().is_some()
        || explanation.stale.is_some()
        || !explanation.absences.is_empty()
        || !explanation.waiting_for.is_empty()
        || !warnings.is_empty();
    if !has_more {
        return html! {};
    }
    let can_undo = Earlier::rolled_back(snapshot).is_some();
    let content = html! {
        @if let Some(stale) = &explanation.stale {
            (notice(Tone::Warning, "Not current", &buttons.capitalised(stale)))
        }
        @for matter in matters() { (condition(buttons, matter, can_undo)) }
        @if !explanation.absences.is_empty() {
            (buttons.sentences(&explanation.absences))
            (absent_nodes(buttons, cluster))
        }
        @if !warnings.is_empty() {
            article.problem { h3 { "Warnings about the settings" } (buttons.sentences(warnings)) }
        }
        @if !explanation.waiting_for.is_empty() {
            article.problem { h3 { "Pending" } (buttons.sentences(&explanation.waiting_for)) }
        }
    };
    html! { div #problems { (content) } }
}

/// A button for each node that is declared absent.
fn absent_nodes(buttons: Buttons<'_>, cluster: &PveCluster) -> Markup {
    let nodes = cluster.status.iter().flat_map(|status| &status.nodes);
    html! {
        @for node in nodes.filter(|it| it.absence.is_some() && buttons.are_shown()) {
            p.buttons { (buttons.labelled(&format!("Declare {} back", plain(&node.name)), Action::from(Kind::Back).with("node", &node.name))) }
        }
    }
}

fn condition(buttons: Buttons<'_>, matter: &Matter, can_undo: bool) -> Markup {
    let cluster = buttons.cluster;
    let Matter { reason, sentence, page, .. } = matter;
    let tone = match Health::of(cluster).level {
        Level::Critical => Tone::Bad,
        Level::Healthy | Level::Changing | Level::Planned | Level::Warning | Level::Unknown => {
            Tone::Warning
        }
    };
    let ClusterId { namespace, name } = ClusterId::of(cluster);
    let arguments = format!("{name} -n {namespace}");
    html! {
        article.problem id={ "problem/" (reason) } {
            h3 { (icon(tone)) span { (buttons.sentence(sentence)) } }
            @if let Some(page) = page {
                p.next { strong { "Next step " } (prose(&page.act.replace("CLUSTER", &arguments))) }
                (buttons.for_reason(reason, can_undo))
                details {
                    summary { "Explanation" }
                    p { (plain(reason)) ": " (prose(page.means)) }
                    @if !page.prevents.is_empty() { p { "Prevents: " (prose(page.prevents)) } }
                }
            }
        }
    }
}
