//! Relays data to the hosts of a change: encrypted secrets from other hosts, the key from a Secret,
//! and certificates that a witness (QNetd host) issued.
//!
//! Only the receiver can decrypt a secret, and only the host with the private key can use a
//! certificate. Both are copied into the PveChange, which the receiver may read, and removed after
//! it confirms. The operator encrypts a Secret once per host, just before the stage that needs it.

use std::collections::BTreeMap;
use std::sync::Arc;

use pvecm_core::change::{Action, Stage};
use pvecm_core::ids::HostName;
use pvecm_core::qdevice::SecretView;
use pvecm_crds::change::{CertificateFor, SealedFor};
use pvecm_crds::{PveChange, PveHost};

use super::advance::OpenChange;
use super::certificates::{Issued, issued};
use super::read::Observation;

/// The data that a change relays.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Handoff {
    /// Encrypted secrets.
    pub sealed: Vec<SealedFor>,
    /// The hosts for which the Secret still has to be encrypted, with their public keys.
    pub unsealed: BTreeMap<HostName, String>,
    /// Certificates.
    pub certificates: Vec<CertificateFor>,
}

/// Returns the data that the open change should contain, if it differs from the current data.
pub fn due(change: &OpenChange, object: &PveChange, seen: &Observation) -> Option<Handoff> {
    let status = object.status.clone().unwrap_or_default();
    let current = Handoff {
        sealed: status.sealed,
        unsealed: BTreeMap::new(),
        certificates: status.certificates,
    };
    let (kept, unsealed) = imported(change, &current.sealed, seen);
    let mut all = sealed_by_hosts(change, &seen.hosts);
    all.extend(kept);
    let desired = Handoff {
        sealed: all,
        unsealed,
        certificates: certificates(change, &current.certificates, seen),
    };
    (desired != current).then_some(desired)
}

/// Returns the encrypted copies of the Secret that are still needed, and the hosts that still need
/// one. A Secret that has changed since planning is given to no host.
fn imported(
    change: &OpenChange,
    current: &[SealedFor],
    seen: &Observation,
) -> (Vec<SealedFor>, BTreeMap<HostName, String>) {
    let (mut kept, mut unsealed) = (Vec::new(), BTreeMap::new());
    let within = usize::try_from(change.released).unwrap_or(usize::MAX).saturating_add(1);
    let stages = change.stages.iter().take(within);
    for (host, recipient, authority) in stages.flat_map(Stage::imports) {
        // A joining host has already received the authkey, which is a different secret.
        let is_open = !received(change, host, &seen.hosts, imports);
        match current.iter().find(|current| current.host == host.as_str()).filter(|_| is_open) {
            Some(current) => kept.push(current.clone()),
            None if is_open && is_planned_secret(seen, authority) => {
                unsealed.insert(host.clone(), recipient.clone());
            }
            None => {}
        }
    }
    (kept, unsealed)
}

fn imports(stage: &Stage, name: &HostName) -> bool {
    stage.imports().any(|(host, ..)| host == name)
}

/// Whether the Secret is the one that a plan was made for.
fn is_planned_secret(seen: &Observation, authority: &str) -> bool {
    match &seen.view.secret {
        Some(SecretView::Usable(current)) => current.certificate == authority,
        Some(SecretView::Unusable(_)) | None => false,
    }
}

fn sealed_by_hosts(
    change: &OpenChange,
    hosts: &BTreeMap<HostName, Arc<PveHost>>,
) -> Vec<SealedFor> {
    let number = i64::try_from(change.number.0).unwrap_or(i64::MAX);
    // Relay only from the senders that the plan names. Any other host could offer a key of its own
    // choice, and the receiver would install it.
    let actions = change.stages.iter().flat_map(|stage| &stage.actions);
    let routes = actions.flat_map(|(sender, own)| {
        own.iter().flat_map(Action::receivers).map(move |(receiver, _)| (sender, receiver))
    });
    let offered = routes.filter_map(|(sender, receiver)| {
        let mut all = hosts.get(sender)?.status.as_ref()?.sealed.iter();
        all.find(|sealed| sealed.change == number && sealed.to == receiver.as_str())
    });
    let is_open = |to: &str| {
        let to = to.parse::<HostName>();
        to.is_ok_and(|to| !received(change, &to, hosts, Stage::receives_secret))
    };
    let open = offered.filter(|sealed| is_open(&sealed.to));
    let copies: BTreeMap<_, _> = open.map(|sealed| (&sealed.to, &sealed.data)).collect();
    let copy =
        |(host, data): (&String, &String)| SealedFor { host: host.clone(), data: data.clone() };
    copies.into_iter().map(copy).collect()
}

/// Returns the certificates to relay. A host drops its request when it installs the certificate, so
/// the certificate is kept until the host confirms the stage.
fn certificates(
    change: &OpenChange,
    current: &[CertificateFor],
    seen: &Observation,
) -> Vec<CertificateFor> {
    let open = seen
        .view
        .hosts
        .iter()
        .filter(|(name, _)| !received(change, name, &seen.hosts, Stage::receives_certificate));
    let copy = |(name, view)| match issued(view, &seen.witnesses) {
        Issued::Here(certificate) => Some(CertificateFor {
            host: HostName::to_string(name),
            certificate: certificate.clone(),
        }),
        Issued::Taken => current.iter().find(|current| current.host == name.as_str()).cloned(),
        Issued::Unasked | Issued::Unsigned(_) => None,
    };
    open.filter_map(copy).collect()
}

/// Whether a host has confirmed the stage in which it receives data, or there is no such stage.
fn received(
    change: &OpenChange,
    name: &HostName,
    hosts: &BTreeMap<HostName, Arc<PveHost>>,
    receives: impl Fn(&Stage, &HostName) -> bool,
) -> bool {
    let stage = change.stages.iter().position(|stage| receives(stage, name));
    let Some(stage) = stage.and_then(|index| i32::try_from(index + 1).ok()) else { return true };
    let status = hosts.get(name).and_then(|host| host.status.as_ref());
    let Some(applied) = status.and_then(|status| status.applied.as_ref()) else { return false };
    let same = u64::try_from(applied.change) == Ok(change.number.0);
    let confirmed = applied.result == pvecm_crds::change::StageResult::Confirmed;
    same && (applied.stage > stage || applied.stage == stage && confirmed)
}
