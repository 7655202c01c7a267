//! Measures an idle lab, in which only Leases should be written.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use pvecm_e2e::Lab;

use crate::process::{Process, Work};

const LEASES: &str = "/registry/leases/";

/// Keys that are written even when idle: Leases, and the API server's own compaction marker.
const EXPECTED: [&str; 3] = [LEASES, "/registry/peerserverleases/", "compact_rev_key"];

/// The lab counts as idle after this long without other writes.
const QUIET_PERIOD: Duration = Duration::from_secs(10);

/// The resource use of an idle process.
#[derive(Debug, Clone, Copy)]
pub struct IdleLoad {
    /// CPU use, in percent of one core.
    pub cpu: f64,
    /// Whether it started any process.
    pub started: bool,
    /// The number of bytes that the process wrote to disk.
    pub written: u64,
}

/// The writes to the API server during a period.
#[derive(Debug)]
pub struct Writes {
    /// The number of Lease writes.
    pub leases: usize,
    /// The keys of all unexpected writes.
    others: Vec<String>,
}

impl Writes {
    /// Formats the number of unexpected writes, with the first key as an example.
    pub fn unexpected(&self) -> String {
        let first = self.others.first().map(|key| format!(", such as {key}")).unwrap_or_default();
        format!("{}{first}", self.others.len())
    }
}

fn writes(lab: &Lab, duration: Duration) -> Result<Writes> {
    let mut written = lab.etcd()?.watch_writes(duration)?;
    let leases = written.iter().filter(|key| key.starts_with(LEASES)).count();
    written.retain(|key| !EXPECTED.iter().any(|expected| key.starts_with(expected)));
    Ok(Writes { leases, others: written })
}

/// Waits until the lab is idle.
pub fn wait(lab: &Lab, deadline: Duration) -> Result<()> {
    let end = Instant::now() + deadline;
    loop {
        let written = writes(lab, QUIET_PERIOD)?.others;
        if written.is_empty() {
            return Ok(());
        }
        let count = written.len();
        let last = written.last();
        ensure!(
            Instant::now() < end,
            "the lab is not idle: {count} writes in {QUIET_PERIOD:?}, the last to {last:?}"
        );
    }
}

/// Measures the resource use of `processes` and the writes to the API server for `duration`.
pub fn watch(
    lab: &Lab,
    processes: &[&Process],
    duration: Duration,
) -> Result<(Vec<IdleLoad>, Writes)> {
    let work = || processes.iter().map(|process| process.work()).collect::<Result<Vec<Work>>>();
    let before = work()?;
    let began = Instant::now();
    let written = writes(lab, duration)?;
    let after = work()?;
    let elapsed = began.elapsed().as_secs_f64();
    let load = |(before, after): (Work, Work)| IdleLoad {
        cpu: (after.cpu_secs - before.cpu_secs) / elapsed * 100.0,
        started: after.child_faults > before.child_faults,
        written: after.written - before.written,
    };
    Ok((before.into_iter().zip(after).map(load).collect(), written))
}
