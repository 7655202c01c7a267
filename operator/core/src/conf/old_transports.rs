//! Checks for udp and udpu, which have one link and no encryption in corosync 3.

use super::document::SectionView;
use super::values::{ConfError, text};

/// Returns whether the transport is knet. An unknown transport counts as knet.
pub(super) fn is_knet(totem: &SectionView<'_>) -> bool {
    !totem.value("transport").is_some_and(|value| matches!(value.bytes, b"udp" | b"udpu"))
}

/// Rejects any transport but knet, which edits of nodes and links require.
pub(super) fn refuse_other_transports(totem: &SectionView<'_>) -> Result<(), ConfError> {
    match totem.value("transport") {
        Some(value) if value.bytes != b"knet" => Err(ConfError::NotUnderstood {
            line: value.line,
            what: format!("transport: {}", text(value.bytes)),
            why: "nodes and links can only be edited with knet",
        }),
        _ => Ok(()),
    }
}
