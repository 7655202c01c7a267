//! Runs the guide's commands that read a backup of config.db. It needs no lab, because the test
//! creates a stand-in backup with the table of the real pmxcfs.

use std::fs;
use std::process::Command;

use anyhow::{Result, ensure};
use pvecm_e2e::command;
use tempfile::TempDir;

use crate::support::script_under;

const GUIDE: &str = include_str!("../../../../operator/docs/guides/file-history.md");

/// The guests stay in the write-ahead log, as they do if pmxcfs was killed.
const BACKUP: &str = "\
.dbconfig no_ckpt_on_close on
PRAGMA journal_mode = WAL;
CREATE TABLE tree (inode INTEGER PRIMARY KEY, parent, version, writer, mtime, type, name, data);
INSERT INTO tree (name, data) VALUES
    ('100.conf', CAST('memory: 512' AS BLOB)), ('101.conf', CAST('memory: 1024' AS BLOB));
";

#[test]
fn one_guest_is_restored_from_a_backup_of_the_database() -> Result<()> {
    let root = TempDir::new()?;
    let backups = root.path().join("backups");
    let guests = root.path().join("guests");
    fs::create_dir(&backups)?;
    fs::create_dir(&guests)?;
    let backup = backups.join("before-change-7-4-1.db");
    command::run_with_input(Command::new("sqlite3").arg(backup), BACKUP.as_bytes())?;

    let script = script_under(GUIDE, "## Restore one guest")?
        .replace("/var/lib/pve-cluster/backup", &backups.to_string_lossy())
        .replace("/etc/pve/local/qemu-server", &guests.to_string_lossy());
    command::run(Command::new("sh").env("TMPDIR", root.path()).args(["-ec", &script]))?;
    let restored = fs::read_to_string(guests.join("100.conf"))?;
    ensure!(restored == "memory: 512", "the restored guest has `{restored}`");
    Ok(())
}
