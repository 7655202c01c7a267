//! Empties a node with the administrator's command, and checks the result. `pvenode migrateall` exits
//! with 0 although it has skipped a guest or failed to migrate it.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Context as _;
use pvecm_core::situation::guest_table::named_guests;

use super::guests::{outlook, running_on};
use super::node_command::NodeCommand;
use super::permission::Gate;
use crate::exit::refuse;
use crate::output;
use crate::source::live::ClusterSnapshot;

/// An agent reports within this time that a guest has left.
const REPORTED_WITHIN: Duration = Duration::from_secs(20);

/// Returns once no guest runs on the node, and the cluster can still do without it.
pub async fn drain(gate: &Gate, node: &str, command: &NodeCommand) -> anyhow::Result<()> {
    let stays = format!("{node} stays in maintenance until `{}`", gate.end_command());
    match command.run(node).await? {
        Ok(status) if status.success() => {}
        Ok(status) => {
            let running = running_on(&gate.snapshot().await?, node).filter(|ids| !ids.is_empty());
            let left = running.map(|ids| format!(", and {node} still runs {}", named_guests(&ids)));
            refuse!("the drain command has failed ({status}){}; {stays}", left.unwrap_or_default())
        }
        Err(error) => {
            gate.withdraw(node).await?;
            return Err(error).with_context(|| format!("cannot run {}", command.program()));
        }
    }
    if let Some(left) = wait_until_empty(gate, node).await? {
        refuse!("{node} is not empty, so your command was not run: {left}; {stays}");
    }
    output::say(format!("{node}: no guest runs there"))?;
    // A drain may take hours.
    match gate.present_objection().await? {
        Some(why) => refuse!("{node} must not go down now: {why}; {stays}"),
        None => Ok(()),
    }
}

/// Says what is left if the node does not become empty.
async fn wait_until_empty(gate: &Gate, node: &str) -> anyhow::Result<Option<String>> {
    let mut follower = gate.editor.follower(gate.timeout).on_stderr();
    let unknown =
        || format!("its agent does not report its guests; run `pvecm-agent doctor` on {node}");
    let mut left = unknown();
    let mut before = None;
    while let Some(snapshot) = follower.next_snapshot().await? {
        let running = running_on(&snapshot, node);
        if running.as_ref().is_some_and(BTreeSet::is_empty) {
            return Ok(None);
        }
        if running != before {
            left = running.as_ref().map_or_else(unknown, |ids| {
                format!(
                    "it still runs {}, which you have to migrate or shut down",
                    named_guests(ids)
                )
            });
            if let Some(ids) = &running {
                follower.report(format!("waiting: {node} still runs {}", named_guests(ids)))?;
            }
        }
        let is_moving = running.as_ref().is_some_and(|ids| may_ha_move(&snapshot, node, ids));
        if !is_moving && follower.quiet_time() >= REPORTED_WITHIN {
            break;
        }
        before = running;
    }
    Ok(Some(left))
}

/// The command only asks HA to move its guests, and does not wait for that.
fn may_ha_move(snapshot: &ClusterSnapshot, node: &str, running: &BTreeSet<u32>) -> bool {
    let Some(mut outlook) = outlook(snapshot, node) else { return true };
    for stuck in outlook.unmovable.iter().filter(|it| it.is_certain) {
        outlook.of_ha.retain(|id| !stuck.guests.contains(id));
    }
    !outlook.of_ha.is_disjoint(running)
}
