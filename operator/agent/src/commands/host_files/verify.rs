//! Tries a restored network. ifupdown2 reports success for a card in the wrong switch port too.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use anyhow::bail;
use ipnet::IpNet;
use pvecm_core::net::link_quality::Limits;

use crate::host::saved_files::capture::{addresses, option_addresses};
use crate::host::saved_files::document::{Document, Peer};
use crate::ports::{Host, NetworkPath, Reach};

/// A switch port with spanning tree forwards after 30 s.
const PATIENCE_MS: u64 = 45_000;
const POLL_MS: u64 = 1_000;

/// The two ends of the SSH connection through which the command runs.
#[derive(Debug, Clone, Copy)]
pub(super) struct Login {
    pub client: IpAddr,
    pub own: IpAddr,
}

impl Login {
    /// Reads the value of `SSH_CONNECTION`.
    pub fn parse(text: &str) -> Option<Self> {
        let mut words = text.split(' ');
        Some(Self { client: words.next()?.parse().ok()?, own: words.nth(1)?.parse().ok()? })
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Answer {
    Nothing,
    /// A firewall looks like this. So may a wrong card, because Linux answers ARP on all of its own.
    OnlyArp,
    Full,
}

/// The answers of the neighbours that are in one of this host's networks.
type Answers = BTreeMap<IpAddr, Answer>;

pub(super) struct Trial<'a> {
    host: &'a Host,
    saved: &'a Document,
    /// The gateways, the other nodes and the SSH client.
    neighbours: BTreeSet<IpAddr>,
    before: Answers,
    /// The other nodes may run without their networks.
    is_first: bool,
}

impl<'a> Trial<'a> {
    /// Notes which neighbours answer before the restore.
    pub fn begin(
        host: &'a Host,
        saved: &'a Document,
        login: Option<Login>,
        is_first: bool,
    ) -> Self {
        let mut neighbours = option_addresses(&saved.network_text(), "gateway");
        neighbours.extend(saved.peers.values().flat_map(Peer::addresses));
        neighbours.extend(login.map(|login| login.client));
        Self { host, saved, before: survey(host, &neighbours), neighbours, is_first }
    }

    /// Waits until the network works. Returns the addresses that no neighbour could confirm.
    pub async fn finish(&self) -> anyhow::Result<Vec<IpNet>> {
        let end = self.host.clock.now().millis + PATIENCE_MS;
        loop {
            match self.check() {
                Err(_) if self.host.clock.now().millis < end => {
                    self.host.clock.sleep_ms(POLL_MS).await;
                }
                result => return result,
            }
        }
    }

    fn check(&self) -> anyhow::Result<Vec<IpNet>> {
        if let Some(missing) = self.saved.addresses.difference(&addresses(self.host)).next() {
            bail!("no interface got the address {missing} (see `journalctl -u networking`)");
        }
        let now = survey(self.host, &self.neighbours);
        if let Some((lost, _)) = now.iter().find(|(at, it)| self.before.get(at) > Some(it)) {
            bail!("{lost} no longer answered");
        }
        if let Some((name, address)) = self.unreached_link(&now).filter(|_| !self.is_first) {
            bail!("{name} runs, but did not answer at {address}");
        }
        let is_confirmed =
            |own: &IpNet| now.iter().any(|(at, it)| own.contains(at) && *it == Answer::Full);
        Ok(self.saved.addresses.iter().filter(|own| !is_confirmed(own)).copied().collect())
    }

    /// One node that answers on all its addresses is enough. The others may have faults of their own.
    fn unreached_link(&self, now: &Answers) -> Option<(&str, IpAddr)> {
        let answers = |at| now.get(&at).max(self.before.get(&at)) > Some(&Answer::Nothing);
        let mut unreached = None;
        for (name, peer) in self.saved.peers.iter().filter(|(_, it)| it.addresses().any(answers)) {
            let silent = peer.addresses().find(|at| now.get(at) == Some(&Answer::Nothing))?;
            unreached.get_or_insert((name.as_str(), silent));
        }
        unreached
    }
}

fn survey(host: &Host, neighbours: &BTreeSet<IpAddr>) -> Answers {
    let own = host.machine.addresses();
    let mut paths = Vec::new();
    for nic in &own {
        let Ok(network) = nic.cidr.parse::<IpNet>() else { continue };
        let nic = &nic.interface;
        let from = network.addr();
        let limits = Limits::default();
        let near = neighbours.iter().filter(|at| network.contains(*at) && **at != from);
        paths.extend(near.map(|&address| NetworkPath { nic, from, address, limits }));
    }
    let mut answers = Answers::new();
    for (path, report) in paths.iter().zip(host.network.survey(&paths, &[]).ways) {
        let answer = match report.map(|report| report.reach) {
            Ok(Reach::Ping(_) | Reach::Tcp(_)) => Answer::Full,
            Ok(Reach::Neighbour(_)) => Answer::OnlyArp,
            Ok(Reach::Absent | Reach::Unknown) | Err(_) => Answer::Nothing,
        };
        let best = answers.entry(path.address).or_insert(answer);
        *best = answer.max(*best);
    }
    answers
}
