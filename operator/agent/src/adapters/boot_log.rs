//! Keeps `boot.json`, and reads the end of an earlier boot's journal.

use std::path::{Path, PathBuf};
use std::{fs, io};

use pvecm_core::health::last_boot::{JournalEnd, Record};

use super::atomic_file::{read_json, replace_file};
use super::services::journalctl;
use crate::STATE_FOLDER;
use crate::ports::BootLog;

/// Implements [`BootLog`] for the local machine.
#[derive(Debug)]
pub(super) struct RealBootLog;

fn path() -> PathBuf {
    Path::new(STATE_FOLDER).join("boot.json")
}

/// Whether the agent's unit has written this boot's ID when it was stopped for a shutdown. If /var or
/// /var/log is a file system of its own, the stored journal ends before shutdown.target.
fn has_noted_shutdown(state_folder: &Path, boot_id: &str) -> bool {
    fs::read_to_string(state_folder.join("shutdown")).is_ok_and(|noted| noted.trim() == boot_id)
}

impl BootLog for RealBootLog {
    fn load_boot(&self) -> io::Result<Option<Record>> {
        read_json(&path()).or_replace_damaged()
    }

    fn store_boot(&self, record: &Record) -> io::Result<()> {
        replace_file(&path(), &serde_json::to_vec(record)?, 0o600)
    }

    fn journal_end(&self, boot_id: &str) -> JournalEnd {
        let boot = format!("_BOOT_ID={}", boot_id.replace('-', ""));
        let last = |lines: &str, matches: &[&str]| {
            let options = ["--quiet", "--output=short-unix", lines, &boot];
            entries(&journalctl(&[&options[..], matches].concat()).unwrap_or_default())
        };
        JournalEnd {
            last_secs: last("--lines=1", &[]).pop().map(|(secs, _)| secs),
            // A user's systemd reaches a target of that name at each logout.
            has_shutdown: has_noted_shutdown(Path::new(STATE_FOLDER), boot_id)
                || !last("--lines=1", &["_PID=1", "UNIT=shutdown.target"]).is_empty(),
            watchdog: last("--lines=8", &["_SYSTEMD_UNIT=watchdog-mux.service"]),
        }
    }
}

/// Parses the output of `journalctl --output=short-unix`.
fn entries(output: &str) -> Vec<(i64, String)> {
    let entry = |line: &str| {
        let (secs, rest) = line.split_once('.')?;
        Some((secs.parse().ok()?, rest.split_once(": ")?.1.to_owned()))
    };
    output.lines().filter_map(entry).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_noted_shutdown_counts_only_for_its_own_boot() {
        let folder = tempfile::tempdir().unwrap();
        let is_noted = |boot_id| super::has_noted_shutdown(folder.path(), boot_id);
        assert!(!is_noted("b-1"));
        std::fs::write(folder.path().join("shutdown"), "b-1\n").unwrap();
        assert_eq!([is_noted("b-1"), is_noted("b-2")], [true, false]);
    }

    #[test]
    fn an_entry_has_its_second_and_its_message() {
        let output = "1798700000.123456 n3 watchdog-mux[7]: watchdog expired: a\n    continued\n";
        assert_eq!(super::entries(output), [(1_798_700_000, "watchdog expired: a".to_owned())]);
    }
}
