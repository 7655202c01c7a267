//! `pvecm-agent doctor`: checks this host and prints one line per check.
//!
//! [`facts`] gathers the input. The command changes nothing, and works without the API server and
//! before enrolment.

mod checks;
mod cluster;
mod facts;
mod line;
#[cfg(test)]
mod tests;

use std::path::Path;
use std::process::ExitCode;

use anyhow::ensure;

pub(crate) use facts::observe_once;
pub use facts::{BootstrapFile, Facts, StoredState, Units};
pub use line::{Grade, Line};

/// Checks this host and prints the results. Exits with 0 if all is well, 1 if a check failed, and 2
/// if the checks could not run.
pub async fn run(bootstrap: &Path) -> ExitCode {
    let looked = async {
        ensure!(nix::unistd::geteuid().is_root(), "`pvecm-agent doctor` must run as root");
        Facts::gather(bootstrap).await
    };
    match looked.await {
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::from(2)
        }
        Ok(facts) => {
            let lines = checks::all(&facts);
            for line in &lines {
                println!("{line}");
            }
            let is_wrong = lines.iter().any(|line| line.grade == Grade::Wrong);
            ExitCode::from(u8::from(is_wrong))
        }
    }
}
