//! The diagram: each link is a rail, and each node has a wire to every rail.
//!
//! A line for every pair of nodes would be unreadable beyond five nodes. Each node is a tile with
//! its own piece of the rails, so the tiles wrap to any width without getting smaller.

use maud::{Markup, html};
use pvecm_core::whatif::Asked;

use super::widgets::plain;
use crate::ui::state::{State, Tone};
use crate::ui::topology::{IDLE, Link, Node, Topology, WITNESS};

/// With more nodes than this, the tiles are smaller and leave out the ID and the votes.
const MAX_LARGE_TILES: usize = 8;
/// The height of the first rail below a node, and the distance between two rails, in pixels.
const FIRST_RAIL: usize = 36;
const RAIL_GAP: usize = 20;
/// The distance between two wires of a node, in pixels.
const WIRE_GAP: usize = 21;

/// With `failures`, every part is a checkbox of the surrounding form.
pub fn view(topology: &Topology, failures: Option<&Asked>) -> Markup {
    let Topology { nodes, links, witness } = topology;
    let lose = |name: &str| failures.map(|asked| checkbox("lose", name, &asked.lose));
    html! {
        div.diagram.compact[nodes.len() > MAX_LARGE_TILES].many-links[links.len() > 4] {
            @if let Some(witness) = witness {
                div #witness .witness.idle[witness.state == IDLE].(witness.state.tone.class()) {
                    (part(&witness.name, witness.role(), witness.state, lose(WITNESS)))
                }
            }
            ul.nodes aria-label="Nodes" {
                @for node in nodes {
                    li id={ "node/" (node.name) } {
                        (part(&node.name, &detail(node), node.state, lose(&node.name)))
                        (wires(node, links))
                    }
                }
            }
            (legends(links, failures))
        }
    }
}

/// The links with their networks and states.
pub fn legends(links: &[Link], failures: Option<&Asked>) -> Markup {
    html! { ul.links aria-label="Links" { @for link in links { (legend(link, failures)) } } }
}

fn legend(link: &Link, failures: Option<&Asked>) -> Markup {
    let cut = failures.map(|asked| checkbox("cut", &link.key(), &asked.cut));
    let name = format!("Link {}", link.number);
    let network = link.network.as_deref();
    html! { li id=(link.key()) { (part(&name, network.unwrap_or_default(), link.state, cut)) } }
}

fn checkbox(name: &str, value: &str, chosen: &[String]) -> Markup {
    let is_checked = chosen.iter().any(|one| one == value);
    html! { input type="checkbox" name=(name) value=(value) checked[is_checked]; }
}

/// The box of a node, a link or the witness.
fn part(name: &str, detail: &str, state: State, checkbox: Option<Markup>) -> Markup {
    let content = html! {
        strong { (plain(name)) } " " span.detail { (plain(detail)) } " "
        @if state.tone != Tone::Plain || detail.is_empty() { (state.inline()) }
    };
    html! {
        @if let Some(checkbox) = checkbox {
            label.part.(state.tone.class()) { (checkbox) (content) }
        } @else {
            div.part.(state.tone.class()) { (content) }
        }
    }
}

/// The ID and the votes.
pub fn detail(node: &Node) -> String {
    match (node.id, node.votes) {
        (Some(id), Some(1)) => format!("ID {id} · 1 vote"),
        (Some(id), Some(votes)) => format!("ID {id} · {votes} votes"),
        (Some(id), None) => format!("ID {id}"),
        (None, _) => String::new(),
    }
}

fn wires(node: &Node, links: &[Link]) -> Markup {
    let height = |index: usize| FIRST_RAIL + index * RAIL_GAP;
    let offset = |index: usize| {
        (index * WIRE_GAP).cast_signed() - ((links.len() - 1) * WIRE_GAP / 2).cast_signed()
    };
    html! {
        svg.wires height=(height(links.len()) - RAIL_GAP / 2) {
            @for (index, link) in links.iter().enumerate() {
                g.rail.(link.state.tone.class()) data-link=(link.key()) {
                    line x2="100%" y1=(height(index)) y2=(height(index)) {}
                    line.target x2="100%" y1=(height(index)) y2=(height(index)) {}
                }
            }
            svg.ports x="50%" {
                @for (index, link) in links.iter().enumerate() {
                    @if let Some((address, state)) = node.ports.get(&link.number) {
                        (wire(link.number, address, *state, offset(index), height(index)))
                    }
                }
            }
        }
    }
}

fn wire(link: i32, address: &str, state: State, x: isize, rail: usize) -> Markup {
    html! {
        svg.wire.(state.tone.class()) x=(x) role="img" {
            title { "Link " (link) ", " (plain(address)) ": " (state.label) }
            line y2=(rail) {}
            rect x="-8" y="-1" width="16" height="17" rx="3" {}
            text y="12" { (link) }
            @if matches!(state.tone, Tone::Good | Tone::Plain) {
                circle cy=(rail) r="4" {}
            } @else {
                use href={ "#" (state.tone.class()) } x="-8" y=(rail - 8) width="16" height="16" {}
            }
        }
    }
}
