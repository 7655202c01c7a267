//! A card for each node, with what the diagram does not show.

use std::net::{IpAddr, SocketAddr};

use maud::{Markup, html};
use pvecm_crds::PveHost;
use pvecm_crds::cluster::{NodeStatus, PveClusterStatus};
use pvecm_crds::host::PveHostStatus;
use pvecm_crds::problem::Problem;

use super::buttons::Buttons;
use super::diagram::MAX_LARGE_TILES;
use super::widgets::plain;
use crate::dialogue::measure;
use crate::output::render::problems::{clock, now, span};
use crate::source::live::{ClusterSnapshot, management_address, node_name};
use crate::ui::action::{Action, Kind};

const PVEPROXY_PORT: u16 = 8006;

pub fn view(buttons: Buttons<'_>, snapshot: &ClusterSnapshot, status: &PveClusterStatus) -> Markup {
    let current = measure::current(snapshot);
    let mut nodes: Vec<_> = status.nodes.iter().collect();
    nodes.sort_by_key(|node| node.node_id.unwrap_or(i64::MAX));
    html! {
        div.tiles #details {
            @for node in nodes {
                @let host = current.iter().find(|host| node_name(host) == node.name);
                (card(buttons, status, node, host.copied()))
            }
        }
    }
}

/// `host` is `None` without a current report.
fn card(
    buttons: Buttons<'_>,
    status: &PveClusterStatus,
    node: &NodeStatus,
    host: Option<&PveHost>,
) -> Markup {
    let address = host.and_then(management_address).and_then(|it| it.parse::<IpAddr>().ok());
    let is_busy = status.maintenance.is_some() || buttons.cluster.maintenance_request().is_some();
    let has_margin = status.quorum.as_ref().is_some_and(|quorum| quorum.failures_survived > 0);
    let is_excused = status.excused_node() == Some(&node.name);
    html! {
        section.card id={ "card/" (node.name) } {
            div.spread {
                h2 { (plain(&node.name)) }
                @if let Some(address) = address {
                    a href={ "https://" (SocketAddr::new(address, PVEPROXY_PORT)) "/" }
                        target="_blank" rel="noreferrer" { "Open Proxmox VE" }
                }
            }
            dl.facts {
                @if let Some(report) = host.and_then(|host| host.status.as_ref()) { (facts(report)) }
                @for address in &node.addresses {
                    dt { "Link " (address.link) } dd { (plain(&address.address)) }
                }
                @if let (Some(id), Some(votes), true) = (node.node_id, node.votes, status.nodes.len() > MAX_LARGE_TILES) {
                    dt { "ID, votes" } dd { (id) ", " (votes) }
                }
            }
            @if let Some(message) = node.message.as_ref().filter(|_| !is_excused) {
                p.hint { (buttons.sentence(message)) }
            } @else if host.is_none() {
                p.hint { "There is no current report." }
            }
            @if node.online && has_margin && !is_busy {
                (buttons.one(Action::from(Kind::BeginMaintenance).with("node", &node.name)))
            }
        }
    }
}

/// An earlier agent reports only some of them.
fn facts(report: &PveHostStatus) -> Markup {
    let Some(health) = &report.health else { return html! {} };
    let now = now();
    html! {
        @if let Some(version) = &health.pve_version { dt { "Version" } dd { (plain(version)) } }
        @if let Some(running) = &health.running_guests {
            dt { "Guests" } dd { (running.len()) " running" }
        }
        @if let Some(booted) = &health.booted_at {
            dt { "Uptime" } dd { (span(booted, now.timestamp())) }
            dt { "Last boot" }
            dd { (clock(booted, &now)) @if health.findings.iter().any(Problem::is_event) { ", unplanned" } }
        }
    }
}
