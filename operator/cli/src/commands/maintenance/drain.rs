//! Empties a node with the administrator's command, and checks the result. `pvenode migrateall` exits
//! with 0 although it has skipped a guest or failed to migrate it.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Context as _;
use pvecm_core::pve::ha::DisarmObstacle;
use pvecm_core::situation::guest_table::GuestTable;

use super::guests::{movable_by_ha, outlook, running_on};
use super::node_command::NodeCommand;
use super::permission::Gate;
use crate::exit::refuse;
use crate::source::live::ClusterSnapshot;

/// An agent reports within this time that a guest has left.
const REPORTED_WITHIN: Duration = Duration::from_secs(20);
/// The command only asks HA to move its guests. HA begins within this time, or has declined.
const HA_BEGINS_WITHIN: Duration = Duration::from_mins(1);

/// Runs the command, and returns once no guest runs on the node.
pub async fn drain(gate: &Gate, node: &str, command: &NodeCommand) -> anyhow::Result<()> {
    match command.run(node).await? {
        Ok(status) if status.success() => require_empty(gate, node).await,
        Ok(status) => {
            let snapshot = gate.snapshot().await?;
            let table = snapshot.guest_table();
            let running = running_on(&snapshot, node).filter(|ids| !ids.is_empty());
            let left = running.map(|ids| format!(", and {node} still runs {}", table.named(&ids)));
            let left = left.unwrap_or_default();
            refuse!("the drain command has failed ({status}){left}; {}", gate.stays(node))
        }
        Err(error) => {
            gate.withdraw(node).await?;
            Err(error).with_context(|| format!("cannot run {}", command.program()))
        }
    }
}

/// Waits until no guest runs on the node, for as long as one may still leave.
pub async fn require_empty(gate: &Gate, node: &str) -> anyhow::Result<()> {
    let mut follower = gate.editor.follower(gate.timeout).on_stderr();
    let unknown =
        || format!("its agent does not report its guests; run `pvecm-agent doctor` on {node}");
    let mut left = unknown();
    let mut before = None;
    while let Some(snapshot) = follower.next_snapshot().await? {
        let running = running_on(&snapshot, node);
        let table = snapshot.guest_table();
        let is_ha_busy = is_ha_busy(&snapshot);
        let mut patience = REPORTED_WITHIN;
        match &running {
            None => left = unknown(),
            // A rule of HA may bring a guest back at once.
            Some(ids) if ids.is_empty() && is_ha_busy => {
                "HA is still moving guests".clone_into(&mut left);
                follower.report(format!("waiting: {left}"))?;
            }
            Some(ids) if ids.is_empty() => return Ok(()),
            Some(ids) => {
                if running != before {
                    follower.report(format!("waiting: {node} still runs {}", table.named(ids)))?;
                }
                let of_ha = outlook(&snapshot, node).map(|it| &movable_by_ha(&it) & ids);
                if of_ha.as_ref().is_none_or(|of_ha| !of_ha.is_empty()) {
                    patience = HA_BEGINS_WITHIN;
                }
                let is_in_mode =
                    snapshot.cluster.maintenance().is_some_and(|it| it.moves_ha_guests);
                left = remedy(&table, ids, &of_ha.filter(|_| !is_in_mode).unwrap_or_default());
            }
        }
        if is_ha_busy {
            follower.mark_active();
        }
        if follower.quiet_time() >= patience {
            break;
        }
        before = running;
    }
    refuse!("{node} is not empty, so your command was not run: {left}; {}", gate.stays(node))
}

/// A rule of HA also undoes a manual migration. Only HA's maintenance mode prevents that.
fn remedy(table: &GuestTable, running: &BTreeSet<u32>, of_ha: &BTreeSet<u32>) -> String {
    let mut parts = Vec::new();
    let others = running - of_ha;
    if !others.is_empty() {
        let guests = table.named(&others);
        parts.push(format!("it still runs {guests}, which you have to migrate or shut down"));
    }
    if !of_ha.is_empty() {
        let guests = table.named(of_ha);
        parts.push(format!(
            "HA keeps {guests} there, so end the maintenance, and go on without --no-ha"
        ));
    }
    parts.join("; ")
}

fn is_ha_busy(snapshot: &ClusterSnapshot) -> bool {
    let observed = snapshot.observed();
    let mut obstacles = observed.current().map(|(_, view)| view.fitness.disarm_obstacle);
    obstacles.any(|it| it == Some(DisarmObstacle::ResourcesBusy))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_manual_migration_is_advised_for_a_guest_that_ha_would_bring_back() {
        assert_eq!(
            remedy(&GuestTable::default(), &[100, 101].into(), &[101].into()),
            "it still runs guest 100, which you have to migrate or shut down; HA keeps guest 101 \
             there, so end the maintenance, and go on without --no-ha"
        );
    }
}
