//! Follows a notification through the queue that Proxmox VE has since 9.3 (facts/pve.md 8.2). Its
//! worker removes the file whatever the targets answer, and logs their answers in the journal.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use super::archive::entries;
use super::services::journalctl;
use crate::ports::HostError;

const POLL: Duration = Duration::from_millis(200);
/// The worker's first line about each notification.
const HANDLING: &str = "handling notification ";

/// The queue of one host.
pub(super) struct Queue<'a> {
    pub directory: &'a Path,
    /// Returns the end of the worker's journal.
    pub journal: &'a dyn Fn() -> String,
    pub timeout: Duration,
}

/// Returns the ID in the line by which the sender says that it has queued a notification.
pub(super) fn submitted_id(log: &str) -> Option<&str> {
    let id = log.split_once("submitted notification ")?.1.split_whitespace().next()?;
    id.chars().all(|c| c.is_ascii_hexdigit() || c == '-').then_some(id)
}

fn journal() -> String {
    let _ = journalctl(&["--sync"]);
    journalctl(&["--unit=pve-notify-worker.service", "--lines=200", "--output=cat", "--quiet"])
        .unwrap_or_default()
}

impl Queue<'_> {
    pub fn real() -> Self {
        let directory = Path::new("/var/lib/pve-manager/notifications/queue");
        // The worker looks every five seconds, and `notify test` waits for a minute.
        Self { directory, journal: &journal, timeout: Duration::from_secs(30) }
    }

    /// Waits for the worker, and returns whether it has finished. A notification that it has not begun
    /// is taken back, because each further attempt would add a copy that arrives much later.
    pub fn wait(&self, id: &str) -> Result<bool, HostError> {
        let name = format!("notification-{id}");
        let end = Instant::now() + self.timeout;
        let is_own = |entry: &fs::DirEntry| entry.file_name().to_string_lossy().starts_with(&name);
        while entries(self.directory)?.iter().any(is_own) {
            if Instant::now() >= end {
                let remove =
                    |suffix| fs::remove_file(self.directory.join(format!("{name}{suffix}")));
                let is_taken_back = remove("").or_else(|_| remove(".attempt-0")).is_ok();
                return if is_taken_back { Err(HostError::QueueStuck) } else { Ok(false) };
            }
            std::thread::sleep(POLL);
        }
        Ok(true)
    }

    /// Returns what the worker has logged about a notification. It handles one at a time.
    pub fn log_of(&self, id: &str) -> Option<String> {
        let journal = (self.journal)();
        let (_, rest) = journal.rsplit_once(&format!("{HANDLING}{id}"))?;
        rest.split(HANDLING).next().map(str::to_owned)
    }
}
