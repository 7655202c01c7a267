//! Relays data to the hosts of a change: encrypted secrets from other hosts, the key from a Secret,
//! and certificates that a witness (QNetd host) issued.
//!
//! Only the receiver can decrypt a secret, and only the host with the private key can use a
//! certificate. Both are copied into the PveChange, which the receiver may read, and removed after
//! it confirms. The operator encrypts a Secret once per host, just before the stage that needs it.

use std::collections::BTreeMap;

use super::certificates::{Issued, issued};
use super::effect::Handoff;
use super::records::{HostRecord, OpenChange, Relayed};
use super::state::ManagedCluster;
use crate::change::{Action, Stage};
use crate::ids::HostName;
use crate::situation::qdevice::SecretView;

/// Returns the data that the open change should contain, if it differs from the current data.
pub(super) fn update(change: &OpenChange, state: &ManagedCluster) -> Option<Handoff> {
    let (kept, encrypt_for) = imported(change, state);
    let mut secrets = offered_by_hosts(change, &state.hosts);
    secrets.extend(kept);
    let certificates = certificates(change, state);
    let is_current =
        secrets == change.secrets && encrypt_for.is_empty() && certificates == change.certificates;
    (!is_current).then_some(Handoff { secrets, encrypt_for, certificates })
}

/// Returns the encrypted copies of the Secret that are still needed, and the hosts that still need
/// one. A Secret that has changed since planning is given to no host.
fn imported(
    change: &OpenChange,
    state: &ManagedCluster,
) -> (Vec<Relayed>, BTreeMap<HostName, String>) {
    let mut kept = Vec::new();
    let mut encrypt_for = BTreeMap::new();
    let within = change.released_count().saturating_add(1);
    let stages = change.stages.iter().take(within);
    for (host, recipient, authority) in stages.flat_map(Stage::imports) {
        // A joining host has already received the authkey, which is a different secret.
        let is_open = !received(change, host, &state.hosts, imports);
        match find(&change.secrets, host).filter(|_| is_open) {
            Some(current) => kept.push(current.clone()),
            None if is_open && is_planned_secret(state, authority) => {
                encrypt_for.insert(host.clone(), recipient.clone());
            }
            None => {}
        }
    }
    (kept, encrypt_for)
}

fn find<'a>(relayed: &'a [Relayed], host: &HostName) -> Option<&'a Relayed> {
    relayed.iter().find(|entry| entry.host == host.as_str())
}

fn imports(stage: &Stage, name: &HostName) -> bool {
    stage.imports().any(|(host, ..)| host == name)
}

/// Whether the Secret is the one that a plan was made for.
fn is_planned_secret(state: &ManagedCluster, authority: &str) -> bool {
    match &state.observed.secret {
        Some(SecretView::Usable(current)) => current.certificate == authority,
        Some(SecretView::Unusable(_)) | None => false,
    }
}

fn offered_by_hosts(change: &OpenChange, hosts: &BTreeMap<HostName, HostRecord>) -> Vec<Relayed> {
    // Relay only from the senders that the plan names. Any other host could offer a key of its own
    // choice, and the receiver would install it.
    let actions = change.stages.iter().flat_map(|stage| &stage.actions);
    let routes = actions.flat_map(|(sender, own)| {
        own.iter().flat_map(Action::receivers).map(move |(receiver, _)| (sender, receiver))
    });
    let offered = routes.filter_map(|(sender, receiver)| {
        let mut all = hosts.get(sender)?.offers.iter();
        all.find(|offer| offer.change == change.number && offer.to == receiver.as_str())
    });
    let is_open = |to: &str| {
        let to = to.parse::<HostName>();
        to.is_ok_and(|to| !received(change, &to, hosts, Stage::receives_secret))
    };
    let open = offered.filter(|offer| is_open(&offer.to));
    let copies: BTreeMap<_, _> = open.map(|offer| (&offer.to, &offer.data)).collect();
    let copy =
        |(host, data): (&String, &String)| Relayed { host: host.clone(), data: data.clone() };
    copies.into_iter().map(copy).collect()
}

/// Returns the certificates to relay. A host drops its request when it installs the certificate, so
/// the certificate is kept until the host confirms the stage.
fn certificates(change: &OpenChange, state: &ManagedCluster) -> Vec<Relayed> {
    let open = state
        .observed
        .hosts
        .iter()
        .filter(|(name, _)| !received(change, name, &state.hosts, Stage::receives_certificate));
    let copy = |(name, view)| match issued(view, &state.witnesses) {
        Issued::Here(certificate) => {
            Some(Relayed { host: HostName::to_string(name), data: certificate.clone() })
        }
        Issued::Taken => find(&change.certificates, name).cloned(),
        Issued::Unasked | Issued::Unsigned(_) => None,
    };
    open.filter_map(copy).collect()
}

/// Whether a host has confirmed the stage in which it receives data, or there is no such stage.
fn received(
    change: &OpenChange,
    name: &HostName,
    hosts: &BTreeMap<HostName, HostRecord>,
    receives: impl Fn(&Stage, &HostName) -> bool,
) -> bool {
    let Some(index) = change.stages.iter().position(|stage| receives(stage, name)) else {
        return true;
    };
    let confirmed = hosts.get(name).and_then(|host| host.confirmed);
    confirmed.is_some_and(|last| last.change == change.number && last.stage > index)
}
