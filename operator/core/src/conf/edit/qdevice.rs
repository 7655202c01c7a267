//! Edits of the QDevice section, `quorum.device`.

use super::{EditError, append_section, applied, remove_key, remove_section, section, set, unset};
use crate::conf::config::{Config, QuorumDevice};
use crate::conf::document::{Document, SectionPath};
use crate::conf::patch::Patch;

/// Adds a QDevice, or updates the existing one and keeps its other keys.
pub fn set_device(document: &Document, device: &QuorumDevice) -> Result<Document, EditError> {
    let config = Config::borrow(document)?;
    let (quorum, own) = (SectionPath::top("quorum"), path());
    let net = own.clone().child("net", 0);
    let pairs = device.pairs();
    let (of_net, of_device): (Vec<_>, Vec<_>) =
        pairs.iter().partition(|(key, _)| key.starts_with("net."));
    let mut edited = document.clone();
    if config.quorum.device.is_none() {
        let pairs: Vec<_> = of_device.iter().map(|(key, value)| (*key, value.as_str())).collect();
        edited = append_section(&edited, &quorum, "device", &pairs)?;
    }
    if edited.section(&net).is_none() {
        edited = append_section(&edited, &own, "net", &[])?;
    }
    for (key, value) in of_device {
        edited = set(&edited, &own, key, value)?;
    }
    for (key, value) in of_net {
        edited = set(&edited, &net, key.trim_start_matches("net."), value)?;
    }
    if device.votes.is_some() {
        return Ok(edited);
    }
    // Remove any old `votes`, which would override the default that the algorithm relies on.
    let view = section(&edited, &own)?;
    let mut splices = Patch::of(&edited);
    remove_key(&mut splices, &view, "votes");
    applied(splices)
}

/// Removes the QDevice and `two_node`, if present, so that quorum is a plain majority of the nodes.
pub fn count_nodes_alone(document: &Document) -> Result<Document, EditError> {
    const TWO_NODE: &str = "two_node";
    let quorum = SectionPath::top("quorum");
    let has_device = Config::borrow(document)?.quorum.device.is_some();
    let edited = if has_device { remove_device(document)? } else { document.clone() };
    if edited.value(&quorum, TWO_NODE).is_some() {
        unset(&edited, &quorum, TWO_NODE)
    } else {
        Ok(edited)
    }
}

/// Removes the QDevice section and its contents.
pub fn remove_device(document: &Document) -> Result<Document, EditError> {
    Config::borrow(document)?;
    remove_section(document, &path())
}

fn path() -> SectionPath {
    SectionPath::top("quorum").child("device", 0)
}
