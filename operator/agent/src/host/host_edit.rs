//! The privileged part of a host edit, which runs in its own unit (ADR 28).
//!
//! The agent writes a request and later its verdict. The unit writes the record, and alone decides
//! the outcome. It restores the old state unless the verdict comes in time, and needs neither the agent
//! nor the API server for that. A timer starts it while a record is open, and so does a boot.

use std::collections::BTreeMap;

use pvecm_core::change::{HostAction, HostEdit};
use pvecm_core::conf::Config;
use pvecm_core::ids::{ChangeNumber, LinkNumber};
use pvecm_core::kinds::address::host::{self as address, Interface, Machine, MtuRefusal};
use pvecm_core::kinds::rename::host as rename;
use pvecm_core::net::host_files::{Changes, EditRefusal, KernelStep};
use pvecm_core::protocol::Attempt;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::host::small_file;
use crate::ports::{BootTime, DiskFile, FileOperation, Host, HostError, Unit};

pub(crate) const REQUEST: &str = "/var/lib/pvecm-agent/host-edit.json";
pub(crate) const RECORD: &str = "/var/lib/pvecm-agent/host-edit-record.json";
/// A start can coincide with one by the timer that has read the earlier request.
const STARTS: usize = 3;

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Request {
    pub attempt: Attempt,
    /// `None` if a command makes the edit itself, and the unit only ends it.
    pub action: Option<HostAction>,
    pub deadline: BootTime,
    /// `Committed` or `Restored`, once the agent has checked the result.
    pub verdict: Option<State>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum State {
    Open,
    Committed,
    Refused(String),
    Restored(String),
    /// The kernel refused to go back. The files are restored.
    Failed(String),
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Record {
    pub attempt: Attempt,
    pub state: State,
    boot_id: String,
    /// The earlier contents by path. They stay as a backup until the next edit.
    files: Vec<(String, String)>,
    /// In the order in which they run.
    undo: Vec<KernelStep>,
    /// The rollback also restarts the network.
    #[serde(default)]
    restarts_network: bool,
}

#[derive(Debug, thiserror::Error)]
enum EditError {
    #[error(transparent)]
    Refusal(#[from] EditRefusal),
    #[error(transparent)]
    Mtu(#[from] MtuRefusal),
    #[error(transparent)]
    Host(#[from] HostError),
}

pub(crate) fn load<T: DeserializeOwned>(host: &Host, path: &str) -> Result<Option<T>, HostError> {
    Ok(small_file::read_json(host, path).or_fail()?)
}

pub(crate) fn store(host: &Host, path: &str, value: &impl Serialize) -> Result<(), HostError> {
    write(host, path, &serde_json::to_string(value).map_err(std::io::Error::from)?)
}

pub(crate) fn write(host: &Host, path: &str, text: &str) -> Result<(), HostError> {
    host.settings.write_text(path, text).map_err(FileOperation::Write.of(path))
}

fn lock(host: &Host) -> Result<Box<dyn Send>, HostError> {
    host.settings.lock_interfaces().map_err(FileOperation::Lock.of("/etc/network/interfaces"))
}

pub(crate) fn is_open(host: &Host) -> Result<bool, HostError> {
    Ok(load::<Record>(host, RECORD)?.is_some_and(|record| record.state == State::Open))
}

/// The state of an edit, or `None` if the unit has not begun it.
pub(crate) fn state_of(host: &Host, attempt: Attempt) -> Result<Option<State>, HostError> {
    let record: Option<Record> = load(host, RECORD)?;
    Ok(record.filter(|record| record.attempt == attempt).map(|record| record.state))
}

/// Hands the request to the unit, and returns the state if the unit has acted on it.
pub(crate) async fn submit(host: &Host, request: &Request) -> Result<Option<State>, HostError> {
    store(host, REQUEST, request)?;
    for _ in 0..STARTS {
        if let Err(error) = host.services.start(Unit::HostEdit).await {
            tracing::warn!(%error, "the unit for host edits failed");
        }
        let state = state_of(host, request.attempt)?;
        if state.as_ref().is_some_and(|it| *it != State::Open || request.verdict.is_none()) {
            return Ok(state);
        }
    }
    Ok(None)
}

/// Records the files that a command of root is about to write. `None` if another edit is open.
pub(crate) fn open<'a>(
    host: &Host,
    paths: impl IntoIterator<Item = &'a String>,
    restarts_network: bool,
    within_ms: u64,
) -> Result<Option<Request>, HostError> {
    let _lock = lock(host)?;
    if is_open(host)? {
        return Ok(None);
    }
    let mut files = Vec::new();
    for path in paths {
        let text = host.settings.read_text(path).map_err(FileOperation::Read.of(path))?;
        files.push((path.clone(), text.unwrap_or_default()));
    }
    // The stages of a change are counted from 1.
    let last = load::<Record>(host, RECORD)?.map_or(0, |record| record.attempt.attempt);
    let attempt = Attempt { change: ChangeNumber(0), stage: 0, attempt: last.wrapping_add(1) };
    let BootTime { boot_id, millis } = host.clock.now();
    let deadline = BootTime { boot_id: boot_id.clone(), millis: millis + within_ms };
    let request = Request { attempt, action: None, deadline, verdict: None };
    store(host, REQUEST, &request)?;
    let state = State::Open;
    let undo = Vec::new();
    store(host, RECORD, &Record { attempt, state, boot_id, files, undo, restarts_network })?;
    Ok(Some(request))
}

/// Takes the step that is due. Returns whether an edit is still open.
pub fn step(host: &Host) -> Result<bool, HostError> {
    let _lock = lock(host)?;
    // A damaged request must not prevent the rollback.
    let request: Option<Request> = load(host, REQUEST).unwrap_or_default();
    let record: Option<Record> = load(host, RECORD)?;
    let now = host.clock.now();
    let is_in_time =
        |it: &Request| it.deadline.boot_id == now.boot_id && now.millis < it.deadline.millis;
    let known = record.as_ref().map(|record| record.attempt);
    if let Some(record) = record.filter(|record| record.state == State::Open) {
        let own = request.as_ref().filter(|request| request.attempt == record.attempt);
        match own.and_then(|request| request.verdict.clone()) {
            Some(State::Committed) => {
                store(host, RECORD, &Record { state: State::Committed, ..record })?;
            }
            Some(State::Restored(why)) => restore(host, record, why)?,
            _none if own.is_some_and(is_in_time) => return Ok(true),
            _none if record.boot_id == now.boot_id => {
                restore(host, record, "the agent did not confirm the edit in time".to_owned())?;
            }
            _none => restore(host, record, "the host restarted during the edit".to_owned())?,
        }
    }
    let Some(request) = request.filter(|request| Some(request.attempt) != known) else {
        return Ok(false);
    };
    let Some(action) = &request.action else { return Ok(false) };
    let mut record = Record {
        attempt: request.attempt,
        state: State::Open,
        boot_id: now.boot_id.clone(),
        files: Vec::new(),
        undo: Vec::new(),
        restarts_network: false,
    };
    let changes = changes(host, action).map_err(|why| why.to_string());
    match if is_in_time(&request) {
        changes
    } else {
        Err("the host restarted or stalled before the edit".to_owned())
    } {
        Ok(changes) => apply(host, record, changes),
        Err(why) => {
            record.state = State::Refused(why);
            store(host, RECORD, &record).map(|()| false)
        }
    }
}

/// The unit derives everything from the typed action and the host's own files.
fn changes(
    host: &Host,
    HostAction { edit, only_checks }: &HostAction,
) -> Result<Changes, EditError> {
    if !host.settings.allows_edits() {
        return Err(EditRefusal::NotAllowed.into());
    }
    let paths =
        if matches!(edit, HostEdit::Rename { .. }) { rename::PATHS } else { address::PATHS };
    let name = host.machine.hostname();
    let files = host.settings.read_files(paths)?;
    let addresses: Vec<_> =
        host.machine.addresses().iter().filter_map(|it| it.cidr.parse().ok()).collect();
    let machine = Machine { name: &name, files: &files, addresses: &addresses };
    let mut of_check = Changes::default();
    let changes = match edit {
        HostEdit::AddAddress { interface: name, address, mtu, replaces, gateway, .. } => {
            // The name goes into a file and a path.
            let is_plain =
                name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_.-".contains(&byte));
            let found = is_plain.then(|| host.inspector.interface(name)).flatten();
            let found =
                found.ok_or_else(|| EditRefusal::NoInterface(name.escape_debug().to_string()))?;
            let nic = Interface { name, is_up: found.is_up, mtu: found.mtu };
            of_check.steps.extend(nic.up());
            // The files come first, because only they name a port's bridge of Open vSwitch.
            let changes = machine.add(nic, *address, *mtu, *replaces)?;
            if let Some(master) = found.master {
                return Err(EditRefusal::IsPort(name.clone(), master).into());
            }
            if let Some(bytes) = mtu {
                let inspect = |name: &str| host.inspector.interface(name);
                machine.check_mtu(name, *bytes, &link_interfaces(host)?, inspect)?;
            }
            if let Some(old) = replaces {
                machine.try_move(nic, *old, *address, *gateway)?;
            }
            changes
        }
        HostEdit::UseAddress { node, from, to, gateway } => {
            machine.switch(node, from, *to, *gateway)?
        }
        HostEdit::RemoveAddresses { addresses } => machine.remove(addresses)?,
        HostEdit::Rename { from, to } if corosync_conf(host)?.is_some() => {
            rename::member_changes(&files, &name, from, to)
        }
        HostEdit::Rename { from, to } => rename::changes(&files, &name, from, to),
    };
    Ok(if *only_checks { of_check } else { changes })
}

fn corosync_conf(host: &Host) -> Result<Option<Vec<u8>>, HostError> {
    host.disk.read(DiskFile::Conf).map_err(FileOperation::Read.of("/etc/corosync/corosync.conf"))
}

/// The interface of each of this host's links.
fn link_interfaces(host: &Host) -> Result<BTreeMap<LinkNumber, String>, HostError> {
    let config = corosync_conf(host)?.and_then(|bytes| Config::parse(&bytes).ok());
    let own = host.machine.addresses();
    let mut links = BTreeMap::new();
    for (link, text) in config.into_iter().flat_map(|it| it.nodes).flat_map(|node| node.addresses) {
        let listed = match text.parse() {
            Ok(address) => [address].into(),
            Err(_) => host.machine.resolve(&text).unwrap_or_default(),
        };
        let found = own.iter().find(|it| it.ip().is_some_and(|ip| listed.contains(&ip)));
        links.extend(found.map(|address| (link, address.interface.clone())));
    }
    Ok(links)
}

fn apply(
    host: &Host,
    mut record: Record,
    Changes { mut files, steps }: Changes,
) -> Result<bool, HostError> {
    let old = host.settings.read_files(&files.keys().copied().collect::<Vec<_>>())?;
    let old = |path: &str| old.get(path).cloned().unwrap_or_default();
    files.retain(|path, text| *text != old(path));
    record.files = files.keys().map(|path| ((*path).to_owned(), old(path))).collect();
    record.undo = steps.iter().rev().map(|[_, undo]| undo.clone()).collect();
    store(host, RECORD, &record)?;
    let written = files.iter().try_for_each(|(path, text)| write(host, path, text));
    match written
        .and_then(|()| steps.iter().try_for_each(|[step, _]| host.settings.change_kernel(step)))
    {
        Ok(()) => Ok(true),
        Err(error) => restore(host, record, error.to_string()).map(|()| false),
    }
}

fn restore(host: &Host, record: Record, why: String) -> Result<(), HostError> {
    tracing::warn!(why, "restoring the host's addresses and name");
    // A boot sets the network up from the restored files, but has read the host name already.
    let is_same_boot = record.boot_id == host.clock.now().boot_id;
    let steps =
        record.undo.iter().filter(|step| is_same_boot || matches!(step, KernelStep::Hostname(_)));
    let mut errors: Vec<_> =
        steps.filter_map(|step| host.settings.change_kernel(step).err()).collect();
    record.files.iter().try_for_each(|(path, text)| write(host, path, text))?;
    if record.restarts_network && is_same_boot {
        errors.extend(host.services.restart_network().err());
    }
    let state = match errors.first() {
        Some(error) => {
            State::Failed(format!("{why}; the rollback failed too: {error}; run `ifreload -a`"))
        }
        None => State::Restored(why),
    };
    store(host, RECORD, &Record { state, ..record })
}

#[cfg(test)]
mod tests {
    use pvecm_compat::{HOST_EDIT_RELEASES, stored};
    use pvecm_crds::cases::lost;
    use serde_json::Value;

    use super::*;

    /// Each line has the bytes of one file.
    fn assert_round_trips<T: DeserializeOwned + Serialize>(lines: &str) {
        for line in lines.lines() {
            let released: Value = serde_json::from_str(line).unwrap();
            let read: T = serde_json::from_str(line).unwrap();
            assert_eq!(lost(&released, &serde_json::to_value(read).unwrap()), [""; 0]);
        }
    }

    /// The last record stays on the host. If it could not be read, no edit would start or roll back.
    #[test]
    fn the_requests_and_records_of_released_agents_round_trip() {
        for release in HOST_EDIT_RELEASES {
            assert_round_trips::<Request>(&stored(release, "host-edit/requests.jsonl"));
            assert_round_trips::<Record>(&stored(release, "host-edit/records.jsonl"));
        }
    }
}
