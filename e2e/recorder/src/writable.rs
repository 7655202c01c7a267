//! Watches whether /etc/pve is writable, which pmxcfs shows in the modes of its entries.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::event::Event;
use crate::sink::Sink;

/// A read-only phase that is shorter than this may be missed.
const SAMPLE_EVERY: Duration = Duration::from_millis(50);
/// The heartbeat interval. A missing sample means that the recorder or the file system hangs, and
/// readers count it as a gap.
const REPEAT_EVERY: Duration = Duration::from_secs(1);

/// Samples `path` and records the result until the process exits.
pub fn watch(path: &Path, sink: &Sink) -> ! {
    let mut last: Option<(bool, Instant)> = None;
    loop {
        let writable = is_writable(path);
        if last.is_none_or(|(was, at)| was != writable || at.elapsed() >= REPEAT_EVERY) {
            sink.record(Event::Writable { writable });
            last = Some((writable, Instant::now()));
        }
        sleep(SAMPLE_EVERY);
    }
}

/// While pmxcfs is read-only, it clears the owner's write bit on all entries, including symbolic
/// links. A missing or disconnected mount counts as not writable.
fn is_writable(path: &Path) -> bool {
    path.symlink_metadata().is_ok_and(|found| found.permissions().mode() & 0o200 != 0)
}

#[cfg(test)]
mod tests {
    use std::fs::{Permissions, set_permissions, write};

    use super::*;

    #[test]
    fn writable_requires_an_existing_path_with_the_owners_write_bit() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("local");
        assert!(!is_writable(&path));
        write(&path, "").unwrap();
        set_permissions(&path, Permissions::from_mode(0o755)).unwrap();
        assert!(is_writable(&path));
        set_permissions(&path, Permissions::from_mode(0o555)).unwrap();
        assert!(!is_writable(&path));
    }
}
