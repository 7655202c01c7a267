//! `pvecm-agent doctor`: checks this host and prints one line per check.
//!
//! [`facts`] gathers the input. The command changes nothing, and works without the API server and
//! before enrolment.

mod checks;
mod cluster;
mod copy;
mod facts;
mod line;
mod probes;
#[cfg(test)]
mod tests;
mod verdict;

use std::path::Path;

use anyhow::ensure;

use crate::base::detached::Answer;
pub(crate) use facts::observe_once;
pub use facts::{BootstrapFile, Facts, StoredState, Units};
pub use line::{Grade, Line};

/// The exit code if the checks could not run.
pub(crate) const COULD_NOT_RUN: u8 = 2;

/// Checks this host. The exit code is 0 if all is well, and 1 if a check failed.
pub(crate) async fn run(bootstrap: &Path) -> anyhow::Result<Answer> {
    ensure!(nix::unistd::geteuid().is_root(), "`pvecm-agent doctor` must run as root");
    let lines = checks::all(&Facts::gather(bootstrap).await?);
    let is_wrong = lines.iter().any(|line| line.grade == Grade::Wrong);
    let stdout = lines.iter().map(|line| line.to_string() + "\n").collect();
    Ok(Answer { stdout, exit_code: is_wrong.into() })
}
