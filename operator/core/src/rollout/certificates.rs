//! Finds the QDevice certificates that a change still waits for. A witness (managed QNetd host)
//! asynchronously signs the requests in the cluster's entry in its status. For an external QNetd,
//! an administrator puts the certificates into a Secret.

use std::collections::BTreeMap;

use super::records::{OpenChange, Witness};
use super::state::ManagedCluster;
use super::wait::CertificateWait;
use crate::change::Stage;
use crate::ids::{Digest, HostName};
use crate::situation::observed::HostView;
use crate::situation::qdevice::{SecretView, StagedCertificateView};

/// The state of a host's next certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Issued<'a> {
    /// A witness has issued it.
    Here(&'a String),
    /// The host has installed it.
    Taken,
    /// The host has not requested one.
    Unasked,
    /// The host requested it from the CA with this fingerprint.
    Unsigned(Digest),
}

/// Returns the state of a host's next certificate.
pub(super) fn issued<'a>(
    host: &HostView,
    witnesses: &'a BTreeMap<HostName, Witness>,
) -> Issued<'a> {
    let (certificate, request) = match &host.device.laid {
        None => return Issued::Unasked,
        Some(StagedCertificateView { request: None, .. }) => return Issued::Taken,
        Some(StagedCertificateView { certificate, request: Some(request) }) => {
            (certificate, request)
        }
    };
    let request = Digest::of(request.as_bytes());
    let mut issuers = witnesses.values().map(|witness| &witness.view.certificates);
    let found = issuers.find_map(|certificates| certificates.get(&request));
    found.map_or(Issued::Unsigned(certificate.authority), Issued::Here)
}

/// Returns why the next stage lacks certificates, if it does.
pub(super) fn missing(change: &OpenChange, state: &ManagedCluster) -> Option<CertificateWait> {
    let next = change.next_stage()?;
    let mut unsigned = Vec::new();
    let mut first_authority = None;
    for host in next.actions.keys().filter(|host| next.receives_certificate(host)) {
        match state.observed.hosts.get(host).map(|view| issued(view, &state.witnesses)) {
            None | Some(Issued::Unasked) => {
                return Some(CertificateWait::NotRequested(host.clone()));
            }
            Some(Issued::Unsigned(authority)) => {
                unsigned.push(host.clone());
                first_authority.get_or_insert(authority);
            }
            Some(Issued::Here(_) | Issued::Taken) => {}
        }
    }
    missing_import(change, next, state)
        .or_else(|| Some(unsigned_by(first_authority?, unsigned, state)))
}

/// Returns why a host has not received its encrypted copy of the Secret.
fn missing_import(
    change: &OpenChange,
    next: &Stage,
    state: &ManagedCluster,
) -> Option<CertificateWait> {
    let has_copy = |host: &HostName| change.secrets.iter().any(|copy| copy.host == host.as_str());
    let (host, ..) = next.imports().find(|(host, ..)| !has_copy(host))?;
    Some(match &state.observed.secret {
        Some(SecretView::Unusable(why)) => CertificateWait::SecretUnusable(why.clone()),
        Some(SecretView::Usable(_)) => CertificateWait::SecretReplaced(host.clone()),
        None => CertificateWait::SecretDropped(host.clone()),
    })
}

fn unsigned_by(authority: Digest, hosts: Vec<HostName>, state: &ManagedCluster) -> CertificateWait {
    let has_authority = |witness: &Witness| {
        witness.view.authority.as_ref().is_some_and(|own| own.fingerprint == authority)
    };
    let asked = state.witnesses.iter().find(|(_, witness)| has_authority(witness));
    let named = state.cluster.as_ref().and_then(|cluster| cluster.witness.as_deref());
    let current = state.witnesses.iter().find(|(name, _)| named == Some(name.as_str()));
    let Some((name, Witness { view, .. })) = asked.or(current) else {
        return CertificateWait::WitnessMissing(hosts);
    };
    if !view.connected {
        CertificateWait::WitnessDisconnected(name.clone(), hosts)
    } else if view.authority.is_some() && asked.is_none() {
        CertificateWait::AuthorityChanged(name.clone(), hosts)
    } else if view.paused {
        CertificateWait::WitnessPaused(name.clone(), hosts)
    } else {
        CertificateWait::NotSigned(name.clone(), hosts)
    }
}
