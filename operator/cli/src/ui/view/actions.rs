//! The tab with all actions, and the form that says what an action will do.

use kube::ResourceExt as _;
use maud::{Markup, html};
use pvecm_core::health::Code;
use pvecm_core::whatif::Asked;

use super::buttons::Buttons;
use super::widgets::{bullets, card, plain, prose};
use crate::commands::host::absence::AWAY_EFFECT;
use crate::commands::spec::accept::STILL_LISTED;
use crate::commands::whatif::{Cluster, predict};
use crate::failure::describe;
use crate::source::live::ClusterSnapshot;
use crate::source::plan;
use crate::ui::action::{Action, Kind};
use crate::ui::page::View;

const GROUPS: [(&str, &str, &[Kind]); 6] = [
    (
        "Problems",
        "Repair what is broken, or try a failed change again.",
        &[Kind::Repair, Kind::Retry],
    ),
    (
        "Maintenance",
        "Check that a node may go down before you reboot it.",
        &[Kind::BeginMaintenance, Kind::EndMaintenance],
    ),
    (
        "Links",
        "With a second link, the cluster survives the failure of a network.",
        &[Kind::AddLink],
    ),
    ("Edits", "Take back the last edit of the cluster's settings.", &[Kind::Undo]),
    (
        "Absences",
        "Let changes go on without a node that is switched off.",
        &[Kind::Away, Kind::Back],
    ),
    (
        "corosync.conf",
        "Decide about an edit that you have made by hand.",
        &[Kind::KeepEdit, Kind::RevertEdit],
    ),
];

pub fn list(buttons: Buttons<'_>) -> Markup {
    html! {
        div.tiles {
            @for (heading, purpose, kinds) in GROUPS {
                (card(heading, heading, &html! {
                    p { (purpose) }
                    p.buttons { @for kind in kinds { (buttons.one(*kind)) } }
                }))
            }
        }
        p.hint { "Each action first shows what it will do." }
    }
}

pub fn form(buttons: Buttons<'_>, snapshot: &ClusterSnapshot, action: &Action) -> Markup {
    let (kind, nodes) = (action.kind, &snapshot.cluster.spec.nodes);
    let needs_node = matches!(kind, Kind::Away | Kind::Back | Kind::BeginMaintenance);
    let has_node = nodes.iter().any(|node| action.field("node") == Some(&node.name));
    let shows_plan = kind == Kind::AddLink || kind.asks_by_itself();
    let content = html! {
        @if needs_node && !has_node {
            p { "Choose the node." }
            p.buttons {
                @for node in nodes {
                    (buttons.labelled(&plain(&node.name), action.clone().with("node", &node.name)))
                }
            }
        } @else {
            form.fields method="post" action=(buttons.id.page(View::Action(action.clone())).href()) {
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
            label { "How do you know that it is off?" input name="because" required maxlength="200"; }
        },
        Kind::Back => html! {
            p.lead { (node) " will no longer count as away or dead. Changes will wait for it again." }
        },
        Kind::BeginMaintenance => html! {
            p.lead { "Without " (node) ": " (prose(&without(snapshot, &node))) }
            p { "The node may go down if the other nodes are healthy and keep quorum, and HA and Ceph agree." }
            p { "No guest is stopped. No change starts until you end the maintenance." }
            label.choice { input type="checkbox" name="ha"; "Let HA move its guests away first" }
        },
        Kind::EndMaintenance => html! {
            @if let Some(maintenance) = snapshot.cluster.maintenance() {
                p.lead { (plain(&maintenance.node)) " gives back its permission to go down." }
                p { "Changes can start again as soon as the node is healthy." }
            } @else {
                p.lead { "No node is in maintenance." }
            }
        },
        Kind::AddLink => html! {
            label { "Network, such as 10.52.0.0/24" input name="network" required maxlength="50"; }
            label {
                "Interface, only if the nodes have no address in that network yet"
                input name="interface" maxlength="15";
            }
        },
        Kind::Retry => retried(snapshot),
        Kind::Repair
        | Kind::Restore
        | Kind::KeepEdit
        | Kind::RevertEdit
        | Kind::Undo
        | Kind::Decline => {
            html! { p { "Nothing changes until you have agreed to the plan." } }
        }
    }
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
