//! Reads and writes the hold in /etc/pve, and lists the volumes that its guests need.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::{io, thread};

use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use pvecm_core::pve::latin1;
use pvecm_core::pve::outside_copy::files::Write;
use pvecm_core::pve::outside_copy::held_guests::DamagedList;
use pvecm_core::pve::outside_copy::hold::{Hold, is_held_file};
use pvecm_core::pve::outside_copy::inventory::HoldReport;
use pvecm_core::pve::outside_copy::listing::{Listing, NodeVolumes};

use super::database::{read_files, with_snapshot};
use crate::ports::{Content, Host};

/// The hold in these files of /etc/pve.
pub(crate) fn hold_in<'a>(files: impl Iterator<Item = (&'a str, &'a Content)>) -> io::Result<Hold> {
    let mut texts = BTreeMap::new();
    for (path, content) in files.filter(|(path, _)| Hold::reads(path)) {
        if let Content::File(bytes) = content {
            let text = if is_held_file(path) {
                latin1::decode(bytes)
            } else {
                String::from_utf8_lossy(bytes).into_owned()
            };
            texts.insert(path.to_owned(), text);
        }
    }
    let mut hold = Hold::new(texts).map_err(|DamagedList(path)| {
        let path = format!("/etc/pve/{path}");
        io::Error::other(format!("{path} is damaged; run `pvecmctl files restore {path}`"))
    })?;
    hold.backup_time = |time| backup_time(time, &TimeZone::system());
    Ok(hold)
}

/// vzdump names a file in the node's local time, and Proxmox Backup Server uses UTC.
fn backup_time(time: &str, local: &TimeZone) -> Option<i64> {
    let forms = [("%Y_%m_%d-%H_%M_%S", local), ("%Y-%m-%dT%H:%M:%S", &TimeZone::UTC)];
    forms.into_iter().find_map(|(format, zone)| {
        Some(zone.to_timestamp(DateTime::strptime(format, time).ok()?).ok()?.as_second())
    })
}

pub(crate) fn read_hold(host: &Host) -> io::Result<Hold> {
    let files = with_snapshot(host, |snapshot| read_files(snapshot, Hold::reads))?;
    hold_in(files.iter().map(|(path, content)| (path.as_str(), content)))
}

/// The path of a write, and what it puts there.
pub(crate) fn content_of((path, text): Write) -> (String, Content) {
    let content = match text {
        Some(text) if is_held_file(&path) => Content::File(latin1::encode(&text)),
        Some(json) => Content::File(json.into()),
        None => Content::Absent,
    };
    (path, content)
}

/// A file that is missing counts as removed.
pub(crate) fn write_path(host: &Host, path: &str, content: &Content) -> io::Result<()> {
    match host.history.write_path(path, content) {
        Err(error) if error.kind() == io::ErrorKind::NotFound && *content == Content::Absent => {
            Ok(())
        }
        result => result,
    }
}

pub(crate) fn write_all(host: &Host, writes: Vec<Write>) -> io::Result<()> {
    writes.into_iter().map(content_of).try_for_each(|(path, it)| write_path(host, &path, &it))
}

/// Lists the storages of this node, or over SSH those of the node at an address.
pub(crate) fn list_volumes(
    host: &Host,
    hold: &Hold,
    node: &str,
    address: Option<IpAddr>,
) -> NodeVolumes {
    let list = |storage: &str| match host.guests.list_volumes(storage, node, address) {
        Ok(table) => Listing::parse(&table),
        Err(error) => Listing::Failed(error.to_string()),
    };
    let storages = Vec::from_iter(hold.storages_of(node));
    let mut volumes = NodeVolumes::new();
    // A storage that hangs takes half a minute. sshd refuses more than ten logins at once.
    for some in storages.chunks(6) {
        thread::scope(|scope| {
            let threads: Vec<_> = some.iter().map(|it| (it, scope.spawn(|| list(it)))).collect();
            for (storage, thread) in threads {
                volumes.extend(thread.join().ok().map(|listing| (storage.clone(), listing)));
            }
        });
    }
    volumes
}

/// What this node says in its status.
pub(crate) fn report(host: &Host) -> io::Result<HoldReport> {
    let node = host.machine.hostname();
    let hold = read_hold(host)?;
    let mut report = hold.report(&node, list_volumes(host, &hold, &node, None))?;
    // The status shows only the first ones.
    report.effects.truncate(64);
    report.of_node.truncate(64);
    Ok(report)
}

/// The same from a process of its own, because all guests' files may exceed the agent's memory.
pub(crate) fn ask_for_report(host: &Host) -> HoldReport {
    let node = host.machine.hostname();
    let json = host.guests.run_on_node("/usr/bin/pvecm-agent copy report-held", &node, None);
    json.and_then(|json| Ok(serde_json::from_str(&json)?)).unwrap_or_else(|error| HoldReport {
        effects: Vec::new(),
        of_node: vec![format!("The held guests cannot be read: {error}.")],
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_name_of_a_file_has_the_local_time() {
        let zone = TimeZone::fixed(jiff::tz::offset(1));
        assert_eq!(backup_time("1970_01_01-01_00_05", &zone), Some(5));
        assert_eq!(backup_time("1970-01-01T01:00:05", &zone), Some(3605));
    }
}
