//! The status page of a cluster.

use kube::ResourceExt as _;
use maud::{Markup, html};
use pvecm_core::pve::outside_copy::sheet::key_name;
use pvecm_crds::cluster::{Drifted, LinkFault, PveClusterStatus};
use pvecm_crds::problem::Problem;

use super::buttons::Buttons;
use super::votes::Votes;
use super::widgets::{ago, bullets, card, plain, prose, table};
use super::{changes, decisions, diagram, guests, matrix, nodes, problems, verdict};
use crate::commands::status::health::offline_members;
use crate::commands::status::screen::{margin, qdevice};
use crate::dialogue::measure;
use crate::output::render::affected;
use crate::output::render::problems::incidents;
use crate::source::live::ClusterSnapshot;
use crate::ui::action::Kind;
use crate::ui::mesh::Mesh;
use crate::ui::page::ClusterId;
use crate::ui::state::{State, Tone};
use crate::ui::topology::Topology;

const MOST_LINKS: usize = 8;

/// `link` selects the matrix of a large cluster.
pub fn view(buttons: Buttons<'_>, snapshot: &ClusterSnapshot, link: Option<i32>) -> Markup {
    let id = buttons.id;
    let cluster = &snapshot.cluster;
    let is_change_on_top = buttons.are_shown() && decisions::waiting_change(snapshot).is_some();
    let Some(status) = cluster.reported() else { return problems::view(buttons, snapshot) };
    let mesh = Mesh::of(snapshot);
    let topology = Topology::of_cluster(cluster, &mesh);
    let is_advised =
        |it: &Problem| it.next_steps().iter().any(|step| step.means.is_command("link"));
    let may_add_link = topology.links.len() < MOST_LINKS && !status.problems.iter().any(is_advised);
    let news = problems::view(buttons, snapshot);
    let questions =
        html! { @if buttons.are_shown() { (decisions::view(buttons, snapshot, status)) } };
    html! {
        @if incidents(status).is_empty() { (questions) (news) } @else { (news) (questions) }
        div.columns {
            div.side {
                (card("quorum", "Quorum", &quorum(buttons, status)))
                @if !is_change_on_top { (open_change(id, snapshot)) }
                (guests::latest(buttons, snapshot))
                (outside_copy(snapshot))
                (verdict::accepted(buttons, cluster))
            }
            div.wide {
                section.card #topology {
                    div.spread { h2 { "Nodes and links" } @if may_add_link { (buttons.one(Kind::AddLink)) } }
                    (nodes::view(buttons, snapshot, status, &topology))
                    (diagram::legends(&topology.links, None))
                }
                @if mesh.members.len() > 1 {
                    @let paths = matrix::view(buttons, &mesh, &topology.links, link);
                    (card("paths", "Paths", &html! { (paths) (link_faults(status)) }))
                }
                (drift(buttons, &status.drift))
                (problems::history(buttons, status))
            }
        }
    }
}

/// The age of the newest copy. The cause of a failure is among the problems.
fn outside_copy(snapshot: &ClusterSnapshot) -> Markup {
    let reports = measure::current(snapshot)
        .into_iter()
        .filter_map(|host| host.status.as_ref()?.health.as_ref()?.outside_copy.as_ref());
    let Some(report) = reports.max_by_key(|report| &report.written_at) else { return html! {} };
    let Some(written) = &report.written_at else { return html! {} };
    let content = html! {
        p { "Written to " (plain(&report.storage)) " " (ago(Some(written))) "." }
        p { "It needs the recovery sheet with the key " (key_name(&report.recipient)) "." }
        @if report.rehearsal_failure.is_some() {
            p { (State::new(Tone::Warning, "It does not restore completely").inline()) }
        } @else if let Some(time) = &report.rehearsed_at {
            p { "Restored in a rehearsal " (ago(Some(time))) "." }
        } @else {
            p { "Its restore is not rehearsed yet." }
        }
        @if report.failure.is_some() {
            (State::new(Tone::Warning, "It may lack later changes").inline())
        } @else {
            p.hint { "The next one is written when a file changes." }
        }
    };
    card("copy", "Outside copy", &content)
}

fn quorum(buttons: Buttons<'_>, status: &PveClusterStatus) -> Markup {
    let Some(quorum) = &status.quorum else {
        return State::new(Tone::Unknown, "No host reports its votes").inline();
    };
    let votes = Votes::from(quorum);
    html! {
        (votes.bar())
        dl.facts {
            dt { "Margin" }
            dd {
                @if votes.is_quorate { (buttons.sentence(&margin(quorum.failures_survived))) } @else { "No quorum" }
            }
            @if let Some(device) = qdevice(quorum) { dt { "QDevice" } dd { (buttons.sentence(&device)) } }
            dt { "Config" }
            dd {
                @if let Some(version) = status.config_version {
                    "Version " (version)
                } @else {
                    "The version is unknown or differs between nodes"
                }
            }
            (verdict::trials(buttons))
        }
    }
}

fn open_change(id: &ClusterId, snapshot: &ClusterSnapshot) -> Markup {
    let Some(change) = snapshot.open() else { return html! {} };
    let content = html! {
        p { (prose(&affected::description(change))) }
        p.hint { (change.name_any()) " · " (changes::position(change)) }
        a.button href=(id.change_page(change).href()) { "Show the change" }
    };
    card("open-change", "Current change", &content)
}

/// The causes that the hosts know. The matrix has them only as tooltips.
fn link_faults(status: &PveClusterStatus) -> Markup {
    let offline = offline_members(status);
    let has_cause = |fault: &&LinkFault| fault.message.is_some() && !offline.contains(&&*fault.to);
    let faults = status.links.iter().filter(has_cause);
    let faults: Vec<_> = faults.map(|fault| format!("Link {fault}")).collect();
    html! {
        @if !faults.is_empty() {
            details { summary { "Causes (" (faults.len()) ")" } (bullets(&faults)) }
        }
    }
}

fn drift(buttons: Buttons<'_>, drift: &[Drifted]) -> Markup {
    if drift.is_empty() {
        return html! {};
    }
    let rows = html! {
        @for Drifted { hosts, key, spec, pmxcfs, disk, running } in drift {
            tr {
                th scope="row" { code { (plain(key)) } }
                @for value in [spec, pmxcfs, disk, running] {
                    td { (plain(value.as_deref().unwrap_or("-"))) }
                }
                td { (plain(&hosts.join(", "))) }
            }
        }
    };
    let header = ["Key", "Spec", "/etc/pve", "Disk", "Running", "Hosts"];
    let content = html! {
        (table(&header, &rows))
        @if buttons.are_shown() {
            p.buttons {
                @if drift.len() == 1 {
                    (buttons.one(Kind::KeepEdit)) (buttons.one(Kind::RevertEdit))
                } @else {
                    (buttons.labelled("Keep all", Kind::KeepEdit.into()))
                    (buttons.labelled("Revert all", Kind::RevertEdit.into()))
                }
            }
        }
    };
    card("drift", "Manual edits (drift)", &content)
}
