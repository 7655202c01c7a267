//! Registers a cluster at its witness, the host that runs QNetd. The entry in the witness's
//! `status.clusters` exists while the witness should vote for the cluster or may still be voting.
//!
//! QNetd identifies clusters by the name in corosync.conf, so a name belongs to the first cluster
//! that registers it. An entry is removed only when no node can be using the witness. It stays when
//! the PveCluster is deleted but the cluster keeps running, because the daemons keep voting with
//! certificates for this name. A new PveCluster with that name in the namespace takes over the
//! entry, unless nodes other than its own are connected under the name.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::effect::Registration;
use super::records::{ClusterRecord, Witness, WitnessEntry};
use super::state::ManagedCluster;
use crate::change::Tombstone;
use crate::conf::{Config, Document, Overview};
use crate::ids::ClusterName;
use crate::situation::observed::{Claim, HostView, ObservedCluster};
use crate::situation::qdevice::StagedCertificateView;

impl ManagedCluster {
    /// Returns the first witness entry that has to change.
    pub fn witness_registration(&self) -> Option<Registration> {
        let cluster = self.cluster.as_ref()?;
        let named = cluster.witness.as_deref().filter(|_| !self.dissolves());
        let own_name: ClusterName = cluster.corosync_name.parse().ok()?;
        let mut readable =
            self.witnesses.iter().filter(|(_, witness)| witness.view.unreadable.is_none());
        readable.find_map(|(name, witness)| {
            let Witness { view, entry } = witness;
            let is_taken = view.holder(&own_name).is_some();
            let is_named = named == Some(name.as_str()) && view.is_witness && !is_taken;
            let is_own = entry.as_ref().is_some_and(|entry| entry.uid == cluster.uid);
            let desired = match entry {
                _ if is_named => Some(written(cluster, self, witness)),
                Some(entry) if !is_own && is_taken => Some(entry.clone()),
                Some(entry) if is_used(self, witness) => {
                    Some(if is_own { written(cluster, self, witness) } else { entry.clone() })
                }
                Some(_) | None => None,
            };
            (desired != *entry).then(|| Registration { witness: name.clone(), entry: desired })
        })
    }
}

/// Builds the entry. It contains only the certificate requests that this cluster's hosts made for
/// this witness.
fn written(cluster: &ClusterRecord, state: &ManagedCluster, witness: &Witness) -> WitnessEntry {
    let authority = witness.view.authority.as_ref().map(|authority| authority.fingerprint);
    let hosts = state.observed.hosts.values().filter(|host| host.claim == Claim::Ours);
    let open = hosts.filter_map(|host| match host.device.laid.as_ref()? {
        StagedCertificateView { certificate, request: Some(request) }
            if Some(certificate.authority) == authority =>
        {
            Some(request.clone())
        }
        StagedCertificateView { .. } => None,
    });
    let requests: BTreeSet<String> = open.collect();
    WitnessEntry {
        cluster_name: cluster.corosync_name.clone(),
        name: cluster.name.clone(),
        uid: cluster.uid.clone(),
        requests: requests.into_iter().collect(),
        refused: refused(state, witness),
    }
}

/// Returns the certificates that the witness must reject: those of nodes that were removed as dead.
/// If such a node of a two-node cluster boots with its old configuration, the witness's vote would
/// give it quorum beside the surviving node. The same applies to a dead node that awaits removal
/// after the others have left the witness. Entries are permanent, because a node that rejoins gets
/// a new certificate.
fn refused(state: &ManagedCluster, witness: &Witness) -> Vec<String> {
    let authority = witness.view.authority.as_ref().map(|authority| authority.fingerprint);
    let known = witness.entry.iter().flat_map(|entry| entry.refused.iter().cloned());
    let Some(config) = active_config(&state.observed) else { return known.collect() };
    let is_gone = |host: &&HostView| {
        let name = state.situation_of_hosts().node_name(host);
        let is_it = |gone: &Tombstone| {
            gone.departure().is_dead()
                && gone.name.as_str() == name
                && gone.machine_id == host.machine_id
        };
        let is_listed = config.nodes.iter().any(|node| node.name.as_str() == name);
        let waits = config.quorum.device.is_none() && !host.connected;
        if is_listed {
            waits && host.declared_dead().is_some()
        } else {
            state.observed.tombstones().any(is_it)
        }
    };
    let of_it = |host: &HostView| {
        let certificate = host.device.certificate.as_ref()?;
        host.device.issued.clone().filter(|_| Some(certificate.authority) == authority)
    };
    // `pvecm qdevice setup` gives all nodes the same certificate. Rejecting it would lock out the
    // live nodes too.
    let living = state.observed.hosts.values().filter(|host| !is_gone(host));
    let in_use: BTreeSet<&String> = living.filter_map(|host| host.device.issued.as_ref()).collect();
    let gone = state.observed.hosts.values().filter(is_gone).filter_map(of_it);
    let gone = gone.filter(|certificate| !in_use.contains(certificate));
    let all: BTreeSet<String> = known.chain(gone).collect();
    all.into_iter().take(64).collect()
}

/// Returns the configuration of the quorate hosts, if one has reported it.
fn active_config(view: &ObservedCluster) -> Option<Config> {
    let mut quorate = view.current().filter(|(_, host)| host.quorate);
    let text = quorate.find_map(|(_, host)| host.pmxcfs_file.as_ref()?.text.as_ref())?;
    Config::parse(text).ok()
}

/// Whether a node of the cluster may be using the witness, now or during the open change.
fn is_used(state: &ManagedCluster, witness: &Witness) -> bool {
    let hosts = state.observed.hosts.values().filter(|host| host.claim == Claim::Ours);
    let mut alive = hosts.filter(|host| host.declared_dead().is_none());
    state.open.is_some() || alive.any(|host| may_use(host, &witness.view.addresses))
}

/// Assumes that the host uses the witness if its configuration is unknown or has a host name
/// instead of an address.
fn may_use(host: &HostView, witness: &[IpAddr]) -> bool {
    let mut files = host.pmxcfs_file.iter().chain(&host.disk_file);
    host.unreadable.is_some()
        || files.any(|file| {
            let Some(text) = &file.text else { return true };
            let device = Overview::of(&Document::parse(text.as_bytes())).quorum.device;
            let device = device.iter().find(|row| row.key == "quorum.device.net.host");
            let address = device.map(|row| row.value.parse::<IpAddr>());
            address
                .is_some_and(|address| address.map_or(true, |address| witness.contains(&address)))
        })
}
