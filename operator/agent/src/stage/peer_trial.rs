//! Tries SSH and port 8006 with other nodes, in both directions, while an edit can still be undone.

use std::future::ready;
use std::net::IpAddr;
use std::thread;

use pvecm_core::health::trials::Failure;
use pvecm_core::situation::uses::{CLUSTER_FIREWALL, has_firewall};

use super::error::StageError;
use super::host_edit::within;
use crate::ports::Host;

const MOST_PEERS: usize = 3;
/// pveproxy needs some seconds to serve a new certificate.
const SETTLES_MS: u64 = 15_000;
/// Proxmox VE's firewall loads its rules after its reload has returned.
const FIREWALL_MS: u64 = 5_000;

/// A node with its management address.
type Peer = (String, IpAddr);

/// The nodes after this one with which everything works now. The edit is not blamed for the others.
pub(crate) fn working_peers(host: &Host) -> Vec<Peer> {
    if !host.trials.can_try() {
        return Vec::new();
    }
    let own = host.machine.hostname();
    let mut peers = Vec::from_iter(host.node_files.node_addresses());
    peers.retain(|(name, _)| *name != own);
    peers.sort_by_key(|(name, _)| *name < own);
    peers.truncate(MOST_PEERS);
    let failed: Vec<String> = failures(host, &peers).into_iter().map(|(name, _)| name).collect();
    peers.retain(|(name, _)| !failed.contains(name));
    peers
}

pub(crate) async fn still_reaches(host: &Host, peers: &[Peer]) -> Result<(), StageError> {
    if peers.is_empty() {
        return Ok(());
    }
    if host.settings.read_text(CLUSTER_FIREWALL).ok().flatten().is_some_and(|it| has_firewall(&it))
    {
        host.clock.sleep_ms(FIREWALL_MS).await;
    }
    let attempt = || match failures(host, peers).into_iter().next() {
        Some((peer, failure)) => ready(Err(StageError::PeerCutOff(peer, failure.error))),
        None => ready(Ok(())),
    };
    within(host, SETTLES_MS, attempt).await
}

/// Tries the peers side by side, because a blocked port takes seconds.
fn failures(host: &Host, peers: &[Peer]) -> Vec<(String, Failure)> {
    let own = host.machine.hostname();
    let Some(address) = host.node_files.node_addresses().remove(&own) else {
        let unknown =
            |(name, _): &Peer| (name.clone(), Failure::other("/etc/pve/.members lacks this node"));
        return peers.iter().map(unknown).collect();
    };
    let try_peer = |(name, at): &Peer| {
        let forth = host.trials.shake_hands(name, *at);
        let both = forth.and_then(|()| host.trials.have_try_back(name, *at, address));
        both.err().map(|failure| (name.clone(), failure))
    };
    thread::scope(|scope| {
        let running: Vec<_> = peers.iter().map(|peer| scope.spawn(|| try_peer(peer))).collect();
        let ended = running.into_iter().map(thread::ScopedJoinHandle::join);
        ended.filter_map(|it| it.unwrap_or_else(|panic| std::panic::resume_unwind(panic))).collect()
    })
}
