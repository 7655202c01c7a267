//! Computes the effective timers, votes and encryption that corosync derives from several keys.
//!
//! Only the file is considered, not runtime changes made to a daemon by other means.

use std::fmt;

use serde::Serialize;

use super::defaults::{
    OLD_TOKEN_MILLIS, TOKEN_COEFFICIENT_MILLIS, TOKEN_MILLIS, token_growth_millis,
};
use super::dialect::Dialect;
use super::settings::{NodeSettings, Settings};
use crate::conf::quorum::{expected_in_force, needed_by};

/// Clamps a number to the 32 bits that corosync stores it in.
pub(super) fn u32_of(number: u64) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

/// A value that is either set in the file or a default.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Valued<T> {
    pub value: T,
    /// Whether the default applies, because the key is unset or 0.
    pub is_default: bool,
}

impl<T> Valued<T> {
    pub(super) fn new(written: Option<T>, default: T) -> Self {
        let is_default = written.is_none();
        Self { value: written.unwrap_or(default), is_default }
    }
}

/// The failure detection timeouts, in milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Timers {
    /// `token`: the base. 3000 since corosync 3.1.0, 1000 before.
    pub token_millis: Valued<u64>,
    /// `token_coefficient`: for every node beyond the second that has an address on link 0.
    pub token_coefficient_millis: Valued<u64>,
    /// The effective token timeout: the base plus the per-node additions (pve.md 2.7). Only nodes
    /// with a `ring0_addr` count (corosync.md 6.2).
    pub token_effective_millis: u64,
    /// `consensus`: the time allowed to agree on a new membership. Defaults to 1.2 times the token
    /// timeout.
    pub consensus_millis: Valued<u64>,
}

impl Timers {
    pub(super) fn of(settings: &Settings) -> Self {
        let number = |key| settings.number("totem", key);
        let not_zero = |key| number(key).filter(|value| *value > 0);
        let is_old = settings.dialect == Dialect::Corosync2;
        let default = if is_old { OLD_TOKEN_MILLIS } else { TOKEN_MILLIS };
        let token = Valued::new(not_zero("token"), u64::from(default));
        let coefficient =
            Valued::new(number("token_coefficient"), u64::from(TOKEN_COEFFICIENT_MILLIS));
        let counted = settings.nodes.iter().filter(|n| n.addresses().contains_key(&0)).count();
        let growth = token_growth_millis(Some(u32_of(coefficient.value)), counted);
        let effective = token.value.saturating_add(u64::from(growth));
        Self {
            token_millis: token,
            token_coefficient_millis: coefficient,
            token_effective_millis: effective,
            consensus_millis: Valued::new(not_zero("consensus"), effective.saturating_mul(6) / 5),
        }
    }
}

/// The cipher and hash for cluster traffic. Each is `none` if disabled.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Encryption {
    pub cipher: String,
    /// The hash that signs each packet.
    pub hash: String,
}

impl Encryption {
    /// Computes the settings as corosync does: `secauth` selects the defaults, and the other keys
    /// override them. corosync 3 only recognises `on`, and corosync 2 only `off` (pve.md 2.4).
    pub(super) fn of(settings: &Settings) -> Self {
        let secauth = settings.totem("secauth");
        let (cipher, hash) = match settings.dialect {
            Dialect::Corosync2 if secauth != Some("off") => ("aes256", "sha1"),
            Dialect::Knet if secauth == Some("on") => ("aes256", "sha256"),
            // corosync 3 does not start with encryption on udp or udpu.
            Dialect::Corosync2 | Dialect::Knet | Dialect::Udp | Dialect::Udpu => ("none", "none"),
        };
        let written = |key, default: &str| settings.totem(key).unwrap_or(default).to_owned();
        Self { cipher: written("crypto_cipher", cipher), hash: written("crypto_hash", hash) }
    }

    /// Whether the traffic is unencrypted.
    pub fn is_plain(&self) -> bool {
        self.cipher == "none"
    }
}

impl fmt::Display for Encryption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.cipher.as_str(), self.hash.as_str()) {
            ("none", "none") => f.write_str("none"),
            (cipher, hash) => write!(f, "{cipher}/{hash}"),
        }
    }
}

/// The votes that a file configures.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Votes {
    /// The sum of the nodes' votes.
    pub node_votes: u64,
    /// The QDevice's votes, if there is one. Defaults to the node votes minus 1.
    pub device_votes: Option<Valued<u64>>,
    /// `expected_votes`. Defaults to the sum of the node and QDevice votes.
    pub expected: Valued<u64>,
    /// The votes that a partition needs for quorum.
    pub needed: u64,
    /// The number of arbitrary nodes that can fail at once, assuming that the QDevice stays up.
    pub failures_survived: usize,
}

impl Votes {
    pub(super) fn of(settings: &Settings) -> Self {
        let mut votes: Vec<u64> = settings.nodes.iter().map(NodeSettings::votes).collect();
        let nodes = votes.iter().fold(0_u64, |sum, votes| sum.saturating_add(*votes));
        let device = settings.has_device().then(|| {
            let written = settings.number("quorum.device", "votes");
            Valued::new(written, nodes.saturating_sub(1))
        });
        let all = nodes.saturating_add(device.map_or(0, |device| device.value));
        let expected = Valued::new(settings.number("quorum", "expected_votes"), all);
        let two_node = settings.number("quorum", "two_node").is_some_and(|flag| flag > 0);
        let effective = expected_in_force(expected.value, all);
        let needed = |nodes| needed_by(nodes, effective, two_node);
        // Assume the worst case: the nodes with the most votes fail first.
        votes.sort_unstable_by(|one, other| other.cmp(one));
        let mut left = all;
        let survived = (1..).zip(&votes).take_while(|(failed, lost)| {
            left = left.saturating_sub(**lost);
            left >= needed(votes.len() - failed)
        });
        let failures_survived = survived.count();
        let needed = needed(votes.len());
        Self { node_votes: nodes, device_votes: device, expected, needed, failures_survived }
    }
}
