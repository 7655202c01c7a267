//! The shared state of the mounted file system: the tree and its counters.
//!
//! This module locks the tree, applies operations to it and stores the result. `tree` has the
//! rules, and `mount` talks to the kernel.

use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use nix::errno::Errno;
use parking_lot::{Condvar, Mutex, MutexGuard};

use crate::cluster::Link;
use crate::cluster_id;
use crate::status::{self, Counters};
use crate::store::Store;
use crate::tree::{self, Op, Origin, Tree};

/// The identity and files of this process.
#[derive(Debug)]
pub struct Setup {
    /// This host's node name.
    pub host: String,
    /// The address that this name resolved to at startup.
    pub address: IpAddr,
    /// The host's own corosync.conf.
    pub corosync_conf: PathBuf,
    pub store: Store,
    /// Whether the process was started with `-l`.
    pub is_forced_local: bool,
}

/// The mounted file system.
#[derive(Debug)]
pub struct Cfs {
    pub(crate) setup: Setup,
    state: Mutex<State>,
    /// Notifies waiting threads when the state changes.
    pub(crate) changed: Condvar,
    /// A write to the database has failed.
    has_failed: AtomicBool,
}

#[derive(Debug)]
pub(crate) struct State {
    pub(crate) tree: Tree,
    pub(crate) counters: Counters,
    /// `None` in local mode.
    pub(crate) link: Option<Link>,
}

/// The type of a directory entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Dir,
    File,
    Link,
}

/// The attributes of a path.
#[derive(Clone, Copy, Debug)]
pub struct Attributes {
    pub kind: Kind,
    /// Bytes.
    pub size: u64,
    /// Unix seconds.
    pub mtime: u64,
    /// Permission bits.
    pub mode: u16,
}

/// Unix seconds by this host's clock.
pub fn now() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs())
}

/// Returns the target if `path` is one of the four symbolic links in the root directory.
pub fn link(host: &str, path: &str) -> Option<String> {
    match path {
        "local" => Some(format!("nodes/{host}")),
        "qemu-server" | "lxc" | "openvz" => Some(format!("nodes/{host}/{path}")),
        _ => None,
    }
}

/// A stand-in for pvestatd appends a byte to this file where the real one publishes its task list.
const TASK_LIST: &str = "/run/pmxcfs-tasklist";
const LINKS: [&str; 4] = ["local", "qemu-server", "lxc", "openvz"];

impl Cfs {
    /// Creates the file system from a loaded tree. If `clustered`, changes go through the process
    /// group.
    pub fn new(setup: Setup, tree: Tree, clustered: bool) -> Self {
        let link = clustered.then(Link::default);
        let state = State { tree, counters: Counters::new(now()), link };
        Self { setup, state: Mutex::new(state), changed: Condvar::new(), has_failed: false.into() }
    }

    /// Performs an operation. On success, the change is in the tree and in the database.
    pub fn submit(&self, op: &Op) -> Result<(), Errno> {
        if reserved(op.paths()) || cluster_id::forbids(op, self.setup.is_forced_local) {
            return Err(Errno::EACCES);
        }
        let mut state = self.state();
        if state.link.is_some() {
            drop(state);
            return self.submit_to_group(op);
        }
        let origin = Origin { node: 0, time: now() };
        self.apply(&mut state, op, origin)
    }

    /// Applies an operation to the tree and stores the result.
    pub(crate) fn apply(&self, state: &mut State, op: &Op, origin: Origin) -> Result<(), Errno> {
        state.tree.apply(op, origin)?;
        state.counters.note(op);
        self.save(&state.tree)
    }

    /// Stores a tree.
    pub(crate) fn save(&self, tree: &Tree) -> Result<(), Errno> {
        self.setup.store.save(tree).map_err(|error| {
            tracing::error!("[database] crit: writing the database failed: {error}");
            self.has_failed.store(true, Ordering::Relaxed);
            Errno::EIO
        })
    }

    /// Whether this process has given up following the cluster, as pmxcfs does after a failed write.
    pub(crate) fn has_failed(&self) -> bool {
        self.has_failed.load(Ordering::Relaxed)
    }

    /// Waits until every change made so far is on this host's disk.
    pub fn sync(&self) -> Result<(), Errno> {
        self.setup.store.sync().map_err(|_| Errno::EIO)
    }

    /// Closes the database before the process exits.
    pub fn close(&self) {
        self.setup.store.close();
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    /// Returns the attributes of a path.
    pub fn attributes(&self, path: &str) -> Result<Attributes, Errno> {
        let state = self.state();
        let writable = state.writable();
        if let Some(target) = link(&self.setup.host, path) {
            let mode = tree::mode(path, true, writable);
            return Ok(Attributes { kind: Kind::Link, size: target.len() as u64, mtime: 0, mode });
        }
        if status::NAMES.contains(&path) {
            let size = self.virtual_file(&state, path).len() as u64;
            let mode = if path == ".debug" { 0o640 } else { 0o440 };
            return Ok(Attributes { kind: Kind::File, size, mtime: state.tree.mtime, mode });
        }
        let node = state.tree.get(path).ok_or(Errno::ENOENT)?;
        let (kind, size) = match &node.data {
            Some(data) => (Kind::File, data.len() as u64),
            None => (Kind::Dir, 0),
        };
        let mode = tree::mode(path, kind == Kind::Dir, writable && path != cluster_id::PATH);
        Ok(Attributes { kind, size, mtime: node.mtime, mode })
    }

    /// Reads at most `size` bytes of a file, starting at `offset`.
    pub fn read(&self, path: &str, offset: u64, size: u32) -> Result<Vec<u8>, Errno> {
        let state = self.state();
        let text;
        let content = if status::NAMES.contains(&path) {
            text = self.virtual_file(&state, path);
            text.as_bytes()
        } else {
            let node = state.tree.get(path).ok_or(Errno::ENOENT)?;
            node.data.as_deref().ok_or(Errno::EISDIR)?
        };
        let start = usize::try_from(offset).unwrap_or(usize::MAX).min(content.len());
        let end = start.saturating_add(size as usize).min(content.len());
        Ok(content[start..end].to_vec())
    }

    /// Lists a directory.
    pub fn list(&self, dir: &str) -> Result<Vec<(String, Kind)>, Errno> {
        let state = self.state();
        let node = state.tree.get(dir).ok_or(Errno::ENOENT)?;
        if node.data.is_some() {
            return Err(Errno::ENOTDIR);
        }
        let kind = |name: &str| {
            let path = if dir.is_empty() { name.to_owned() } else { format!("{dir}/{name}") };
            if state.tree.file(&path).is_some() { Kind::File } else { Kind::Dir }
        };
        let mut names: Vec<(String, Kind)> =
            state.tree.children(dir).into_iter().map(|name| (name.clone(), kind(&name))).collect();
        if dir.is_empty() {
            names.extend(LINKS.map(|name| (name.to_owned(), Kind::Link)));
            names.extend(status::NAMES.map(|name| (name.to_owned(), Kind::File)));
        }
        Ok(names)
    }

    /// Returns the target of a symbolic link.
    pub fn target(&self, path: &str) -> Result<String, Errno> {
        link(&self.setup.host, path).ok_or(Errno::EINVAL)
    }

    fn virtual_file(&self, state: &State, name: &str) -> String {
        match name {
            ".members" => {
                let cluster = state.link.as_ref().and_then(Link::cluster);
                state.counters.members(&self.setup.host, cluster.as_ref())
            }
            ".version" => {
                let members = state.link.as_ref().map_or_else(Vec::new, Link::names);
                let rounds =
                    std::fs::metadata(TASK_LIST).ok().map(|file| (&*self.setup.host, file.len()));
                state.counters.version(&members, rounds)
            }
            ".vmlist" => state.counters.vmlist(&state.tree),
            ".clusterlog" => String::from("{\"data\": []}\n"),
            ".debug" => String::from("0\n"),
            _ => String::new(),
        }
    }
}

impl State {
    /// Whether changes are allowed: always in local mode, with quorum in a cluster.
    pub(crate) fn writable(&self) -> bool {
        self.link.as_ref().is_none_or(Link::quorate)
    }
}

/// Whether one of the paths is a symbolic link or a virtual file, which cannot be changed.
fn reserved(paths: [&str; 2]) -> bool {
    paths.iter().any(|path| LINKS.contains(path) || status::NAMES.contains(path))
}
