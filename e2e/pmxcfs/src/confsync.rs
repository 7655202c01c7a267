//! Updates /etc/corosync/corosync.conf when corosync.conf changes in the tree.
//!
//! This module compares the versions and writes to the host's disk. It never changes the tree.

use std::fs;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

/// The effect of the tree's corosync.conf on the local file.
#[derive(Debug, PartialEq, Eq)]
pub enum Decision {
    /// The configuration is empty or already on disk. Nothing is written or logged.
    Nothing,
    /// The configuration has no valid `config_version`, so the local file is kept.
    Unreadable,
    /// The local file has a higher version and is kept.
    LocalIsNewer,
    /// The configuration is written. With `reload`, the node that made the change then reloads
    /// corosync.
    Write { version: u64, reload: bool },
}

/// Returns the first `config_version: N` in the file, or 0 if there is none. Like pmxcfs, it also
/// matches in comments.
pub fn config_version(text: &[u8]) -> u64 {
    let text = String::from_utf8_lossy(text);
    text.match_indices("config_version")
        .find_map(|(at, key)| number_after(&text[at + key.len()..]))
        .unwrap_or(0)
}

fn number_after(rest: &str) -> Option<u64> {
    let rest = rest.trim_start().strip_prefix(':')?.trim_start();
    let end = rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len());
    rest[..end].parse().ok()
}

/// Compares the tree's corosync.conf with the local file. `disk` is empty if that is missing.
pub fn decide(tree: &[u8], disk: &[u8]) -> Decision {
    if tree.is_empty() {
        return Decision::Nothing;
    }
    let version = config_version(tree);
    if version == 0 {
        return Decision::Unreadable;
    }
    if tree == disk {
        return Decision::Nothing;
    }
    let old = config_version(disk);
    if version < old {
        return Decision::LocalIsNewer;
    }
    Decision::Write { version, reload: old != 0 }
}

/// Updates `file` from the tree's corosync.conf. Returns true if an existing configuration changed,
/// in which case the node that made the change must call [`reload`].
#[allow(clippy::cognitive_complexity, reason = "the lint counts the branches in tracing's macros")]
pub fn sync(tree: &[u8], file: &Path) -> bool {
    let disk = fs::read(file).unwrap_or_default();
    match decide(tree, &disk) {
        Decision::Nothing => {}
        Decision::Unreadable => {
            tracing::error!("[dcdb] crit: unable to parse cluster config_version");
        }
        Decision::LocalIsNewer => tracing::error!("[dcdb] crit: local corosync.conf is newer"),
        Decision::Write { version, reload } => {
            if let Err(error) = replace(file, tree) {
                tracing::error!("[dcdb] crit: writing '{}' failed: {error}", file.display());
                return false;
            }
            tracing::info!(
                "[dcdb] notice: wrote new corosync config '{}' (version = {version})",
                file.display()
            );
            return reload;
        }
    }
    false
}

fn replace(file: &Path, text: &[u8]) -> io::Result<()> {
    let temp = file.with_extension("conf.pmxcfs-tmp");
    fs::write(&temp, text)?;
    fs::set_permissions(&temp, fs::Permissions::from_mode(0o644))?;
    fs::File::open(&temp)?.sync_all()?;
    fs::rename(&temp, file)
}

/// Waits one second and then reloads corosync. This runs in the caller's thread, so a rename to
/// corosync.conf takes a second.
#[allow(clippy::cognitive_complexity, reason = "the lint counts the branches in tracing's macros")]
pub fn reload() {
    // The delay lets the other members write their local files, which each corosync then rereads.
    sleep(Duration::from_secs(1));
    let status = Command::new("corosync-cfgtool")
        .arg("-R")
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status();
    match status {
        Ok(done) if done.success() => {}
        Ok(done) => tracing::error!(
            "[dcdb] crit: corosync-cfgtool -R failed with exit code {}",
            done.code().unwrap_or(-1)
        ),
        Err(error) => tracing::error!("[dcdb] crit: corosync-cfgtool -R did not start: {error}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_match_counts_even_inside_a_comment() {
        assert_eq!(config_version(b"# config_version: 99\nconfig_version: 17\n"), 99);
        assert_eq!(config_version(b"config_version\nconfig_version : 4a"), 4);
        assert_eq!(config_version(b"totem { }"), 0);
    }

    #[test]
    fn an_empty_config_is_not_written() {
        assert_eq!(decide(b"", b"config_version: 3"), Decision::Nothing);
    }

    #[test]
    fn a_config_without_a_version_is_not_written() {
        assert_eq!(decide(b"totem {}", b"config_version: 3"), Decision::Unreadable);
    }

    #[test]
    fn a_lower_version_is_not_written() {
        assert_eq!(decide(b"config_version: 2", b"config_version: 3"), Decision::LocalIsNewer);
    }

    #[test]
    fn an_equal_version_with_different_content_is_written_and_reloaded() {
        let written = decide(b"config_version: 3\n", b"config_version: 3");
        assert_eq!(written, Decision::Write { version: 3, reload: true });
    }

    #[test]
    fn the_first_file_on_a_disk_is_written_without_a_reload() {
        assert_eq!(
            decide(b"config_version: 1", b""),
            Decision::Write { version: 1, reload: false }
        );
    }
}
