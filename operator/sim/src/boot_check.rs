//! What comes before corosync when a simulated machine boots: the production gate, with the API server and the
//! other machines to ask, and what is held against its answer.

use std::net::IpAddr;
use std::time::Duration;

use futures::Stream;
use pvecm_agent::api::left_for;
use pvecm_agent::boot_check::{self, NoAnswer, Sources};
use pvecm_agent::ports::DiskFile;
use pvecm_core::boot_check::{Peer, Said, Weight};
use pvecm_core::conf::Node;

use crate::agent::way;
use crate::ports::Port;
use crate::world::{Crash, Host, Mode, Shared, World};

/// So long nobody answers at an address that is not reached.
const UNREACHED_MS: u64 = 3_000;

/// Runs the gate of every machine that boots.
pub async fn keep_running(shared: Shared) {
    let booted = shared.with(|world| world.gates.1.clone());
    loop {
        booted.notified().await;
        for (at, life) in shared.with(|world| std::mem::take(&mut world.gates.0)) {
            tokio::spawn(run(shared.clone(), (at, life)));
        }
    }
}

/// Asks, judges and acts, and lets corosync start: also when it was killed (ADR 0009).
async fn run(shared: Shared, (at, life): (usize, u64)) {
    let (boot, own) = shared.with(|world| (world.hosts[at].boot, world.newest_copy(at)));
    let port = Port::new(shared.clone(), at, life).of_gate();
    let world = shared.clone();
    let pass = tokio::spawn(async move {
        let host = port.host();
        boot_check::pass(&host, &port, |peers| words(world, at, peers)).await
    });
    let killed = match pass.await {
        Ok(Ok(outcome)) => {
            shared.with(|world| world.note("gate", at, || outcome));
            false
        }
        Ok(Err(error)) => {
            shared.with(|world| world.broken(format!("the gate of n{}: {error:#}", at + 1)));
            false
        }
        Err(error) => {
            let crash = error.try_into_panic().is_ok_and(|why| why.is::<Crash>());
            if !crash {
                shared.with(|world| world.broken(format!("the gate of n{} panicked", at + 1)));
            }
            true
        }
    };
    shared.with(|world| {
        if world.hosts[at].up && world.hosts[at].boot == boot {
            world.hosts[at].gate = None;
            if killed {
                world.hosts[at].told.clear();
            } else if let Some(own) = &own {
                world.judge_gate(at, own);
            }
            let _refused = world.start_corosync(at);
            world.start_enabled_qdevice_units(at);
            world.start_ha_daemons(at);
        }
    });
}

/// The same once more on a machine that runs, for its agent.
pub async fn ask_again(shared: Shared, (port, at): (Port, usize)) -> Result<(), String> {
    let (world, port) = (shared.clone(), port.of_gate());
    let pass = boot_check::pass(&port.host(), &port, |peers| words(world, at, peers)).await;
    let outcome = pass.map_err(|error| format!("{error:#}"))?;
    shared.with(|world| world.note("gate", at, || outcome));
    Ok(())
}

fn words(shared: Shared, at: usize, peers: Vec<Peer>) -> impl Stream<Item = Said> {
    boot_check::answers(Remote { shared, at }, peers)
}

/// The API server and the other machines, as one machine reaches them.
#[derive(Clone)]
struct Remote {
    shared: Shared,
    at: usize,
}

impl Sources for Remote {
    async fn api_server(&self) -> Option<Vec<Said>> {
        let (wait, arrives) = self.shared.with(|world| way(world, self.at));
        tokio::time::sleep(Duration::from_millis(wait)).await;
        if !arrives {
            return None;
        }
        self.shared.with(|world| {
            let name = world.hosts[self.at].name.clone();
            let host = world.api.host(&name)?;
            let changes = world.api.changes();
            let said = left_for(&host, changes.values().map(AsRef::as_ref).collect());
            world.hosts[self.at].told.extend(said.iter().cloned());
            Some(said)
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
            let said = world.answers(self.at, peer, address);
            said.ok_or_else(|| NoAnswer::Refused("permission denied".to_owned()))
        })
    }
}

impl World {
    /// The machine that has an address, if packets of this one get there.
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

    /// What is said there to somebody who has the keys of a member. The name is that of the host key.
    fn answers(&mut self, at: usize, peer: &Peer, address: &str) -> Option<Said> {
        let (name, other) = (self.hosts[at].name.clone(), self.at_address(at, address)?);
        let host = &self.hosts[other];
        let lets_in = host.name == peer.name.as_str() && host.db.answers(&name);
        if host.mode == Mode::Down || !lets_in {
            return None;
        }
        let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).ok();
        let files =
            (text(host.db.conf.as_ref()?)?, host.disk.get(&DiskFile::Conf).and_then(|b| text(b)));
        let weight = if host.quorate() { Weight::Quorate } else { Weight::Alone };
        let said = Said::by_node(peer.name.to_string(), weight, files);
        self.hosts[at].told.push(said.clone());
        Some(said)
    }

    /// A gate brings a file: nobody starts with a text that was never written anywhere, its number would have all
    /// others outrun.
    pub(crate) fn watch_refresh(&mut self, at: usize, bytes: &[u8]) {
        // What a person wrote is a text of the change that puts it back on a disk.
        let lies = self.hosts.iter().any(|host| host.db.conf.as_deref() == Some(bytes));
        if self.checks.is_planned_alone(bytes) && !lies {
            let version = self.parse(bytes).version;
            self.broken(format!("n{} gets version {version} at boot, which never was", at + 1));
        }
    }

    /// What quorate members told, all of them the same and newer than what lies here, is what comes of it: a host
    /// that they do not list stays down, and one that they list starts with their file.
    fn judge_gate(&mut self, at: usize, own: &[u8]) {
        let told = self.hosts[at].told.iter().filter(|said| said.weight == Weight::Quorate);
        let told: Vec<Vec<u8>> = told.map(|said| said.text.clone().into_bytes()).collect();
        let Some(first) = told.first().filter(|first| told.iter().all(|text| text == *first))
        else {
            return;
        };
        let (theirs, mine) = (self.parse(first), self.parse(own));
        let (Some(config), Some(before)) = (theirs.config(), mine.config()) else { return };
        let host = &self.hosts[at];
        let me = before.nodes.iter().find(|node| node.name.as_str() == host.name);
        let Some(me) = me.filter(|_| theirs.version > mine.version) else { return };
        // A cluster that has none of the nodes of before is another one.
        let has_it = |node: &Node| config.node(node.id).is_some_and(|same| same.name == node.name);
        if !before.nodes.iter().any(|node| node.id != me.id && has_it(node)) {
            return;
        }
        let listed = has_it(me);
        let has = host.disk.get(&DiskFile::Conf) == Some(first);
        if !listed && !host.is_held() {
            self.broken(format!("n{} was told that it is no member, and starts", at + 1));
        } else if listed && !has {
            self.broken(format!("n{} was told of a newer file, and starts without it", at + 1));
        }
    }

    /// The newest of the files that a machine has when it boots.
    fn newest_copy(&mut self, at: usize) -> Option<Vec<u8>> {
        let Host { disk, db, .. } = &self.hosts[at];
        let copies: Vec<Vec<u8>> =
            disk.get(&DiskFile::Conf).into_iter().chain(&db.conf).cloned().collect();
        copies.into_iter().max_by_key(|bytes| self.parse(bytes).version)
    }
}
