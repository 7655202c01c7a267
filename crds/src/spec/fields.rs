//! The settings that stay on the hosts when they leave the spec, and how each is reset.
//!
//! A setting is named by its path, with the keys of lists in brackets: `spec.links[1].priority`.

use pvecm_core::conf::UnsetKey;
use pvecm_core::ids::LinkNumber;

use crate::cluster::{Cipher, Crypto};

/// How a setting gets its earlier value back.
#[derive(Debug, Clone, Copy)]
pub(super) enum Reset {
    /// The operator plans as if the spec stated that value. corosync cannot drop these keys at a
    /// reload, or the spec has a word for "not set".
    Value,
    /// Likewise, but a key that was not set is removed.
    ValueOrKey(UnsetKey),
    /// Like `ValueOrKey`, for this key of a link.
    ValueOrLinkKey(&'static str),
    /// Only an administrator knows whether the earlier addresses still work, and what uses the new ones.
    Manual,
}

pub(super) const LINK: &str = "spec.links[]";
pub(super) const NETWORK: &str = "spec.networks[]";
pub(super) const DEVICE: &str = "spec.quorum.device";

const SETTINGS: [(&str, Reset); 34] = [
    ("spec.totem.tokenMillis", Reset::ValueOrKey(UnsetKey::Token)),
    ("spec.totem.tokenCoefficientMillis", Reset::ValueOrKey(UnsetKey::TokenCoefficient)),
    ("spec.totem.consensusMillis", Reset::ValueOrKey(UnsetKey::Consensus)),
    ("spec.totem.mtuBytes", Reset::ValueOrKey(UnsetKey::Totem("knet_mtu"))),
    ("spec.totem.compression.model", Reset::Value),
    (
        "spec.totem.compression.thresholdBytes",
        Reset::ValueOrKey(UnsetKey::Totem("knet_compression_threshold")),
    ),
    ("spec.totem.compression.level", Reset::ValueOrKey(UnsetKey::Totem("knet_compression_level"))),
    ("spec.totem.transport", Reset::Value),
    ("spec.totem.linkMode", Reset::Value),
    ("spec.totem.ipVersion", Reset::Value),
    ("spec.totem.crypto", Reset::Value),
    ("spec.logging.debug", Reset::ValueOrKey(UnsetKey::Logging("debug"))),
    ("spec.logging.toSyslog", Reset::ValueOrKey(UnsetKey::Logging("to_syslog"))),
    ("spec.logging.syslogPriority", Reset::ValueOrKey(UnsetKey::Logging("syslog_priority"))),
    ("spec.links[].priority", Reset::ValueOrLinkKey("knet_link_priority")),
    ("spec.links[].pingIntervalMillis", Reset::ValueOrLinkKey("knet_ping_interval")),
    ("spec.links[].pingTimeoutMillis", Reset::ValueOrLinkKey("knet_ping_timeout")),
    ("spec.links[].pingPrecision", Reset::ValueOrLinkKey("knet_ping_precision")),
    ("spec.links[].pongCount", Reset::ValueOrLinkKey("knet_pong_count")),
    ("spec.links[].port", Reset::Value),
    ("spec.nodes[].votes", Reset::Value),
    ("spec.migration.type", Reset::Value),
    ("spec.migration.network", Reset::Value),
    ("spec.replication.type", Reset::Value),
    ("spec.replication.network", Reset::Value),
    (DEVICE, Reset::Value),
    (LINK, Reset::Manual),
    ("spec.links[].network", Reset::Manual),
    ("spec.nodes[].addresses[].address", Reset::Manual),
    ("spec.nodes[].managementAddress", Reset::Manual),
    ("spec.management.network", Reset::Manual),
    ("spec.management.gateway", Reset::Manual),
    (NETWORK, Reset::Manual),
    ("spec.networks[].mtuBytes", Reset::Manual),
];

/// How a field is reset. `None` if it is no such setting.
pub(super) fn reset_of(field: &str) -> Option<Reset> {
    let shape = shape(field);
    SETTINGS.iter().find(|(known, _)| *known == shape).map(|(_, reset)| *reset)
}

/// The key to remove from corosync.conf if this setting is to be unset.
pub(super) fn unset_key(field: &str) -> Option<UnsetKey> {
    match reset_of(field)? {
        Reset::ValueOrKey(key) => Some(key),
        Reset::ValueOrLinkKey(name) => {
            let number: u32 = list_keys(field).next()?.parse().ok()?;
            Some(UnsetKey::Link(LinkNumber::try_from(number).ok()?, name))
        }
        Reset::Value | Reset::Manual => None,
    }
}

/// A path without the keys of its lists.
pub(super) fn shape(field: &str) -> String {
    field.split(['[', ']']).step_by(2).collect::<Vec<_>>().join("[]")
}

/// The keys of the lists in a path.
pub(super) fn list_keys(field: &str) -> impl Iterator<Item = &str> {
    field.split(['[', ']']).skip(1).step_by(2)
}

/// Whether a value of a setting lets traffic between the nodes pass unencrypted.
pub(super) fn is_unencrypted(field: &str, value: Option<&str>) -> bool {
    match (field, value) {
        ("spec.migration.type" | "spec.replication.type", Some("Insecure"))
        | ("spec.totem.transport", Some("Udp" | "Udpu")) => true,
        ("spec.totem.crypto", Some(crypto)) => {
            serde_json::from_str(crypto).is_ok_and(|crypto: Crypto| crypto.cipher == Cipher::None)
        }
        _other => false,
    }
}
