//! What waits for the user on the first screen: a change, a node in maintenance, a manual edit.

use kube::ResourceExt as _;
use maud::{Markup, html};
use pvecm_core::rollout::maintenance::run::{Run, RunKind};
use pvecm_crds::PveChange;
use pvecm_crds::cluster::PveClusterStatus;
use pvecm_crds::condition::reason;

use super::buttons::{Buttons, has_waiting_repair};
use super::changes;
use super::widgets::{card, plain, prose};
use crate::commands::maintenance::open_run;
use crate::dialogue::earlier::Earlier;
use crate::dialogue::waiting::beyond_drift;
use crate::output::render::affected;
use crate::source::live::ClusterSnapshot;
use crate::ui::action::Kind;

/// The change that waits for approval, unless a problem has the button for it.
pub fn waiting_change(snapshot: &ClusterSnapshot) -> Option<&PveChange> {
    let status = snapshot.cluster.reported()?;
    let waits = status.conditions.iter().any(|one| one.reason == reason::WAITING_FOR_APPROVAL);
    let is_offered = status.problems.iter().any(has_waiting_repair);
    snapshot.open().filter(|change| waits && !is_offered && !change.spec.approved)
}

pub fn view(buttons: Buttons<'_>, snapshot: &ClusterSnapshot, status: &PveClusterStatus) -> Markup {
    html! {
        @if let Some(change) = waiting_change(snapshot) {
            (card("waiting", "A change waits for your approval", &html! {
                p.lead { (prose(&affected::description(change))) }
                p.hint { (change.name_any()) " · " (changes::risk(change.spec.plan.risk).inline()) }
                p.buttons {
                    a.button.act.first href=(buttons.id.change_page(change).href()) { "Approve" }
                    (decline(buttons, snapshot, status))
                }
            }))
        }
        @if let Some(run) = open_run::shown(&snapshot.cluster) {
            (run_card(buttons, run))
        }
        @if let Some(node) = snapshot.cluster.maintenance_request() {
            (card("maintenance", &format!("{} is in maintenance", plain(node)), &html! {
                p { "No change starts, and no other node gets the permission to go down." }
                p.buttons { (buttons.one(Kind::EndMaintenance)) }
            }))
        } @else if let Some(held) = status.maintenance.as_ref().filter(|it| it.lacks_something()) {
            (card("maintenance", &format!("The maintenance of {} has not ended", plain(&held.node)), &html! {
                p { (plain(&held.node)) " is up, but " (prose(&held.message)) "." }
                p.buttons { (buttons.one(Kind::EndMaintenance)) }
            }))
        }
    }
}

fn run_card(buttons: Buttons<'_>, run: &Run) -> Markup {
    let title = match run.request.kind {
        RunKind::Upgrade => "Upgrade of the nodes",
        RunKind::Reboot => "Rolling reboot",
    };
    card(
        "rolling",
        title,
        &html! {
            p.lead { (prose(&run.summary().replacen('t', "T", 1))) "." }
            @if !run.report.is_empty() { ul { @for line in &run.report { li { (prose(line)) } } } }
            @if !run.has_ended() {
                p.hint { "Remaining: " (plain(&run.remaining.join(", "))) }
                p.buttons {
                    @if !run.is_active() { (buttons.one(Kind::ResumeRun)) }
                    (buttons.one(Kind::AbortRun))
                }
            }
        },
    )
}

/// `undo` declines a change only if that comes from the last edit. Otherwise it would take back an
/// edit that has nothing to do with the change.
fn decline(buttons: Buttons<'_>, snapshot: &ClusterSnapshot, status: &PveClusterStatus) -> Markup {
    let hint = |text| html! { span.hint { (text) } };
    let earlier = Earlier::of(&snapshot.cluster);
    let met = status.met.as_ref().map(|met| met.generation);
    let repairs = snapshot.cluster.spec.repairs.as_ref();
    let is_requested = repairs.is_some_and(|repairs| !repairs.restore_guests.is_empty());
    let only_reverts =
        !status.drift.is_empty() && beyond_drift(snapshot).is_ok_and(|others| others.is_empty());
    if !is_requested && snapshot.state().is_ok_and(|state| state.has_open_repair()) {
        hint(
            "A repair is proposed for as long as its fault exists. It starts only if you approve it.",
        )
    } else if met.is_some_and(|met| earlier.count_after(met) == 1) && !only_reverts {
        buttons.one(Kind::Decline)
    } else if status.drift.is_empty() {
        hint("To decline it, take back the edit of the spec that asks for it.")
    } else {
        buttons.labelled("Decline, and keep the manual edit", Kind::KeepEdit.into())
    }
}
