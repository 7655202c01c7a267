//! Maps `spec.totem` to corosync.conf values.

use pvecm_core::conf::TotemOptions;
use pvecm_core::situation::desired::InvalidSpec;

use super::numbers::optional;
use crate::cluster::{Compression, Crypto, Totem};

/// The keys that the operator sets.
pub(super) fn options(totem: &Totem) -> Result<TotemOptions, InvalidSpec> {
    let Totem {
        transport,
        token_millis,
        token_coefficient_millis,
        consensus_millis,
        link_mode,
        ip_version,
        mtu_bytes,
        crypto,
        compression,
        key_generation: _,
        obsolete_keys: _,
    } = totem;
    let (model, threshold_bytes, level) = match compression {
        Some(Compression { model, threshold_bytes, level }) => {
            (Some((*model).into()), *threshold_bytes, *level)
        }
        None => (None, None, None),
    };
    Ok(TotemOptions {
        token_millis: optional("spec.totem.tokenMillis", *token_millis)?,
        token_coefficient_millis: optional(
            "spec.totem.tokenCoefficientMillis",
            *token_coefficient_millis,
        )?,
        consensus_millis: optional("spec.totem.consensusMillis", *consensus_millis)?,
        ip_version: ip_version.map(Into::into),
        link_mode: link_mode.map(Into::into),
        mtu_bytes: optional("spec.totem.mtuBytes", *mtu_bytes)?,
        cipher: crypto.map(|Crypto { cipher, hash: _ }| cipher.into()),
        hash: crypto.map(|Crypto { cipher: _, hash }| hash.into()),
        compression: model,
        compression_threshold_bytes: optional(
            "spec.totem.compression.thresholdBytes",
            threshold_bytes,
        )?,
        compression_level: level,
        transport: transport.map(Into::into),
    })
}
