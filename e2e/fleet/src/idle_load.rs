//! Measures an idle lab, in which only Leases should be written.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use pvecm_e2e::Lab;

use crate::process::Process;

const LEASES: &str = "/registry/leases/";

/// Keys that are written even when idle: Leases, and the API server's own compaction marker.
const EXPECTED: [&str; 3] = [LEASES, "/registry/peerserverleases/", "compact_rev_key"];

/// The lab counts as idle after this long without other writes.
const QUIET_PERIOD: Duration = Duration::from_secs(10);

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

/// Returns the CPU use of `process` in percent of one core, and the writes to the API server, during `duration`.
pub fn watch(lab: &Lab, process: &Process, duration: Duration) -> Result<(f64, Writes)> {
    let before = process.work()?;
    let began = Instant::now();
    let written = writes(lab, duration)?;
    let cpu_secs = process.work()?.cpu_secs - before.cpu_secs;
    Ok((cpu_secs / began.elapsed().as_secs_f64() * 100.0, written))
}
