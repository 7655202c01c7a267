//! Checks for udp and udpu, which have one link and no encryption in corosync 3.

use std::collections::BTreeSet;

use super::config::Config;
use super::document::SectionView;
use super::options::{Cipher, Crypto, Hash};
use super::values::{ConfError, text};
use crate::ids::LinkNumber;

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

/// Rejects encryption or extra links with udp and udpu, because corosync does not start with them
/// (corosync.md 11). The running daemons may have started before the setting was added.
pub(super) fn refuse_knet_only_settings<A>(
    config: &Config<A>,
    totem: &SectionView<'_>,
) -> Result<(), ConfError> {
    let Some(transport) = totem.value("transport").filter(|_| !config.transport().is_knet()) else {
        return Ok(());
    };
    let Crypto { cipher, hash } = config.crypto();
    let why = if (cipher, hash) != (Cipher::None, Hash::None) {
        "corosync cannot start with it and `secauth: on`, `crypto_cipher` or `crypto_hash`"
    } else if config.links() != BTreeSet::from([LinkNumber::ZERO]) {
        "corosync cannot start with it and any link other than link 0"
    } else {
        return Ok(());
    };
    let what = format!("transport: {}", text(transport.bytes));
    Err(ConfError::NotUnderstood { line: transport.line, what, why })
}
