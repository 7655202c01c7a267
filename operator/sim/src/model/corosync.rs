//! A model of one corosync daemon. Starts and reloads follow the measured behaviour of each key
//! (facts/corosync.md 4 and 5).

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use pvecm_agent::ports::{CorosyncEvent, DiskFile};
use pvecm_core::conf::Config;
use pvecm_core::ids::NodeId;

use super::cmap::Cmap;
use super::group::Item;
use super::parsed_config::{Parsed, with_transport};
use super::{Qdevice, World};
use crate::invariants::causes::Cause;

/// A running corosync.
#[derive(Debug)]
pub struct Daemon {
    /// Its node id.
    pub id: NodeId,
    /// The configuration that it loaded last.
    pub running: Arc<Parsed>,
    /// Its cmap.
    pub cmap: Cmap,
    /// The actual port of each link's socket, which may differ from cmap (facts/corosync.md 5.3).
    pub ports: BTreeMap<u8, String>,
    /// The effective token timeout, in milliseconds.
    pub token: u64,
    /// The key that it encrypts with.
    pub key: Vec<u8>,
    /// The number of its ring.
    pub ring: u64,
    /// The lowest id of the ring.
    pub representative: u32,
    /// The indexes of the hosts in its ring.
    pub members: BTreeSet<usize>,
    /// Whether it is in the quorate partition.
    pub quorate: bool,
    /// The expected votes that were set since the last reload, and the time at which they were set.
    pub lowered: Option<(u32, u64)>,
    /// The expected votes that the administrator has set with `pvecm expected`.
    pub forced: Option<u32>,
    /// A number that identifies this start of the daemon.
    pub started: u64,
    /// Whether it has been in a ring with others. corosync compares `config_version` only on the
    /// first join (corosync.md 9.2).
    pub joined: bool,
    /// The group messages and membership changes that it has yet to deliver, in order.
    pub inbox: VecDeque<(u64, Item)>,
    /// The sequence number of the last delivered item.
    pub delivered: u64,
    /// The messages that were sent while the ring was broken.
    pub queued: Vec<Vec<u8>>,
    /// Whether a reload is waiting for the ring to recover.
    pub reload_waits: bool,
    /// corosync-qdevice, whose unit requires corosync.
    pub qdevice: Option<Qdevice>,
}

impl Daemon {
    /// The running configuration, parsed into its Rust type.
    pub fn config(&self) -> Option<&Config> {
        self.running.config()
    }

    /// The running `config_version`.
    pub fn version(&self) -> u64 {
        self.running.version
    }
}

impl World {
    /// Starts corosync. Returns `Ok` without starting if corosync.conf is missing or the boot check
    /// has blocked it, because an unmet systemd condition is not a failure. The same applies while
    /// the boot check runs.
    pub fn start_corosync(&mut self, at: usize) -> Result<(), String> {
        let host = &self.hosts[at];
        if host.daemon.is_some() || !host.up || host.boot_check.is_some() || host.is_blocked() {
            return Ok(());
        }
        let Some(bytes) = self.hosts[at].disk.get(&DiskFile::Conf).cloned() else { return Ok(()) };
        let parsed = self.parse(&bytes);
        let config = parsed.config.as_ref().map_err(Clone::clone)?;
        let node = config.nodes.iter().find(|node| self.hosts[at].is_node(node.name.as_str()));
        let id = node.ok_or("no node entry for this host")?.id;
        let key = self.hosts[at].disk.get(&DiskFile::Authkey).cloned();
        let key = key.ok_or("cannot read the authkey")?;
        self.rings += 4;
        let mut cmap = Cmap::default();
        cmap.take(id, &parsed, parsed.token());
        cmap.record_version(id, parsed.version);
        let daemon = Daemon {
            id,
            cmap,
            ports: parsed.ports(&BTreeMap::new()),
            token: parsed.token(),
            key,
            ring: self.rings,
            representative: id.get(),
            members: BTreeSet::from([at]),
            quorate: false,
            lowered: None,
            forced: None,
            started: self.rings,
            joined: false,
            inbox: VecDeque::new(),
            delivered: self.counter,
            queued: Vec::new(),
            reload_waits: false,
            qdevice: None,
            running: parsed,
        };
        self.hosts[at].daemon = Some(daemon);
        self.hosts[at].exit_reason = None;
        self.note("corosync starts", at, String::new);
        self.count_votes(at);
        self.connect_agent(at);
        self.later(250, move |world| world.synchronise(at));
        self.settle();
        Ok(())
    }

    /// Ends corosync. The other nodes notice a clean stop at once, and a crash only after a
    /// timeout.
    pub fn end_corosync(&mut self, at: usize) {
        if self.hosts[at].daemon.take().is_some() {
            self.note("corosync ends", at, String::new);
            self.event(at, CorosyncEvent::Down);
            self.notify(at);
            self.settle();
        }
    }

    /// `corosync-cfgtool -R`: every member of the ring reloads its own file. The result covers only
    /// this host (facts/corosync.md 4).
    pub fn reload(&mut self, at: usize) -> Result<(), String> {
        let Some(daemon) = &mut self.hosts[at].daemon else {
            return Err("corosync does not run".to_owned());
        };
        let members = daemon.members.clone();
        daemon.reload_waits = true;
        if self.is_broken(at) {
            return Ok(());
        }
        if let Some(daemon) = &mut self.hosts[at].daemon {
            daemon.reload_waits = false;
        }
        self.note("reload", at, String::new);
        self.watch_keys(&members);
        for member in members.into_iter().filter(|member| *member != at) {
            let wait = self.rng.between(1, 4);
            let ring = self.hosts[at].daemon.as_ref().map_or(0, |daemon| daemon.ring);
            self.later(wait, move |world| {
                let same = world.hosts[member].daemon.as_ref().is_some_and(|d| d.ring == ring);
                if same {
                    let _refused = world.read_own_file(member);
                }
            });
        }
        self.read_own_file(at)
    }

    /// Loads the file on the host's disk, or rejects all of it.
    pub fn read_own_file(&mut self, at: usize) -> Result<(), String> {
        self.watch_missed_reload(at);
        let bytes = self.hosts[at].disk.get(&DiskFile::Conf).cloned();
        let Some(daemon) = &self.hosts[at].daemon else { return Ok(()) };
        let old = daemon.running.clone();
        let transport = daemon.cmap.values().get("totem.transport").cloned();
        let Some(bytes) = bytes else { return Err("no file".to_owned()) };
        let mut parsed = self.parse(&bytes);
        if parsed.values.get("totem.transport") != transport.as_ref() {
            parsed = self.parse(&with_transport(&bytes, transport.as_deref()));
        }
        if parsed.aborts {
            self.end_corosync(at);
            return Ok(());
        }
        let new = match &parsed.config {
            Ok(new) => new,
            Err(why) => {
                // If the file parses but is invalid, cmap loses the keys that it lacks before it is
                // rejected.
                if let Some(daemon) = self.hosts[at].daemon.as_mut().filter(|_| parsed.parses) {
                    daemon.cmap.forget_all_but(&parsed);
                }
                return Err(why.clone());
            }
        };
        if let Some(before) = old.config() {
            addresses_stay(before, new)?;
        }
        self.take(at, &parsed);
        Ok(())
    }

    fn take(&mut self, at: usize, parsed: &Arc<Parsed>) {
        let key = self.hosts[at].disk.get(&DiskFile::Authkey).cloned();
        let Some(daemon) = &mut self.hosts[at].daemon else { return };
        daemon.cmap.take(daemon.id, parsed, daemon.token);
        daemon.token = parsed.token();
        daemon.ports = parsed.ports(&daemon.ports);
        let old = std::mem::replace(&mut daemon.running, parsed.clone()).version;
        let was_lowered = daemon.lowered.take().is_some() && old == parsed.version;
        if let Some(key) = key {
            daemon.key = key;
        }
        let id = daemon.id;
        let members = daemon.members.clone();
        let version = parsed.version;
        self.note("runs", at, || version.to_string());
        if was_lowered {
            // The quorum recovery was abandoned, so a partition that needed the lowered expected
            // votes loses quorum again.
            self.disturb("expects all votes again", at);
            self.record_cause(Cause::RecoveryEnded(at));
        }
        for member in members {
            if let Some(other) = &mut self.hosts[member].daemon {
                other.cmap.record_version(id, version);
            }
            self.notify(member);
        }
        self.reload_qdevice(at);
        self.count_ring(at);
        self.settle();
    }

    /// Notifies the agent that corosync's state has changed.
    pub fn notify(&mut self, at: usize) {
        self.event(at, CorosyncEvent::Changed);
    }

    /// Passes an event to the agent, if it is running.
    pub fn event(&mut self, at: usize, event: CorosyncEvent) {
        if let Some(agent) = &self.hosts[at].agent {
            agent.notify(event);
        }
    }
}

/// Rejects a file that changes an address on an existing link (corosync.md 5.2).
fn addresses_stay(old: &Config, new: &Config) -> Result<(), String> {
    for node in &new.nodes {
        let Some(before) = old.node(node.id) else { continue };
        for (link, address) in &node.addresses {
            if before.addresses.get(link).is_some_and(|known| known != address) {
                return Err(format!("new config has different address for link {link}"));
            }
        }
    }
    Ok(())
}
