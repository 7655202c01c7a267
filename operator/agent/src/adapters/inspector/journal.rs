//! Reads the end of the journal.

use pvecm_core::health::evidence::LogLine;
use serde_json::Value;

use crate::adapters::services::journalctl;

/// The last entries that these arguments of `journalctl` select, the oldest first.
pub(super) fn read(selection: &[&str]) -> Vec<LogLine> {
    let format = ["--lines=100", "--output=json", "--output-fields=MESSAGE,_PID", "--quiet"];
    let entries = journalctl(&[&format, selection].concat()).unwrap_or_default();
    entries.lines().filter_map(parse).collect()
}

/// A message that is binary or very long is no string, and is skipped.
fn parse(entry: &str) -> Option<LogLine> {
    let entry: Value = serde_json::from_str(entry).ok()?;
    let micros: u64 = entry["__REALTIME_TIMESTAMP"].as_str()?.parse().ok()?;
    // The kernel has no process.
    let process = entry["_PID"].as_str().and_then(|id| id.parse().ok()).unwrap_or_default();
    Some(LogLine { process, secs: micros / 1_000_000, text: entry["MESSAGE"].as_str()?.to_owned() })
}
