//! Renames this node. Once the host has its new name, the rest only goes forward: here, or at the next
//! boot before the guests start.

use std::future::ready;
use std::io;

use pvecm_core::change::HostAction;
use pvecm_core::conf::Config;
use pvecm_core::ids::NodeName;
use pvecm_core::kinds::rename::host::{
    CARRIED_OVER, DEPENDENTS, PATHS, changes, check_name_unused, check_resolves, obstacles,
};
use pvecm_core::net::host_files::{EditRefusal, Files, RENAMING, renaming};
use pvecm_core::pve::history::guest::{Operation, Timeline, permit};
use pvecm_core::pve::history::paths::configured_guest;
use pvecm_core::pve::references::rename_node;

use super::remove::edit_references;
use super::trust;
use crate::host::guest_rule;
use crate::host::host_edit::write;
use crate::host::inventory::read_inventory;
use crate::ports::{FileOperation, Host, HostError};
use crate::stage::daemons::{restart_pmxcfs, write_in_time};
use crate::stage::error::{ActionError, StageError, not_started};
use crate::stage::guests::check_carried;
use crate::stage::host_edit::{edit, state, within};
use crate::stage::task::Task;

const LOCK_MS: u64 = 20_000;

/// The old and the new name of this host's unfinished rename.
pub fn pending(host: &Host) -> Result<Option<[NodeName; 2]>, HostError> {
    Ok(renaming(&host.settings.read_files(&[RENAMING])?))
}

/// Runs this host's part, as the renamed node or as another one.
pub async fn run(
    host: &Host,
    task: &Task<'_>,
    action: &HostAction,
    from: &NodeName,
    to: &NodeName,
) -> Result<(), ActionError> {
    if host.machine.hostname() == from.as_str() && state(host, task).map_err(not_started)?.is_none()
    {
        check(host, from, to, action.only_checks).map_err(not_started)?;
        // The boot check must know both names before corosync.conf changes.
        write(host, RENAMING, &format!("{from} {to}\n")).map_err(not_started)?;
    }
    edit(host, task, action, ready(Ok(()))).await?;
    let is_own = pending(host).map_err(not_started)? == Some([from.clone(), to.clone()]);
    if !is_own || action.only_checks || host.machine.hostname() != to.as_str() {
        return Ok(());
    }
    finish(host, task, from).await.map_err(ActionError::Failed)
}

fn check(host: &Host, from: &NodeName, to: &NodeName, only_checks: bool) -> Result<(), StageError> {
    if !host.settings.allows_edits() {
        return Err(EditRefusal::NotAllowed.into());
    }
    if !only_checks && lists(host, from)? {
        let why = "corosync.conf still has the old name";
        return Err(StageError::NotRenamable(from.clone(), to.clone(), why));
    }
    let inventory = read_inventory(host, from.as_str())?;
    check_name_unused(
        &Files::new(),
        from,
        to.as_str(),
        obstacles(&inventory.references, &inventory.node_settings),
    )?;
    refusals(host, from, to)?.into_iter().next().map_or(Ok(()), Err)
}

/// What prevents the rename, apart from what the planner reads in this host's inventory.
pub fn refusals(
    host: &Host,
    from: &NodeName,
    to: &NodeName,
) -> Result<Vec<StageError>, StageError> {
    let mut found = Vec::new();
    if host.node_files.node_directories()?.contains(to) {
        let why = "/etc/pve/nodes has a directory of that name; move it away";
        found.push(StageError::NotRenamable(from.clone(), to.clone(), why));
    }
    let own: Vec<_> =
        host.machine.addresses().into_iter().filter_map(|address| address.ip()).collect();
    let edited = changes(&host.settings.read_files(PATHS)?, from.as_str(), from, to).files;
    let look_up = || host.machine.resolve(to.as_str()).unwrap_or_default();
    found.extend(check_resolves(&edited, to, &own, look_up).err().map(Into::into));
    if lists(host, from)? {
        // corosync looks up the host's addresses if it finds no entry with the host name (facts/corosync.md 5.1).
        for address in own {
            found.extend(
                host.settings.is_lookup_slow(address)?.then_some(StageError::SlowLookup(address)),
            );
        }
    }
    let guests = read_inventory(host, from.as_str())?.guests;
    found.extend(check_carried(host, from.as_str(), &guests).err());
    found.extend(
        check_name_unused(&host.settings.read_files(DEPENDENTS)?, from, to.as_str(), Vec::new())
            .err()
            .map(Into::into),
    );
    Ok(found)
}

fn lists(host: &Host, name: &NodeName) -> Result<bool, StageError> {
    let config = host.pmxcfs.read_conf()?.map(|bytes| Config::parse(&bytes)).transpose()?;
    Ok(config.is_some_and(|config| config.nodes.iter().any(|node| node.name == *name)))
}

fn has_pmxcfs_the_name(host: &Host) -> bool {
    let members = host.settings.read_text("/etc/pve/.members").ok().flatten().unwrap_or_default();
    serde_json::from_str(&members)
        .is_ok_and(|it: serde_json::Value| it["nodename"] == host.machine.hostname())
}

async fn finish(host: &Host, task: &Task<'_>, from: &NodeName) -> Result<(), StageError> {
    // After a boot, pmxcfs has the new name, and guests may be starting.
    if !has_pmxcfs_the_name(host) {
        restart_pmxcfs(host, task).await?;
    }
    let left_ms = u64::from(task.pending.stage.confirm_timeout_secs) * 1000;
    let former = from.clone();
    let moved =
        write_in_time(host, task, async move |host: Host| take_over(&host, &former, left_ms).await)
            .await;
    // An LRM that kept the old name would prevent the next attempt from disarming HA.
    let refreshed = host.settings.refresh_daemons(true);
    moved?;
    // Only a new certificate lets the other nodes reach this one, so that comes in any case.
    trust::follow_own_change(host, task).await.map_err(ActionError::into_cause)?;
    // A daemon may have written to the old directory until its restart.
    take_directory(host, from)?;
    Ok(refreshed.and_then(|()| write(host, RENAMING, ""))?)
}

/// Moves the guests and the node's other files, and renames it in the lists of /etc/pve. Waits this long
/// for quorum.
pub async fn take_over(host: &Host, from: &NodeName, millis: u64) -> Result<(), StageError> {
    let to = &host.machine.hostname();
    let attempt = move || async move {
        if !host.pmxcfs.writable() {
            return Err(StageError::PmxcfsDoesNotWork);
        }
        // The name belongs to another node by now.
        if lists(host, from)? {
            return Ok(());
        }
        for kind in CARRIED_OVER {
            let renamed = |text: &str| rename_node(kind, text, from.as_str(), to);
            // An unneeded lock could be a dead host's, and last two minutes.
            let text = String::from_utf8_lossy(
                &host.node_files.read_references(kind)?.unwrap_or_default(),
            )
            .into_owned();
            if renamed(&text) != text {
                edit_references(host, kind, LOCK_MS, |text| Ok(renamed(text))).await?;
            }
        }
        Ok(take_directory(host, from).map_err(FileOperation::Write.of("/etc/pve/nodes"))?)
    };
    within(host, millis, attempt).await
}

/// Moves each guest's configuration under Proxmox VE's lock on it.
fn take_directory(host: &Host, from: &NodeName) -> io::Result<()> {
    host.node_files.take_directory(from, &|path| {
        let Some(id) = configured_guest(path) else { return Ok(None) };
        let (lock, whereabouts) = guest_rule::lock(host, id, path);
        let timeline = Timeline::on_node(id, from.as_str());
        permit(&timeline, Operation::Follow, &whereabouts).map_err(io::Error::other)?;
        Ok(lock)
    })
}
