//! Notices that etcd's files are gone, cut short or without room. etcd itself would begin with no
//! object, or end with a stack trace.

use std::fs::{self, File};
use std::io::{self, Read as _};
use std::path::Path;

use anyhow::{Result, bail, ensure};

use crate::backup;
use crate::installation::{self, BACKUPS, ETCD_DATA, STATE};

/// Exists once etcd has stored objects.
pub const WAS_FILLED: &str = "/var/lib/pvecm-server/filled";
/// etcd reserves this much for its next log file, and does not start without it.
const NEEDED_MIB: u64 = 64;

pub fn note_filled() -> Result<()> {
    if Path::new(WAS_FILLED).exists() {
        return Ok(());
    }
    installation::write(WAS_FILLED, b"", 0o644)
}

/// Says what is wrong with the files of a database that had objects.
pub fn loss() -> Option<String> {
    Path::new(WAS_FILLED).exists().then(|| loss_in(Path::new(ETCD_DATA))).flatten()
}

fn loss_in(data: &Path) -> Option<String> {
    let database = data.join("member/snap/db");
    let shown = database.display();
    match is_whole(&database) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            return Some(format!("the server's database {shown} is gone"));
        }
        Err(error) if error.kind() != io::ErrorKind::UnexpectedEof => return None,
        Err(_) | Ok(false) => return Some(format!("the server's database {shown} is cut short")),
        Ok(true) => {}
    }
    let logs = data.join("member/wal");
    let is_log = |file: fs::DirEntry| {
        file.path().extension().is_some_and(|ending| ending == "wal")
            && file.metadata().is_ok_and(|file| file.len() > 0)
    };
    let has_log = fs::read_dir(&logs).into_iter().flatten().flatten().any(is_log);
    (!has_log).then(|| format!("the log of the server's database in {} is gone", logs.display()))
}

/// The first page of a bbolt file has the size of a page, and the number of the pages in use.
fn is_whole(database: &Path) -> io::Result<bool> {
    let mut file = File::open(database)?;
    let mut start = [0; 64];
    file.read_exact(&mut start)?;
    let number = |bytes: &[u8]| bytes.iter().rfold(0, |sum, byte| sum << 8 | u64::from(*byte));
    // The file grows before a page beyond its end is used, so its length is read afterwards.
    Ok(number(&start[24..28]).saturating_mul(number(&start[56..64])) <= file.metadata()?.len())
}

/// The way back to a working server.
pub fn next_step() -> Result<String> {
    Ok(match backup::list(Path::new(BACKUPS))?.last() {
        Some(newest) => format!(
            "run `pvecmctl server restore {}`",
            shlex::try_quote(&newest.to_string_lossy())?
        ),
        None => format!(
            "{BACKUPS} has no backup, so restore one from elsewhere, or begin with an empty server: \
             `rm -rf {WAS_FILLED} {ETCD_DATA}/member && systemctl restart pvecm-server && pvecmctl adopt`"
        ),
    })
}

/// Fails with the cause and the next step.
pub fn check() -> Result<()> {
    if let Some(loss) = loss() {
        bail!("{loss}. The clusters keep running; {}", next_step()?);
    }
    let directory = if Path::new(ETCD_DATA).exists() { ETCD_DATA } else { STATE };
    let Ok(disk) = nix::sys::statvfs::statvfs(directory) else { return Ok(()) };
    let free_mib = (disk.blocks_available() * disk.fragment_size()) >> 20;
    ensure!(
        free_mib >= NEEDED_MIB,
        "the disk of {directory} has {free_mib} MiB free, and the server's database needs {NEEDED_MIB}; \
         free some space, and run `systemctl restart pvecm-server`"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_or_shortened_file_is_named() {
        let data = tempfile::tempdir().unwrap();
        let loss = || loss_in(data.path()).unwrap_or_default();
        assert!(loss().ends_with("member/snap/db is gone"));
        let member = data.path().join("member");
        for directory in ["snap", "wal"] {
            fs::create_dir_all(member.join(directory)).unwrap();
        }
        let mut pages = vec![0; 4 * 4096];
        pages[24..28].copy_from_slice(&4096_u32.to_le_bytes());
        pages[56] = 4;
        for length in [0, 3 * 4096] {
            fs::write(member.join("snap/db"), &pages[..length]).unwrap();
            assert!(loss().ends_with("is cut short"), "{length}");
        }
        fs::write(member.join("snap/db"), pages).unwrap();
        assert!(loss().ends_with("member/wal is gone"));
        fs::write(member.join("wal/0.wal"), "entries").unwrap();
        assert_eq!(loss(), "");
    }
}
