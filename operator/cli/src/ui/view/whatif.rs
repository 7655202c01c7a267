//! The what-if page: the diagram as a form, and the prediction of `kubectl pvecm whatif`.

use kube::ResourceExt as _;
use maud::{Markup, html};
use pvecm_core::conf::{Document, Overview};
use pvecm_core::whatif::{Asked, GuestResult, Part};

use super::diagram;
use super::votes::Votes;
use super::widgets::{bullets, card, notice, plain, prose, table};
use crate::commands::whatif::{Cluster, FailureResult, WhatIfOutput, predict};
use crate::exit::failure::describe;
use crate::source::live::ClusterSnapshot;
use crate::ui::mesh::Mesh;
use crate::ui::page::{Page, View};
use crate::ui::state::{State, Tone};
use crate::ui::topology::Topology;

/// Predicts from the current state of a cluster.
pub fn of_cluster(page: &Page, snapshot: &ClusterSnapshot, asked: &Asked) -> Markup {
    let mut topology = Topology::of_cluster(&snapshot.cluster, &Mesh::of(snapshot));
    topology.nodes.retain(|node| node.id.is_some());
    let cluster = Cluster::of(&snapshot.cluster.name_any(), &snapshot.observed());
    let cluster = cluster.map(|cluster| cluster.with_guests(snapshot.guest_table()));
    view(page, topology, asked, &cluster.and_then(|cluster| predict(&cluster, asked, false)))
}

/// Predicts from a corosync.conf.
pub fn of_file(page: &Page, name: &str, text: &str, asked: &Asked) -> Markup {
    let topology = Topology::of_file(&Overview::of(&Document::parse(text.as_bytes())));
    let cluster = Cluster::of_file(name.to_owned(), text.to_owned());
    view(page, topology, asked, &predict(&cluster, asked, false))
}

fn view(
    page: &Page,
    mut topology: Topology,
    asked: &Asked,
    prediction: &anyhow::Result<WhatIfOutput>,
) -> Markup {
    let is_asked = *asked != Asked::default();
    let failure = prediction.iter().flat_map(|output| &output.failures).next().filter(|_| is_asked);
    topology.fail(asked, failure.map(|failure| &failure.outcome));
    let result = match (prediction, failure) {
        (Err(error), _) => notice(Tone::Unknown, "No prediction", &describe(error)),
        (Ok(output), Some(failure)) => html! { (result(failure)) (remarks(output)) },
        (Ok(output), None) => html! { (summary(output)) (remarks(output)) },
    };
    html! {
        div.columns.result-last {
            div.wide {
                (card("topology", "Select what fails", &form(page, &topology, asked)))
                @if let Some(output) = prediction.as_ref().ok().filter(|_| !is_asked) {
                    (card("singles", "Each single failure", &singles(&output.failures)))
                }
            }
            div.side {
                (card("prediction", "Prediction", &html! { div role="status" { (result) } }))
            }
        }
    }
}

fn form(page: &Page, topology: &Topology, asked: &Asked) -> Markup {
    html! {
        form #failures action=(page.view.name()) autocomplete="off" {
            @if let Some(id) = &page.cluster { input type="hidden" name="cluster" value=(id); }
            (diagram::view(topology, Some(asked)))
            p.actions {
                span.hint { "This is a simulation. Nothing is changed." }
                button.button.without-script { "Predict" }
                @if *asked != Asked::default() {
                    a.button href=(page.with(View::WhatIf(Asked::default())).href()) { "Reset" }
                }
            }
        }
    }
}

fn state(failure: &FailureResult) -> State {
    let has = |result| failure.guests.iter().any(|guests| guests.result == result);
    match (failure.survived, failure.split_brain) {
        (true, _) if has(GuestResult::Down) => State::new(Tone::Warning, "Guests go down"),
        (true, _) if has(GuestResult::Uncertain) => State::new(Tone::Warning, "Guests may go down"),
        (true, _) => State::new(Tone::Good, "Survived"),
        (false, true) => State::new(Tone::Bad, "Split brain"),
        (false, false) => State::new(Tone::Bad, "Not survived"),
    }
}

fn result(failure: &FailureResult) -> Markup {
    let guests: Vec<_> = failure.guests.iter().map(|it| format!("{}.", it.message)).collect();
    html! {
        p { (state(failure).badge()) }
        p #result .lead { (plain(&failure.failure)) ": " (prose(&failure.verdict)) }
        @for part in &failure.outcome.parts { (partition(part, failure.outcome.parts.len() > 1)) }
        @if !guests.is_empty() { div #guests { (bullets(&guests)) } }
    }
}

fn partition(part: &Part, has_others: bool) -> Markup {
    let names: Vec<_> = part.members.iter().map(|member| member.name.as_str()).collect();
    let votes = Votes {
        present: part.members.iter().map(|member| member.present).max().unwrap_or(0),
        expected: part.expected,
        needed: part.needed,
        is_quorate: part.is_quorate(),
    };
    html! {
        div.partition {
            @if has_others { p.hint { (plain(&names.join(", "))) } }
            (votes.bar())
            @if part.members.iter().any(|member| member.has_device) {
                p.hint { "The QDevice votes for this partition." }
            }
            @if let Some(millis) = part.lowered_after_millis {
                p.hint { "The expected votes are lowered after " (millis / 1000) " s." }
            }
        }
    }
}

fn summary(output: &WhatIfOutput) -> Markup {
    html! {
        p #result .lead { (prose(&output.verdict)) }
        p.hint { "Select nodes, links or the witness in the diagram to combine failures." }
    }
}

fn singles(failures: &[FailureResult]) -> Markup {
    let rows = html! {
        @for failure in failures {
            tr {
                th scope="row" { (plain(&failure.failure)) }
                td { (state(failure).inline()) }
                td.summary {
                    (prose(&failure.verdict))
                    @if let Some(guests) = failure.guests_summary() { "; " (plain(&guests)) }
                }
            }
        }
    };
    table(&["Failure", "Result", "Quorum"], &rows)
}

fn remarks(output: &WhatIfOutput) -> Markup {
    let labelled = |label: &str, lines: &[String]| {
        lines.iter().map(|line| format!("{label}: {line}")).collect::<Vec<_>>()
    };
    let remarks = [
        labelled("Current fault", &output.current_faults),
        labelled("Note", &output.notes),
        labelled("Assumed", &output.assumed),
    ];
    html! {
        @if let Some(when) = &output.split_brain_when {
            (notice(Tone::Bad, "A split brain is possible",
                &format!("With {when}, two partitions keep quorum and start the same guests.")))
        }
        @if output.split_brain_unchecked {
            (notice(Tone::Warning, "Not checked for a split brain",
                "The nodes have too many different vote counts. Check the splits that matter with \
                 `kubectl pvecm whatif --partition n1,n2/n3,n4`."))
        }
        div.hint { (bullets(&remarks.concat())) }
    }
}
