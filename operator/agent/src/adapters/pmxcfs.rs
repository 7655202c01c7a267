//! Accesses /etc/pve through the file system, following pmxcfs's rules for writes and locks
//! (facts/pmxcfs.md).

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use futures::FutureExt;
use futures::future::BoxFuture;
use nix::fcntl::{Flock, FlockArg};
use pvecm_core::pve::node_settings::SettingKind;
use pvecm_core::pve::references::ReferenceKind;
use rustix::fs::{AtFlags, CWD, StatxFlags, statx};
use serde_json::Value;

use super::cluster_file::read_cluster_file;
use super::lock_directory::{
    ask_for, create_if_missing, keep, lock_directory, take, unix_time, with_path,
};
use super::system_info::HostName;
use crate::STATE_FOLDER;
use crate::ports::{ConfLock, DatacenterFile, HostError, LogEntry, Pmxcfs};

const DATACENTER: &str = "datacenter.cfg";
/// The lock under which Proxmox VE writes datacenter.cfg (facts/pve.md 6.1).
const DATACENTER_LOCK: &str = "file-datacenter_cfg";
const LOCAL_LOCK: &str = "/var/lock/pvecm.lock";
/// A state file with the mtime that this agent gave, or is about to give, the lock on
/// corosync.conf. It exists until the lock is released.
const LOCK_NOTE: &str = "conf-lock";

/// pmxcfs at its mount point.
#[derive(Debug, Clone)]
pub struct RealPmxcfs {
    root: PathBuf,
    hostname: HostName,
    note: PathBuf,
}

impl RealPmxcfs {
    /// Creates the adapter for a mount point and a host name.
    pub fn new(root: impl Into<PathBuf>, hostname: impl Into<HostName>) -> Self {
        Self {
            root: root.into(),
            hostname: hostname.into(),
            note: Path::new(STATE_FOLDER).join(LOCK_NOTE),
        }
    }

    /// Creates and removes a directory. That succeeds only if the cluster commits writes.
    pub(super) fn write_through(&self) -> io::Result<()> {
        self.create_node_directory(&self.hostname())?;
        let marker = self.root.join("nodes").join(self.hostname()).join("pvecm-flush");
        create_if_missing(&marker)?;
        fs::remove_dir(&marker).map_err(|error| with_path(&marker, &error))
    }

    fn conf(&self) -> PathBuf {
        self.root.join("corosync.conf")
    }

    /// Reads one of the JSON files that pmxcfs generates.
    pub(super) fn generated(&self, name: &str) -> Option<Value> {
        serde_json::from_str(&fs::read_to_string(self.root.join(name)).ok()?).ok()
    }

    fn replace(&self, text: Option<&[u8]>) -> io::Result<()> {
        match text {
            Some(text) => self.put(&self.conf(), text),
            None => fs::remove_file(self.conf()).map_err(|error| with_path(&self.conf(), &error)),
        }
    }

    /// Replaces a file. The temporary name is unique per host, or two hosts could rename each
    /// other's contents (facts/pmxcfs.md 2).
    pub(super) fn put(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        self.write_and_rename(path, bytes).map_err(|error| with_path(path, &error))
    }

    fn write_and_rename(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let mut temporary = path.as_os_str().to_owned();
        temporary.push(format!(".pvecm-{}", self.hostname()));
        let mut file = File::create(&temporary)?;
        file.write_all(bytes)?;
        file.sync_all()?;
        drop(file);
        let renamed = fs::rename(&temporary, path);
        if renamed.is_err() {
            let _ = fs::remove_file(&temporary);
        }
        renamed
    }

    pub(super) fn root(&self) -> &Path {
        &self.root
    }

    pub(super) fn hostname(&self) -> String {
        self.hostname.get()
    }

    fn take_lock(&self, timeout_ms: u64) -> io::Result<Box<dyn ConfLock>> {
        let end = Instant::now() + Duration::from_millis(timeout_ms);
        let local =
            lock_file(LOCAL_LOCK, end).map_err(|error| with_path(Path::new(LOCAL_LOCK), &error))?;
        let path = lock_directory(&self.root)?.join("file-corosync_conf");
        while !try_to_take(&path, &self.note)? {
            if Instant::now() >= end {
                let held = "another program holds Proxmox VE's lock on corosync.conf";
                return Err(io::Error::new(io::ErrorKind::TimedOut, held));
            }
            std::thread::sleep(Duration::from_millis(200));
        }
        let lock = HeldLock { path, note: self.note.clone(), _local: local };
        if lock.is_own() {
            Ok(Box::new(lock))
        } else {
            Err(io::Error::other("the lock on corosync.conf vanished"))
        }
    }
}

impl Pmxcfs for RealPmxcfs {
    fn mounted(&self) -> bool {
        // A mount point is on a different device than its parent. A dead FUSE daemon returns
        // ENOTCONN.
        let device = |path: &Path| fs::metadata(path).map(|meta| meta.dev());
        let parent = self.root.parent().unwrap_or(Path::new("/"));
        matches!((device(&self.root), device(parent)), (Ok(own), Ok(above)) if own != above)
    }

    fn writable(&self) -> bool {
        // Proxmox VE uses the same test. pmxcfs clears the write bit without quorum. A plain `lstat`
        // gets the kernel's copy of the mode, which may be a second old.
        let flags = AtFlags::SYMLINK_NOFOLLOW | AtFlags::STATX_FORCE_SYNC;
        let link = statx(CWD, self.root.join("local"), flags, StatxFlags::MODE);
        self.mounted() && link.is_ok_and(|link| link.stx_mode & 0o200 != 0)
    }

    fn read_conf(&self) -> io::Result<Option<Vec<u8>>> {
        read_cluster_file(&self.conf())
    }

    fn replace_conf<'a>(&'a self, text: Option<&'a [u8]>) -> BoxFuture<'a, io::Result<()>> {
        async move { self.replace(text) }.boxed()
    }

    fn create_node_directory(&self, node: &str) -> io::Result<()> {
        // pmxcfs cannot start on a mount point that is not empty.
        if !self.mounted() {
            return Err(with_path(&self.root, &io::ErrorKind::NotConnected.into()));
        }
        let path = self.root.join("nodes").join(node);
        fs::create_dir_all(&path).map_err(|error| with_path(&path, &error))
    }

    fn stamp(&self) -> Option<String> {
        let all = self.generated(".version")?;
        // The other counters (tasks, statistics) change constantly and are irrelevant here.
        let relevant = ["starttime", "clinfo", "vmlist", "corosync.conf", DATACENTER];
        let naming = ReferenceKind::ALL.map(ReferenceKind::file);
        let settings = SettingKind::ALL.iter().map(|kind| kind.file());
        let counters =
            relevant.into_iter().chain(naming).chain(settings).map(|key| all[key].to_string());
        Some(counters.collect::<Vec<_>>().join(" "))
    }

    fn lock(&self, timeout_ms: u64) -> BoxFuture<'_, io::Result<Box<dyn ConfLock>>> {
        async move { self.take_lock(timeout_ms) }.boxed()
    }

    fn owes_lock(&self) -> bool {
        self.note.exists()
    }

    fn log(&self, entry: &LogEntry) -> Result<(), HostError> {
        super::cluster_log::write(entry)
    }
}

impl DatacenterFile for RealPmxcfs {
    fn read_datacenter(&self) -> io::Result<Vec<u8>> {
        Ok(read_cluster_file(&self.root.join(DATACENTER))?.unwrap_or_default())
    }

    fn replace_datacenter(&self, bytes: &[u8]) -> io::Result<()> {
        self.put(&self.root.join(DATACENTER), bytes)
    }

    fn lock_datacenter(&self, timeout_ms: u64) -> BoxFuture<'_, io::Result<Box<dyn ConfLock>>> {
        async move { take(&self.root, DATACENTER_LOCK, timeout_ms) }.boxed()
    }
}

/// Takes the host-local lock that `pvecm` also uses.
pub(super) fn lock_file(path: &str, end: Instant) -> io::Result<Flock<File>> {
    let mut file = File::options().create(true).append(true).open(path)?;
    loop {
        match Flock::lock(file, FlockArg::LockExclusiveNonblock) {
            Ok(lock) => return Ok(lock),
            Err((back, nix::Error::EWOULDBLOCK)) if Instant::now() < end => file = back,
            Err((_, errno)) => return Err(errno.into()),
        }
        std::thread::sleep(Duration::from_millis(100));
    }
}

/// Takes the lock if it is free. The expected mtime is recorded first, so that an agent that is
/// killed right afterwards still recognises its lock.
fn try_to_take(path: &Path, note: &Path) -> io::Result<bool> {
    if was_left_behind(path, note) {
        return Ok(true);
    }
    let now = unix_time().unwrap_or_default();
    write_note(note, &format!("{now} {}", now + 1))?;
    match fs::create_dir(path) {
        Ok(()) => {
            let time = time_of(path)
                .ok_or_else(|| io::Error::other("the lock on corosync.conf vanished"))?;
            write_note(note, &time.to_string()).map(|()| true)
        }
        Err(error) => {
            let _ = fs::remove_file(note);
            if error.kind() != io::ErrorKind::AlreadyExists {
                return Err(with_path(path, &error));
            }
            ask_for(path);
            Ok(false)
        }
    }
}

/// Whether this agent took the lock and could not release it, because quorum was lost or the agent
/// was killed. The lock would expire only after two minutes (facts/pmxcfs.md 3), which is too late
/// for a rollback. A lock of another program on this host has a different mtime.
fn was_left_behind(path: &Path, note: &Path) -> bool {
    let text = fs::read_to_string(note).unwrap_or_default();
    let mut noted = text.split_whitespace().filter_map(|time| time.parse::<i64>().ok());
    time_of(path).is_some_and(|time| noted.any(|noted| noted == time))
}

fn time_of(lock: &Path) -> Option<i64> {
    Some(fs::metadata(lock).ok()?.mtime())
}

/// Gives the lock a new mtime. The old and the new mtime are saved first, so that the agent
/// recognises its lock after a crash at any point.
fn renew(path: &Path, note: &Path, time: i64, set: impl FnOnce(&Path) -> bool) -> bool {
    let Some(before) = time_of(path) else { return false };
    if write_note(note, &format!("{before} {time}")).is_err() {
        return false;
    }
    let renewed = set(path);
    let is_noted = write_note(note, &if renewed { time } else { before }.to_string()).is_ok();
    is_noted && renewed
}

fn write_note(note: &Path, times: &str) -> io::Result<()> {
    let next = note.with_extension("new");
    fs::write(&next, times)
        .and_then(|()| fs::rename(&next, note))
        .map_err(|error| with_path(note, &error))
}

struct HeldLock {
    path: PathBuf,
    note: PathBuf,
    _local: Flock<File>,
}

impl ConfLock for HeldLock {
    fn is_own(&self) -> bool {
        // Renewing reaches pmxcfs, which refuses if the lock is gone or belongs to another host. A
        // `stat` is not enough, because the kernel caches attributes for up to a second.
        if self.note.exists() && !was_left_behind(&self.path, &self.note) {
            return false;
        }
        let Some(now) = unix_time() else { return false };
        renew(&self.path, &self.note, now, |path| keep(path, now))
    }
}

impl Drop for HeldLock {
    fn drop(&mut self) {
        if self.is_own() && fs::remove_dir(&self.path).is_ok() {
            let _ = fs::remove_file(&self.note);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recognises_only_its_own_lock_after_a_crash() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("lock");
        let note = directory.path().join("note");
        assert!(try_to_take(&path, &note).unwrap());
        assert!(try_to_take(&path, &note).unwrap(), "a restarted agent reuses its lock");
        keep(&path, 50);
        assert!(!try_to_take(&path, &note).unwrap(), "the lock belongs to another program");
        assert!(!note.exists(), "a stale note could match another program's next lock");
        fs::remove_dir(&path).unwrap();
        let now = unix_time().unwrap();
        write_note(&note, &format!("{now} {}", now + 1)).unwrap();
        fs::create_dir(&path).unwrap();
        assert!(try_to_take(&path, &note).unwrap(), "killed before it recorded the actual mtime");
    }

    #[test]
    fn recognises_its_lock_after_a_crash_during_renewal() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("lock");
        let note = directory.path().join("note");
        fs::create_dir(&path).unwrap();
        assert!(!was_left_behind(&path, &note), "no mtime is recorded");
        assert!(renew(&path, &note, 50, |path| keep(path, 50)));
        assert!(was_left_behind(&path, &note));
        let renewed = renew(&path, &note, 51, |path| {
            assert!(was_left_behind(path, &note), "killed before the renewal");
            keep(path, 51) && was_left_behind(path, &note)
        });
        assert!(renewed);
        assert!(!renew(&path, &note, 52, |_refused| false));
        keep(&path, 52);
        assert!(!was_left_behind(&path, &note), "another program has taken the lock");
        fs::remove_dir(&path).unwrap();
        assert!(!renew(&path, &note, 53, |_| true));
    }
}
