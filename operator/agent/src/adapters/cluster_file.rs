//! Reads a file in /etc/pve that another program may be replacing.
//!
//! If a file is open on the node that renames another one over it, FUSE first renames it to a
//! hidden name. The file is then missing on all nodes until the second rename (facts/pmxcfs.md 3).

use std::io;
use std::path::Path;
use std::time::Duration;

use super::archive::entries;
use super::atomic_file::read_optional;

/// The start of the name that FUSE gives to an open file that is replaced.
const HIDDEN: &str = ".fuse_hidden";
/// A rename takes one round of corosync's token, which is a few milliseconds.
const PAUSE: Duration = Duration::from_millis(20);
const ATTEMPTS: u32 = 5;

/// Reads the whole file and closes it at once. Returns `None` if it does not exist, and an error if
/// its replacement does not finish.
pub(super) fn read_cluster_file(path: &Path) -> io::Result<Option<Vec<u8>>> {
    for _ in 0..ATTEMPTS {
        let bytes = read_optional(path)?;
        if bytes.is_some() || !is_being_replaced(path)? {
            return Ok(bytes);
        }
        std::thread::sleep(PAUSE);
    }
    Err(io::Error::other(format!("{} is missing while it is being replaced", path.display())))
}

/// Whether a file that was just missing is back, or its directory has both a hidden file and the
/// new contents under a temporary name.
fn is_being_replaced(path: &Path) -> io::Result<bool> {
    let Some((directory, name)) = path.parent().zip(path.file_name()) else { return Ok(false) };
    let names: Vec<_> = entries(directory)?.iter().map(std::fs::DirEntry::file_name).collect();
    let has = |prefix: &str| names.iter().any(|it| it.to_string_lossy().starts_with(prefix));
    Ok(names.iter().any(|it| it == name) || has(HIDDEN) && has(&format!("{}.", name.display())))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_file_is_missing_only_if_no_replacement_is_under_way() {
        let directory = tempfile::tempdir().unwrap();
        let at = |name: &str| directory.path().join(name);
        let read = || read_cluster_file(&at("storage.cfg"));
        assert_eq!(read_cluster_file(&at("ha/resources.cfg")).unwrap(), None);
        fs::write(at("storage.cfg.tmp.7"), "new").unwrap();
        assert_eq!(read().unwrap(), None, "a temporary file alone may be a leftover");
        fs::write(at(".fuse_hidden0000000200000001"), "old").unwrap();
        assert!(read().unwrap_err().to_string().contains("being replaced"));
        fs::rename(at("storage.cfg.tmp.7"), at("storage.cfg")).unwrap();
        assert_eq!(read().unwrap().unwrap(), b"new");
    }
}
