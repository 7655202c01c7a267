//! Plans that the leaving nodes without quorum become standalone, each with its own guests.

use super::host::{ha_guests, moved_guest};
use crate::change::{Action, Plan, Proposed, RepairAction, Risk};
use crate::kinds::common::plan::baseline::{Member, host_list};
use crate::kinds::common::plan::repair_stage::{KnownFile, available};
use crate::kinds::remove::removal_checks::refuse_shared;
use crate::pve::history::guest::advice;
use crate::reason::{Cause, Obstacle};
use crate::situation::Situation;
use crate::situation::separation::separates;

/// The other nodes keep such a node in their nodelist, until they have quorum and remove it.
pub(crate) fn plan(situation: Situation<'_>) -> Result<Option<Plan<Proposed>>, Obstacle> {
    let Situation { desired, observed, .. } = situation;
    let leaving = situation.leaving();
    let mut members = available(&leaving, situation);
    members.retain(|Member { node, view }| {
        !view.quorate && view.inventory().is_some() && separates(desired, node, observed).is_some()
    });
    let file = members.first().and_then(|first| KnownFile::of(desired, observed, *first));
    let Some(file) = file else { return Ok(None) };
    members.retain(|it| file.config.nodes.iter().any(|node| node.name == it.node.name));
    let with_all = members.len() == file.config.nodes.len();
    let names = host_list(members.iter().map(|member| member.node));
    let copy = situation.ended_copy(members.iter().map(|member| &member.node.host));
    let summary = format!("Make {names} standalone without quorum, each with its own guests{copy}");
    let action = |member: &Member<'_>| RepairAction::Detach {
        shared_storages: member.view.may_share.clone(),
        with_all,
    };
    let mut stage =
        file.stage(desired, summary.clone(), Risk::Dissolution, [], action(&members[0]));
    for member @ Member { node, view } in &members {
        let host = &node.host;
        refuse_shared(host, view, Some(&view.may_share))?;
        if let Some(guest) = ha_guests(&view.references).next().filter(|_| !with_all) {
            let message = format!(
                "{host} cannot become standalone alone, because HA on the other nodes would start \
                 {guest} a second time; make all nodes standalone, or bring {host} back first"
            );
            return Obstacle::stop(Cause::GuestWouldRunTwice, message);
        }
        if let Some((guest, other)) = moved_guest(host, observed) {
            let message = format!(
                "{host} cannot become standalone, because guest {guest} would start both there and on \
                 {other}; reconnect {host} first, or {}",
                advice::remove_copy(&view.hostname)
            );
            return Obstacle::stop(Cause::GuestWouldRunTwice, message);
        }
        if view.ha.may_reset() {
            let message =
                format!("the HA watchdog of {host} is about to reset it; wait until it has booted");
            return Obstacle::stop(Cause::HaNotIdle, message);
        }
        stage.actions.insert(host.clone(), vec![Action::Repair(action(member))]);
    }
    Ok(Some(file.plan(desired, summary, vec![stage])))
}
