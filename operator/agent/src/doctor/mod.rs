//! `pvecm-agent doctor`: checks this host and prints one line per check.
//!
//! [`facts`] gathers the input. The command changes nothing, and works without the API server and
//! before enrolment.

mod checks;
mod facts;
#[cfg(test)]
mod tests;

use std::fmt;
use std::path::Path;
use std::process::ExitCode;

use anyhow::ensure;

pub use facts::{BootstrapFile, Facts, StoredState};

/// How a check ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Grade {
    /// The check passed.
    Fine,
    /// Worth knowing, but no immediate action is needed.
    Note,
    /// The administrator must act.
    Wrong,
}

/// The result of one check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Line {
    grade: Grade,
    what: &'static str,
    sentence: String,
}

impl Line {
    fn fine(what: &'static str, sentence: impl Into<String>) -> Self {
        Self { grade: Grade::Fine, what, sentence: sentence.into() }
    }

    fn note(what: &'static str, sentence: impl Into<String>) -> Self {
        Self { grade: Grade::Note, what, sentence: sentence.into() }
    }

    fn wrong(what: &'static str, sentence: impl Into<String>) -> Self {
        Self { grade: Grade::Wrong, what, sentence: sentence.into() }
    }
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let grade = match self.grade {
            Grade::Fine => "ok",
            Grade::Note => "note",
            Grade::Wrong => "WRONG",
        };
        write!(f, "{grade:<5} {:<10} {}", self.what, self.sentence)
    }
}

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
