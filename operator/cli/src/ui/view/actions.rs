//! The form that says what an action will do, and asks for its input.

use std::collections::BTreeSet;
use std::net::IpAddr;

use ipnet::IpNet;
use kube::ResourceExt as _;
use maud::{Markup, html};
use pvecm_core::health::Code;
use pvecm_core::rollout::maintenance::Options;
use pvecm_core::whatif::Asked;
use pvecm_crds::cluster::Node;

use super::buttons::Buttons;
use super::widgets::{bullets, card, plain, prose};
use crate::commands::host::absence::AWAY_EFFECT;
use crate::commands::maintenance::guests::{forecast, has_osds, online_nodes};
use crate::commands::spec::accept::STILL_LISTED;
use crate::commands::whatif::{Cluster, predict};
use crate::exit::failure::describe;
use crate::output::render::affected::{link_in, shared_networks};
use crate::source::live::{self, ClusterSnapshot, management_address};
use crate::source::plan;
use crate::ui::action::{Action, CONSENTS, Kind};
use crate::ui::page::View;

pub fn form(buttons: Buttons<'_>, snapshot: &ClusterSnapshot, action: &Action) -> Markup {
    let kind = action.kind;
    let nodes = &snapshot.cluster.spec.nodes;
    let needs_node = matches!(kind, Kind::Away | Kind::Back | Kind::BeginMaintenance);
    let has_node = nodes.iter().any(|node| action.field("node") == Some(&node.name));
    let is_connected = |node: &Node| {
        snapshot.hosts.values().any(|it| it.name_any() == node.host() && live::is_connected(it))
    };
    // A checkbox that is cleared sends nothing, so the address must not keep its value.
    let cleared = action.clone().with("without", "");
    let cleared = CONSENTS.iter().fold(cleared, |action, (name, _)| action.with(name, ""));
    let target = buttons.id.page(View::Action(cleared));
    let shows_plan =
        matches!(kind, Kind::AddLink | Kind::Upgrade | Kind::Reboot) || kind.asks_by_itself();
    let content = html! {
        @if needs_node && !has_node {
            p { "Choose the node." }
            p.buttons {
                @for node in nodes.iter().filter(|it| kind != Kind::Away || !is_connected(it)) {
                    (buttons.labelled(&plain(&node.name), action.clone().with("node", &node.name)))
                }
            }
        } @else {
            form.fields method="post" action=(target.href()) {
                (effect(snapshot, action))
                p.buttons {
                    button.button.act.first { @if shows_plan { "Show the plan" } @else { (kind.label()) } }
                    a.button href=(buttons.id.page(View::STATUS).href()) { "Cancel" }
                }
            }
        }
    };
    card("action", kind.label(), &content)
}

fn begin_maintenance(snapshot: &ClusterSnapshot, action: &Action, node: &str) -> Markup {
    html! {
        p.lead { "Without " (node) ": " (prose(&without(snapshot, node))) }
        p { "The node may go down if the other nodes are healthy and keep quorum, and HA and Ceph agree." }
        p { "Its guests move away first. No change starts until you end the maintenance." }
        @if has_osds(snapshot, node) { p { "The node's OSDs get Ceph's flag noout until they are back." } }
        @for line in forecast(snapshot, node, action.options()).effects { p { (prose(&line)) "." } }
        (consents(snapshot, action, &[node]))
    }
}

/// The checkboxes that these nodes may need, below the reasons for them.
fn consents(snapshot: &ClusterSnapshot, action: &Action, nodes: &[&str]) -> Markup {
    let forecasts = nodes.iter().map(|node| forecast(snapshot, node, Options::default()));
    let obstacles: Vec<String> = forecasts.flat_map(|it| it.obstacles).collect();
    let spec = &snapshot.cluster.spec;
    let is_pair =
        spec.nodes.len() == 2 && spec.quorum.as_ref().is_none_or(|it| it.device.is_none());
    let is_offered =
        |name| if name == "allow-quorum-loss" { is_pair } else { !obstacles.is_empty() };
    html! {
        @for line in &obstacles { p { (prose(line)) "." } }
        @for (name, label) in CONSENTS {
            @if is_offered(name) {
                label.choice {
                    input type="checkbox" name=(name) checked[action.field(name).is_some()];
                    (label) " (" code { "--" (name) } ")"
                }
            }
        }
    }
}

fn start_run(snapshot: &ClusterSnapshot, action: &Action, lead: &str) -> Markup {
    html! {
        p.lead { (lead) }
        p { "Each node's guests migrate away and back. All nodes are checked before you are asked." }
        (consents(snapshot, action, &online_nodes(snapshot)))
    }
}

fn end_maintenance(snapshot: &ClusterSnapshot) -> Markup {
    let Some(held) = snapshot.cluster.maintenance() else {
        return html! { p.lead { "No node is in maintenance." } };
    };
    html! {
        p.lead { (plain(&held.node)) " gives back its permission to go down." }
        p { "Changes can start again as soon as the node is healthy." }
        p { "Its guests come home. The maintenance ends when they and the Ceph daemons run again." }
        @if !held.missing.is_empty() {
            label.choice {
                input type="checkbox" name="without" value=(held.missing.join(","));
                "Go on without " (plain(&held.missing.join(", ")))
            }
        }
    }
}

/// What the command will do, and the fields that it needs.
fn effect(snapshot: &ClusterSnapshot, action: &Action) -> Markup {
    let node = plain(action.field("node").unwrap_or("all nodes"));
    match action.kind {
        Kind::Accept => html! {
            @let code = action.field("code").unwrap_or_default();
            p.lead { (plain(code)) " will no longer be listed or sent for " (node) "." }
            p { (prose(Code::named(code).page().means)) }
            p { "No node changes. " (STILL_LISTED) }
        },
        Kind::Dismiss => html! {
            p.lead { "This reboot of " (node) " will move to the history. The next one will be listed again." }
        },
        Kind::Withdraw => html! {
            p.lead { (plain(action.field("code").unwrap_or_default())) " will be listed and sent again for " (node) "." }
        },
        Kind::Away => html! {
            p.lead { (node) " will count as switched off until you declare it back." }
            p { (AWAY_EFFECT) }
            label {
                "How do you know that it is off?"
                input name="because" value=[action.field("because")] required maxlength="200";
            }
        },
        Kind::Back => html! {
            p.lead { (node) " will no longer count as away or dead. Changes will wait for it again." }
        },
        Kind::BeginMaintenance => begin_maintenance(snapshot, action, &node),
        Kind::EndMaintenance => end_maintenance(snapshot),
        Kind::Upgrade => start_run(
            snapshot,
            action,
            "One node after the other is upgraded, and reboots if it needs to.",
        ),
        Kind::Reboot => start_run(snapshot, action, "One node after the other reboots."),
        Kind::ResumeRun => html! {
            p.lead { "The run goes on where it has stopped. A new run shows its plan first." }
        },
        Kind::AbortRun => html! {
            p.lead { "No further node is touched. The guests of the present node come home." }
            p { "An installation or a migration that has begun is completed first." }
        },
        Kind::AddLink => networks(snapshot, action),
        Kind::Retry => retried(snapshot),
        Kind::Repair
        | Kind::Restore
        | Kind::RestoreGuest
        | Kind::Measure
        | Kind::KeepEdit
        | Kind::RevertEdit
        | Kind::Undo
        | Kind::Decline => {
            html! { p { "Nothing changes until you have agreed to the plan." } }
        }
    }
}

/// The networks that all nodes have and no link uses, and the fields for another one.
fn networks(snapshot: &ClusterSnapshot, action: &Action) -> Markup {
    let mut free = shared_networks(&snapshot.observed());
    free.retain(|network| link_in(&snapshot.cluster, network).is_none());
    let given = action.field("network");
    let interface = action.field("interface");
    let chosen = free.iter().find(|it| given == Some(&it.to_string()) && interface.is_none());
    let is_other = free.is_empty() || chosen.is_none() && given.or(interface).is_some();
    html! {
        fieldset {
            legend.lead { "Which network should the link use?" }
            @for network in &free {
                label.choice id={ "network/" (network) } {
                    input type="radio" name="shared" value=(network) required checked[chosen == Some(network)];
                    strong { (network) } span.hint { (plain(&place_of(snapshot, network))) }
                }
            }
            label.choice #other {
                input type="radio" name="shared" value="" checked[is_other]; "Another network"
            }
            label.typed {
                "Network, such as 10.52.0.0/24"
                input name="network" value=[given.filter(|_| is_other)] maxlength="50";
            }
            label.typed {
                "Interface on which each node gets an address"
                (interface_field(snapshot, interface))
            }
        }
    }
}

/// A choice of the interfaces that can get an address on all nodes.
fn interface_field(snapshot: &ClusterSnapshot, given: Option<&str>) -> Markup {
    let healths = snapshot.hosts.values().filter_map(|it| it.status.as_ref()?.health.as_ref());
    let usable = healths.filter(|health| !health.interfaces.is_empty()).map(|health| {
        let free = health.interfaces.iter().filter(|it| it.port_of.is_none());
        free.map(|it| it.name.as_str()).collect::<BTreeSet<_>>()
    });
    let Some(shared) = usable.reduce(|all, own| &all & &own) else {
        return html! { input name="interface" value=[given] maxlength="15"; };
    };
    html! {
        select name="interface" {
            option value="" { "None: the nodes have addresses there" }
            @for name in shared { option value=(name) selected[given == Some(name)] { (plain(name)) } }
        }
    }
}

/// The interfaces on which the nodes have a network.
fn place_of(snapshot: &ClusterSnapshot, network: &IpNet) -> String {
    let statuses = snapshot.hosts.values().filter_map(|host| host.status.as_ref());
    let mut interfaces = Vec::new();
    for address in statuses.flat_map(|status| &status.addresses) {
        let is_inside = address.cidr.parse().is_ok_and(|it: IpNet| it.trunc() == *network);
        if is_inside && !interfaces.contains(&address.interface) {
            interfaces.push(address.interface.clone());
        }
    }
    let mut named = snapshot.hosts.values().filter_map(management_address);
    let is_management = named.any(|it| it.parse().is_ok_and(|ip: IpAddr| network.contains(&ip)));
    let role = if is_management { ", the management network" } else { "" };
    format!("On {}{role}", interfaces.join(", "))
}

/// What `whatif` predicts for the loss of a node.
fn without(snapshot: &ClusterSnapshot, node: &str) -> String {
    let asked = Asked { lose: vec![node.to_owned()], ..Asked::default() };
    let cluster = Cluster::of(&snapshot.cluster.name_any(), &snapshot.observed());
    match cluster.and_then(|cluster| predict(&cluster, &asked, false)) {
        Ok(output) => output.failures.into_iter().map(|failure| failure.verdict).collect(),
        Err(error) => describe(&error),
    }
}

/// `retry` lets the operator go on before it asks, so the form has the plan.
fn retried(snapshot: &ClusterSnapshot) -> Markup {
    let plan = match plan::of_cluster(snapshot) {
        Ok(plan) => plan,
        Err(error) => return html! { p { (prose(&describe(&error))) } },
    };
    let changes =
        plan.changes().map(|one| format!("{}. Impact: {}", one.summary, one.interruption));
    let changes: Vec<_> = changes.collect();
    html! {
        p.lead {
            @if changes.is_empty() { "No change is planned now." } @else { "These changes will be tried again:" }
        }
        (bullets(&changes))
    }
}
