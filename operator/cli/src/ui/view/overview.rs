//! The list of all clusters, the most urgent first.

use maud::{Markup, html};
use pvecm_crds::{PveCluster, decode};

use super::votes::Votes;
use super::widgets::{badge, notice, prose};
use crate::commands::explain::explain_during;
use crate::commands::status::health::Health;
use crate::commands::status::screen::margin;
use crate::ui::page::{ClusterId, View};
use crate::ui::source::Operator;
use crate::ui::state::Tone;

/// The state of a cluster in the words of `status`.
pub fn verdict(cluster: &PveCluster, operator: &Operator) -> (Tone, String) {
    if decode::check(cluster).is_err() {
        return (Tone::Unknown, "Unreadable".to_owned());
    }
    let Health { level, verdict } = Health::of(cluster);
    if operator.is_stopped() {
        return (Tone::Unknown, format!("Unknown (last state: {verdict})"));
    }
    (level.into(), verdict)
}

/// `namespace` is `None` if the list covers all namespaces.
pub fn view(clusters: &[PveCluster], namespace: Option<&str>, operator: &Operator) -> Markup {
    let mut rated: Vec<_> = clusters.iter().map(|one| (verdict(one, operator), one)).collect();
    rated.sort_by_key(|((tone, _), _)| *tone);
    let urgent = rated.iter().filter(|((tone, _), _)| *tone < Tone::Busy).count();
    let scope = namespace.map_or("all namespaces".to_owned(), |name| format!("namespace {name}"));
    html! {
        header.heading {
            p.crumbs { (clusters.len()) " in " (scope) }
            h1 { "Clusters" }
            @match urgent {
                0 => {},
                1 => (badge(Tone::Warning, "1 needs attention")),
                _ => (badge(Tone::Warning, &format!("{urgent} need attention"))),
            }
        }
        @if clusters.is_empty() {
            (notice(Tone::Plain, "No clusters yet",
                "Run `kubectl pvecm adopt root@NODE` for an existing cluster. It then appears here."))
        }
        ul.clusters { @for ((tone, verdict), cluster) in &rated { (row(cluster, *tone, verdict)) } }
    }
}

fn row(cluster: &PveCluster, tone: Tone, verdict: &str) -> Markup {
    let id = ClusterId::of(cluster);
    let status = cluster.reported();
    html! {
        li.card id={ "cluster/" (id) } {
            div.name {
                a href=(id.page(View::STATUS).href()) { (id.name) }
                p.hint {
                    (id.namespace)
                    @if let Some(nodes) = status.and_then(|status| status.nodes_ready.as_ref()) {
                        " · " (nodes) " nodes healthy"
                    }
                }
            }
            div {
                (badge(tone, verdict))
                @if let Some(message) = attention(cluster) { p { (prose(&message)) } }
            }
            div {
                @if let Some(quorum) = status.and_then(|status| status.quorum.as_ref()) {
                    @let votes = Votes::from(quorum);
                    (votes.bar())
                    p.margin {
                        @if votes.is_quorate { (margin(quorum.failures_survived)) }
                        @else { "no quorum" }
                    }
                } @else {
                    p.hint { "The votes are unknown" }
                }
            }
        }
    }
}

/// The most important thing that `explain` says.
fn attention(cluster: &PveCluster) -> Option<String> {
    if let Err(error) = decode::check(cluster) {
        return Some(error.to_string());
    }
    let explanation = explain_during(cluster, None);
    let next = explanation.faults().map(|problem| format!("Next: {}", problem.next));
    let matters = explanation.own_matters().map(|matter| matter.sentence.clone());
    let first = next.chain(matters).next();
    explanation.stale.into_iter().chain(first).chain(explanation.absences).next()
}
