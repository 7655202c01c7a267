//! The two managed lines, `migration` and `replication`: their desired values, the values that a
//! host reports, and the edit between them.
//!
//! A missing file is treated as empty, as in Proxmox VE.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::document::Document;
use super::edit::{EditError, remove, set_network, set_type};
use super::migration::{Traffic, Transfer, TransferType};
use crate::ids::Digest;

/// The desired state of a line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TransferWish {
    /// No line, so Proxmox VE's default applies.
    NoLine,
    /// This type, keeping the current network.
    Type(TransferType),
    /// Exactly this value.
    Line(Transfer),
}

impl TransferWish {
    /// Returns the desired line, given the current one.
    pub fn line(self, now: Option<Transfer>) -> Option<Transfer> {
        match self {
            Self::NoLine => None,
            Self::Type(kind) => Some(Transfer { kind, network: now.and_then(|now| now.network) }),
            Self::Line(line) => Some(line),
        }
    }

    /// Whether a line matches the desired state.
    pub fn is_met_by(self, line: Option<Transfer>) -> bool {
        self.line(line) == line
    }
}

/// Lines by traffic type. `None` means that the line is absent.
pub type Lines = BTreeMap<Traffic, Option<Transfer>>;

/// A host's report of its datacenter.cfg, limited to a digest and the two managed lines.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DatacenterView {
    /// The digest of the whole file.
    pub digest: Digest,
    /// The lines that are present. An error explains why Proxmox VE ignores the line.
    pub lines: BTreeMap<Traffic, Result<Transfer, String>>,
}

impl DatacenterView {
    /// Builds the view of a file.
    pub fn of(bytes: &[u8]) -> Self {
        let document = Document::parse(bytes);
        let line = |traffic: Traffic| match document.transfer(traffic) {
            Ok(line) => Some((traffic, Ok(line?))),
            Err(why) => Some((traffic, Err(why.to_string()))),
        };
        Self {
            digest: Digest::of(bytes),
            lines: Traffic::ALL.into_iter().filter_map(line).collect(),
        }
    }

    /// Returns a line if it is present, or the reason why Proxmox VE ignores it.
    pub fn line(&self, traffic: Traffic) -> Result<Option<Transfer>, &str> {
        self.lines
            .get(&traffic)
            .map(Result::as_ref)
            .transpose()
            .map(Option::<&_>::copied)
            .map_err(String::as_str)
    }
}

/// A change to datacenter.cfg. It omits the file's contents, so the other settings are not exposed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DatacenterWrite {
    /// The digest of the file that the change applies to.
    pub parent: Digest,
    /// The lines to set or remove.
    pub lines: Lines,
}

/// The reason why a [`DatacenterWrite`] cannot be applied.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum WriteError {
    /// The file does not have the expected digest.
    #[error("datacenter.cfg has changed since the plan was made")]
    OtherParent,
    /// A line cannot be changed.
    #[error("datacenter.cfg cannot be changed: {0}")]
    Edit(#[from] EditError),
}

impl DatacenterWrite {
    /// Applies the change. The result is the same on every host, and other lines are
    /// byte-identical.
    pub fn apply(&self, parent: &[u8]) -> Result<Vec<u8>, WriteError> {
        if Digest::of(parent) != self.parent {
            return Err(WriteError::OtherParent);
        }
        let mut document = Document::parse(parent);
        for (traffic, line) in &self.lines {
            document = match line {
                Some(Transfer { kind, network }) => {
                    set_network(&set_type(&document, *traffic, *kind)?, *traffic, *network)?
                }
                None => remove(&document, traffic.key())?,
            };
        }
        Ok(document.to_bytes())
    }
}

impl fmt::Display for DatacenterWrite {
    /// Describes the change.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let describe = |(traffic, line): (&Traffic, &Option<Transfer>)| match line {
            Some(line) => format!("set `{}: {line}`", traffic.key()),
            None => format!("remove `{}`", traffic.key()),
        };
        f.write_str(&self.lines.iter().map(describe).collect::<Vec<_>>().join(", "))
    }
}
