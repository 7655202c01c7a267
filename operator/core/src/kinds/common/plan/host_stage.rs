//! The stages in which hosts edit their addresses or names.

use std::collections::BTreeMap;

use super::baseline::Member;
use super::builder::PlanBuilder;
use crate::change::{Action, HostAction, HostEdit, Risk};
use crate::ids::HostName;
use crate::net::host_files::Settings;
use crate::reason::{Cause, Cure, Obstacle, STEP};
use crate::situation::problem::listed;

/// pve-cluster may need 10 s to stop, and `pvecm updatecerts` 80 s.
const RESTART_SECS: u32 = 120;
/// An interface may need several seconds to find its carrier.
const EDIT_SECS: u32 = 30;

/// Returns the settings of a host that has to edit them.
pub(crate) fn allowing(member: Member<'_>) -> Result<&Settings, Obstacle> {
    member.view.settings.as_ref().ok_or_else(|| edits_not_allowed(&[&member.node.host]))
}

pub(crate) fn edits_not_allowed(hosts: &[&HostName]) -> Obstacle {
    let cure = Cure::run_on(hosts.iter().copied(), "pvecm-agent host-edits allow");
    let message = match hosts {
        [host] => format!("{host} does not allow edits of its addresses and name; {STEP}"),
        _ => format!("{} do not allow edits of their addresses and names; {STEP}", listed(hosts)),
    };
    Obstacle::new(Cause::EditsNotAllowed, message).cured_by([cure])
}

/// Adds a stage in which each of these hosts makes or checks its edit.
pub(crate) fn add_stage<'a>(
    builder: &mut PlanBuilder<'_>,
    summary: String,
    edits: impl IntoIterator<Item = (&'a HostName, HostEdit)>,
    only_checks: bool,
) {
    let action = |(host, edit): (&HostName, _)| {
        (host.clone(), vec![Action::EditHost(HostAction { edit, only_checks })])
    };
    let actions: BTreeMap<_, _> = edits.into_iter().map(action).collect();
    let restarts = actions.values().flatten().any(|action: &Action| action.kind().1);
    builder.local(summary, actions);
    if restarts {
        builder.raise(Risk::NodeRestart, RESTART_SECS);
    } else {
        builder.raise(Risk::Live, EDIT_SECS);
    }
}

/// The same edit for every member that allows edits. The others keep their /etc/hosts.
pub(crate) fn on_all_members<'a>(
    builder: &PlanBuilder<'a>,
    edit: &HostEdit,
) -> Vec<(&'a HostName, HostEdit)> {
    let members = builder.context().baseline.up().map(|(_, member)| member);
    let allowing = members.filter(|member| member.view.settings.is_some());
    allowing.map(|member| (&member.node.host, edit.clone())).collect()
}
