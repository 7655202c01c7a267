//! Timestamps events in the thread that observes them, and writes them to the file from a single
//! thread.

use std::fs::{File, OpenOptions};
use std::io::Write;
use std::path::Path;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::Context;
use nix::time::{ClockId, clock_gettime};

use crate::event::{Event, Line};

/// Accepts events from any thread. It never blocks, because rust-corosync holds a process-wide
/// mutex while it runs corosync's callbacks.
#[derive(Clone, Debug)]
pub struct Sink(Sender<Line>);

impl Sink {
    /// Creates a sink and the receiver of its lines.
    pub fn new() -> (Self, Receiver<Line>) {
        let (sender, lines) = channel();
        (Self(sender), lines)
    }

    /// Timestamps `event` and queues it.
    pub fn record(&self, event: Event) {
        let line = Line { realtime_ms: realtime_ms(), monotonic_ms: monotonic_ms(), event };
        // Sending only fails while the process is exiting after a file error.
        let _ = self.0.send(line);
    }
}

/// Appends the lines to `path` until an error occurs. Each line is one write, so that a kill or a
/// concurrent read never leaves or sees a partial line.
pub fn append(path: &Path, lines: &Receiver<Line>) -> anyhow::Result<()> {
    let mut file: File = OpenOptions::new()
        .create(true)
        .append(true)
        .open(path)
        .with_context(|| format!("cannot open {}", path.display()))?;
    for line in lines {
        let mut text = serde_json::to_string(&line).context("cannot serialise a line")?;
        text.push('\n');
        file.write_all(text.as_bytes())
            .with_context(|| format!("cannot write to {}", path.display()))?;
    }
    anyhow::bail!("all watcher threads have exited")
}

fn realtime_ms() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}

fn monotonic_ms() -> u64 {
    let now = clock_gettime(ClockId::CLOCK_MONOTONIC).expect("Linux always has this clock");
    let millis = now.tv_sec() * 1000 + now.tv_nsec() / 1_000_000;
    u64::try_from(millis).expect("this clock starts at zero")
}
