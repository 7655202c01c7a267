//! `kubectl pvecm conf ...`: works on corosync.conf files, without a cluster.
//!
//! This module handles input and output; the logic is in `pvecm-core`. It starts no async runtime
//! and opens no socket, so the commands work in an editor's save hook and on a host without a
//! network.

mod convert;
mod diff;
mod edit;
pub mod lint;
mod show;

use anyhow::Result;
use clap::Subcommand;

use crate::exit::Verdict;
use crate::output;

/// Work on corosync.conf files, without a cluster.
///
/// FILE is a path, or `-` for standard input. The exit code is 0 on success, 1 for findings,
/// differences or a refused edit, and 2 for a wrong command line or a file that cannot be read or
/// written.
#[derive(Debug, Subcommand)]
pub enum Conf {
    Lint(lint::Lint),
    Show(show::Show),
    Diff(diff::Diff),
    Edit(edit::Edit),
    Convert(convert::Convert),
}

impl Conf {
    /// Runs the command.
    pub fn run(self) -> Result<Verdict> {
        match self {
            Self::Lint(lint) => lint.run(),
            Self::Show(show) => show.run(),
            Self::Diff(diff) => diff.run(),
            Self::Edit(edit) => edit.run(),
            Self::Convert(convert) => convert.run(),
        }
    }
}
