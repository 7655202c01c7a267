//! Simulates a single reload, so that the end-to-end tests can compare the corosync model with the
//! real daemon.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use pvecm_agent::ports::DiskFile;

use crate::faults::Rates;
use crate::trace::Trace;
use crate::world::{Host, Shared, World, runtime};

/// Long enough to detect a lost member and to connect a link.
const SETTLES: Duration = Duration::from_secs(20);

/// The state of corosync on one host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostState {
    /// The keys and values in cmap.
    pub values: BTreeMap<String, String>,
    /// The indexes of the hosts in its ring.
    pub members: BTreeSet<usize>,
    /// Whether it has quorum.
    pub quorate: bool,
    /// The numbers of the links that are connected to every other running host.
    pub connected: BTreeSet<u8>,
    /// The ports of its links' sockets.
    pub ports: BTreeSet<String>,
}

/// The result of a reload. The state of a host is `None` if its corosync has exited.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outcome {
    /// The result that the requesting host received.
    pub answer: Result<(), String>,
    /// The hosts before the reload.
    pub before: Vec<Option<HostState>>,
    /// The hosts when everything has settled.
    pub after: Vec<Option<HostState>>,
}

/// Starts hosts with these addresses (by network) and the `old` configuration. Then writes `new` to
/// every disk and requests a reload on the first host.
#[must_use]
pub fn reload(addresses: &[BTreeMap<u8, String>], (old, new): (&str, &str)) -> Outcome {
    runtime().block_on(async {
        let shared = Shared::new(0, Rates::default(), Trace::new(false));
        shared.with(|world| begin(world, addresses, old));
        tokio::time::sleep(SETTLES).await;
        let before = shared.with(|world| states(world));
        let answer = shared.with(|world| {
            write(world, new);
            world.reload(0)
        });
        tokio::time::sleep(SETTLES).await;
        Outcome { answer, before, after: shared.with(|world| states(world)) }
    })
}

fn write(world: &mut World, text: &str) {
    for host in &mut world.hosts {
        host.disk.insert(DiskFile::Conf, text.as_bytes().to_vec());
    }
}

fn begin(world: &mut World, addresses: &[BTreeMap<u8, String>], text: &str) {
    let host = |(at, addresses): (usize, &BTreeMap<u8, String>)| {
        let mut host = Host { addresses: addresses.clone(), ..Host::new(at, 0) };
        host.disk.insert(DiskFile::Authkey, b"the cluster's key".to_vec());
        host
    };
    world.hosts = addresses.iter().enumerate().map(host).collect();
    write(world, text);
    for at in 0..addresses.len() {
        if let Err(why) = world.start_corosync(at) {
            world.broken(why);
        }
    }
}

fn states(world: &World) -> Vec<Option<HostState>> {
    (0..world.hosts.len()).map(|at| state_of(world, at)).collect()
}

fn state_of(world: &World, at: usize) -> Option<HostState> {
    let daemon = world.hosts[at].daemon.as_ref()?;
    let others = || (0..world.hosts.len()).filter(|other| *other != at);
    let runs = |other: &usize| world.hosts[*other].daemon.is_some();
    let up = |link: u8, other| world.link(at, other, link).is_some_and(|link| link.up);
    let connected = |link: &&u8| others().filter(runs).all(|other| up(**link, other));
    Some(HostState {
        values: daemon.cmap.values().clone(),
        members: daemon.members.clone(),
        quorate: daemon.quorate,
        connected: daemon.ports.keys().filter(connected).copied().collect(),
        ports: daemon.ports.values().cloned().collect(),
    })
}
