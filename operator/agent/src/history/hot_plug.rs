//! Has Proxmox VE apply the pending changes that a restore has written for a running guest.
//!
//! They are in the file already. So if this fails or never happens, the guest gets them at its next start.

use std::io;
use std::net::IpAddr;

use pvecm_core::pve::history::guest::{Adjustment, Change};
use pvecm_core::pve::history::paths::node_of;

use super::error::HistoryError;
use super::guests::{Depth, GuestIndex};
use super::recorder::Recorder;
use super::restoration::Restoration;
use super::store::{Cause, Store};
use crate::ports::{Host, SetCommand};

/// What has become of the changed settings of a guest that runs, or may run.
#[derive(Debug)]
pub(crate) struct Outcome {
    pub guest: u32,
    pub node: String,
    pub in_effect: Vec<String>,
    /// The settings that the file has again, and that the process may lack.
    pub unconfirmed: Vec<String>,
    /// The settings that wait for its next start.
    pub waiting: Vec<String>,
    pub failure: Option<(SetCommand, io::Error)>,
}

impl Outcome {
    /// The cause may quote a value, so the log has only the names of the settings.
    pub fn log_failure(&self) {
        let Self { guest, node, waiting, failure, .. } = self;
        if failure.is_some() {
            tracing::warn!(guest, node, ?waiting, "Proxmox VE has not applied the pending changes");
        }
    }
}

/// Call without the guests' locks, because Proxmox VE takes them itself.
pub(super) fn hot_plug(
    host: &Host,
    restorations: &[&Restoration],
) -> Result<Vec<Outcome>, HistoryError> {
    let mut attempts = Vec::new();
    for restoration in restorations {
        let Some(((guest, _), place)) = restoration.guest().zip(restoration.place.as_ref()) else {
            continue;
        };
        let adjustment = restoration.adjustment.as_ref();
        let Some(adjustment) = adjustment.filter(|it| it.may_run && !it.changes.is_empty()) else {
            continue;
        };
        let command = set_command(*guest, place, adjustment);
        let error = if command.values.is_empty() { None } else { run(host, &command).err() };
        attempts.push((command, error, &adjustment.changes));
    }
    if attempts.is_empty() {
        return Ok(Vec::new());
    }
    // The exit code does not say what was hot-plugged.
    Recorder::record_now(host, Cause::Write)?;
    let store = Store::open(host)?;
    let index = GuestIndex::new(&store, Depth::Recent)?;
    let mut outcomes = Vec::new();
    for (command, error, changes) in attempts {
        let timeline = index.timeline(command.guest)?;
        let waits = |change: &&Change| timeline.present().is_none_or(|file| change.waits_in(file));
        let (waiting, current): (Vec<_>, Vec<_>) = changes.iter().partition(waits);
        let (in_effect, unconfirmed) = split_by_process(host, &command, &current);
        outcomes.push(Outcome {
            guest: command.guest,
            node: command.node.clone(),
            in_effect: names(&in_effect),
            unconfirmed: names(&unconfirmed),
            waiting: names(&waiting),
            failure: error.map(|error| (command, error)),
        });
    }
    Ok(outcomes)
}

/// Returns the changes that the process has, and the others. Proxmox VE has confirmed those that it
/// has applied. Of the rest, a virtual machine can confirm only its drives.
fn split_by_process<'a>(
    host: &Host,
    command: &SetCommand,
    changes: &[&'a Change],
) -> (Vec<&'a Change>, Vec<&'a Change>) {
    let is_needed = !command.is_container && changes.iter().any(|it| it.withdraws_pending());
    let ask =
        || host.guests.drives_of_process(command.guest, &command.node, address(host, command)?);
    let drives = is_needed.then(ask).and_then(Result::ok).unwrap_or_default();
    let is_confirmed = |change: &&Change| {
        !change.withdraws_pending() || change.restored.is_some() && drives.contains(&change.name)
    };
    changes.iter().copied().partition(is_confirmed)
}

fn names(changes: &[&Change]) -> Vec<String> {
    changes.iter().map(|change| change.name.clone()).collect()
}

fn set_command(guest: u32, place: &str, adjustment: &Adjustment) -> SetCommand {
    // `qm set` reads the value of `sshkeys` from a file. The keys wait for a start in any case.
    let pending = adjustment.changes.iter().filter(|it| it.is_pending && it.name != "sshkeys");
    SetCommand {
        guest,
        node: node_of(place).unwrap_or_default().to_owned(),
        is_container: place.ends_with(&format!("/lxc/{guest}.conf")),
        values: pending.map(|change| (change.name.clone(), change.restored.clone())).collect(),
        digest: SetCommand::digest_of(&adjustment.config),
    }
}

fn run(host: &Host, command: &SetCommand) -> io::Result<()> {
    host.guests.set_guest(command, address(host, command)?)
}

/// The address of the guest's node. `None` for this node.
fn address(host: &Host, command: &SetCommand) -> io::Result<Option<IpAddr>> {
    if command.node == host.machine.hostname() {
        return Ok(None);
    }
    match host.node_files.node_addresses().get(&command.node) {
        Some(address) => Ok(Some(*address)),
        None => Err(io::Error::other("/etc/pve/.members has no address for that node")),
    }
}
