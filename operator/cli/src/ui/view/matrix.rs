//! The link matrix: the state of the path from every node to every other, with latency and loss.

use maud::{Markup, html};
use pvecm_crds::host::{HostLinkFault, LinkClass, MeasuredWay};

use super::buttons::Buttons;
use super::widgets::{icon, plain, prose};
use crate::source::live::ClusterSnapshot;
use crate::ui::action::Kind;
use crate::ui::mesh::{Member, Mesh};
use crate::ui::page::{ClusterId, View};
use crate::ui::state::{State, Tone};
use crate::ui::topology::Link;

/// With more rows than this in all matrices, the page shows one link at a time. 64 nodes on 8 links
/// would have 32,256 cells.
const MAX_ROWS: usize = 6;
/// With more nodes than this, a cell has only a symbol, and each row ends with its worst figures.
const MAX_NODES_FOR_FIGURES: usize = 6;

/// The state of a path, and its symbol in a small cell.
type Class = (State, &'static str);

const GOOD: Class = (State::new(Tone::Good, "Good"), "·");
const SLOW: Class = (State::new(Tone::Warning, "Slow"), "S");
const LOSSY: Class = (State::new(Tone::Warning, "Lossy"), "L");
const BROKEN: Class = (State::new(Tone::Bad, "Broken"), "×");
const UNKNOWN: Class = (State::new(Tone::Unknown, "Unknown"), "?");

/// `chosen` is the link that the address asks for. The default is the one in the worst state.
pub fn view(buttons: Buttons<'_>, mesh: &Mesh<'_>, links: &[Link], chosen: Option<i32>) -> Markup {
    let chosen = links.iter().find(|link| Some(link.number) == chosen);
    let chosen = chosen.or_else(|| links.iter().min_by_key(|link| link.state.tone));
    let shows_all = links.len() == 1 || mesh.members.len() * links.len() <= MAX_ROWS;
    let is_shown = |link: &&Link| shows_all || chosen.is_some_and(|one| one.number == link.number);
    html! {
        @if !shows_all {
            nav.choices aria-label="Links" {
                @for link in links {
                    a href={ (buttons.id.page(View::Status { link: Some(link.number) }).href()) "#paths" }
                        aria-current=[is_shown(&link).then_some("true")] title=(link.state.label) {
                        (icon(link.state.tone)) "Link " (link.number)
                    }
                }
            }
        }
        div.matrices { @for link in links.iter().filter(is_shown) { (matrix(mesh, link.number)) } }
        (key(buttons, mesh))
    }
}

/// The matrices after a measurement. Those of a large cluster are only on its status page.
pub fn all(snapshot: &ClusterSnapshot) -> Markup {
    let mesh = Mesh::of(snapshot);
    html! {
        @if mesh.members.len() <= MAX_NODES_FOR_FIGURES {
            div.matrices { @for link in mesh.links() { (matrix(&mesh, link)) } }
        }
    }
}

fn key(buttons: Buttons<'_>, mesh: &Mesh<'_>) -> Markup {
    let ClusterId { namespace, name } = buttons.id;
    let mut reports = mesh.members.iter().filter_map(|member| member.report);
    html! {
        @if mesh.members.len() > MAX_NODES_FOR_FIGURES {
            ul.key {
                @for (state, symbol) in [GOOD, SLOW, LOSSY, BROKEN, UNKNOWN] {
                    li { span.(state.tone.class()) { (symbol) } (state.label) }
                }
            }
        }
        div.spread {
            p.hint {
                @if reports.any(|report| report.measured.is_some()) {
                    "Median latency and loss are from the last measurement, which may be old."
                } @else {
                    "Latency and loss have not been measured yet."
                }
                @if !buttons.are_shown() {
                    (prose(&format!(" To measure them, run `kubectl pvecm status {name} -n {namespace} --links --measure`")))
                }
            }
            (buttons.one(Kind::Measure))
        }
    }
}

fn matrix(mesh: &Mesh<'_>, link: i32) -> Markup {
    let is_dense = mesh.members.len() > MAX_NODES_FOR_FIGURES;
    let names: Vec<_> = mesh.members.iter().map(|member| plain(&member.node.name)).collect();
    html! {
        div.scroll tabindex="0" {
            table.matrix.dense[is_dense] id={ "matrix-" (link) } {
                caption { "Link " (link) span.hint { " from row to column" } }
                thead {
                    tr {
                        td {}
                        @for name in &names { th scope="col" { span { (name) } } }
                        @if is_dense { th.worst scope="col" { "Worst" } }
                    }
                }
                tbody {
                    @for (from, name) in mesh.members.iter().zip(&names) {
                        tr { th scope="row" { (name) } (row(mesh, from, link, is_dense)) }
                    }
                }
            }
        }
    }
}

fn row(mesh: &Mesh<'_>, from: &Member<'_>, link: i32, is_dense: bool) -> Markup {
    let faults = from.faults(link);
    let mut measured = from.measurements(link);
    // The latency of a path that broke after the measurement would suggest that it works.
    measured.retain(|peer, _| faults.get(peer).is_none_or(|one| one.class != LinkClass::Broken));
    html! {
        @for to in &mesh.members {
            @if to.id == from.id {
                td {}
            } @else {
                @let fault = faults.get(&to.id).copied();
                (cell(class(from, fault), fault, measured.get(&to.id).copied(), is_dense))
            }
        }
        @if is_dense {
            @let latency = measured.values().filter_map(|way| way.p50_micros).max();
            @let loss = measured.values().filter_map(|way| way.loss_per_mille).max();
            td.worst { (figures(latency, loss)) }
        }
    }
}

fn cell(
    (state, symbol): Class,
    fault: Option<&HostLinkFault>,
    measured: Option<&MeasuredWay>,
    is_dense: bool,
) -> Markup {
    let figures = measured.map(|way| figures(way.p50_micros, way.loss_per_mille));
    let message = fault.and_then(|fault| fault.message.as_deref()).map(plain);
    html! {
        @if is_dense {
            td.(state.tone.class()) title=[message.or(figures)] aria-label=(state.label) {
                (symbol)
            }
        } @else {
            td.(state.tone.class()) title=[message] {
                (state.inline())
                @if let Some(figures) = figures { " " small { (figures) } }
            }
        }
    }
}

fn class(from: &Member<'_>, fault: Option<&HostLinkFault>) -> Class {
    if from.report.is_none() { UNKNOWN } else { fault.map_or(GOOD, |fault| of_class(fault.class)) }
}

const fn of_class(class: LinkClass) -> Class {
    match class {
        LinkClass::Good => GOOD,
        LinkClass::Slow => SLOW,
        LinkClass::Lossy => LOSSY,
        LinkClass::Broken => BROKEN,
    }
}

fn figures(latency_micros: Option<i32>, loss_per_mille: Option<i32>) -> String {
    match (latency_micros, loss_per_mille.map(|lost| (lost / 10, lost % 10))) {
        (Some(micros), Some((percent, tenths))) => {
            format!("{}.{:02} ms · {percent}.{tenths}%", micros / 1000, micros % 1000 / 10)
        }
        (None, Some((percent, tenths))) => format!("{percent}.{tenths}% lost"),
        (_, None) => String::new(),
    }
}
