//! Validation of single corosync.conf values, and the errors for an invalid file.

use std::ops::Range;
use std::sync::LazyLock;

use memchr::memmem::Finder;

use super::document::{Document, SectionView, Value};
use super::scan::Problem;
use crate::ids::{ConfigVersion, LinkNumber, NodeId};

/// The reason why a file is invalid or unsupported. Lines are counted from 1.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ConfError {
    /// corosync's parser rejects the file.
    #[error("corosync rejects this file: {0}")]
    Refused(#[from] Problem),
    /// A section that every cluster has is missing.
    #[error("there is no section `{0}`")]
    NoSection(&'static str),
    /// A section is repeated. corosync merges them, but Proxmox VE rejects the file (pve.md 2.1).
    #[error("line {line}: duplicate section `{section}`, which Proxmox VE rejects; merge the two")]
    RepeatedSection {
        /// The second section's line.
        line: usize,
        /// Its name.
        section: String,
    },
    /// A required key is missing.
    #[error("line {line}: section `{section}` has no key `{key}`")]
    NoKey {
        /// The line that opens the section.
        line: usize,
        section: String,
        key: &'static str,
    },
    /// The value is invalid for the key.
    #[error("line {line}: `{key}` is `{value}`, but must be {expected}")]
    BadValue {
        /// The key's line.
        line: usize,
        key: String,
        /// The value as written.
        value: String,
        /// A description of the valid values.
        expected: String,
    },
    /// A setting that some corosync version accepts, but the operator does not support.
    #[error("line {line}: `{what}` is not supported: {why}")]
    NotUnderstood {
        line: usize,
        /// The key or section, with its value where that matters.
        what: String,
        /// The reason why it is unsupported.
        why: &'static str,
    },
    /// The nodelist is empty. A reload accepts such a file, which breaks the cluster
    /// (corosync.md 5.1).
    #[error("the nodelist has no nodes")]
    NoNodes,
    /// Two nodes have the same ID or name, or two interface sections have the same link.
    #[error("line {line}: duplicate {what}")]
    Twice {
        /// The second one's line.
        line: usize,
        /// Such as `nodeid 2`.
        what: String,
    },
    /// corosync: `Not all nodes have the same number of links`.
    #[error("line {line}: node {node} has no address on link {link}, which other nodes have")]
    UnevenLinks {
        /// The line that opens the node's section.
        line: usize,
        node: NodeId,
        /// The link that it lacks.
        link: LinkNumber,
    },
    /// A value to be written that corosync and Proxmox VE would read differently (pve.md 2.2).
    #[error(
        "cannot set `{key}` to `{value}`: use 1 to 255 printable ASCII characters without spaces, \
         `#` or braces"
    )]
    Unwritable { key: String, value: String },
    /// pmxcfs uses the first `config_version: N` in the file, even in a comment (pve.md 3.3).
    #[error(
        "corosync reads config_version {corosync}, but pmxcfs reads {pmxcfs}; it uses the first \
         match in the file, even in a comment"
    )]
    VersionsDisagree {
        /// What corosync reads.
        corosync: ConfigVersion,
        /// What pmxcfs reads.
        pmxcfs: String,
    },
}

/// Returns the `config_version` that pmxcfs compares: the first match of
/// `config_version\s*:\s*(\d+)` anywhere in the file, including comments (pve.md 3.3). An
/// overflowing number saturates.
///
/// `None` means no match, in which case pmxcfs never distributes the file. A file with invalid
/// UTF-8 never matches (measured with `GRegex` in glib 2.74).
pub fn first_version_for_pmxcfs(bytes: &[u8]) -> Option<ConfigVersion> {
    let text = std::str::from_utf8(bytes).ok()?;
    let digits = version_digits(text)?;
    Some(ConfigVersion(text[digits].parse().unwrap_or(u64::MAX)))
}

/// Locates the digits that pmxcfs reads as the version.
pub(super) fn version_digits(text: &str) -> Option<Range<usize>> {
    /// Built once, because each edit searches three times.
    static KEY: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new("config_version"));
    KEY.find_iter(text.as_bytes()).find_map(|at| {
        let behind = text[at + KEY.needle().len()..].trim_start().strip_prefix(':')?.trim_start();
        let start = text.len() - behind.len();
        let digits = behind.bytes().take_while(u8::is_ascii_digit).count();
        // Without digits the regex goes on searching.
        (digits > 0).then_some(start..start + digits)
    })
}

impl Document {
    /// Returns `totem.config_version` without validating the rest of the file. Returns `None` if it
    /// is missing, is not a plain number, or corosync and pmxcfs read different values.
    pub fn version(&self) -> Option<ConfigVersion> {
        let value = self.top("totem")?.value("config_version")?;
        let version = ConfigVersion(plain_number(value.bytes)?);
        (first_version_for_pmxcfs(self.as_bytes()) == Some(version)).then_some(version)
    }
}

/// Parses a decimal number without a sign or leading zeros. A non-numeric `config_version` aborts
/// every running corosync that reloads it (corosync.md 1.10).
pub(super) fn plain_number(bytes: &[u8]) -> Option<u64> {
    let has_leading_zero = bytes.len() > 1 && bytes.starts_with(b"0");
    if bytes.is_empty() || has_leading_zero {
        return None;
    }
    bytes.iter().try_fold(0_u64, |number, byte| {
        let digit = byte.is_ascii_digit().then(|| u64::from(byte - b'0'))?;
        number.checked_mul(10)?.checked_add(digit)
    })
}

/// Returns whether corosync and Proxmox VE read the value identically. It must have at most 255
/// bytes, and no white space, `#` (a comment only for Proxmox VE) or braces (a section for
/// corosync).
pub(super) fn is_plain(value: &[u8]) -> bool {
    let plain = |byte: &u8| byte.is_ascii_graphic() && !matches!(byte, b'#' | b'{' | b'}');
    (1..=255).contains(&value.len()) && value.iter().all(plain)
}

/// Returns the value as a string if it passes `is_plain`.
pub(super) fn plain(value: &[u8]) -> Option<&str> {
    if is_plain(value) { std::str::from_utf8(value).ok() } else { None }
}

/// Rejects a value that is unsafe to write.
pub(super) fn check_writable(key: &str, value: &str) -> Result<(), ConfError> {
    if is_plain(value.as_bytes()) {
        return Ok(());
    }
    Err(ConfError::Unwritable { key: key.to_owned(), value: value.to_owned() })
}

/// Parses a value into a validated type, such as a name.
pub(super) fn from_text<T: std::str::FromStr>(bytes: &[u8]) -> Option<T> {
    std::str::from_utf8(bytes).ok()?.parse().ok()
}

pub(super) fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// Validating accessors.
impl Value<'_> {
    /// Parses a plain decimal number that fits in `N`.
    pub(super) fn number<N: TryFrom<u64>>(self, key: &str) -> Result<N, ConfError> {
        let expected = const {
            match size_of::<N>() {
                1 => "an unsigned 8-bit decimal number",
                2 => "an unsigned 16-bit decimal number",
                4 => "an unsigned 32-bit decimal number",
                _ => "an unsigned 64-bit decimal number",
            }
        };
        self.parsed(key, expected, |bytes| N::try_from(plain_number(bytes)?).ok())
    }

    /// Parses the value with `parse`. `expected` describes the valid values in the error.
    pub(super) fn parsed<T>(
        self,
        key: &str,
        expected: &str,
        parse: impl Fn(&[u8]) -> Option<T>,
    ) -> Result<T, ConfError> {
        parse(self.bytes).ok_or_else(|| bad_value(key, self, expected))
    }
}

/// Validating accessors for the keys of a section.
impl SectionView<'_> {
    /// Reads a string that corosync and Proxmox VE interpret identically.
    pub(super) fn text(&self, key: &str) -> Result<Option<String>, ConfError> {
        let expected = "printable ASCII without spaces, `#` or braces";
        self.parsed(key, expected, |bytes| plain(bytes).map(str::to_owned))
    }

    /// Reads a plain decimal number that fits in `N`.
    pub(super) fn number<N: TryFrom<u64>>(&self, key: &str) -> Result<Option<N>, ConfError> {
        self.value(key).map(|value| value.number(key)).transpose()
    }

    /// Reads a key with `parse`. `expected` describes the valid values in the error.
    pub(super) fn parsed<T>(
        &self,
        key: &str,
        expected: &str,
        parse: impl Fn(&[u8]) -> Option<T>,
    ) -> Result<Option<T>, ConfError> {
        self.value(key).map(|value| value.parsed(key, expected, parse)).transpose()
    }

    /// Turns a missing value into an error.
    pub(super) fn required<T>(
        &self,
        key: &'static str,
        value: Result<Option<T>, ConfError>,
    ) -> Result<T, ConfError> {
        let missing = || ConfError::NoKey { line: self.line(), section: text(self.name()), key };
        value?.ok_or_else(missing)
    }
}

pub(super) fn bad_value(key: &str, value: Value<'_>, expected: &str) -> ConfError {
    ConfError::BadValue {
        line: value.line,
        key: key.to_owned(),
        value: text(value.bytes),
        expected: expected.to_owned(),
    }
}
