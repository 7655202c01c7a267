//! `pvecm-agent doctor`: checks this host, and prints what is wrong.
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
use pvecm_core::reason::program::without_namespace;
use pvecmctl::terminal;

use crate::SERVER_NAMESPACE;
use crate::base::detached::Answer;
pub(crate) use facts::observe_once;
pub use facts::{BootstrapFile, Facts, StoredState, Units};
pub use line::{Grade, Line};

/// The exit code if the checks could not run.
pub(crate) const COULD_NOT_RUN: u8 = 2;

/// Checks this host. The exit code is 0 if all is well, and 1 if a check failed.
pub(crate) async fn run(bootstrap: &Path, is_brief: bool) -> anyhow::Result<Answer> {
    ensure!(nix::unistd::geteuid().is_root(), "run this command as root");
    let facts = Facts::gather(bootstrap).await?;
    let lines = checks::all(&facts);
    let is_wrong = lines.iter().any(|line| line.grade == Grade::Wrong);
    let lines = if is_brief { brief(lines, &facts) } else { lines };
    let width = terminal::width();
    let stdout = lines.iter().map(|line| line.fitted(width) + "\n").collect();
    Ok(Answer { stdout, exit_code: is_wrong.into() })
}

/// Replaces the checks that have passed with one line. The verdict and the outside copy stay.
fn brief(mut lines: Vec<Line>, facts: &Facts) -> Vec<Line> {
    let all = lines.len();
    lines.retain(|line| line.grade != Grade::Fine || ["health", copy::WHAT].contains(&line.what));
    let passed = all - lines.len();
    if passed > 0 {
        let sentence = format!("{passed} checks passed; `pvecmctl doctor --verbose` lists them");
        lines.push(Line::fine("others", sentence));
    }
    if let BootstrapFile::Read { bootstrap, .. } = &facts.bootstrap
        && bootstrap.has_server_on_node()
    {
        for line in &mut lines {
            line.sentence = without_namespace(SERVER_NAMESPACE, &line.sentence);
        }
    }
    lines
}
