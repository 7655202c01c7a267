//! Switches a configuration to another transport.

use super::{EditError, applied, remove_key, set, top};
use crate::conf::convert::convert_running;
use crate::conf::document::{Document, SectionPath};
use crate::conf::options::Transport;
use crate::conf::patch::Patch;

/// Sets `totem.transport`, and removes the keys that the new transport cannot use.
///
/// For knet, these are the keys that it ignores or rejects. For udp and udpu, they are only the
/// keys that corosync rejects (corosync.md 11), so the other knet settings survive a switch back.
///
/// Apply the result only while corosync is stopped on all nodes. A reload keeps the old transport,
/// but turns encryption off at once if its keys are removed (corosync.md 5.6).
pub fn set_transport(document: &Document, to: Transport) -> Result<Document, EditError> {
    if to.is_knet() {
        return Ok(convert_running(document)?.document);
    }
    let totem = top(document, "totem")?;
    let mut splices = Patch::of(document);
    for key in ["crypto_cipher", "crypto_hash"] {
        remove_key(&mut splices, &totem, key);
    }
    if let Some(place) = totem.place("secauth") {
        splices.replace_value(place, "off");
    }
    for interface in totem.sections("interface") {
        remove_key(&mut splices, &interface, "knet_link_priority");
    }
    set(&applied(splices)?, &SectionPath::top("totem"), "transport", &to.to_string())
}
