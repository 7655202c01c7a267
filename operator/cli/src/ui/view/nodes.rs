//! The table of the nodes and the witness.

use std::net::{IpAddr, SocketAddr};

use maud::{Markup, html};
use pvecm_core::rollout::maintenance::run::Run;
use pvecm_crds::PveHost;
use pvecm_crds::cluster::PveClusterStatus;

use super::buttons::Buttons;
use super::diagram::detail;
use super::widgets::{plain, table};
use crate::dialogue::measure;
use crate::output::render::problems::{clock, now, span};
use crate::source::live::{ClusterSnapshot, management_address, node_name};
use crate::ui::action::{Action, Kind};
use crate::ui::state::Tone;
use crate::ui::topology::{Node, Topology};

const PVEPROXY_PORT: u16 = 8006;
const COLUMNS: [&str; 7] = ["Node", "State", "Links", "Version", "Guests", "Uptime", "Maintenance"];

pub fn view(
    buttons: Buttons<'_>,
    snapshot: &ClusterSnapshot,
    status: &PveClusterStatus,
    topology: &Topology,
) -> Markup {
    let current = measure::current(snapshot);
    let is_busy = status.maintenance.is_some()
        || buttons.cluster.maintenance_request().is_some()
        || buttons.cluster.maintenance_run().is_some_and(Run::is_under_way);
    let has_margin = status.quorum.as_ref().is_some_and(|quorum| quorum.failures_survived > 0);
    let may_run = buttons.are_shown() && !is_busy && status.nodes.iter().any(|it| it.online);
    let has_buttons = may_run && has_margin;
    let columns = &COLUMNS[..COLUMNS.len() - usize::from(!has_buttons)];
    let rows = html! {
        @for node in &topology.nodes {
            @let host = current.iter().find(|host| node_name(host) == node.name).copied();
            @let is_online = status.nodes.iter().any(|it| it.name == node.name && it.online);
            @let begin = Action::from(Kind::BeginMaintenance).with("node", &node.name);
            tr id={ "node/" (node.name) } {
                (name(node, host))
                (state(buttons, status, node))
                (addresses(node))
                (facts(host))
                @if has_buttons { td { @if is_online { (buttons.one(begin)) } } }
            }
        }
        @if let Some(witness) = &topology.witness {
            tr #witness {
                th scope="row" { (plain(&witness.name)) " " span.detail { (witness.role()) } }
                td colspan=(columns.len() - 1) { (witness.state.inline()) }
            }
        }
    };
    html! {
        (table(columns, &rows))
        @if may_run { p.buttons { (buttons.one(Kind::Upgrade)) (buttons.one(Kind::Reboot)) } }
    }
}

/// `host` is `None` without a current report.
fn name(node: &Node, host: Option<&PveHost>) -> Markup {
    let address = host.and_then(management_address).and_then(|it| it.parse::<IpAddr>().ok());
    html! {
        th scope="row" {
            @if let Some(address) = address {
                a href={ "https://" (SocketAddr::new(address, PVEPROXY_PORT)) "/" }
                    target="_blank" rel="noreferrer" title="Open Proxmox VE" { (plain(&node.name)) }
            } @else {
                (plain(&node.name))
            }
            " " span.detail { (detail(node)) }
        }
    }
}

fn state(buttons: Buttons<'_>, status: &PveClusterStatus, node: &Node) -> Markup {
    // A node in maintenance is expected to be down, and a problem says more than the message.
    let is_explained = status.excused_node() == Some(&node.name)
        || status.problems.iter().any(|it| it.is_fault() && it.node.as_ref() == Some(&node.name));
    let reported = status.nodes.iter().find(|it| it.name == node.name);
    let message = reported.and_then(|it| it.message.as_ref()).filter(|_| !is_explained);
    html! {
        td {
            (node.state.inline())
            @if let Some(message) = message { p.hint { (buttons.sentence(message)) } }
        }
    }
}

/// An address has its state only if the link is in trouble there.
fn addresses(node: &Node) -> Markup {
    html! {
        td.addresses {
            @for (link, (address, state)) in &node.ports {
                div {
                    span { b { (link) } (plain(address)) }
                    @if matches!(state.tone, Tone::Bad | Tone::Warning) { (state.inline()) }
                }
            }
        }
    }
}

fn facts(host: Option<&PveHost>) -> Markup {
    let health = host.and_then(|host| host.status.as_ref()?.health.as_ref());
    let now = now();
    let booted = health.and_then(|it| it.booted_at.as_ref());
    html! {
        td data-label="Version" {
            @if let Some(version) = health.and_then(|it| it.pve_version.as_ref()) { (plain(version)) }
        }
        td data-label="Guests" {
            @if let Some(ids) = health.and_then(|it| it.running_guests.as_ref()) { (ids.len()) " running" }
        }
        td data-label="Uptime" title=[booted.map(|time| format!("Since {}", clock(time, &now)))] {
            @if let Some(booted) = booted { (span(booted, now.timestamp())) }
        }
    }
}
