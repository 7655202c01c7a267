//! Reads and edits the files in /etc/pve that refer to nodes, and archives the files of removed
//! nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::{fs, io};

use futures::FutureExt;
use futures::future::BoxFuture;
use pvecm_core::change::Tombstone;
use pvecm_core::ids::NodeName;
use pvecm_core::node::root_keys::{Revocation, RootKey, key_digest};
use pvecm_core::pve::history::paths::CLUSTER_ID;
use pvecm_core::pve::node_settings::SettingKind;
use pvecm_core::pve::references::ReferenceKind;
use serde_json::Value;

use super::archive::{append, entries, free_name};
use super::boot_query::asks_only;
use super::cluster_file::read_cluster_file;
use super::guest_cleanup::archive_guest_settings;
use super::lock_directory::{take, with_path};
use super::pmxcfs::RealPmxcfs;
use super::vmlist::{self, guest_id};
use crate::ports::{ConfLock, MovePermit, NodeFiles};

/// The archive for the files of removed nodes. It contains keys, so it is below `priv`, which only
/// root can read. Proxmox VE ignores unknown names there.
const ARCHIVE: &str = "priv/pvecm-removed";

impl NodeFiles for RealPmxcfs {
    fn guests(&self) -> io::Result<BTreeMap<u32, String>> {
        vmlist::read(self.root())
    }

    fn node_addresses(&self) -> BTreeMap<String, IpAddr> {
        let list = self.generated(".members");
        let nodes = list.as_ref().and_then(|list| list["nodelist"].as_object());
        let address = |(name, node): (&String, &Value)| {
            Some((name.clone(), node["ip"].as_str()?.parse::<IpAddr>().ok()?))
        };
        nodes.into_iter().flatten().filter_map(address).collect()
    }

    fn node_directories(&self) -> io::Result<BTreeSet<NodeName>> {
        let all = entries(&self.root().join("nodes"))?.into_iter();
        Ok(all.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect())
    }

    fn has_node_certificate(&self, node: &NodeName) -> bool {
        node_directory(self.root(), node).join("pve-ssl.pem").exists()
    }

    fn read_references(&self, kind: ReferenceKind) -> io::Result<Option<Vec<u8>>> {
        read_cluster_file(&self.root().join(kind.file()))
    }

    fn replace_references(&self, kind: ReferenceKind, bytes: &[u8]) -> io::Result<()> {
        self.put(&self.root().join(kind.file()), bytes)
    }

    fn lock_references(
        &self,
        kind: ReferenceKind,
        timeout_ms: u64,
    ) -> BoxFuture<'_, io::Result<Box<dyn ConfLock>>> {
        async move { lock(self.root(), kind, timeout_ms) }.boxed()
    }

    fn read_settings(&self, kind: SettingKind) -> io::Result<Vec<u8>> {
        Ok(read_cluster_file(&self.root().join(kind.file()))?.unwrap_or_default())
    }

    fn take_directory(&self, former: &NodeName, permit: MovePermit<'_>) -> io::Result<()> {
        let own = self.root().join("nodes").join(self.hostname());
        merge_directory(self.root(), &format!("nodes/{former}"), &own, permit)
    }

    fn sweep(&self, gone: &Tombstone, keys: &[RootKey]) -> io::Result<()> {
        sweep(self, gone, keys)
    }

    fn revoke_old_key(&self, node: &NodeName, keys: &[RootKey]) -> io::Result<()> {
        let revocation = Revocation::of_replaced(node.as_str(), keys);
        let becomes = |line: &str| {
            if revocation.matches(line) { LineAction::Remove } else { LineAction::Keep }
        };
        let archive = self.root().join(ARCHIVE).join(format!("{node}-replaced"));
        archive_lines(self, "authorized_keys", &archive, becomes)
    }

    fn archive_ha(&self) -> io::Result<()> {
        archive_ha(self.root())
    }

    fn archive_other_nodes(&self, peers: &BTreeSet<NodeName>, keys: &[RootKey]) -> io::Result<()> {
        archive_other_nodes(self, peers, keys)
    }
}

/// The name of Proxmox VE's lock on the file with such references. All HA files share one lock.
const fn lock_name(kind: ReferenceKind) -> &'static str {
    match kind {
        ReferenceKind::ReplicationJob => "file-replication_cfg",
        ReferenceKind::HaRule | ReferenceKind::HaGroup | ReferenceKind::HaResource => "domain-ha",
        ReferenceKind::Storage => "file-storage_cfg",
        ReferenceKind::BackupJob => "file-jobs_cfg",
        ReferenceKind::CephService => "file-ceph_conf",
    }
}

/// Takes Proxmox VE's lock on the file with such references, such as storage.cfg.
fn lock(root: &Path, kind: ReferenceKind, timeout_ms: u64) -> io::Result<Box<dyn ConfLock>> {
    take(root, lock_name(kind), timeout_ms)
}

fn node_directory(root: &Path, node: &NodeName) -> PathBuf {
    root.join("nodes").join(node.as_str())
}

/// Archives a removed node's SSH keys and directory. The directory goes last, so that its presence
/// shows that the work is unfinished.
fn sweep(files: &RealPmxcfs, removed: &Tombstone, keys: &[RootKey]) -> io::Result<()> {
    let Tombstone { name, node_id, lives_alone, .. } = removed;
    let archive = files.root().join(ARCHIVE).join(format!("{name}-{node_id}"));
    let guests = if *lives_alone { Guests::Archive } else { Guests::Stay };
    // A node that was removed as dead still has its cluster files. If it boots, it needs its SSH
    // key to ask the members and learn that it was removed.
    let key = if removed.departure().is_dead() { KeyAction::Restrict } else { KeyAction::Remove };
    let revocation = Revocation::of_removed(removed, keys);
    if revocation.is_key_shared() {
        tracing::warn!(
            node = %name,
            "the removed node keeps root access because another node has the same SSH key; \
             replace that key"
        );
    }
    archive_node(files, &archive, &ArchivedNode { name, guests, key, revocation })
}

/// What to do with guest configurations in a directory that is archived.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Guests {
    /// The guests exist nowhere else, so they and the directory stay.
    Stay,
    /// A host has become standalone and the guests run on the other side, so these copies are
    /// archived.
    Archive,
}

/// What to do with the root SSH key of an archived node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum KeyAction {
    Remove,
    /// Restrict the key to the read-only command with which a booting host fetches corosync.conf.
    Restrict,
}

/// A node whose files are archived.
struct ArchivedNode<'a> {
    name: &'a NodeName,
    guests: Guests,
    key: KeyAction,
    revocation: Revocation,
}

fn archive_node(files: &RealPmxcfs, archive: &Path, node: &ArchivedNode<'_>) -> io::Result<()> {
    let ArchivedNode { name, guests, key, .. } = *node;
    let options = asks_only();
    // Once a new host has taken a dead node's name, only the archived `authorized_keys` shows which
    // restricted key was the dead node's.
    let archived = read_cluster_file(&archive.join("authorized_keys"))?.unwrap_or_default();
    let archived: BTreeSet<_> =
        String::from_utf8_lossy(&archived).lines().filter_map(key_digest).collect();
    let was_restricted = |line: &str| {
        line.starts_with(&options) && key_digest(line).is_some_and(|key| archived.contains(&key))
    };
    let is_key = |line: &str| node.revocation.matches(line) || was_restricted(line);
    let becomes = |line: &str| match key {
        _ if !is_key(line) => LineAction::Keep,
        KeyAction::Restrict if line.starts_with(&options) => LineAction::Keep,
        // Keep the key's existing options.
        KeyAction::Restrict if line.starts_with("ssh-") => {
            LineAction::Replace(format!("{options} {line}"))
        }
        KeyAction::Restrict => LineAction::Replace(format!("{options},{line}")),
        KeyAction::Remove => LineAction::Remove,
    };
    let is_host = |line: &str| {
        let mut names = line.split_whitespace().next().unwrap_or_default().split(',');
        names.any(|named| named == name.as_str())
    };
    let is_known = |line: &str| if is_host(line) { LineAction::Remove } else { LineAction::Keep };
    archive_lines(files, "authorized_keys", archive, becomes)?;
    archive_lines(files, "known_hosts", archive, is_known)?;
    let directory = node_directory(files.root(), name);
    if guests == Guests::Archive {
        archive_guest_settings(files, &directory, archive)?;
    }
    move_directory(&directory, &archive.join("node"), guests)
}

/// The cluster's HA files. With them, a standalone host would become CRM master, treat the other
/// nodes as dead and start their guests (facts/pve.md 7).
const HA: [&str; 6] =
    ["resources.cfg", "rules.cfg", "groups.cfg", "manager_status", "crm_commands", "fence.cfg"];

fn archive_ha(root: &Path) -> io::Result<()> {
    let archive = root.join(ARCHIVE).join("ha");
    for name in HA {
        let path = root.join("ha").join(name);
        if path.exists() {
            fs::create_dir_all(&archive)?;
            fs::rename(&path, free_name(&archive.join(name)))?;
        }
    }
    // The cluster's HA locks would keep this host's own HA daemons waiting.
    for lock in entries(&root.join("priv/lock"))? {
        if lock.file_name().to_string_lossy().starts_with("ha_") {
            fs::remove_dir(lock.path())?;
        }
    }
    Ok(())
}

/// Archives all other nodes' files on a host that becomes standalone. Its own directory is not
/// touched. A step that fails does not hold up the others, but is the error afterwards.
fn archive_other_nodes(
    files: &RealPmxcfs,
    peers: &BTreeSet<NodeName>,
    keys: &[RootKey],
) -> io::Result<()> {
    let archive = files.root().join(ARCHIVE);
    let has_peers = peers.iter().any(|name| name.as_str() != files.hostname());
    let mut result = drop_cluster_id(files.root(), &archive, has_peers);
    // A node that was removed as dead has no directory, only a key for its boot check.
    let options = asks_only();
    let becomes =
        |line: &str| if line.starts_with(&options) { LineAction::Remove } else { LineAction::Keep };
    result = result.and(archive_lines(files, "authorized_keys", &archive, becomes));
    let mut all = files.node_directories()?;
    all.extend(peers.iter().cloned());
    for name in all.iter().filter(|name| name.as_str() != files.hostname()) {
        let revocation = Revocation::of_peer(name.as_str(), &files.hostname(), keys);
        let node =
            ArchivedNode { name, guests: Guests::Archive, key: KeyAction::Remove, revocation };
        let archived = archive_node(files, &archive.join(name.as_str()), &node);
        let of_node = |error: io::Error| with_path(&node_directory(files.root(), name), &error);
        result = result.and(archived.map_err(of_node));
    }
    result
}

/// Two clusters must not have one ID, by which backup software tells their guests apart. pmxcfs lets
/// the file go only in local mode, and creates another at its next start (facts/pve.md 8.3).
fn drop_cluster_id(root: &Path, archive: &Path, has_peers: bool) -> io::Result<()> {
    let path = root.join(CLUSTER_ID);
    let Some(id) = read_cluster_file(&path)? else { return Ok(()) };
    // An earlier attempt has archived the ID, and has failed to remove it.
    let is_archived =
        read_cluster_file(&archive.join(CLUSTER_ID))?.is_some_and(|all| all.ends_with(&id));
    if !is_archived {
        if !has_peers {
            return Ok(());
        }
        append(archive, CLUSTER_ID, &id)?;
    }
    fs::remove_file(&path).map_err(|error| with_path(&path, &error))
}

/// What to do with one line of a file during archiving.
enum LineAction {
    Keep,
    Remove,
    /// Archive the line and replace it with this one.
    Replace(String),
}

/// Moves lines from a file in `priv` to the end of the archive's file with the same name.
fn archive_lines(
    files: &RealPmxcfs,
    name: &str,
    archive: &Path,
    action: impl Fn(&str) -> LineAction,
) -> io::Result<()> {
    let path = files.root().join("priv").join(name);
    let Some(bytes) = read_cluster_file(&path)? else { return Ok(()) };
    let mut removed = Vec::new();
    let mut kept = Vec::new();
    for line in bytes.split_inclusive(|byte| *byte == b'\n') {
        match action(&String::from_utf8_lossy(line)) {
            LineAction::Keep => kept.extend_from_slice(line),
            LineAction::Remove => removed.extend_from_slice(line),
            LineAction::Replace(other) => {
                removed.extend_from_slice(line);
                kept.extend_from_slice(other.as_bytes());
            }
        }
    }
    if removed.is_empty() {
        return Ok(());
    }
    append(archive, name, &removed)?;
    files.put(&path, &kept)
}

/// Moves a directory file by file, because pmxcfs cannot rename a non-empty directory
/// (facts/pmxcfs.md 3). Fails on a guest configuration that has to stay.
fn move_directory(from: &Path, to: &Path, guests: Guests) -> io::Result<()> {
    if !from.exists() {
        return Ok(());
    }
    for entry in entries(from)? {
        let path = entry.path();
        let name = entry.file_name();
        if entry.file_type()?.is_dir() {
            move_directory(&path, &to.join(&name), guests)?;
        } else if guests == Guests::Stay && guest_id(&path).is_some() {
            return Err(io::Error::other(format!("{} is a guest configuration", path.display())));
        } else {
            fs::create_dir_all(to)?;
            fs::rename(&path, free_name(&to.join(&name)))?;
        }
    }
    fs::remove_dir(from)
}

/// Moves all files, and keeps the empty directories. The agent and the unit that finishes a rename at
/// boot may both do this at once.
fn merge_directory(root: &Path, from: &str, to: &Path, permit: MovePermit<'_>) -> io::Result<()> {
    let unless_gone = |result: io::Result<()>, path: &Path| {
        result.or_else(|error| if path.exists() { Err(error) } else { Ok(()) })
    };
    fs::create_dir_all(to)?;
    let directory = root.join(from);
    let mut result = Ok(());
    for entry in entries(&directory)? {
        let path = entry.path();
        let target = to.join(entry.file_name());
        let relative = format!("{from}/{}", entry.file_name().to_string_lossy());
        let moved = if path.is_dir() {
            merge_directory(root, &relative, &target, permit)
        } else {
            permit(&relative).and_then(|_lock| fs::rename(&path, target))
        };
        result = result.and(unless_gone(moved, &path));
    }
    result?;
    unless_gone(fs::remove_dir(&directory), &directory)
}

#[cfg(test)]
pub(super) mod tests {
    use tempfile::TempDir;

    use super::*;

    /// Creates these files in a temporary directory that stands in for n1's /etc/pve.
    pub(in crate::adapters) fn files(texts: &[(&str, &str)]) -> (TempDir, RealPmxcfs) {
        let directory = tempfile::tempdir().unwrap();
        for (path, text) in texts {
            let path = directory.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        let files = RealPmxcfs::new(directory.path(), "n1".to_owned());
        (directory, files)
    }

    /// Returns the path and contents of every file, sorted by path.
    fn all(directory: &Path) -> Vec<(String, String)> {
        let mut found = Vec::new();
        let mut open = vec![directory.to_owned()];
        while let Some(next) = open.pop() {
            for entry in entries(&next).unwrap() {
                if entry.file_type().unwrap().is_dir() {
                    open.push(entry.path());
                    continue;
                }
                let path = entry.path().strip_prefix(directory).unwrap().display().to_string();
                found.push((path, fs::read_to_string(entry.path()).unwrap()));
            }
        }
        found.sort();
        found
    }

    pub(in crate::adapters) fn tombstone() -> Tombstone {
        let node_id = 4.try_into().unwrap();
        let name = "n4".parse().unwrap();
        let machine_id = None;
        let keeps_key = None;
        Tombstone { name, node_id, machine_id, keeps_key, lives_alone: false }
    }

    #[test]
    fn node_without_an_address_is_omitted() {
        let directory = tempfile::tempdir().unwrap();
        let real = RealPmxcfs::new(directory.path(), "n1".to_owned());
        assert_eq!(real.node_addresses(), BTreeMap::new());
        let generated = r#"{"nodename": "n1", "version": 5, "nodelist": {
            "n1": {"id": 1, "online": 1, "ip": "10.0.0.1"}, "n2": {"id": 2, "online": 0},
            "n3": {"id": 3, "online": 1, "ip": "fd00::3"}}}"#;
        fs::write(directory.path().join(".members"), generated).unwrap();
        let nodes = [("n1", "10.0.0.1"), ("n3", "fd00::3")];
        let nodes = nodes.map(|(name, address)| (name.to_owned(), address.parse().unwrap()));
        assert_eq!(real.node_addresses(), nodes.into());
    }

    #[test]
    fn reads_each_reference_file_from_its_proxmox_ve_path() {
        let texts = [
            ("replication.cfg", "a"),
            ("ha/rules.cfg", "b"),
            ("ha/groups.cfg", "c"),
            ("storage.cfg", "d"),
            ("jobs.cfg", "e"),
            ("ha/resources.cfg", "f"),
            ("ceph.conf", "g"),
        ];
        let (_folder, real) = files(&texts);
        for (kind, (_, text)) in ReferenceKind::ALL.into_iter().zip(texts) {
            assert_eq!(real.read_references(kind).unwrap().unwrap(), text.as_bytes(), "{kind:?}");
        }
        let (directory, real) = files(&[]);
        assert_eq!(real.read_references(ReferenceKind::Storage).unwrap(), None);
        fs::create_dir(directory.path().join("storage.cfg")).unwrap();
        assert!(
            real.read_references(ReferenceKind::Storage).is_err(),
            "an unreadable file must not count as missing"
        );
    }

    #[test]
    fn replaces_a_file_under_proxmox_ves_lock() {
        let (directory, real) = files(&[("storage.cfg", "old"), ("ha/rules.cfg", "rules")]);
        assert!(lock(directory.path(), ReferenceKind::Storage, 0).is_err());
        assert!(
            !directory.path().join("priv").exists(),
            "pmxcfs cannot mount on a non-empty directory"
        );
        fs::create_dir(directory.path().join("priv")).unwrap();
        let path = directory.path().join("priv/lock/file-storage_cfg");
        let held = lock(directory.path(), ReferenceKind::Storage, 0).unwrap();
        assert!(path.is_dir() && held.is_own());
        let second = lock(directory.path(), ReferenceKind::Storage, 0).err().unwrap();
        assert_eq!(second.kind(), io::ErrorKind::TimedOut);
        let other = lock(directory.path(), ReferenceKind::HaRule, 0).unwrap();
        assert!(
            lock(directory.path(), ReferenceKind::HaGroup, 0).is_err(),
            "HA files share one lock"
        );
        real.replace_references(ReferenceKind::Storage, b"new").unwrap();
        drop((held, other));
        let left = [("ha/rules.cfg", "rules"), ("storage.cfg", "new")];
        assert_eq!(all(directory.path()), left.map(|(path, text)| (path.into(), text.into())));
        assert_eq!(entries(&directory.path().join("priv/lock")).unwrap().len(), 0);
        let taken = lock(directory.path(), ReferenceKind::Storage, 0).unwrap();
        fs::remove_dir(&path).unwrap();
        assert!(!taken.is_own());
    }

    #[test]
    fn a_file_that_may_not_move_yet_does_not_hold_up_the_others() {
        let [busy, free] = ["nodes/old/lxc/100.conf", "nodes/old/qemu-server/101.conf"];
        let (directory, real) = files(&[(busy, "ct"), (free, "vm")]);
        let root = directory.path();
        let former = "old".parse().unwrap();
        let refused = real.take_directory(&former, &|path| {
            if path == busy { Err(io::Error::other("in use")) } else { Ok(None) }
        });
        assert_eq!(refused.unwrap_err().to_string(), "in use");
        assert!(root.join(busy).exists() && root.join("nodes/n1/qemu-server/101.conf").exists());
        real.take_directory(&former, &|_| Ok(None)).unwrap();
        assert!(root.join("nodes/n1/lxc/100.conf").exists() && !root.join("nodes/old").exists());
    }

    #[test]
    fn archives_only_the_files_of_the_removed_node() {
        let before = [
            ("nodes/n3/pve-ssl.pem", "three"),
            ("nodes/n4/lrm_status", "{}"),
            ("nodes/n4/priv/extra.key", "secret"),
            ("nodes/n4/pve-ssl.pem", "four"),
            ("nodes/n40/pve-ssl.pem", "forty"),
            (
                "priv/authorized_keys",
                "# n4\nssh-rsa AAA root@n1\nssh-rsa BBB root@n4.lan\nssh-rsa CCC \
                 root@n40\nssh-rsa DDD n4\n",
            ),
            (
                "priv/known_hosts",
                "n1,10.0.0.1 ssh-rsa A\nn4 ssh-rsa B\n10.0.0.4,n4 ssh-rsa B\nn40 ssh-rsa n4\n",
            ),
        ];
        let (directory, real) = files(&before);
        fs::create_dir_all(directory.path().join("nodes/n4/qemu-server")).unwrap();
        real.sweep(&tombstone(), &[]).unwrap();
        let after = [
            ("nodes/n3/pve-ssl.pem", "three"),
            ("nodes/n40/pve-ssl.pem", "forty"),
            (
                "priv/authorized_keys",
                "# n4\nssh-rsa AAA root@n1\nssh-rsa CCC root@n40\nssh-rsa DDD n4\n",
            ),
            ("priv/known_hosts", "n1,10.0.0.1 ssh-rsa A\nn40 ssh-rsa n4\n"),
            ("priv/pvecm-removed/n4-4/authorized_keys", "ssh-rsa BBB root@n4.lan\n"),
            ("priv/pvecm-removed/n4-4/known_hosts", "n4 ssh-rsa B\n10.0.0.4,n4 ssh-rsa B\n"),
            ("priv/pvecm-removed/n4-4/node/lrm_status", "{}"),
            ("priv/pvecm-removed/n4-4/node/priv/extra.key", "secret"),
            ("priv/pvecm-removed/n4-4/node/pve-ssl.pem", "four"),
        ]
        .map(|(path, text)| (path.to_owned(), text.to_owned()));
        assert_eq!(all(directory.path()), after);
        assert!(!directory.path().join("nodes/n4").exists());
        real.sweep(&tombstone(), &[]).unwrap();
        assert_eq!(all(directory.path()), after, "a second run must change nothing");
    }

    /// Three dead nodes out of five are a majority of their old nodelist, so they must be able to
    /// learn of their removal.
    #[test]
    fn key_of_a_dead_node_is_restricted_to_the_boot_check() {
        let keys =
            "ssh-rsa AAA root@n1\nssh-rsa BBB root@n4\nfrom=\"10.0.0.4\" ssh-rsa CCC root@n4\n";
        let (directory, real) = files(&[("priv/authorized_keys", keys)]);
        let dead = Tombstone { keeps_key: Some(0), ..tombstone() };
        real.sweep(&dead, &[]).unwrap();
        let options = "restrict,command=\"stat --format=%f /etc/pve/local && tail --verbose \
                       --lines=+1 /etc/pve/corosync.conf /etc/corosync/corosync.conf; true\"";
        let left = format!(
            "ssh-rsa AAA root@n1\n{options} ssh-rsa BBB root@n4\n{options},from=\"10.0.0.4\" \
             ssh-rsa CCC root@n4\n"
        );
        let moved = "ssh-rsa BBB root@n4\nfrom=\"10.0.0.4\" ssh-rsa CCC root@n4\n";
        let path = "priv/pvecm-removed/n4-4/authorized_keys";
        let after = [("priv/authorized_keys", left.as_str()), (path, moved)];
        let after = after.map(|(path, text)| (path.to_owned(), text.to_owned()));
        assert_eq!(all(directory.path()), after);
        real.sweep(&dead, &[]).unwrap();
        assert_eq!(all(directory.path()), after, "a second run must change nothing");
        real.sweep(&tombstone(), &[]).unwrap();
        let kept = fs::read_to_string(directory.path().join("priv/authorized_keys")).unwrap();
        assert_eq!(kept, "ssh-rsa AAA root@n1\n", "the key is removed when the name is reused");
    }

    #[test]
    fn interrupted_cleanup_resumes_without_overwriting() {
        let moved = "priv/pvecm-removed/n4-4/node/pve-ssl.pem";
        let (directory, real) = files(&[(moved, "first"), ("nodes/n4/pve-ssl.pem", "second")]);
        real.sweep(&tombstone(), &[]).unwrap();
        let texts = [(moved, "first"), (&format!("{moved}.1"), "second")];
        assert_eq!(all(directory.path()), texts.map(|(path, text)| (path.into(), text.into())));
    }

    #[test]
    fn guests_are_never_moved() {
        let guests = [("nodes/n4/lxc/101.conf", "ct"), ("nodes/n4/qemu-server/100.conf", "vm")];
        let (directory, real) = files(&guests);
        assert!(real.sweep(&tombstone(), &[]).is_err());
        assert_eq!(all(directory.path()), guests.map(|(path, text)| (path.into(), text.into())));
    }

    #[test]
    fn files_that_are_not_guests_do_not_fail_the_cleanup_of_a_removed_node() {
        let (directory, real) = files(&[("nodes/n4/qemu-server/100.conf.bak", "copy")]);
        real.sweep(&tombstone(), &[]).unwrap();
        let moved = "priv/pvecm-removed/n4-4/node/qemu-server/100.conf.bak";
        assert_eq!(all(directory.path()), [(moved.to_owned(), "copy".to_owned())]);
    }

    /// The guests left with their host. Their configurations would otherwise keep the IDs in use.
    #[test]
    fn guests_of_a_separated_node_are_archived() {
        let (directory, real) = files(&[("nodes/n4/qemu-server/100.conf", "vm")]);
        real.sweep(&Tombstone { lives_alone: true, ..tombstone() }, &[]).unwrap();
        let moved = [("priv/pvecm-removed/n4-4/node/qemu-server/100.conf", "vm")];
        assert_eq!(all(directory.path()), moved.map(|(path, text)| (path.into(), text.into())));
        assert!(!directory.path().join("nodes/n4").exists());
    }

    #[test]
    fn separating_host_archives_everything_of_the_other_nodes() {
        let (directory, real) = files(&[
            ("ha/manager_status", "{}"),
            ("ha/resources.cfg", "vm: 200"),
            ("nodes/n1/qemu-server/100.conf", "own"),
            ("nodes/n2/qemu-server/200.conf", "theirs"),
            ("nodes/old/host.fw", "stale"),
            ("priv/authorized_keys", "A root@n1\nB root@n2\nC root@n3\nD root@old\nE me\n"),
            ("priv/known_hosts", "n1 A\nn2,10.0.0.2 B\n"),
            ("storage.cfg", "dir: local"),
        ]);
        let peers = ["n1", "n2", "n3"].map(|name| name.parse().unwrap()).into();
        real.archive_ha().unwrap();
        real.archive_other_nodes(&peers, &[]).unwrap();
        let after = [
            ("nodes/n1/qemu-server/100.conf", "own"),
            ("priv/authorized_keys", "A root@n1\nE me\n"),
            ("priv/known_hosts", "n1 A\n"),
            ("priv/pvecm-removed/ha/manager_status", "{}"),
            ("priv/pvecm-removed/ha/resources.cfg", "vm: 200"),
            ("priv/pvecm-removed/n2/authorized_keys", "B root@n2\n"),
            ("priv/pvecm-removed/n2/known_hosts", "n2,10.0.0.2 B\n"),
            ("priv/pvecm-removed/n2/node/qemu-server/200.conf", "theirs"),
            ("priv/pvecm-removed/n3/authorized_keys", "C root@n3\n"),
            ("priv/pvecm-removed/old/authorized_keys", "D root@old\n"),
            ("priv/pvecm-removed/old/node/host.fw", "stale"),
            ("storage.cfg", "dir: local"),
        ]
        .map(|(path, text)| (path.to_owned(), text.to_owned()));
        assert_eq!(all(directory.path()), after);
        real.archive_other_nodes(&peers, &[]).unwrap();
        assert_eq!(all(directory.path()), after, "a second run must change nothing");
    }

    #[test]
    fn separating_host_drops_the_ha_locks_and_the_restricted_keys_of_dead_nodes() {
        let keys = format!("ssh-rsa AAAAone root@n1\n{} ssh-rsa AAAAdead root@n9\n", asks_only());
        let (directory, real) = files(&[("priv/authorized_keys", &keys)]);
        let locks = directory.path().join("priv/lock");
        for lock in ["ha_manager_lock", "ha_agent_n2_lock", "file-storage_cfg"] {
            fs::create_dir_all(locks.join(lock)).unwrap();
        }
        real.archive_ha().unwrap();
        real.archive_other_nodes(&BTreeSet::new(), &[]).unwrap();
        let left: Vec<_> = entries(&locks).unwrap().iter().map(fs::DirEntry::file_name).collect();
        let keys = fs::read_to_string(directory.path().join("priv/authorized_keys")).unwrap();
        assert_eq!(
            (left, keys.as_str()),
            (vec!["file-storage_cfg".into()], "ssh-rsa AAAAone root@n1\n")
        );
    }

    #[test]
    fn a_separating_host_leaves_a_new_cluster_id_to_pmxcfs_unless_it_is_the_last_node() {
        const SHARED: &str = "abcdefghijklmnopqrst\n";
        let separate = |peers: &[&str]| {
            let (directory, real) = files(&[("cluster-id", SHARED)]);
            let peers = peers.iter().map(|name| name.parse().unwrap()).collect();
            real.archive_other_nodes(&peers, &[]).unwrap();
            let text = |path| fs::read_to_string(directory.path().join(path)).unwrap_or_default();
            (text("cluster-id"), text("priv/pvecm-removed/cluster-id"))
        };
        assert_eq!(separate(&["n1", "n2"]), (String::new(), SHARED.to_owned()));
        assert_eq!(separate(&["n1"]), (SHARED.to_owned(), String::new()));
    }

    #[test]
    fn a_node_that_cannot_be_archived_does_not_hold_up_the_others() {
        let blocked = ("priv/pvecm-removed/n2", "a file in the place of the archive");
        let (directory, real) = files(&[blocked, ("nodes/n2/config", ""), ("nodes/n3/config", "")]);
        let error = real.archive_other_nodes(&BTreeSet::new(), &[]).unwrap_err();
        assert!(error.to_string().contains("nodes/n2"), "{error}");
        assert!(!directory.path().join("nodes/n3").exists());
    }
}
