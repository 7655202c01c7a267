//! /etc/pve as an agent sees it, including blocking renames and locks.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::IpAddr;

use futures::FutureExt;
use futures::future::BoxFuture;
use pvecm_agent::ports::{
    ConfLock, DatacenterFile, HostError, LogEntry, MovePermit, NodeFiles, Pmxcfs,
};
use pvecm_core::change::{Departure, Tombstone};
use pvecm_core::ids::NodeName;
use pvecm_core::node::root_keys::RootKey;
use pvecm_core::pve::guest_import::files::ImportFile;
use pvecm_core::pve::node_settings::SettingKind;
use pvecm_core::pve::references::ReferenceKind;

use super::{Port, wait_ms};
use crate::model::{Mode, RemovedNodeAccess, Shared, World, denied};

impl Pmxcfs for Port {
    fn mounted(&self) -> bool {
        self.inspect(|world| world.hosts[self.at].mode != Mode::Down)
    }
    fn writable(&self) -> bool {
        self.inspect(|world| world.hosts[self.at].writable())
    }
    fn read_conf(&self) -> io::Result<Option<Vec<u8>>> {
        self.inspect(|world| Ok(world.hosts[self.at].db.conf.clone()))
    }
    fn replace_conf<'a>(&'a self, text: Option<&'a [u8]>) -> BoxFuture<'a, io::Result<()>> {
        let shared = self.shared.clone();
        let at = self.at;
        let text = text.map(<[u8]>::to_vec);
        self.detached(async move {
            let boot = shared.with(|world| {
                world.hosts[at].renames = true;
                world.hosts[at].boot
            });
            let done = rename(shared.clone(), at, text, true).await;
            shared.with(|world| {
                if world.hosts[at].boot == boot {
                    world.hosts[at].renames = false;
                }
            });
            done
        })
    }
    fn create_node_directory(&self, node: &str) -> io::Result<()> {
        self.effect(|world| {
            world.edit_db(self.at, |db| _ = db.node_directories.insert(node.to_owned()))
        })
    }
    fn stamp(&self) -> Option<String> {
        self.inspect(|world| {
            let host = &world.hosts[self.at];
            (host.mode != Mode::Down).then(|| (host.db.version + host.db.ha.version).to_string())
        })
    }
    fn lock(&self, at_most_ms: u64) -> BoxFuture<'_, io::Result<Box<dyn ConfLock>>> {
        self.take_lock(at_most_ms, World::take_conf_lock).boxed()
    }
    fn owes_lock(&self) -> bool {
        self.inspect(|world| world.owes_lock(self.at))
    }
    fn log(&self, entry: &LogEntry) -> Result<(), HostError> {
        self.shared.with(|world| world.note("cluster log", self.at, || entry.message.clone()));
        Ok(())
    }
}

impl DatacenterFile for Port {
    fn read_datacenter(&self) -> io::Result<Vec<u8>> {
        self.inspect(|world| Ok(world.hosts[self.at].db.datacenter.clone()))
    }
    fn replace_datacenter(&self, bytes: &[u8]) -> io::Result<()> {
        self.effect(|world| world.land_datacenter(self.at, bytes))
    }
    fn lock_datacenter(&self, at_most_ms: u64) -> BoxFuture<'_, io::Result<Box<dyn ConfLock>>> {
        self.take_lock(at_most_ms, World::take_lock).boxed()
    }
}

impl NodeFiles for Port {
    fn guests(&self) -> io::Result<BTreeMap<u32, String>> {
        self.inspect(|world| {
            let host = &world.hosts[self.at];
            if host.mode == Mode::Down {
                return Err(io::ErrorKind::NotFound.into());
            }
            Ok(host
                .db
                .guests
                .iter()
                .map(|(id, of)| (*id, world.directory_name(self.at, *of).to_owned()))
                .collect())
        })
    }
    fn node_addresses(&self) -> BTreeMap<String, IpAddr> {
        BTreeMap::new()
    }
    fn node_directories(&self) -> io::Result<BTreeSet<NodeName>> {
        self.inspect(|world| {
            let host = &world.hosts[self.at];
            let names = host.db.node_directories.iter().filter(|_| host.mode != Mode::Down);
            Ok(names.filter_map(|name| name.parse().ok()).collect())
        })
    }
    fn has_node_certificate(&self, _node: &NodeName) -> bool {
        false
    }
    fn read_references(&self, kind: ReferenceKind) -> io::Result<Option<Vec<u8>>> {
        self.inspect(|world| {
            let resources = || world.hosts[self.at].db.ha.resources_cfg();
            Ok(match kind {
                ReferenceKind::Storage => {
                    world.guest_file(self.at, ImportFile::Storages).or_else(|| world.storages())
                }
                ReferenceKind::HaResource => resources(),
                _ => None,
            })
        })
    }
    fn replace_references(&self, _: ReferenceKind, _: &[u8]) -> io::Result<()> {
        Err(denied())
    }
    fn lock_references(
        &self,
        _: ReferenceKind,
        at_most_ms: u64,
    ) -> BoxFuture<'_, io::Result<Box<dyn ConfLock>>> {
        self.take_lock(at_most_ms, World::take_lock).boxed()
    }
    fn read_settings(&self, _: SettingKind) -> io::Result<Vec<u8>> {
        Ok(Vec::new())
    }
    fn take_directory(&self, former: &NodeName, permit: MovePermit<'_>) -> io::Result<()> {
        for (id, _) in self.guests()?.iter().filter(|(_, owner)| *owner == former.as_str()) {
            permit(&format!("nodes/{former}/qemu-server/{id}.conf"))?;
        }
        self.effect(|world| {
            let host = &world.hosts[self.at];
            let name = world.hosts[self.at].hostname.clone();
            if host.name != former.as_str() {
                world.broken(format!("{name} takes the guests of {former}"));
            }
            world.edit_db(self.at, |db| _ = db.renamed.insert(self.at, name.clone()))
        })
    }
    fn sweep(&self, gone: &Tombstone, _: &[RootKey]) -> io::Result<()> {
        let name = gone.name.to_string();
        let may = if gone.departure().is_dead() {
            RemovedNodeAccess::Asks
        } else {
            RemovedNodeAccess::Unknown
        };
        self.effect(|world| {
            let place = world.hosts.iter().position(|host| host.name == name);
            world.edit_db(self.at, |db| {
                db.removed_nodes.insert(name.clone(), may);
                db.guests
                    .retain(|_, at| Some(*at) != place || gone.departure() != Departure::Separated);
            })
        })
    }
    /// The model's HA starts no guest on a standalone host.
    fn archive_ha(&self) -> io::Result<()> {
        Ok(())
    }

    fn archive_other_nodes(&self, _: &BTreeSet<NodeName>, _: &[RootKey]) -> io::Result<()> {
        self.effect(|world| {
            world.watch_separation(self.at);
            world.edit_db(self.at, |db| db.guests.retain(|_, at| *at == self.at))
        })
    }
}

/// Renames a file onto corosync.conf. The call blocks while the ring is broken. In cluster mode it
/// includes the reload.
pub async fn rename(
    shared: Shared,
    at: usize,
    text: Option<Vec<u8>>,
    by_agent: bool,
) -> io::Result<()> {
    let (boot, began, wait) = shared.with(|world| {
        if let Some(bytes) = text.as_ref().filter(|_| by_agent) {
            world.check_disks(at, bytes);
            world.watch_dead_left_out(at, bytes);
        }
        let slow = world.hosts[at].slow;
        let wait = if slow { world.rng.below(25_000) } else { world.rng.between(1, 12) };
        (world.hosts[at].boot, world.now(), wait)
    });
    wait_ms(wait).await;
    loop {
        let stuck = shared.with(|world| {
            let host = &world.hosts[at];
            let is_blocked = world.is_stuck(at) || host.stall.delays_rename;
            (host.up && host.boot == boot).then(|| host.writable() && is_blocked)
        });
        match stuck {
            None => return std::future::pending().await,
            Some(true) => wait_ms(100).await,
            Some(false) => break,
        }
    }
    let reloads = shared.with(|world| {
        if !world.hosts[at].writable() {
            return Err(denied());
        }
        if let Some(bytes) = text.as_ref().filter(|_| by_agent) {
            if world.hosts[at].mode == Mode::Cluster {
                world.check_act(at, bytes, began);
            }
            world.check_agent_write(at, bytes, "/etc/pve");
        }
        Ok(world.land(at, text.as_ref()))
    })?;
    if reloads {
        let pause = shared.with(|world| world.rng.between(1_000, 1_050));
        wait_ms(pause).await;
        // The writer's corosync may be down or reject the file. pmxcfs only logs that.
        let _ = shared.with(
            |world| {
                if world.hosts[at].boot == boot { world.reload(at) } else { Ok(()) }
            },
        );
        wait_ms(20).await;
    }
    Ok(())
}

struct HeldLock {
    port: Port,
    inode: u64,
}

impl ConfLock for HeldLock {
    fn is_own(&self) -> bool {
        self.port.shared.with(|world| world.renew_lock(self.port.at, self.inode))
    }
}

impl Drop for HeldLock {
    fn drop(&mut self) {
        let Port { shared, at, pid, .. } = &self.port;
        shared.with(|world| {
            // A killed process does not release its lock.
            if world.is_running(*at, *pid) {
                world.hosts[*at].local_lock = None;
                if world.renew_lock(*at, self.inode) {
                    world.drop_lock(*at);
                }
            }
        });
    }
}

/// Tries to take a lock on a host. Returns its inode, or `None` if the lock is busy.
type Take = fn(&mut World, usize) -> io::Result<Option<u64>>;

impl Port {
    async fn take_lock(&self, at_most_ms: u64, take: Take) -> io::Result<Box<dyn ConfLock>> {
        self.may_die();
        let at = self.at;
        let pid = self.pid;
        let end = self.inspect(World::now) + at_most_ms;
        let late = || io::Error::new(io::ErrorKind::TimedOut, "another program holds the lock");
        loop {
            let taken = self.shared.with(|world| {
                if world.hosts[at].local_lock.is_some_and(|holder| holder != pid) {
                    return Ok(None);
                }
                world.hosts[at].local_lock = Some(pid);
                take(world, at)
            });
            match taken {
                Ok(Some(inode)) => {
                    self.may_die();
                    return Ok(Box::new(HeldLock { port: self.clone(), inode }));
                }
                Ok(None) if self.inspect(World::now) < end => wait_ms(200).await,
                Ok(None) => {
                    self.release_local();
                    return Err(late());
                }
                Err(error) => {
                    self.release_local();
                    return Err(error);
                }
            }
        }
    }

    fn release_local(&self) {
        self.shared.with(|world| {
            if world.hosts[self.at].local_lock == Some(self.pid) {
                world.hosts[self.at].local_lock = None;
            }
        });
    }
}
