//! Gives a guest back to one node after its migration was killed.
//!
//! A killed migration leaves the lock, a process on both nodes, and possibly neither of them running.
//! Proxmox VE moves the configuration after the transfer, and resumes the target only after that. So
//! the node with the configuration always has the guest's present state.

use std::io;

use super::guest::{self, Guest};
use crate::ports::Host;

/// Ends the other process, removes the lock, and lets the guest run. Call it only when no task runs for
/// the guest. Returns what was done, or `None` if the migration has left no lock.
pub fn after_migration(host: &Host, id: u32, target: &str) -> io::Result<Option<String>> {
    let locked = guest::find(host, id)?.filter(|it| it.config.lock() == Some("migrate"));
    let Some(Guest { node, is_container, .. }) = locked else { return Ok(None) };
    // Without quorum, /etc/pve may not show that the guest has arrived, and the wrong process would end.
    if !host.pmxcfs.writable() {
        return Err(io::Error::other(format!("{} has no quorum", host.machine.hostname())));
    }
    let source = host.machine.hostname();
    let run = |node: &str, line: String| {
        host.guests.run_on_node(&line, node, guest::address_of(host, node)?)
    };
    if is_container {
        return run(&node, format!("pct unlock {id}")).map(|_| Some(format!("it is on {node}")));
    }
    let has_arrived = node != source;
    let other = if has_arrived { &source } else { target };
    // Nothing resumes that process, so the guest may run even if it cannot be stopped.
    let stopped = run(other, format!("qm stop {id} --skiplock 1 --migratedfrom {node}"));
    run(&node, format!("qm unlock {id}"))?;
    let status = run(&node, format!("qm status {id} --verbose"))?;
    match status.lines().find_map(|line| line.strip_prefix("qmpstatus: ")) {
        Some("running") => {}
        // A migration leaves its source in `postmigrate`, so the administrator has paused this one.
        Some("paused") if !has_arrived => {}
        Some("stopped") | None => return Ok(Some(format!("{node} does not report it as running"))),
        Some(_) => drop(run(&node, format!("qm resume {id}"))?),
    }
    Ok(Some(match stopped {
        Ok(_) => format!("it runs on {node}"),
        Err(_) => format!(
            "it runs on {node}, and `qm stop {id} --skiplock 1 --migratedfrom {node}` on {other} ends \
             its paused copy"
        ),
    }))
}
