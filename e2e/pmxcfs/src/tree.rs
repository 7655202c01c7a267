//! The files and directories of /etc/pve as a value, and the operations that change it.
//!
//! This module defines the limits, errors, modes, versions and lock expiry. It does no I/O and
//! reads no clock. Each operation carries its time and node, so that every member computes the same
//! result.

use std::collections::BTreeMap;
use std::ops::Bound;

use nix::errno::Errno;
use serde::{Deserialize, Serialize};

/// The maximum file size, in bytes.
pub const FILE_LIMIT: u64 = 1024 * 1024;
/// A lock directory expires this many seconds after its last refresh.
pub const LOCK_SECONDS: u64 = 120;

/// One file (`data`) or directory (no `data`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Node {
    pub version: u64,
    /// Unix seconds.
    pub mtime: u64,
    /// Node id of the last writer; 0 in local mode.
    pub writer: u32,
    #[serde(with = "serde_bytes")]
    pub data: Option<Vec<u8>>,
}

/// A change, with paths relative to the mount (no leading slash; the root is the empty string).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Op {
    Mkdir {
        path: String,
    },
    Create {
        path: String,
    },
    Write {
        path: String,
        offset: u64,
        #[serde(with = "serde_bytes")]
        data: Vec<u8>,
    },
    Truncate {
        path: String,
        size: u64,
    },
    Remove {
        path: String,
        dir: bool,
    },
    Rename {
        from: String,
        to: String,
    },
    Touch {
        path: String,
        mtime: u64,
    },
    /// `utime(0, 0)` on a lock, which removes the lock if it has expired.
    Unlock {
        path: String,
    },
}

impl Op {
    /// Returns the paths that the operation changes. Both are the same, except for a rename.
    pub fn paths(&self) -> [&str; 2] {
        match self {
            Self::Rename { from, to } => [from, to],
            Self::Mkdir { path }
            | Self::Create { path }
            | Self::Write { path, .. }
            | Self::Truncate { path, .. }
            | Self::Remove { path, .. }
            | Self::Touch { path, .. }
            | Self::Unlock { path } => [path, path],
        }
    }
}

/// The node that issued an operation, and its clock at that time in Unix seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    pub node: u32,
    pub time: u64,
}

/// The whole tree.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tree {
    /// Incremented by every change. After a membership change, all members adopt the tree with the
    /// highest version.
    pub version: u64,
    /// Unix seconds of the last change; breaks ties of `version`.
    pub mtime: u64,
    /// The node that made the last change.
    pub writer: u32,
    nodes: BTreeMap<String, Node>,
}

impl Default for Tree {
    fn default() -> Self {
        let root = Node { version: 0, mtime: 0, writer: 0, data: None };
        Self { version: 0, mtime: 0, writer: 0, nodes: BTreeMap::from([(String::new(), root)]) }
    }
}

/// The directory part of a path; the root's parent is the root.
pub fn parent(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(dir, _)| dir)
}

/// Whether a path is a lock directory (`priv/lock/NAME`).
pub fn is_lock(path: &str) -> bool {
    parent(path) == "priv/lock"
}

/// Whether a path is in a directory that only root may read.
pub fn is_private(path: &str) -> bool {
    let mut parts = path.split('/');
    match parts.next() {
        Some("priv") => true,
        Some("nodes") => parts.nth(1) == Some("priv"),
        _ => false,
    }
}

/// Returns a path's permission bits. Everything is read-only without quorum, and only the owner can
/// access private paths.
pub fn mode(path: &str, dir: bool, writable: bool) -> u16 {
    let base = match (dir, writable) {
        (true, true) => 0o777,
        (true, false) => 0o555,
        (false, true) => 0o666,
        (false, false) => 0o444,
    };
    let mask = match (is_private(path), dir) {
        (true, _) => 0o700,
        (false, true) => 0o755,
        (false, false) => 0o750,
    };
    base & mask
}

/// The guest id of a path like `nodes/N/qemu-server/100.conf`. `N` is any valid host name, listed
/// in the cluster or not.
pub fn vmid(path: &str) -> Option<(u32, &str, &str)> {
    let parts: Vec<&str> = path.split('/').collect();
    let ["nodes", node, kind @ ("qemu-server" | "lxc" | "openvz"), file] = parts[..] else {
        return None;
    };
    let digits = file.strip_suffix(".conf").filter(|id| !id.starts_with(['0', '+']))?;
    let valid_name = node.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
        && node.trim_matches('-') == node;
    valid_name.then_some((digits.parse().ok()?, node, kind))
}

impl Tree {
    /// The tree with these files and directories, whose last change was `last`.
    pub fn restored(last: &Node, nodes: BTreeMap<String, Node>) -> Self {
        let Node { version, mtime, writer, .. } = *last;
        let mut tree = Self { version, mtime, writer, ..Self::default() };
        tree.nodes.extend(nodes);
        tree
    }

    pub fn get(&self, path: &str) -> Option<&Node> {
        self.nodes.get(path)
    }

    /// Returns the content of a file, or `None` for a directory or a missing path.
    pub fn file(&self, path: &str) -> Option<&[u8]> {
        self.get(path)?.data.as_deref()
    }

    /// Every path with its node, in order.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &Node)> {
        self.nodes.iter().map(|(path, node)| (path.as_str(), node))
    }

    /// Names directly below a directory.
    pub fn children(&self, dir: &str) -> Vec<String> {
        let names = self.below(dir).filter(|path| parent(path) == dir);
        names.map(|path| path.rsplit('/').next().unwrap_or(path).to_owned()).collect()
    }

    fn below<'a>(&'a self, dir: &str) -> impl Iterator<Item = &'a String> + use<'a> {
        let prefix = if dir.is_empty() { String::new() } else { format!("{dir}/") };
        let from = if dir.is_empty() {
            Bound::Excluded(prefix.clone())
        } else {
            Bound::Included(prefix.clone())
        };
        self.nodes
            .range((from, Bound::Unbounded))
            .map(|(path, _)| path)
            .take_while(move |path| path.starts_with(&prefix))
    }

    /// Applies an operation. On an error the tree is unchanged.
    pub fn apply(&mut self, op: &Op, origin: Origin) -> Result<(), Errno> {
        match op {
            Op::Mkdir { path } => self.insert(path, None, origin),
            Op::Create { path } => self.insert(path, Some(Vec::new()), origin),
            Op::Write { path, offset, data } => self.write(path, *offset, data, origin),
            Op::Truncate { path, size } => self.truncate(path, *size, origin),
            Op::Remove { path, dir } => self.remove(path, *dir, origin),
            Op::Rename { from, to } => self.rename(from, to, origin),
            Op::Touch { path, mtime } => self.touch(path, *mtime, origin),
            Op::Unlock { path } => self.unlock(path, origin),
        }
    }

    /// Increments the version and returns it.
    fn bump(&mut self, origin: Origin) -> u64 {
        self.version += 1;
        (self.mtime, self.writer) = (origin.time, origin.node);
        self.version
    }

    fn stamp(&mut self, path: &str, origin: Origin) {
        let version = self.bump(origin);
        if let Some(node) = self.nodes.get_mut(path) {
            (node.version, node.mtime, node.writer) = (version, origin.time, origin.node);
        }
    }

    fn directory(&self, path: &str) -> Result<(), Errno> {
        let node = self.get(path).ok_or(Errno::ENOENT)?;
        if node.data.is_some() { Err(Errno::ENOTDIR) } else { Ok(()) }
    }

    /// Checks that no other file on any node has the same guest ID.
    fn guest_is_free(&self, path: &str, moved: Option<&str>) -> Result<(), Errno> {
        let Some((id, ..)) = vmid(path) else { return Ok(()) };
        let taken = self.below("nodes").any(|other| {
            other != path
                && Some(other.as_str()) != moved
                && vmid(other).is_some_and(|(found, ..)| found == id)
        });
        if taken { Err(Errno::EEXIST) } else { Ok(()) }
    }

    fn insert(&mut self, path: &str, data: Option<Vec<u8>>, origin: Origin) -> Result<(), Errno> {
        self.directory(parent(path))?;
        if self.nodes.contains_key(path) {
            return Err(Errno::EEXIST);
        }
        if data.is_some() {
            self.guest_is_free(path, None)?;
        }
        let version = self.bump(origin);
        let node = Node { version, mtime: origin.time, writer: origin.node, data };
        self.nodes.insert(path.to_owned(), node);
        Ok(())
    }

    fn content(&mut self, path: &str) -> Result<&mut Vec<u8>, Errno> {
        let node = self.nodes.get_mut(path).ok_or(Errno::ENOENT)?;
        node.data.as_mut().ok_or(Errno::EISDIR)
    }

    fn write(&mut self, path: &str, offset: u64, data: &[u8], origin: Origin) -> Result<(), Errno> {
        let end = offset.saturating_add(data.len() as u64);
        if end > FILE_LIMIT {
            return Err(Errno::EFBIG);
        }
        let start = to_index(offset)?;
        let end = to_index(end)?;
        let content = self.content(path)?;
        if content.len() < end {
            content.resize(end, 0);
        }
        content[start..end].copy_from_slice(data);
        self.stamp(path, origin);
        Ok(())
    }

    fn truncate(&mut self, path: &str, size: u64, origin: Origin) -> Result<(), Errno> {
        if size > FILE_LIMIT {
            return Err(Errno::EFBIG);
        }
        let size = to_index(size)?;
        self.content(path)?.resize(size, 0);
        self.stamp(path, origin);
        Ok(())
    }

    fn remove(&mut self, path: &str, dir: bool, origin: Origin) -> Result<(), Errno> {
        let node = self.get(path).ok_or(Errno::ENOENT)?;
        match (dir, node.data.is_some()) {
            (true, true) => return Err(Errno::ENOTDIR),
            (false, false) => return Err(Errno::EISDIR),
            (true, false) if path.is_empty() => return Err(Errno::EBUSY),
            (true, false) if self.below(path).next().is_some() => return Err(Errno::ENOTEMPTY),
            _ => {}
        }
        self.nodes.remove(path);
        self.bump(origin);
        Ok(())
    }

    fn rename(&mut self, from: &str, to: &str, origin: Origin) -> Result<(), Errno> {
        let source = self.get(from).ok_or(Errno::ENOENT)?;
        self.directory(parent(to))?;
        if from == to {
            return Ok(());
        }
        if source.data.is_none() && self.below(from).next().is_some() {
            return Err(Errno::ENOTEMPTY);
        }
        match (source.data.is_some(), self.get(to).map(|old| old.data.is_some())) {
            (true, Some(false)) => return Err(Errno::EISDIR),
            (false, Some(true)) => return Err(Errno::ENOTDIR),
            (false, Some(false)) if self.below(to).next().is_some() => {
                return Err(Errno::ENOTEMPTY);
            }
            _ => {}
        }
        self.guest_is_free(to, Some(from))?;
        if let Some(node) = self.nodes.remove(from) {
            self.nodes.insert(to.to_owned(), node);
        }
        self.stamp(to, origin);
        Ok(())
    }

    /// Sets the modification time. Only the node that holds a lock may refresh it.
    fn touch(&mut self, path: &str, mtime: u64, origin: Origin) -> Result<(), Errno> {
        let node = self.nodes.get_mut(path).ok_or(Errno::ENOENT)?;
        if is_lock(path) && node.writer != origin.node {
            return Err(Errno::EACCES);
        }
        node.mtime = mtime;
        let version = self.bump(origin);
        if let Some(node) = self.nodes.get_mut(path) {
            node.version = version;
        }
        Ok(())
    }

    /// Removes an expired lock, so that the next `mkdir` acquires it. The FUSE adapter reports an
    /// error to the caller in either case.
    fn unlock(&mut self, path: &str, origin: Origin) -> Result<(), Errno> {
        let node = self.get(path).ok_or(Errno::ENOENT)?;
        if !is_lock(path) || origin.time.saturating_sub(node.mtime) < LOCK_SECONDS {
            return Err(Errno::EACCES);
        }
        self.remove(path, true, origin)
    }
}

fn to_index(number: u64) -> Result<usize, Errno> {
    usize::try_from(number).map_err(|_| Errno::EFBIG)
}

#[cfg(test)]
mod tests;
