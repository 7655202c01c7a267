//! The documents in the agent's state directory, which only root can enter.

use std::io;

use pvecm_core::ids::NodeName;

use super::document::Document;
use crate::host::small_file::{self, Stored};
use crate::ports::Host;

pub(crate) const DIRECTORY: &str = "/var/lib/pvecm-agent/host-files/";
/// The document of this node's former installation, once it has been restored or declined.
pub(crate) const FORMER: &str = "/var/lib/pvecm-agent/former-host-files.json";

pub(crate) fn path(node: &str) -> String {
    format!("{DIRECTORY}{node}.json")
}

/// A document with its stored form.
pub(crate) fn load(host: &Host, path: &str) -> Stored<(Document, String)> {
    small_file::read_with(host, path, |bytes| {
        let text = String::from_utf8_lossy(&bytes).into_owned();
        Document::parse(&bytes).map(|document| (document, text))
    })
}

/// The nodes that have a document here.
pub(crate) fn nodes(host: &Host) -> Vec<NodeName> {
    let mut names = host.settings.list_directory(DIRECTORY);
    names.sort();
    names.iter().filter_map(|name| name.strip_suffix(".json")?.parse().ok()).collect()
}

/// Whether this node's document is that of a former installation, and has not been offered.
pub(crate) fn awaits_offer(host: &Host) -> io::Result<bool> {
    let machine_id = |path: &str| {
        let stored = load(host, path).or_replace_damaged()?;
        io::Result::Ok(stored.map(|(document, _)| document.machine_id))
    };
    let saved = machine_id(&path(&host.machine.hostname()))?;
    Ok(saved.is_some() && saved != host.machine.machine_id() && saved != machine_id(FORMER)?)
}
