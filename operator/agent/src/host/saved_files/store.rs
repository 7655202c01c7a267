//! The documents in the agent's state directory, which only root can enter.

use pvecm_core::ids::NodeName;

use super::document::Document;
use crate::ports::Host;

pub(crate) const DIRECTORY: &str = "/var/lib/pvecm-agent/host-files/";
/// The document of this node's former installation, once it has been restored or declined.
pub(crate) const FORMER: &str = "/var/lib/pvecm-agent/former-host-files.json";

pub(crate) fn path(node: &str) -> String {
    format!("{DIRECTORY}{node}.json")
}

/// A document with its stored form. A damaged one counts as missing, so another agent replaces it.
pub(crate) fn load(host: &Host, path: &str) -> Option<(Document, String)> {
    let text = host.settings.read_text(path).ok()??;
    Some((Document::parse(text.as_bytes()).ok()?, text))
}

/// The nodes that have a document here.
pub(crate) fn nodes(host: &Host) -> Vec<NodeName> {
    let mut names = host.settings.list_directory(DIRECTORY);
    names.sort();
    names.iter().filter_map(|name| name.strip_suffix(".json")?.parse().ok()).collect()
}

/// Whether this node's document is that of a former installation, and has not been offered.
pub(crate) fn awaits_offer(host: &Host) -> bool {
    let machine_id = |path: &str| load(host, path).map(|(document, _)| document.machine_id);
    let saved = machine_id(&path(&host.machine.hostname()));
    saved.is_some() && saved != host.machine.machine_id() && saved != machine_id(FORMER)
}
