//! Prints one line per step, with its result, its duration and its CPU time.

use std::ffi::OsStr;
use std::fs;
use std::io::{IsTerminal as _, Write as _, stderr};
use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use anyhow::{Context as _, Result};

/// /proc counts CPU time in hundredths of a second.
const TICKS_PER_SECOND: u64 = 100;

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
///
/// The kernel adds a child's CPU time to that of its parent when the child ends. A step therefore
/// reports the children that have ended since the last report, which keeps concurrent steps apart.
pub fn step<T>(what: &str, work: impl FnOnce() -> Result<T>) -> Result<T> {
    report(what, work, || Ok(format!("CPU {} s", unreported_ticks()? / TICKS_PER_SECOND)))
}

/// Like [`step`], for work that starts labs. A lab's processes are killed, and no parent collects
/// their CPU time. So this reports the whole machine's, which includes concurrent steps.
pub fn step_with_labs<T>(what: &str, work: impl FnOnce() -> Result<T>) -> Result<T> {
    let before = busy_ticks(&fs::read_to_string("/proc/stat")?)?;
    report(what, work, || {
        // The next step must not report the test runner's share as its own.
        unreported_ticks()?;
        let used = busy_ticks(&fs::read_to_string("/proc/stat")?)?.saturating_sub(before);
        Ok(format!("CPU of the whole machine {} s", used / TICKS_PER_SECOND))
    })
}

/// Leaves the CPU time so far out of the first step's. xtask inherits that of the cargo that built it.
pub fn start_counting() {
    let _only_linux_has_proc = unreported_ticks();
}

fn report<T>(
    what: &str,
    work: impl FnOnce() -> Result<T>,
    cpu_time: impl FnOnce() -> Result<String>,
) -> Result<T> {
    let mut out = stderr();
    if out.is_terminal() {
        write!(out, "xtask: {what} ...\r")?;
    }
    let began = Instant::now();
    let done = work();
    let verdict = if done.is_ok() { "ok" } else { "FAILED" };
    let seconds = began.elapsed().as_secs_f64();
    let cpu_time = cpu_time().unwrap_or_else(|_| "CPU time unknown".to_owned());
    writeln!(out, "xtask: {what}: {verdict} ({seconds:.0} s, {cpu_time})")?;
    done
}

fn unreported_ticks() -> Result<u64> {
    static REPORTED: AtomicU64 = AtomicU64::new(0);
    let total = children_ticks(&fs::read_to_string("/proc/self/stat")?)?;
    Ok(total.saturating_sub(REPORTED.fetch_max(total, Ordering::Relaxed)))
}

/// Adds `cutime` and `cstime` of /proc/PID/stat.
fn children_ticks(stat: &str) -> Result<u64> {
    // The program's name stands in parentheses, and may contain spaces.
    let (_, fields) = stat.rsplit_once(')').context("/proc/self/stat has no program name")?;
    sum(fields, &[13, 14])
}

/// Adds `user`, `nice`, `system`, `irq` and `softirq` of the first line of /proc/stat.
fn busy_ticks(stat: &str) -> Result<u64> {
    sum(stat, &[1, 2, 3, 6, 7])
}

fn sum(text: &str, positions: &[usize]) -> Result<u64> {
    let fields: Vec<&str> = text.split_whitespace().collect();
    let mut total = 0;
    for position in positions {
        total += fields.get(*position).context("a file in /proc is too short")?.parse::<u64>()?;
    }
    Ok(total)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_counts_only_the_time_of_its_children() {
        let stat = "77 (a (b) c) S 1 77 77 0 -1 4194560 900 800 7 6 11 22 3000 400 20 0 1 0 5";
        assert_eq!(children_ticks(stat).unwrap(), 3400);
    }

    #[test]
    fn the_machine_is_not_busy_while_it_idles_or_waits_for_a_disk() {
        let stat = "cpu  1000 200 30 90000 8000 4 5 700 0 0\ncpu0 1 1 1 1 1 1 1 1 0 0\n";
        assert_eq!(busy_ticks(stat).unwrap(), 1239);
    }
}
