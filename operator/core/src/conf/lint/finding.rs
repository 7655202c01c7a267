//! A lint finding: which program is affected, and how.

use std::fmt;
use std::str::FromStr;

use serde::Serialize;

use super::code::Code;

/// A program that reads corosync.conf.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Reader {
    /// corosync 3, in Proxmox VE 6 and later. Measured with 3.1.7, otherwise based on the source
    /// of 3.1.10.
    Corosync3,
    /// corosync 2, Proxmox VE 4 and 5.
    Corosync2,
    /// Proxmox VE's own parser in Perl: `pvecm`, the API, the web interface.
    Pve,
    /// pmxcfs, which compares versions before it distributes the file.
    Pmxcfs,
}

impl Reader {
    /// All readers, in the order in which their findings are reported.
    pub const ALL: [Self; 4] = [Self::Corosync3, Self::Corosync2, Self::Pve, Self::Pmxcfs];

    /// The programs that read corosync.conf on a current Proxmox VE host.
    pub const TODAY: [Self; 3] = [Self::Corosync3, Self::Pve, Self::Pmxcfs];

    /// The name, as on the command line.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Corosync3 => "corosync3",
            Self::Corosync2 => "corosync2",
            Self::Pve => "pve",
            Self::Pmxcfs => "pmxcfs",
        }
    }
}

impl fmt::Display for Reader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// The error for an unknown reader name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("unknown reader `{0}`; use corosync3, corosync2, pve or pmxcfs")]
pub struct UnknownReader(String);

impl FromStr for Reader {
    type Err = UnknownReader;
    fn from_str(name: &str) -> Result<Self, UnknownReader> {
        let found = Self::ALL.into_iter().find(|reader| reader.name() == name);
        found.ok_or_else(|| UnknownReader(name.to_owned()))
    }
}

/// The effect of a finding on the program that reads the file, from most to least severe.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Effect {
    /// The program rejects the whole file.
    Refuses,
    /// The program accepts the file, and the cluster is harmed.
    Breaks,
    /// The program interprets the file differently than an administrator would expect.
    Misreads,
    /// The file works, but the administrator should know about this.
    Advice,
}

impl fmt::Display for Effect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Refuses => "refuses",
            Self::Breaks => "breaks",
            Self::Misreads => "misreads",
            Self::Advice => "advice",
        })
    }
}

/// A problem that one program, such as corosync or pmxcfs, has with a file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// The lint code, as accepted by `--explain`.
    pub code: &'static Code,
    /// The affected reader.
    pub reader: Reader,
    /// The effect on that reader.
    pub effect: Effect,
    /// The line number, starting at 1. `None` if the finding is about the whole file.
    pub line: Option<usize>,
    /// The problem, its consequence and the fix, with the names and values from the file.
    pub message: String,
}
