//! Reads and writes the hold in /etc/pve, and lists the volumes that its guests need.

use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;

use pvecm_core::pve::latin1;
use pvecm_core::pve::outside_copy::hold::{Hold, Write, is_held_file};
use pvecm_core::pve::outside_copy::inventory::{HoldReport, Listing, NodeVolumes};

use super::database::read_database;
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
    Hold::new(texts).map_err(|_| {
        let path = "/etc/pve/pvecm-held-guests.json";
        io::Error::other(format!("{path} is damaged; run `pvecmctl files restore {path}`"))
    })
}

pub(crate) fn read_hold(host: &Host) -> io::Result<Hold> {
    let files = read_database(host, Hold::reads)?;
    hold_in(files.iter().map(|(path, content)| (path.as_str(), content)))
}

pub(crate) fn write_all(host: &Host, writes: Vec<Write>) -> io::Result<()> {
    for (path, text) in writes {
        let content = match text {
            Some(text) if is_held_file(path) => Content::File(latin1::encode(&text)),
            Some(json) => Content::File(json.into()),
            None => Content::Absent,
        };
        match host.history.write_path(path, &content) {
            Err(error) if error.kind() == io::ErrorKind::NotFound && content == Content::Absent => {
            }
            result => result?,
        }
    }
    Ok(())
}

/// Lists the storages of this node, or over SSH those of the node at an address.
pub(crate) fn list_volumes(
    host: &Host,
    hold: &Hold,
    node: &str,
    address: Option<IpAddr>,
) -> NodeVolumes {
    let mut volumes = NodeVolumes::new();
    for storage in hold.storages_of(node) {
        let listing = match host.guests.list_volumes(&storage, node, address) {
            Ok(table) => Listing::parse(&table),
            Err(error) => Listing::Failed(error.to_string()),
        };
        volumes.insert(storage, listing);
    }
    volumes
}

/// What this node says in its status. It may take half a minute for each storage that hangs.
pub(crate) fn report(host: &Host) -> HoldReport {
    let node = host.machine.hostname();
    let report = read_hold(host)
        .and_then(|hold| Ok(hold.report(&node, list_volumes(host, &hold, &node, None))?));
    report.unwrap_or_else(|error| HoldReport {
        effects: Vec::new(),
        of_node: vec![format!("The held guests cannot be read: {error}.")],
    })
}
