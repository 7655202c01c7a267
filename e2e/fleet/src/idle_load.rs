//! A lab at rest: nobody writes anything but Leases.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use pvecm_e2e::Lab;

use crate::process::{Process, Work};

const LEASES: &str = "/registry/leases/";

/// Not ours, or heartbeats: Leases, and the API server's own note of how far it has compacted its store.
const EXPECTED: [&str; 3] = [LEASES, "/registry/peerserverleases/", "compact_rev_key"];

/// Silence for so long counts as rest.
const SILENCE: Duration = Duration::from_secs(10);

/// What a process did at rest.
#[derive(Debug, Clone, Copy)]
pub struct IdleLoad {
    /// Of a core, in percent.
    pub cpu: f64,
    /// Whether it started any process.
    pub started: bool,
    /// Bytes that it wrote to a disk.
    pub written: u64,
}

/// What was written to the API server in some time.
#[derive(Debug)]
pub struct Writes {
    /// How often a Lease was.
    pub leases: usize,
    /// The keys of everything else.
    others: Vec<String>,
}

impl Writes {
    /// How many were no Leases, and the first of them.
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

/// Waits until nobody has anything more to say.
pub fn wait(lab: &Lab, deadline: Duration) -> Result<()> {
    let end = Instant::now() + deadline;
    loop {
        let written = writes(lab, SILENCE)?.others;
        if written.is_empty() {
            return Ok(());
        }
        let (count, last) = (written.len(), written.last());
        ensure!(Instant::now() < end, "{count} writes in {SILENCE:?} and no rest, last {last:?}");
    }
}

/// Watches processes at rest; also what was written to the API server.
pub fn watch(
    lab: &Lab,
    processes: &[&Process],
    duration: Duration,
) -> Result<(Vec<IdleLoad>, Writes)> {
    let work = || processes.iter().map(|process| process.work()).collect::<Result<Vec<Work>>>();
    let (before, began) = (work()?, Instant::now());
    let written = writes(lab, duration)?;
    let (after, passed) = (work()?, began.elapsed().as_secs_f64());
    let rest = |(before, after): (Work, Work)| IdleLoad {
        cpu: (after.cpu_secs - before.cpu_secs) / passed * 100.0,
        started: after.child_faults > before.child_faults,
        written: after.written - before.written,
    };
    Ok((before.into_iter().zip(after).map(rest).collect(), written))
}
