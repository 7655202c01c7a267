//! Prints one line per step, with its result and duration.

use std::ffi::OsStr;
use std::io::{IsTerminal as _, Write as _, stderr};
use std::process::Command;
use std::time::Instant;

use anyhow::Result;

/// How a step shares the cores with other processes.
#[derive(Debug, Clone, Copy)]
pub enum Priority {
    /// It gets its usual share.
    Normal,
    /// It only uses the time that running labs leave, so it does not delay corosync's timers.
    Idle,
}

impl Priority {
    /// A command that runs a program at this priority.
    pub fn command(self, program: impl AsRef<OsStr>) -> Command {
        match self {
            Self::Normal => Command::new(program),
            Self::Idle => {
                let mut command = Command::new("chrt");
                command.args(["--idle", "0"]).arg(program);
                command
            }
        }
    }
}

/// Runs a step and reports it on standard error. On a terminal, the line appears when the step
/// starts.
pub fn step<T>(what: &str, work: impl FnOnce() -> Result<T>) -> Result<T> {
    let mut out = stderr();
    if out.is_terminal() {
        write!(out, "xtask: {what} ...\r")?;
    }
    let began = Instant::now();
    let done = work();
    let verdict = if done.is_ok() { "ok" } else { "FAILED" };
    writeln!(out, "xtask: {what}: {verdict} ({:.0} s)", began.elapsed().as_secs_f64())?;
    done
}
