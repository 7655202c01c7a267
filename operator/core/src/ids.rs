//! Validated types for names, IDs, counters and digests. [`text`] handles names that nothing has
//! validated.

pub mod text;

use std::fmt;
use std::str::FromStr;

use compact_str::CompactString;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

/// Why a name or number is invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum IdError {
    /// Node IDs start at 1. corosync uses 0 for "none".
    #[error("node id 0 does not exist: ids start at 1")]
    NodeIdZero,
    /// corosync 3 has eight links.
    #[error("link {0} does not exist: corosync has links 0 to 7")]
    LinkNumber(u32),
    #[error(
        "`{0}` is not a name that Proxmox VE accepts: use at most {1} letters, digits and inner \
         dashes"
    )]
    Name(String, usize),
    /// Not 64 hexadecimal digits.
    #[error("`{0}` is not a digest: 64 lower-case hexadecimal digits are needed")]
    Digest(String),
    /// Not 16 hexadecimal digits.
    #[error("`{0}` is not a fingerprint: 16 lower-case hexadecimal digits are needed")]
    Fingerprint(String),
}

/// A corosync node ID (`nodeid`), 1 or higher.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "u32", into = "u32")]
pub struct NodeId(u32);

impl NodeId {
    /// Returns the number.
    pub const fn get(self) -> u32 {
        self.0
    }
}

impl TryFrom<u32> for NodeId {
    type Error = IdError;
    fn try_from(id: u32) -> Result<Self, IdError> {
        if id == 0 { Err(IdError::NodeIdZero) } else { Ok(Self(id)) }
    }
}

impl From<NodeId> for u32 {
    fn from(id: NodeId) -> u32 {
        id.0
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A knet link's number, 0 to 7 (the N of `ringN_addr`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "u32", into = "u32")]
pub struct LinkNumber(u8);

impl LinkNumber {
    /// Link 0. corosync counts the nodes by their addresses on this link (corosync.md 6.2).
    pub const ZERO: Self = Self(0);

    pub const fn get(self) -> u8 {
        self.0
    }

    /// All eight links, in order.
    pub fn all() -> impl Iterator<Item = Self> {
        (0..8).map(Self)
    }
}

impl TryFrom<u32> for LinkNumber {
    type Error = IdError;
    fn try_from(link: u32) -> Result<Self, IdError> {
        match u8::try_from(link) {
            Ok(number @ 0..=7) => Ok(Self(number)),
            _ => Err(IdError::LinkNumber(link)),
        }
    }
}

impl From<LinkNumber> for u32 {
    fn from(link: LinkNumber) -> u32 {
        u32::from(link.0)
    }
}

impl fmt::Display for LinkNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// `totem.config_version`. It only increases, and is never used for two different files.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct ConfigVersion(pub u64);

impl ConfigVersion {
    /// The version after this one.
    pub const fn next(self) -> Self {
        Self(self.0 + 1)
    }
}

impl fmt::Display for ConfigVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The number of a change, counted per cluster from 1. Each host remembers the highest number that
/// it has accepted.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct ChangeNumber(pub u64);

impl ChangeNumber {
    /// The number after this one.
    pub const fn next(self) -> Self {
        Self(self.0 + 1)
    }
}

impl fmt::Display for ChangeNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// SHA-256 of a file's bytes, written as 64 lower-case hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Digest([u8; 32]);

impl Digest {
    /// The digest of these bytes.
    pub fn of(bytes: &[u8]) -> Self {
        Self(Sha256::digest(bytes).into())
    }
}

impl From<[u8; 32]> for Digest {
    fn from(sha256: [u8; 32]) -> Self {
        Self(sha256)
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const DIGITS: &[u8; 16] = b"0123456789abcdef";
        let mut text = [0; 64];
        for (pair, byte) in text.chunks_exact_mut(2).zip(self.0) {
            pair.copy_from_slice(&[byte >> 4, byte & 15].map(|nibble| DIGITS[usize::from(nibble)]));
        }
        f.pad(std::str::from_utf8(&text).map_err(|_| fmt::Error)?)
    }
}

impl fmt::Debug for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Digest({self})")
    }
}

impl FromStr for Digest {
    type Err = IdError;
    fn from_str(text: &str) -> Result<Self, IdError> {
        hex(text).map(Self).ok_or_else(|| IdError::Digest(text.to_owned()))
    }
}

/// Parses exactly `N` bytes from lower-case hexadecimal digits.
fn hex<const N: usize>(text: &str) -> Option<[u8; N]> {
    let digit = |byte: u8| match byte {
        b'0'..=b'9' => Some(byte - b'0'),
        b'a'..=b'f' => Some(byte - b'a' + 10),
        _ => None,
    };
    if text.len() != 2 * N {
        return None;
    }
    let mut bytes = [0; N];
    for (byte, pair) in bytes.iter_mut().zip(text.as_bytes().chunks_exact(2)) {
        *byte = digit(pair[0])? << 4 | digit(pair[1])?;
    }
    Some(bytes)
}

impl TryFrom<String> for Digest {
    type Error = IdError;
    fn try_from(text: String) -> Result<Self, IdError> {
        text.parse()
    }
}

impl From<Digest> for String {
    fn from(digest: Digest) -> String {
        digest.to_string()
    }
}

/// Identifies an authkey without revealing it: the first 64 bits of a domain-separated SHA-256,
/// written as 16 lower-case hexadecimal digits. A key has at least 1024 random bits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Fingerprint([u8; 8]);

impl Fingerprint {
    pub fn of(key: &[u8]) -> Self {
        let whole =
            Sha256::new_with_prefix(b"pvecm: fingerprint of an authkey\0").chain_update(key);
        let mut first = [0; 8];
        first.copy_from_slice(&whole.finalize()[..8]);
        Self(first)
    }
}

impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", u64::from_be_bytes(self.0))
    }
}

impl fmt::Debug for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Fingerprint({self})")
    }
}

impl FromStr for Fingerprint {
    type Err = IdError;
    fn from_str(text: &str) -> Result<Self, IdError> {
        hex(text).map(Self).ok_or_else(|| IdError::Fingerprint(text.to_owned()))
    }
}

impl TryFrom<String> for Fingerprint {
    type Error = IdError;
    fn try_from(text: String) -> Result<Self, IdError> {
        text.parse()
    }
}

impl From<Fingerprint> for String {
    fn from(fingerprint: Fingerprint) -> String {
        fingerprint.to_string()
    }
}

/// A name made of letters, digits and inner dashes, the rule of Proxmox VE's `pve-node` format.
fn checked_name(text: &str, longest: usize) -> Result<CompactString, IdError> {
    let inner = |byte: &u8| byte.is_ascii_alphanumeric() || *byte == b'-';
    let edge = |byte: Option<&u8>| byte.is_some_and(u8::is_ascii_alphanumeric);
    let bytes = text.as_bytes();
    let fine = bytes.len() <= longest
        && bytes.iter().all(inner)
        && edge(bytes.first())
        && edge(bytes.last());
    if fine { Ok(text.into()) } else { Err(IdError::Name(text.to_owned(), longest)) }
}

macro_rules! name_type {
    ($(#[$doc:meta])* $name:ident, $longest:literal) => {
        $(#[$doc])*
        #[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(try_from = "String", into = "String")]
        pub struct $name(CompactString);

        impl $name {
            /// The maximum length in characters.
            pub const LONGEST: usize = $longest;

            /// Returns the name as a string.
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl FromStr for $name {
            type Err = IdError;
            fn from_str(text: &str) -> Result<Self, IdError> {
                checked_name(text, $longest).map(Self)
            }
        }

        impl TryFrom<String> for $name {
            type Error = IdError;
            fn try_from(text: String) -> Result<Self, IdError> {
                text.parse()
            }
        }

        impl From<$name> for String {
            fn from(name: $name) -> String {
                name.0.into()
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.0)
            }
        }
    };
}

name_type!(
    /// A node's name in corosync and Proxmox VE: the machine's host name up to the first dot.
    NodeName, 63
);
name_type!(
    /// The name of a `PveHost` object. It defaults to the node name in lower case.
    HostName, 63
);
name_type!(
    /// `totem.cluster_name`. Proxmox VE allows 15 characters.
    ClusterName, 15
);
