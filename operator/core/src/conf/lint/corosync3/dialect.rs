//! The differences between the parsers of corosync 2.4 and 3, which know different keys.

use crate::conf::keys::{self, Key};

/// The nesting limit, which protects the stack from hostile files. corosync's key names are too
/// short for deeper nesting.
pub(super) const DEEPEST: usize = 128;

/// The corosync version whose keys apply. Both versions traverse a file in the same order (based on
/// `exec/coroparse.c` of 2.4.6, not measured).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in super::super) enum Dialect {
    /// corosync 2.4.
    Two,
    /// corosync 3.
    Three,
}

impl Dialect {
    /// The key, if this corosync knows it.
    pub(in super::super) fn key(self, path: &str, name: &str) -> Option<&'static Key> {
        let key = keys::find(path, name)?;
        let is_newer = path == "system" || key.since.is_some_and(|since| since.starts_with('3'));
        (self == Self::Three || !is_newer).then_some(key)
    }

    /// Returns the key that names the link of an `interface` section.
    pub(in super::super) const fn link_key(self) -> &'static str {
        match self {
            Self::Two => "ringnumber",
            Self::Three => "linknumber",
        }
    }

    /// Returns the values that this version's parser accepts for an enum key.
    pub(super) fn words(
        self,
        name: &str,
        words: &'static [&'static str],
    ) -> &'static [&'static str] {
        match (self, name) {
            (Self::Two, "crypto_cipher") => &["none", "aes256", "aes192", "aes128", "3des"],
            (Self::Two, "ip_version") => &["ipv4", "ipv6"],
            (Self::Two | Self::Three, _) => words,
        }
    }
}
