//! The page of a corosync.conf: its diagram, its votes and the findings of `conf lint`.

use maud::{Markup, html};
use pvecm_core::conf::lint::{Effect, Finding, Reader, lint};
use pvecm_core::conf::{Document, Overview};
use pvecm_core::ids::text::escape;

use super::diagram;
use super::widgets::{card, icon, plain, prose, table, verbatim};
use crate::commands::conf::lint::verdict;
use crate::output::terms;
use crate::ui::state::Tone;
use crate::ui::topology::Topology;

/// Shows a file, even one that corosync refuses.
pub fn view(text: &str) -> Markup {
    let document = Document::parse(text.as_bytes());
    let overview = Overview::of(&document);
    let findings = lint(&document, &Reader::TODAY);
    let topology = Topology::of_file(&overview);
    html! {
        div.columns {
            div.side {
                (card("settings", "Settings", &settings(&overview)))
                (card("findings", "Findings", &report(&findings)))
            }
            div.wide {
                @if !topology.nodes.is_empty() {
                    (card("topology", "Nodes and links", &diagram::view(&topology, None)))
                    (card("details", "Node details", &nodes(&topology)))
                }
                (card("listing", "Content", &listing(text, &findings)))
            }
        }
    }
}

fn nodes(topology: &Topology) -> Markup {
    let rows = html! {
        @for node in &topology.nodes {
            tr {
                th scope="row" { (plain(&node.name)) }
                td { (node.id.map(|id| id.to_string()).unwrap_or_default()) }
                td { (node.votes.map(|votes| votes.to_string()).unwrap_or_default()) }
                td.addresses {
                    @for (link, (address, _)) in &node.ports {
                        span { b { (link) } (plain(address)) } " "
                    }
                }
            }
        }
    };
    table(&["Node", "ID", "Votes", "Addresses by link"], &rows)
}

fn settings(overview: &Overview) -> Markup {
    let votes = &overview.quorum.votes;
    html! {
        dl.facts {
            dt { "Cluster" } dd { (plain(overview.cluster_name.as_deref().unwrap_or("-"))) }
            dt { "Config" } dd { "Version " (overview.config_version.value) }
            dt { "Transport" } dd { (plain(&overview.totem.transport.value)) }
            dt { "Votes" } dd { (votes.expected.value) " expected, " (votes.needed) " needed" }
        }
    }
}

/// The tone of the worst of these findings.
fn tone<'a>(findings: impl IntoIterator<Item = &'a Finding>) -> Option<Tone> {
    Some(match findings.into_iter().map(|finding| finding.effect).min()? {
        Effect::Refuses | Effect::Breaks => Tone::Bad,
        Effect::Misreads => Tone::Warning,
        Effect::Advice => Tone::Plain,
    })
}

fn report(findings: &[Finding]) -> Markup {
    let harm = |reader: Reader| {
        let own = findings.iter().filter(|finding| finding.reader == reader);
        tone(own.filter(|finding| finding.effect != Effect::Advice)).unwrap_or(Tone::Good)
    };
    html! {
        ul.readers {
            @for reader in Reader::TODAY {
                li {
                    (icon(harm(reader)))
                    span { strong { (reader) } " " (verdict(findings, reader)) }
                }
            }
        }
        @for one in findings { (finding(one)) }
    }
}

fn finding(finding: &Finding) -> Markup {
    let Finding { code, reader, effect, line, message } = finding;
    html! {
        article.problem {
            h3 { (icon(tone([finding]).unwrap_or(Tone::Plain))) span { (prose(code.title)) } }
            p.hint {
                @if let Some(line) = line { a href={ "#line-" (line) } { "Line " (line) } " · " }
                (reader) " " (effect) " · " (code.name)
            }
            p { (verbatim(&terms::readers_finding(message))) }
            details { summary { "Explanation" } p { (prose(code.explanation)) } }
        }
    }
}

fn listing(text: &str, findings: &[Finding]) -> Markup {
    html! {
        pre.lines.numbered {
            @for (number, line) in (1..).zip(escape::lines(text).lines()) {
                @if let Some(tone) = tone(findings.iter().filter(|one| one.line == Some(number))) {
                    span.marked.(tone.class()) id={ "line-" (number) } {
                        (line) " " (icon(tone)) "\n"
                    }
                } @else {
                    span { (line) "\n" }
                }
            }
        }
    }
}
