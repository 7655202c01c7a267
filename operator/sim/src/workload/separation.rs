//! Hosts that become standalone (ADR 0010), either after their removal or because the PveCluster is
//! deleted. Checks which storage they may share and what each host keeps.

use std::collections::BTreeMap;
use std::time::Duration;

use pvecm_agent::ports::DiskFile;

use crate::model::api::{Kind, Write};
use crate::model::{Host, Shared, World};
use crate::setup::CLUSTER;
use crate::workload::absence::wait;
use crate::workload::spec_edits::DesiredSpec;

/// The name of a storage that all hosts share.
pub const STORAGE: &str = "backup";

/// Deletes the PveCluster, and approves the separation of one host after another.
pub async fn dissolve(shared: Shared) {
    const POLL_MS: u64 = 2_000;
    wait(&shared, 0, 60_000).await;
    // Wait for the operator's finalizer. Without it the object is deleted at once, and the cluster
    // is not dissolved.
    for _ in 0..60 {
        if shared.with(|world| world.has_finalizer()) {
            break;
        }
        tokio::time::sleep(Duration::from_millis(POLL_MS)).await;
    }
    shared.with(World::delete_cluster);
    let polls = shared.with(|world| world.rng.below(60));
    for _ in 0..polls {
        tokio::time::sleep(Duration::from_millis(POLL_MS)).await;
        shared.with(|world| {
            if world.rng.chance(500) {
                world.approve_separation();
            }
        });
    }
}

impl World {
    /// The contents of storage.cfg, if there is a shared storage.
    pub fn storages(&self) -> Option<Vec<u8>> {
        let text = format!("nfs: {STORAGE}\n\tserver 10.0.9.9\n\texport /backup\n");
        self.has_shared_storage.then(|| text.into_bytes())
    }

    fn has_finalizer(&self) -> bool {
        let object = self.api.get(Kind::Cluster, CLUSTER);
        let finalizers =
            object.and_then(|object| object.value["metadata"]["finalizers"].as_array());
        finalizers.is_some_and(|finalizers| !finalizers.is_empty())
    }

    /// Gives each member a guest, and deletes the PveCluster.
    fn delete_cluster(&mut self) {
        if !self.has_finalizer() {
            return;
        }
        for at in 0..self.hosts.len() {
            if self.hosts[at].daemon.is_some() {
                self.bring_guest(at);
            }
        }
        self.ends = true;
        self.note("the user deletes the cluster", 0, String::new);
        let deleted = self.api.delete(Kind::Cluster, CLUSTER);
        debug_assert!(deleted.is_ok(), "the PveCluster exists, because it has a finalizer");
    }

    /// Randomly allows hosts to keep the shared storage, and approves a waiting change that makes a
    /// host standalone.
    pub fn approve_separation(&mut self) {
        for at in 0..self.hosts.len() {
            if self.has_shared_storage && !self.hosts[at].may_share && self.rng.chance(500) {
                self.hosts[at].may_share = true;
                let name = self.hosts[at].name.clone();
                let body = self.host_object(at);
                let key = (Kind::Host, name.as_str());
                let _refused = self.api.apply(Write { key, manager: "user", status: false, body });
            }
        }
        self.approve("Dissolution");
    }

    /// Gives a guest to each host that will become standalone, and removes it from the hosts that
    /// are to join.
    pub fn move_guests(&mut self, desired: &DesiredSpec) {
        for at in 0..self.hosts.len() {
            let host = &self.hosts[at];
            let has = host.db.guests.contains_key(&guest_of(at));
            match (desired.nodes.contains_key(&at), host.daemon.is_some()) {
                (true, _) => {
                    if has && self.edit_db(at, |db| _ = db.guests.remove(&guest_of(at))).is_ok() {
                        self.stop_guest(guest_of(at), at);
                    }
                    self.hosts[at].keeps_guest = false;
                }
                (false, true) if !has => self.bring_guest(at),
                (false, _) => {}
            }
        }
    }

    /// Creates a guest, unless a change is in progress. A node's join might still be rolled back.
    fn bring_guest(&mut self, at: usize) {
        if self.has_open_change() {
            return;
        }
        let made = self.edit_db(at, |db| _ = db.guests.insert(guest_of(at), at));
        self.hosts[at].keeps_guest = made.is_ok();
    }

    /// Whether a change has no outcome yet.
    pub fn has_open_change(&self) -> bool {
        let mut changes = self.api.all(Kind::Change);
        changes.any(|(_, change)| change.value["status"]["outcome"].is_null())
    }

    /// Checks a host that becomes standalone by removing the other nodes from its pmxcfs database.
    ///
    /// No quorate node may still list it, or both sides would run each other's guests. The
    /// administrator must have allowed a shared storage, unless this is the last node. A node that is
    /// cut off cannot wait for its removal. It needs an approval for that, and HA must not manage its guests.
    pub(crate) fn watch_separation(&mut self, at: usize) {
        let name = self.hosts[at].name.clone();
        let may_share = self.hosts[at].may_share;
        let expects = |host: &Host| {
            let config = host.daemon.as_ref().filter(|d| d.quorate).and_then(|d| d.config());
            config.is_some_and(|config| config.nodes.iter().any(|node| node.name.as_str() == name))
        };
        let mut others = self.hosts.iter().enumerate().filter(|(other, _)| *other != at);
        if self.detached == Some(at) {
            let resources =
                String::from_utf8_lossy(&self.hosts[at].db.ha.resources_cfg().unwrap_or_default())
                    .into_owned();
            let mut own = self.hosts[at].db.guests.iter().filter(|(_, of)| **of == at);
            if let Some((id, _)) = own.find(|(id, _)| resources.contains(&format!(" {id}\n"))) {
                return self
                    .broken(format!("{name} becomes standalone while HA manages its guest {id}"));
            }
        } else if let Some((other, _)) = others.find(|(_, host)| expects(host)) {
            return self
                .broken(format!("{name} becomes standalone while n{} still lists it", other + 1));
        }
        let is_last = self.hosts[at].db.conf.clone().is_none_or(|conf| {
            self.parse(&conf).config().is_some_and(|config| config.nodes.len() == 1)
        });
        if self.has_shared_storage && !may_share && !is_last {
            return self.broken(format!(
                "{name} becomes standalone with a shared storage that was not allowed"
            ));
        }
        self.note("goes on alone", at, String::new);
    }

    /// Checks that the cluster is dissolved and that every host is standalone.
    pub fn check_dissolved(&self) -> Result<(), String> {
        self.all_run()?;
        if self.api.get(Kind::Cluster, CLUSTER).is_some() {
            return Err("the PveCluster still exists".to_owned());
        }
        if let Some(host) = self.hosts.iter().find(|host| !host.writable()) {
            return Err(format!("{} cannot write its own /etc/pve", host.name));
        }
        self.check_standalone(|_| false)
    }

    /// Checks that no host outside the spec would start as a member at boot. A host that became
    /// standalone must have its own guest and no other.
    pub fn check_standalone(&self, is_wanted: impl Fn(usize) -> bool) -> Result<(), String> {
        let others =
            self.hosts.iter().enumerate().filter(|(at, host)| !is_wanted(*at) && !host.off);
        for (at, host) in others {
            let on_disk = host.disk.contains_key(&DiskFile::Conf);
            if host.daemon.is_some() || host.db.conf.is_some() || on_disk {
                return Err(format!("{} still has corosync running or a corosync.conf", host.name));
            }
            if host.keeps_guest && host.db.guests != BTreeMap::from([(guest_of(at), at)]) {
                let guests: Vec<_> = host.db.guests.keys().collect();
                return Err(format!(
                    "the standalone host {} has the wrong guests: {guests:?}",
                    host.name
                ));
            }
        }
        Ok(())
    }
}

fn guest_of(at: usize) -> u32 {
    100 + u32::try_from(at).unwrap_or(0)
}
