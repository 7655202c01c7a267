//! What an adoption finds out about a cluster.

use std::fmt;

/// One problem or note from the inspection that the administrator should know about.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Finding {
    /// The consequence for adoption.
    pub kind: Kind,
    /// The message, without a final full stop.
    pub sentence: String,
}

/// The severity of a finding, from most to least severe.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// A problem that must be fixed before adoption.
    Refusal,
    /// The hosts, or the copies of the configuration on one host, differ. This also prevents
    /// adoption.
    Difference,
    /// A lint finding about corosync.conf.
    Trap,
    /// The cluster works, but is less resilient than it could be.
    Risk,
    /// A setting that stays in the file and is not managed.
    Unmanaged,
}

impl Kind {
    /// All severities, in the order in which they are reported.
    pub const ALL: [Self; 5] =
        [Self::Refusal, Self::Difference, Self::Trap, Self::Risk, Self::Unmanaged];

    /// Whether a finding of this severity prevents adoption.
    pub const fn refuses(self) -> bool {
        match self {
            Self::Refusal | Self::Difference => true,
            Self::Trap | Self::Risk | Self::Unmanaged => false,
        }
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Refusal => "reasons why it cannot be adopted",
            Self::Difference => "differences to fix first",
            Self::Trap => "lint findings for corosync and Proxmox VE",
            Self::Risk => "other problems and risks",
            Self::Unmanaged => "in the file, and not managed",
        })
    }
}

/// Collects findings and drops duplicates.
#[derive(Debug, Default)]
pub(super) struct Findings(pub Vec<Finding>);

impl Findings {
    pub(super) fn add(&mut self, kind: Kind, sentence: impl Into<String>) {
        let finding = Finding { kind, sentence: sentence.into() };
        if !self.0.contains(&finding) {
            self.0.push(finding);
        }
    }

    pub(super) fn refuses(&self) -> bool {
        self.0.iter().any(|finding| finding.kind.refuses())
    }

    /// Sorts the findings by severity, and keeps their order within each severity.
    pub(super) fn sorted(mut self) -> Vec<Finding> {
        self.0.sort_by_key(|finding| finding.kind);
        self.0
    }
}
