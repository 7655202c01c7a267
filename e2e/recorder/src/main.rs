//! Records one host's view of its cluster during a whole run: quorum, membership, the active
//! configuration versions, and whether /etc/pve is writable.
//!
//! ```text
//! quorum thread ──┐
//! cmap thread   ──┼─ Sink (channel of stamped lines) ─> main thread: one write per line
//! sampler thread ─┤
//! timer thread  ──┘
//! ```
//!
//! The recorder only observes. It requests callbacks and values from corosync, and writes only its
//! own file. It keeps running while corosync is stopped or restarts. The scenarios interpret the
//! lines.

mod cmap;
mod event;
mod quorum;
mod sink;
mod writable;

use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use clap::Parser;

use crate::event::Event;
use crate::sink::Sink;

/// The delay between attempts to connect to corosync.
const RETRY: Duration = Duration::from_millis(100);
/// The entry of /etc/pve whose mode is sampled. Unlike most others, it exists whenever /etc/pve is
/// mounted.
const PVE_ENTRY: &str = "/etc/pve/local";

/// Records quorum, membership, configuration versions and the writability of /etc/pve.
#[derive(Debug, Parser)]
#[command(version)]
struct Arguments {
    /// File to append the JSON lines to.
    #[arg(long, value_name = "PATH", default_value = "/var/log/pvecm-recorder.jsonl")]
    output: PathBuf,
}

fn main() -> anyhow::Result<()> {
    let arguments = Arguments::parse();
    let (sink, lines) = Sink::new();
    sink.record(Event::Started);
    let quorum_sink = sink.clone();
    let cmap_sink = sink.clone();
    let timer_sink = sink.clone();
    thread::spawn(move || report_alive(&timer_sink));
    thread::spawn(move || quorum::watch(&quorum_sink));
    thread::spawn(move || cmap::watch(&cmap_sink));
    thread::spawn(move || writable::watch(Path::new(PVE_ENTRY), &sink));
    sink::append(&arguments.output, &lines)
}

/// Shows that quorum is still being recorded while the sampler waits for a pmxcfs that hangs.
fn report_alive(sink: &Sink) -> ! {
    loop {
        thread::sleep(Duration::from_secs(1));
        sink.record(Event::Alive);
    }
}
