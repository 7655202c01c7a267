//! Prints one line per step, with its result and duration.

use std::io::{IsTerminal as _, Write as _, stderr};
use std::time::Instant;

use anyhow::Result;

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
