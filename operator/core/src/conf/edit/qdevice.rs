//! Edits of the QDevice section, `quorum.device`.

use super::{
    EditError, append_section, applied, check_readable, remove_key, remove_section, section, set,
    unset,
};
use crate::conf::config::{Config, QuorumDevice};
use crate::conf::document::{Document, SectionPath, SectionView};
use crate::conf::entries::{Owner, entries};
use crate::conf::patch::Patch;
use crate::conf::suspended_qdevice::SUSPENDED;
use crate::conf::text::line_end;

/// Adds a QDevice, or updates the existing or suspended one and keeps its other keys.
pub fn set_device(document: &Document, device: &QuorumDevice) -> Result<Document, EditError> {
    Config::borrow(document)?;
    let quorum = SectionPath::top("quorum");
    let own = path();
    let net = own.clone().child("net", 0);
    let pairs = device.pairs();
    let (of_net, of_device): (Vec<_>, Vec<_>) =
        pairs.iter().partition(|(key, _)| key.starts_with("net."));
    let mut edited = resume_device(document)?;
    if edited.active_qdevice().is_none() {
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

/// Suspends the QDevice and removes `two_node`, if present, so that quorum is a plain majority of the nodes.
pub fn count_nodes_alone(document: &Document) -> Result<Document, EditError> {
    const TWO_NODE: &str = "two_node";
    let quorum = SectionPath::top("quorum");
    let has_device = Config::borrow(document)?.quorum.device.is_some();
    let edited = if has_device { suspend_device(document)? } else { document.clone() };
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

/// Takes the QDevice out of `quorum`. If it has settings that no spec states, its section stays in
/// the file for [`set_device`].
pub(crate) fn suspend_device(document: &Document) -> Result<Document, EditError> {
    let device = section(document, &path())?;
    let edited = discard_device(document)?;
    if !entries(document).iter().any(|it| it.owner == Owner::Qdevice && it.is_custom()) {
        return Ok(edited);
    }
    let quorum = section(&edited, &SectionPath::top("quorum"))?.open().span();
    let end = line_end(&edited.as_bytes()[quorum.clone()]);
    let lines = [SUSPENDED.as_bytes(), b" {", end, lines_of(&device), b"}", end].concat();
    inserted(&edited, quorum.start, &lines)
}

/// Removes an active and a suspended QDevice with all their settings.
pub(crate) fn discard_device(document: &Document) -> Result<Document, EditError> {
    Config::borrow(document)?;
    let mut splices = Patch::of(document);
    for view in document.active_qdevice().into_iter().chain(document.top(SUSPENDED)) {
        splices.remove_section(&view);
    }
    applied(splices)
}

/// Moves the section of a suspended QDevice back to the end of `quorum`.
fn resume_device(document: &Document) -> Result<Document, EditError> {
    let Some(device) = document.suspended_qdevice() else { return Ok(document.clone()) };
    let edited = discard_device(document)?;
    let end = section(&edited, &SectionPath::top("quorum"))?.close().span().start;
    inserted(&edited, end, lines_of(&device))
}

fn lines_of<'d>(view: &SectionView<'d>) -> &'d [u8] {
    &view.document().as_bytes()[view.open().span().start..view.close().span().end]
}

/// Inserts whole lines at the start of a line.
fn inserted(document: &Document, at: usize, lines: &[u8]) -> Result<Document, EditError> {
    let (before, after) = document.as_bytes().split_at(at);
    let edited = Document::parse(&[before, lines, after].concat());
    check_readable(&edited)?;
    Ok(edited)
}

fn path() -> SectionPath {
    SectionPath::top("quorum").child("device", 0)
}
