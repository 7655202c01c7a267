//! The QDevice: corosync-qdevice on the nodes, corosync-qnetd on a separate host (the witness), and
//! which partition gets the vote (facts/corosync.md 5.8 and 8).
//!
//! Connections break and votes move without delay. The real daemons suspend votequorum during a
//! membership change until QNetd has answered, which has the same effect.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use pvecm_agent::ports::{DeviceState, InstalledCertificates, StoredCertificate};
use pvecm_core::conf::{Config, Node};
use pvecm_core::protocol::Attempt;

use super::{Daemon, Host, World};
use crate::invariants::causes::Cause;

/// The network on which the nodes reach the witness.
const NETWORK: u8 = 3;

/// The address of a host on the network between the nodes and QNetd.
pub fn qnetd_network_address(at: usize) -> String {
    format!("10.0.{NETWORK}.{}", at + 1)
}

/// The votes of a configuration's QDevice, which are expected whether it votes or not.
pub fn device_votes(config: &Config) -> u32 {
    let Some(device) = &config.quorum.device else { return 0 };
    let of_nodes = || config.nodes.iter().map(Node::votes).sum::<u32>().saturating_sub(1);
    device.votes.unwrap_or_else(of_nodes)
}

/// What a node keeps on its disk for corosync-qdevice.
#[derive(Debug, Default)]
pub struct QdeviceFiles {
    /// The unit is enabled.
    pub enabled: bool,
    /// The active certificate, and the one that is stored but not yet activated.
    pub certificates: InstalledCertificates,
    /// The attempt at a stage that last activated a certificate, and the certificate that it
    /// replaced.
    pub replaced: Option<(Attempt, Option<StoredCertificate>)>,
}

/// A running corosync-qdevice. It ends together with corosync.
#[derive(Debug)]
pub struct Qdevice {
    algorithm: Option<String>,
    certificate: String,
    connected: bool,
    has_vote: bool,
}

/// corosync-qnetd on the witness.
#[derive(Debug, Default)]
pub struct Qnetd {
    /// Its CA exists.
    pub initialised: bool,
    /// The unit is enabled.
    pub enabled: bool,
    /// The process runs.
    pub running: bool,
    /// The certificates that it rejects for new connections.
    pub revoked: BTreeSet<String>,
}

impl Daemon {
    /// The QDevice as votequorum shows it.
    pub fn device(&self) -> DeviceState {
        self.qdevice.as_ref().map_or_else(DeviceState::default, |qdevice| DeviceState {
            registered: true,
            alive: true,
            casts: qdevice.has_vote,
            votes: self.config().map_or(0, device_votes),
        })
    }
}

impl Host {
    /// Whether corosync on this host counts the vote of the QDevice.
    pub fn has_device_vote(&self) -> bool {
        self.qdevice().is_some_and(|qdevice| qdevice.has_vote)
    }

    /// Whether corosync-qdevice on this host is connected to QNetd.
    pub fn is_connected_to_qnetd(&self) -> bool {
        self.qdevice().is_some_and(|qdevice| qdevice.connected)
    }

    fn qdevice(&self) -> Option<&Qdevice> {
        self.daemon.as_ref()?.qdevice.as_ref()
    }
}

impl World {
    /// The index of the witness, which is the last host.
    pub fn witness(&self) -> Option<usize> {
        self.hosts.last()?.qnetd.as_ref().map(|_| self.hosts.len() - 1)
    }

    /// The running QNetd, if a host reaches it.
    pub fn qnetd_from(&self, at: usize) -> Option<&Qnetd> {
        let witness =
            self.witness().filter(|witness| self.network.connects(NETWORK, at, *witness))?;
        self.hosts[witness].qnetd.as_ref().filter(|qnetd| qnetd.running)
    }

    /// Starts corosync-qdevice. It exits at once if its configuration is unusable.
    pub fn start_qdevice(&mut self, at: usize) -> Result<(), String> {
        let host = &mut self.hosts[at];
        let daemon = host.daemon.as_mut().ok_or("corosync is not running")?;
        if daemon.qdevice.is_some() {
            return Ok(());
        }
        let config = daemon.config().ok_or("corosync has no configuration")?;
        let device = config.quorum.device.as_ref().ok_or("quorum.device.model is not set")?;
        if config.nodes.iter().any(|node| node.votes() != 1) {
            return Err("every node must have exactly one vote".to_owned());
        }
        let active = host.qdevice_files.certificates.in_use.as_ref();
        let certificate =
            active.and_then(|active| active.issued.clone()).ok_or("no certificate")?;
        let algorithm = device.algorithm.clone();
        daemon.qdevice =
            Some(Qdevice { algorithm, certificate, connected: false, has_vote: false });
        self.note("corosync-qdevice starts", at, String::new);
        self.update_device_vote();
        Ok(())
    }

    /// Stops corosync-qdevice.
    pub fn stop_qdevice(&mut self, at: usize) {
        if self.hosts[at].daemon.as_mut().and_then(|daemon| daemon.qdevice.take()).is_some() {
            self.note("corosync-qdevice ends", at, String::new);
            self.update_device_vote();
            self.count_votes(at);
        }
    }

    /// corosync-qdevice exits when a reload changes its algorithm.
    pub(super) fn reload_qdevice(&mut self, at: usize) {
        let host = &self.hosts[at];
        let device = host.daemon.as_ref().and_then(|d| d.config()?.quorum.device.as_ref());
        if host.qdevice().zip(device).is_some_and(|(runs, new)| runs.algorithm != new.algorithm) {
            self.stop_qdevice(at);
        }
    }

    /// Starts or stops QNetd, if this host is the witness.
    pub fn set_qnetd(&mut self, at: usize, running: bool) {
        let host = &mut self.hosts[at];
        if let Some(qnetd) = &mut host.qnetd {
            qnetd.running = running && host.up && qnetd.initialised;
            self.update_device_vote();
        }
    }

    /// Starts the enabled QDevice units at boot.
    pub fn start_enabled_qdevice_units(&mut self, at: usize) {
        if self.hosts[at].qdevice_files.enabled {
            let _exited = self.start_qdevice(at);
        }
        if self.hosts[at].qnetd.as_ref().is_some_and(|qnetd| qnetd.enabled) {
            self.set_qnetd(at, true);
        }
    }

    /// The witness loses power, QNetd crashes, or one node loses its path to the witness.
    pub fn witness_fault(&mut self, node: usize) {
        let Some(witness) = self.witness() else { return };
        self.disturb("witness fault", witness);
        if self.hosts.iter().any(Host::has_device_vote) {
            self.record("voting witness fails", witness);
        }
        match self.feature_rng.below(3) {
            0 => self.power_cut(witness),
            1 => {
                self.record_cause(Cause::Daemon(witness));
                self.set_qnetd(witness, false);
            }
            _ => {
                self.network.set(NETWORK, node, witness, false);
                self.settle();
            }
        }
    }

    /// Updates the connections to QNetd, and gives the vote to one partition.
    pub(super) fn update_device_vote(&mut self) {
        if self.witness().is_none() {
            return;
        }
        for at in 0..self.hosts.len() {
            let admits = |own: &Qdevice, qnetd: &Qnetd| {
                own.connected || !qnetd.revoked.contains(&own.certificate)
            };
            let ends = self.hosts[at].qdevice().zip(self.qnetd_from(at));
            let connected = ends.is_some_and(|(own, qnetd)| admits(own, qnetd));
            if let Some(qdevice) = self.hosts[at].daemon.as_mut().and_then(|d| d.qdevice.as_mut()) {
                qdevice.connected = connected;
            }
        }
        let winner = self.winning_ring();
        let mut changed = Vec::new();
        for (at, host) in self.hosts.iter_mut().enumerate() {
            let Some(Daemon { ring, qdevice: Some(qdevice), .. }) = &mut host.daemon else {
                continue;
            };
            let has_vote = qdevice.connected && winner == Some(*ring);
            if std::mem::replace(&mut qdevice.has_vote, has_vote) != has_vote {
                changed.push((at, has_vote));
            }
        }
        for (at, has_vote) in changed {
            self.record(if has_vote { "QDevice vote given" } else { "QDevice vote withdrawn" }, at);
            self.count_votes(at);
        }
    }

    /// The ring that gets the vote. `ffsplit` needs half of the nodes. Both algorithms prefer the
    /// ring that has the vote already, and then the one with the lowest node ID.
    fn winning_ring(&self) -> Option<u64> {
        let mut rings: BTreeMap<u64, Vec<&Daemon>> = BTreeMap::new();
        for daemon in self.hosts.iter().flat_map(|host| &host.daemon) {
            rings.entry(daemon.ring).or_default().push(daemon);
        }
        let rank = |members: &[&Daemon]| {
            let clients = members.iter().filter_map(|d| Some((*d, d.qdevice.as_ref()?)));
            let clients: Vec<_> = clients.filter(|(_, qdevice)| qdevice.connected).collect();
            let (daemon, qdevice) = clients.first()?;
            let nodes = daemon.config()?.nodes.len();
            let is_lms = qdevice.algorithm.as_deref() == Some("lms");
            let has_majority = !is_lms && 2 * members.len() > nodes;
            let has_vote = clients.iter().any(|(_, qdevice)| qdevice.has_vote);
            let lowest = members.iter().map(|daemon| daemon.id).min();
            let rank = (has_majority, has_vote, clients.len(), Reverse(lowest));
            (is_lms || 2 * members.len() >= nodes).then_some(rank)
        };
        let ranked = rings.iter().filter_map(|(ring, members)| Some((rank(members)?, *ring)));
        ranked.max().map(|(_, ring)| ring)
    }

    /// Checks that QNetd runs and that every node with a QDevice counts its vote.
    pub fn qdevice_converged(&self) -> Result<(), String> {
        for host in &self.hosts {
            let config = host.daemon.as_ref().and_then(Daemon::config);
            let is_configured = config.is_some_and(|config| config.quorum.device.is_some());
            if is_configured != host.has_device_vote() {
                return Err(format!("the QDevice vote on {} is not as configured", host.name));
            }
            if host.qnetd.as_ref().is_some_and(|qnetd| !qnetd.running) {
                return Err("QNetd is not running".to_owned());
            }
        }
        Ok(())
    }
}
