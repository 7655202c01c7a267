//! The administrator's manual edits of corosync.conf, with or without Proxmox VE's locking, and
//! manual repairs.

use std::time::Duration;

use pvecm_agent::ports::DiskFile;

use crate::harness::ports::rename;
use crate::invariants::causes::Cause;
use crate::model::{Mode, Shared, World};

/// Makes one random edit on a random host.
pub async fn edit(shared: Shared) {
    let (at, kind) = shared.with(|world| {
        let at = world.rng.index(world.hosts.len());
        (at, world.rng.below(5))
    });
    match kind {
        0..3 => under_lock(shared, at).await,
        3 => shared.with(|world| disk_edit(world, at, false)),
        _torn => shared.with(|world| disk_edit(world, at, true)),
    }
}

/// Edits as `pvecm` does: takes the lock, changes the current file and increments the version.
async fn under_lock(shared: Shared, at: usize) {
    let inode = shared.with(|world| {
        let cluster = world.hosts[at].mode == Mode::Cluster && world.hosts[at].local_lock.is_none();
        if cluster { world.take_lock(at).ok().flatten() } else { None }
    });
    let Some(inode) = inode else { return };
    let Some((text, mark)) = shared.with(|world| next_config(world, at)) else { return };
    // The administrator reviews the edit.
    tokio::time::sleep(Duration::from_millis(300)).await;
    let still = shared.with(|world| {
        world.disturb("a person writes", at);
        world.record_cause(Cause::Reload(at));
        world.renew_lock(at, inode)
    });
    if still && rename(shared.clone(), at, Some(text.clone()), false).await.is_ok() {
        shared.with(|world| {
            // The rollback of a formation removes the whole file.
            let is_kept = world.hosts[at].db.conf.as_ref() == Some(&text) && !world.is_forming(at);
            if is_kept && !is_refused(world, at, &text) {
                world.marks.push(mark);
            }
        });
    }
    shared.with(|world| {
        if world.renew_lock(at, inode) {
            world.drop_lock(at);
        }
    });
}

/// Whether the only node has not loaded an edit, because its file was truncated before the reload.
/// The repair then restores the running configuration, and keeps the edit only as a backup.
fn is_refused(world: &mut World, at: usize, text: &[u8]) -> bool {
    let version = world.parse(text).version;
    let host = &world.hosts[at];
    host.edited && host.daemon.iter().any(|it| it.members.len() == 1 && it.version() < version)
}

fn next_config(world: &mut World, at: usize) -> Option<(Vec<u8>, String)> {
    let text = String::from_utf8(world.hosts[at].db.conf.clone()?).ok()?;
    let version = world.parse(text.as_bytes()).version;
    let mark = format!("# by hand {}", world.next_number());
    let old = format!("config_version: {version}");
    let new = format!("config_version: {}", version + 1);
    Some((format!("{}{mark}\n", text.replace(&old, &new)).into_bytes(), mark))
}

/// Edits or truncates the file on one host's disk, bypassing pmxcfs. The next reload reads it.
fn disk_edit(world: &mut World, at: usize, torn: bool) {
    // A host that is off cannot be edited. An edit would also unblock a corosync that the boot
    // check has blocked.
    if !world.hosts[at].up || world.hosts[at].is_blocked() {
        return;
    }
    let Some(mut bytes) = world.hosts[at].disk.get(&DiskFile::Conf).cloned() else { return };
    world.disturb("a person edits the disk", at);
    world.record_cause(Cause::Reload(at));
    if torn {
        bytes.truncate(bytes.len() / 2);
    } else {
        bytes.extend(b"# on this disk only\n");
    }
    world.hosts[at].disk.insert(DiskFile::Conf, bytes);
    world.hosts[at].edited = true;
}

impl World {
    /// Makes the repairs that only an administrator may make: an edited file on disk, a stopped
    /// pmxcfs, or a corosync that exited and that nothing else restarts (facts/corosync.md 9.2).
    /// Uses the quorate partition's configuration, or else the newest one.
    pub fn repair(&mut self) {
        let members = self.hosts.iter().filter(|host| host.mode == Mode::Cluster);
        let newest = members.max_by_key(|host| (host.writable(), host.db.version));
        let Some(conf) = newest.and_then(|host| host.db.conf.clone()) else { return };
        let parsed = self.parse(&conf);
        let Some(config) = parsed.config() else { return };
        for at in 0..self.hosts.len() {
            let host = &self.hosts[at];
            let listed = config.nodes.iter().any(|node| host.is_node(node.name.as_str()));
            // A host without corosync.conf was never a member, and joining it is not a repair.
            if host.edited && host.up && !listed {
                // The host has left the cluster, but its agent can report that only if its
                // corosync.conf is valid.
                if let Some(own) = host.db.conf.clone() {
                    self.hosts[at].disk.insert(DiskFile::Conf, own);
                }
                self.hosts[at].edited = false;
                continue;
            }
            let is_up = host.up && host.boot_check.is_none();
            let Some(disk) = host.disk.get(&DiskFile::Conf).filter(|_| listed && is_up) else {
                continue;
            };
            let edited = disk != &conf && host.edited;
            let stopped = host.daemon.is_none();
            let lost = host.runs_without_itself();
            if !edited && !stopped && !lost && host.mode != Mode::Down {
                continue;
            }
            // Hosts without quorum write the configuration that their agents agreed on to disk
            // before /etc/pve has it. Do not overwrite it with an older one.
            let disk = disk.clone();
            let is_ahead = !edited && self.parse(&disk).version > parsed.version;
            self.hosts[at].edited = false;
            self.disturb("a person repairs", at);
            self.record_cause(if stopped { Cause::Daemon(at) } else { Cause::Reload(at) });
            if !is_ahead {
                self.hosts[at].disk.insert(DiskFile::Conf, conf.clone());
            }
            if lost {
                self.kill_corosync(at);
            }
            let _refused = if stopped || lost { self.start_corosync(at) } else { self.reload(at) };
            // The host may have stopped pmxcfs and HA in order to leave, but the nodelist still
            // contains it.
            self.start_pmxcfs(at);
            self.start_ha_daemons(at);
        }
    }
}
