//! Runs the production boot check on a simulated host, and verifies its decision to start corosync,
//! update corosync.conf first, or block the start.

use std::net::IpAddr;
use std::time::Duration;

use futures::Stream;
use pvecm_agent::api::left_for;
use pvecm_agent::commands::boot_check::{self, NoAnswer, Sources};
use pvecm_agent::ports::DiskFile;
use pvecm_core::conf::Node;
use pvecm_core::node::boot_check::{Peer, Said, Weight};

use crate::harness::agent::draw_request;
use crate::harness::ports::Port;
use crate::model::{Crash, Host, Mode, Shared, World};

/// The timeout for an unreachable address.
const UNREACHED_MS: u64 = 3_000;

/// Runs the boot check on every host that boots.
pub async fn keep_running(shared: Shared) {
    let booted = shared.with(|world| world.pending_boot_checks.1.clone());
    loop {
        booted.notified().await;
        for (at, pid) in shared.with(|world| std::mem::take(&mut world.pending_boot_checks.0)) {
            tokio::spawn(run(shared.clone(), at, pid));
        }
    }
}

/// Runs the boot check and then starts corosync, even if the check was killed (ADR 0009).
async fn run(shared: Shared, at: usize, pid: u64) {
    let (boot, own) = shared.with(|world| (world.hosts[at].boot, world.newest_copy(at)));
    let port = Port::new(shared.clone(), at, pid).for_boot_check();
    port.boot_settings();
    let world = shared.clone();
    let pass = tokio::spawn(async move {
        let host = port.host();
        boot_check::pass(&host, &port, |peers| ask_peers(world, at, peers)).await
    });
    let killed = match pass.await {
        Ok(Ok(outcome)) => {
            shared.with(|world| world.note("gate", at, || outcome));
            false
        }
        Ok(Err(error)) => {
            shared.with(|world| {
                world.broken(format!("the boot check on n{} failed: {error:#}", at + 1));
            });
            false
        }
        Err(error) => {
            let crash = error.try_into_panic().is_ok_and(|why| why.is::<Crash>());
            if !crash {
                shared
                    .with(|world| world.broken(format!("the boot check on n{} panicked", at + 1)));
            }
            true
        }
    };
    shared.with(|world| {
        if world.hosts[at].up && world.hosts[at].boot == boot {
            world.hosts[at].boot_check = None;
            if killed {
                world.hosts[at].boot_answers.clear();
            } else if let Some(own) = &own {
                world.verify_boot_check(at, own);
            }
            let _refused = world.start_corosync(at);
            world.start_enabled_qdevice_units(at);
            world.start_ha_daemons(at);
        }
    });
}

/// Repeats the boot check on a running host, at the agent's request.
pub async fn ask_again(shared: Shared, port: Port, at: usize) -> Result<(), String> {
    let world = shared.clone();
    let port = port.for_boot_check();
    let pass = boot_check::pass(&port.host(), &port, |peers| ask_peers(world, at, peers)).await;
    let outcome = pass.map_err(|error| format!("{error:#}"))?;
    shared.with(|world| world.note("gate", at, || outcome));
    Ok(())
}

fn ask_peers(shared: Shared, at: usize, peers: Vec<Peer>) -> impl Stream<Item = Said> {
    boot_check::answers(Remote { shared, at }, peers)
}

/// The API server and the peers, as seen from one host.
#[derive(Clone)]
struct Remote {
    shared: Shared,
    at: usize,
}

impl Sources for Remote {
    async fn api_server(&self) -> Option<Vec<Said>> {
        let (wait, arrives) = self.shared.with(|world| draw_request(world, self.at));
        tokio::time::sleep(Duration::from_millis(wait)).await;
        if !arrives {
            return None;
        }
        self.shared.with(|world| {
            let name = world.hosts[self.at].name.clone();
            let host = world.api.host(&name)?;
            let changes = world.api.changes();
            let answer = left_for(&host, changes.values().map(AsRef::as_ref).collect());
            world.hosts[self.at].boot_answers.extend(answer.iter().cloned());
            Some(answer)
        })
    }

    async fn peer(&self, peer: &Peer, address: &str) -> Result<Said, NoAnswer> {
        let wait = self.shared.with(|world| {
            let reached = world.is_reached(self.at, address);
            if reached { world.rng.between(5, 400) } else { UNREACHED_MS }
        });
        tokio::time::sleep(Duration::from_millis(wait)).await;
        self.shared.with(|world| {
            if !world.is_reached(self.at, address) {
                return Err(NoAnswer::Unreachable("no route to host".to_owned()));
            }
            let answer = world.answers(self.at, peer, address);
            answer.ok_or_else(|| NoAnswer::Refused("permission denied".to_owned()))
        })
    }
}

impl World {
    /// Whether a host can reach an address.
    fn is_reached(&self, at: usize, address: &str) -> bool {
        self.at_address(at, address).is_some()
    }

    fn at_address(&self, at: usize, address: &str) -> Option<usize> {
        let address: IpAddr = address.parse().ok()?;
        let found = self.hosts.iter().enumerate().find_map(|(other, host)| {
            let network = host.network_of(&address.to_string())?;
            Some((other, network))
        });
        let (other, network) = found?;
        let there = self.hosts[other].up && self.network.connects(network, at, other);
        there.then_some(other)
    }

    /// Returns the peer's answer over SSH. The peer's name must match its host key, and it must
    /// accept the caller's key.
    fn answers(&mut self, at: usize, peer: &Peer, address: &str) -> Option<Said> {
        let name = self.hosts[at].name.clone();
        let other = self.at_address(at, address)?;
        let host = &self.hosts[other];
        let lets_in = host.hostname == peer.name.as_str() && host.db.answers(&name);
        if host.mode == Mode::Down || !lets_in {
            return None;
        }
        let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).ok();
        let files =
            (text(host.db.conf.as_ref()?)?, host.disk.get(&DiskFile::Conf).and_then(|b| text(b)));
        let weight = if host.quorate() { Weight::Quorate } else { Weight::Alone };
        let answer = Said::by_node(peer.name.to_string(), weight, files);
        self.hosts[at].boot_answers.push(answer.clone());
        Some(answer)
    }

    /// Invariant: the boot check never installs a configuration that the operator planned but no
    /// agent wrote. Its higher `config_version` would make all other nodes outdated.
    pub(crate) fn watch_refresh(&mut self, at: usize, bytes: &[u8]) {
        // A manual edit in /etc/pve is allowed. It looks planned once a change includes it in order
        // to copy it to a disk.
        let is_in_pmxcfs = self.hosts.iter().any(|host| host.db.conf.as_deref() == Some(bytes));
        if self.checks.was_never_written(bytes) && !is_in_pmxcfs {
            let version = self.parse(bytes).version;
            self.broken(format!(
                "n{} installs version {version} at boot, which was never written",
                at + 1
            ));
        }
    }

    /// Invariant: if all quorate peers report the same newer configuration, the boot check follows
    /// it. An unlisted host stays down, and a listed host starts with that configuration.
    fn verify_boot_check(&mut self, at: usize, own: &[u8]) {
        let reported =
            self.hosts[at].boot_answers.iter().filter(|answer| answer.weight == Weight::Quorate);
        let reported: Vec<Vec<u8>> =
            reported.map(|answer| answer.text.clone().into_bytes()).collect();
        let Some(first) =
            reported.first().filter(|first| reported.iter().all(|text| text == *first))
        else {
            return;
        };
        let theirs = self.parse(first);
        let mine = self.parse(own);
        let (Some(config), Some(before)) = (theirs.config(), mine.config()) else { return };
        let host = &self.hosts[at];
        let me = before.nodes.iter().find(|node| host.is_node(node.name.as_str()));
        let Some(me) = me.filter(|_| theirs.version > mine.version) else { return };
        // A configuration that shares no other node with the old one belongs to another cluster.
        let has_it = |node: &Node| config.node(node.id).is_some_and(|same| same.name == node.name);
        if !before.nodes.iter().any(|node| node.id != me.id && has_it(node)) {
            return;
        }
        let listed = config.node(me.id).is_some_and(|same| host.is_node(same.name.as_str()));
        let has = host.disk.get(&DiskFile::Conf) == Some(first);
        if !listed && !host.is_blocked() {
            self.broken(format!(
                "n{} starts corosync although its peers report that it was removed",
                at + 1
            ));
        } else if listed && !has {
            self.broken(format!(
                "n{} starts corosync without the newer configuration of its peers",
                at + 1
            ));
        }
    }

    /// The newer of the host's two copies of corosync.conf, on disk and in pmxcfs.
    fn newest_copy(&mut self, at: usize) -> Option<Vec<u8>> {
        let Host { disk, db, .. } = &self.hosts[at];
        let copies: Vec<Vec<u8>> =
            disk.get(&DiskFile::Conf).into_iter().chain(&db.conf).cloned().collect();
        copies.into_iter().max_by_key(|bytes| self.parse(bytes).version)
    }
}
