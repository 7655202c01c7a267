//! A model of pmxcfs: one database per host, replicated within a ring and copied to the disks
//! (facts/pmxcfs.md 2 to 4).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use pvecm_agent::ports::DiskFile;
use pvecm_core::pve::guest_import::files::ImportFiles;
use pvecm_core::pve::history::lineage::Stamp;

use super::host::Mode;
use super::{HaStore, World};
use crate::invariants::causes::Cause;

/// The relevant contents of /etc/pve.
#[derive(Debug, Clone, Default)]
pub struct Db {
    /// corosync.conf.
    pub conf: Option<Vec<u8>>,
    /// datacenter.cfg.
    pub datacenter: Vec<u8>,
    /// Counts the writes.
    pub version: u64,
    /// The node ID of the last writer of a guest or a status file, or 0 in local mode.
    pub writer: u32,
    /// The last write to each guest's configuration.
    pub guests_written: BTreeMap<u32, Stamp>,
    /// Whether pmxcfs cannot open it.
    pub is_damaged: bool,
    /// priv/lock/file-corosync_conf.
    pub lock: Option<Lock>,
    /// The removed nodes, whose SSH keys were revoked or restricted.
    pub removed_nodes: BTreeMap<String, RemovedNodeAccess>,
    /// The guests, each with the index of the host whose directory contains its configuration.
    pub guests: BTreeMap<u32, usize>,
    /// The new names of the directories of renamed hosts, by their index.
    pub renamed: BTreeMap<usize, String>,
    /// The guests' firewall rules, and storage.cfg.
    pub guest_files: ImportFiles,
    /// The directories in /etc/pve/nodes of the nodes that the cluster began with.
    pub node_directories: BTreeSet<String>,
    /// The HA files. They are written every few seconds, and have a version of their own.
    pub ha: Arc<HaStore>,
}

/// The SSH access that a removed node still has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RemovedNodeAccess {
    /// It may only run the query with which its boot check asks for the current configuration.
    Asks,
    /// It has no access.
    Unknown,
}

impl Db {
    /// Whether this host accepts the SSH query of a node's boot check.
    pub fn answers(&self, node: &str) -> bool {
        self.removed_nodes.get(node) != Some(&RemovedNodeAccess::Unknown)
    }
}

/// Proxmox VE's lock on corosync.conf.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Lock {
    /// The index of the host that holds it.
    pub holder: usize,
    /// Its inode. A lock that is removed and created again has a new one.
    pub inode: u64,
    /// The time of its last renewal.
    pub renewed: u64,
}

/// A lock of this age is dropped on the next request (facts/pmxcfs.md 3).
const LOCK_ENDS_MS: u64 = 120_000;

impl World {
    /// Starts pmxcfs, in cluster mode if its database has a corosync.conf. A new database imports
    /// the file on disk.
    pub fn start_pmxcfs(&mut self, at: usize) {
        let host = &mut self.hosts[at];
        if !host.up || host.mode != Mode::Down || host.db.is_damaged {
            return;
        }
        if host.db.version == 0 {
            host.db.conf = host.disk.get(&DiskFile::Conf).cloned();
        }
        host.mode = if host.db.conf.is_some() { Mode::Cluster } else { Mode::Local };
        host.synchronised = 0;
        self.note("pmxcfs starts", at, String::new);
        let wait = self.rng.between(200, 600);
        self.later(wait, move |world| world.synchronise(at));
    }

    /// Ends pmxcfs.
    pub fn end_pmxcfs(&mut self, at: usize) {
        self.hosts[at].mode = Mode::Down;
        self.hosts[at].runs_local_pmxcfs = false;
        self.hosts[at].pmxcfs_restart = None;
        self.hosts[at].local_lock = None;
        self.note("pmxcfs ends", at, String::new);
    }

    /// The members of this host's ring whose pmxcfs runs in cluster mode.
    pub fn cluster_members(&self, at: usize) -> Vec<usize> {
        let Some(daemon) = &self.hosts[at].daemon else { return Vec::new() };
        let here = |other: &usize| {
            let host = &self.hosts[*other];
            host.mode == Mode::Cluster
                && host.daemon.as_ref().is_some_and(|other| other.ring == daemon.ring)
        };
        daemon.members.iter().copied().filter(here).collect()
    }

    /// The hosts that receive a write of this host at once, including itself.
    pub(super) fn replicas(&self, at: usize) -> Vec<usize> {
        if self.hosts[at].mode != Mode::Cluster {
            return vec![at];
        }
        let mut cluster_members = self.cluster_members(at);
        cluster_members
            .retain(|other| self.hosts[*other].synchronised == self.hosts[at].synchronised);
        cluster_members
    }

    /// Whether a write on this host succeeds now and overtakes no earlier write.
    pub fn can_commit(&self, at: usize) -> bool {
        let is_current = |other: &usize| self.hosts[*other].behind == 0;
        self.hosts[at].writable()
            && !self.is_stuck(at)
            && self.cluster_members(at).iter().all(is_current)
    }

    /// Updates a host from the database with the most writes in its ring, whatever else it had. There is no reload, so a daemon that
    /// missed a write keeps its old configuration (facts/pmxcfs.md 2).
    pub fn synchronise(&mut self, at: usize) {
        if self.hosts[at].mode != Mode::Cluster || self.hosts[at].daemon.is_none() {
            return;
        }
        let cluster_members = self.cluster_members(at);
        let newest = cluster_members
            .iter()
            .copied()
            .max_by_key(|other| (self.hosts[*other].db.version, std::cmp::Reverse(*other)));
        let Some(newest) = newest else { return };
        self.check_database_winner(at, newest);
        let mut db = self.hosts[newest].db.clone();
        let stores = cluster_members.iter().map(|other| &self.hosts[*other].db.ha);
        db.ha = stores.max_by_key(|store| store.version).cloned().unwrap_or_default();
        let ring = self.hosts[at].daemon.as_ref().map_or(0, |daemon| daemon.ring);
        let host = &mut self.hosts[at];
        let moved = host.db.version != db.version;
        host.synchronised = ring;
        host.db = db;
        if moved {
            self.note("synchronised", at, String::new);
        }
        self.copy_to_disk(at);
        self.notify(at);
        // This host may have brought writes that the others missed while their pmxcfs was down.
        for other in cluster_members {
            let host = &self.hosts[other];
            let db = &self.hosts[at].db;
            let has_lost_tie =
                host.db.version == db.version && host.db.guests != db.guests && other > at;
            if host.synchronised == ring
                && host.behind == 0
                && (host.db.version < db.version || has_lost_tie)
            {
                self.synchronise(other);
            }
        }
    }

    /// Copies corosync.conf from the database to the disk, unless it has no version or the disk's
    /// is newer.
    fn copy_to_disk(&mut self, at: usize) {
        let Some(conf) = self.hosts[at].db.conf.clone() else { return };
        let disk = self.hosts[at].disk.get(&DiskFile::Conf).cloned();
        if disk.as_ref() == Some(&conf) {
            return;
        }
        let number = |world: &mut Self, bytes: &[u8]| world.parse(bytes).pmxcfs_version;
        let Some(new) = number(self, &conf) else { return };
        let old = disk.and_then(|bytes| number(self, &bytes)).unwrap_or(0);
        if new >= old {
            self.hosts[at].disk.insert(DiskFile::Conf, conf);
            self.note("disk follows", at, || new.to_string());
        }
    }

    /// Applies a rename to every database in the ring and, in cluster mode, to the disks. Returns
    /// whether a reload follows.
    pub fn land(&mut self, at: usize, conf: Option<&Vec<u8>>) -> bool {
        let everywhere = self.hosts[at].mode == Mode::Cluster;
        let reached = if everywhere { self.cluster_members(at) } else { vec![at] };
        let version = self.hosts[at].db.version + 1;
        for other in reached {
            // A host that has just joined the ring catches up before it applies the write.
            self.hosts[other].db.guests = self.hosts[at].db.guests.clone();
            self.hosts[other].db.guests_written = self.hosts[at].db.guests_written.clone();
            self.hosts[other].db.guest_files = self.hosts[at].db.guest_files.clone();
            let directories = self.hosts[at].db.node_directories.clone();
            self.hosts[other].db.node_directories = directories;
            if everywhere && other != at && self.hosts[other].lags {
                self.arrive_late(other, version, conf.cloned());
            } else {
                self.arrive(other, version, conf.cloned());
            }
        }
        everywhere && conf.is_some()
    }

    /// Replicates a write of datacenter.cfg, which is not copied to disk and triggers no reload.
    pub fn land_datacenter(&mut self, at: usize, bytes: &[u8]) -> std::io::Result<()> {
        let reached =
            if self.hosts[at].mode == Mode::Cluster { self.cluster_members(at) } else { vec![at] };
        let behind = reached.iter().any(|other| self.hosts[*other].behind > 0);
        if !self.hosts[at].writable() || self.is_stuck(at) || behind {
            return Err(denied());
        }
        let version = self.hosts[at].db.version + 1;
        for other in reached {
            let db = &mut self.hosts[other].db;
            (db.version, db.datacenter) = (version, bytes.to_vec());
        }
        self.note("datacenter.cfg", at, || version.to_string());
        Ok(())
    }

    fn arrive(&mut self, at: usize, version: u64, conf: Option<Vec<u8>>) {
        let db = &mut self.hosts[at].db;
        if db.version < version {
            (db.version, db.conf) = (version, conf);
            if self.hosts[at].mode == Mode::Cluster {
                self.copy_to_disk(at);
            }
        }
    }

    /// Delays a write, as if pmxcfs had stalled. The disk is updated only after the reload
    /// (facts/pmxcfs.md 2).
    fn arrive_late(&mut self, at: usize, version: u64, conf: Option<Vec<u8>>) {
        self.disturb("a write arrives late", at);
        self.record_cause(Cause::Reload(at));
        self.hosts[at].behind += 1;
        let wait = self.rng.between(300, 4_000);
        self.later(wait, move |world| {
            world.hosts[at].behind -= 1;
            if world.hosts[at].mode == Mode::Cluster {
                world.arrive(at, version, conf);
                world.notify(at);
            }
        });
    }

    /// Whether an unexpired lock exists.
    pub fn is_locked(&self, at: usize) -> bool {
        self.hosts[at].db.lock.is_some_and(|lock| self.now() < lock.renewed + LOCK_ENDS_MS)
    }

    /// Takes the lock on corosync.conf if it is free or has expired.
    pub fn take_lock(&mut self, at: usize) -> Result<Option<u64>, std::io::Error> {
        if !self.hosts[at].writable() || self.is_stuck(at) {
            return Err(denied());
        }
        if self.is_locked(at) {
            return Ok(None);
        }
        let now = self.now();
        let inode = self.next_number();
        self.set_lock(at, Some(Lock { holder: at, inode, renewed: now }));
        Ok(Some(inode))
    }

    /// Takes the lock for an agent and records it, so that a restarted agent can reuse it.
    pub fn take_conf_lock(&mut self, at: usize) -> Result<Option<u64>, std::io::Error> {
        let left = self.hosts[at].noted_lock.filter(|inode| self.renew_lock(at, *inode));
        if left.is_some() {
            return Ok(left);
        }
        let taken = self.take_lock(at)?;
        self.hosts[at].noted_lock = taken;
        Ok(taken)
    }

    /// Whether an earlier agent process on this host leaked the lock.
    pub fn owes_lock(&self, at: usize) -> bool {
        let host = &self.hosts[at];
        let is_noted = host.db.lock.is_some_and(|lock| host.noted_lock == Some(lock.inode));
        is_noted && host.local_lock.is_none()
    }

    /// Renews the lock. Returns `false` if it was replaced or cannot be written.
    pub fn renew_lock(&mut self, at: usize, inode: u64) -> bool {
        let now = self.now();
        let held = self.hosts[at].db.lock;
        let own = held.filter(|lock| lock.holder == at && lock.inode == inode);
        match own {
            Some(lock) if self.hosts[at].writable() && !self.is_stuck(at) => {
                self.set_lock(at, Some(Lock { renewed: now, ..lock }));
                true
            }
            Some(_) | None => false,
        }
    }

    /// Removes the lock, which any host may do (facts/pmxcfs.md 3).
    pub fn drop_lock(&mut self, at: usize) {
        if self.hosts[at].writable() {
            self.set_lock(at, None);
        }
    }

    /// Edits files in /etc/pve other than corosync.conf.
    pub fn edit_db(&mut self, at: usize, edit: impl Fn(&mut Db)) -> Result<(), std::io::Error> {
        if !self.hosts[at].writable() {
            return Err(denied());
        }
        self.deliver_delayed_writes(at);
        let version = self.hosts[at].db.version + 1;
        let daemon =
            self.hosts[at].daemon.as_ref().filter(|_| self.hosts[at].mode == Mode::Cluster);
        let writer = daemon.map_or(0, |daemon| daemon.id.get());
        // A host that just joined gets the edit when it synchronises. Incrementing its version now
        // would make its outdated database look like the newest.
        for other in self.replicas(at) {
            let db = &mut self.hosts[other].db;
            (db.version, db.writer) = (version, writer);
            let before = db.guests.clone();
            edit(db);
            let written =
                db.guests.iter().filter(|(id, directory)| before.get(id) != Some(directory));
            db.guests_written
                .extend(written.map(|(id, _)| (*id, Stamp { version, writer, mtime: 0 })));
        }
        Ok(())
    }

    /// pmxcfs applies writes in the same order on every node, so a delayed write of corosync.conf
    /// arrives before a later write does.
    fn deliver_delayed_writes(&mut self, at: usize) {
        let replicas = self.replicas(at);
        let databases = replicas.iter().map(|other| &self.hosts[*other].db);
        let Some(newest) = databases.max_by_key(|db| db.version) else { return };
        let version = newest.version;
        let conf = newest.conf.clone();
        for other in replicas {
            if self.hosts[other].behind > 0 {
                self.arrive(other, version, conf.clone());
            }
        }
    }

    fn set_lock(&mut self, at: usize, lock: Option<Lock>) {
        let reached =
            if self.hosts[at].mode == Mode::Cluster { self.cluster_members(at) } else { vec![at] };
        for other in reached {
            self.hosts[other].db.lock = lock;
        }
    }

    /// Whether writes block, because the ring is broken or pmxcfs is stalled in cluster mode.
    pub fn is_stuck(&self, at: usize) -> bool {
        let host = &self.hosts[at];
        host.mode == Mode::Cluster && (host.behind > 0 || self.is_broken(at))
    }
}

/// The error that pmxcfs returns without quorum (`EACCES`).
pub fn denied() -> std::io::Error {
    std::io::Error::from_raw_os_error(13)
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_delayed_write_is_not_lost_when_a_later_write_follows() {
        crate::model::runtime().block_on(async {
            let rates = crate::workload::faults::Rates::default();
            let trace = crate::trace::Trace::new(false);
            crate::model::Shared::new(0, rates, trace).with(|world| {
                world.set_up(3, 3);
                world.hosts[2].lags = true;
                let conf = [world.hosts[0].db.conf.as_deref().unwrap(), b"\n"].concat();
                world.land(0, Some(&conf));
                assert_ne!(world.hosts[2].db.conf.as_ref(), Some(&conf));
                world.edit_db(0, |_| {}).unwrap();
                assert_eq!(world.hosts[2].db.conf.as_ref(), Some(&conf));
            });
        });
    }
}
