//! Converts the QDevice status of members and of witnesses, the hosts that run QNetd.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use jiff::Timestamp;
use pvecm_core::ids::ClusterName;
use pvecm_core::situation::qdevice::{
    Authority, CertificateView, DeviceView, StagedCertificateView, WitnessView,
};

use super::absence::absence;
use super::{ConvertError, id, number};
use crate::host::{
    ConnectedNodes, HostCertificate, HostDevice, HostWitness, PveHost, Role, ServedCluster,
};

/// Converts a member's QDevice status.
pub(super) fn device_view(device: Option<HostDevice>) -> Result<DeviceView, ConvertError> {
    let HostDevice { enabled, alive, casts, unreachable, certificate, issued, laid, request } =
        device.unwrap_or_default();
    let certificate = certificate.map(certificate_view).transpose()?;
    let laid = laid.map(certificate_view).transpose()?;
    let laid = laid.map(|certificate| StagedCertificateView { certificate, request });
    Ok(DeviceView { enabled, alive, casts, unreachable, certificate, issued, laid })
}

fn certificate_view(certificate: HostCertificate) -> Result<CertificateView, ConvertError> {
    let HostCertificate { authority, generation } = certificate;
    Ok(CertificateView {
        authority: id("status.device.authority", &authority)?,
        generation: number("status.device.generation", generation)?,
    })
}

/// The owner of an entry in the list of clusters that a witness (QNetd host) votes for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Holder {
    /// The cluster being reconciled.
    Own,
    /// A cluster that no longer exists. Its name may be reused.
    Nobody,
    /// Another cluster.
    Other,
}

/// Converts a witness's status as one cluster sees it. `connected` says whether its heartbeat is
/// fresh, `holder` returns the owner of an entry, and `own` has the addresses of the cluster's
/// hosts.
pub fn witness_view(
    host: &PveHost,
    (connected, now): (bool, Timestamp),
    (holder, own): (impl Fn(&ServedCluster) -> Holder, &BTreeSet<IpAddr>),
) -> Result<WitnessView, ConvertError> {
    super::complete(host)?;
    let status = host.status.clone().unwrap_or_default();
    let HostWitness { serves, authority, fingerprint, certificates, voters } =
        status.witness.unwrap_or_default();
    let authority = authority.zip(fingerprint).map(|(certificate, fingerprint)| {
        Ok(Authority { certificate, fingerprint: id("status.witness.fingerprint", &fingerprint)? })
    });
    let addresses = status.addresses.iter().map(|address| {
        let net = address.cidr.parse::<ipnet::IpNet>();
        net.map(|net| net.addr()).map_err(|e| ConvertError::Address("status.addresses", e))
    });
    let others = status.clusters.iter().filter(|served| holder(served) == Holder::Other);
    let names = others.map(|served| {
        let name = id("status.clusters.clusterName", &served.cluster_name)?;
        Ok((name, format!("the PveCluster {}", served.name)))
    });
    let mut names = names.collect::<Result<BTreeMap<ClusterName, _>, ConvertError>>()?;
    let is_own = |name: &str| {
        let mut held = status.clusters.iter().filter(|served| served.cluster_name == name);
        held.any(|served| holder(served) == Holder::Own)
    };
    let (own_voters, others): (Vec<_>, Vec<_>) =
        voters.iter().partition(|nodes| is_own(&nodes.cluster_name));
    for nodes in others {
        // An invalid name cannot conflict with a managed cluster.
        let Ok(name) = nodes.cluster_name.parse() else { continue };
        if let Some(foreign_nodes) = foreign_nodes(nodes, own) {
            names.entry(name).or_insert(foreign_nodes);
        }
    }
    let certificates = certificates.into_iter().map(|issued| {
        Ok((id("status.witness.certificates", &issued.request)?, issued.certificate))
    });
    Ok(WitnessView {
        connected,
        unreadable: None,
        is_witness: host.spec.role == Role::Witness,
        paused: host.spec.paused,
        absence: host.spec.absence.as_ref().and_then(|stated| absence(stated, now)),
        serves,
        addresses: addresses.collect::<Result<_, _>>()?,
        authority: authority.transpose()?,
        names,
        voters: own_voters.into_iter().flat_map(addresses_of).collect(),
        certificates: certificates.collect::<Result<_, ConvertError>>()?,
        revoked: status.clusters.iter().flat_map(|served| served.refused.clone()).collect(),
    })
}

fn addresses_of(nodes: &ConnectedNodes) -> impl Iterator<Item = IpAddr> {
    nodes.addresses.iter().filter_map(|address| address.parse().ok())
}

/// Describes the nodes that are connected to QNetd under a cluster name and are not this cluster's
/// hosts.
fn foreign_nodes(nodes: &ConnectedNodes, own: &BTreeSet<IpAddr>) -> Option<String> {
    let is_own =
        |address: &&String| address.parse::<IpAddr>().is_ok_and(|address| own.contains(&address));
    let foreign_nodes = nodes.addresses.iter().filter(|address| !is_own(address));
    let foreign_nodes: Vec<&str> = foreign_nodes.map(String::as_str).collect();
    let who = foreign_nodes.join(", ");
    (!foreign_nodes.is_empty()).then(|| format!("connected from {who}"))
}
