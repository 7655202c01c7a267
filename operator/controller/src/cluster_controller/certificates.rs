//! Finds the QDevice certificates that a change still waits for. A witness (managed QNetd host)
//! asynchronously signs the requests in the cluster's entry in its status. For an external QNetd,
//! an administrator puts the certificates into a Secret.

use std::collections::BTreeMap;

use pvecm_core::change::Stage;
use pvecm_core::ids::{Digest, HostName};
use pvecm_core::observed::HostView;
use pvecm_core::plan::Blocker;
use pvecm_core::qdevice::{SecretView, StagedCertificateView};

use super::advance::OpenChange;
use super::read::Observation;
use super::witnesses::Witness;

/// The state of a host's next certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Issued<'a> {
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
pub fn issued<'a>(host: &HostView, witnesses: &'a BTreeMap<HostName, Witness>) -> Issued<'a> {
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

/// Why the next stage has to wait for QDevice certificates.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Awaited {
    /// The message.
    pub why: String,
    /// Set if an administrator has to act: the witness is disconnected, or the Secret is unusable.
    pub stalls: Option<Blocker>,
    /// The wait cannot succeed, because the witness or the Secret now has another CA certificate.
    pub is_void: bool,
}

impl Awaited {
    /// Returns why to stop waiting: the wait cannot succeed, or the edited spec may not need the
    /// certificates. Stopping is safe, because they are not in use yet.
    pub fn given_up(&self, edited: bool) -> Option<String> {
        let Self { why, is_void, .. } = self;
        let edited =
            edited.then(|| format!("the spec changed while the change was waiting: {why}"));
        is_void.then(|| why.clone()).or(edited)
    }
}

/// Returns the missing certificates of the next stage, if any.
pub fn awaited(change: &OpenChange, seen: &Observation) -> Option<Awaited> {
    let stage = change.stages.get(usize::try_from(change.released).ok()?)?;
    let takers = stage.actions.keys().filter(|host| stage.receives_certificate(host));
    let (mut unasked, mut unsigned) = (Vec::new(), Vec::new());
    for host in takers {
        match seen.view.hosts.get(host).map(|view| issued(view, &seen.witnesses)) {
            None | Some(Issued::Unasked) => unasked.push(host.as_str()),
            Some(Issued::Unsigned(authority)) => unsigned.push((host.as_str(), authority)),
            Some(Issued::Here(_) | Issued::Taken) => {}
        }
    }
    if let Some(first) = unasked.first() {
        let why = format!("{first} has not published its certificate request yet");
        return Some(Awaited { why, stalls: None, is_void: false });
    }
    if let Some(awaited) = missing_import(stage, seen) {
        return Some(awaited);
    }
    let authority = unsigned.first()?.1;
    let hosts: Vec<&str> = unsigned.into_iter().map(|(host, _)| host).collect();
    Some(unsigned_by(authority, &hosts.join(", "), seen))
}

/// Returns why a host has not received its encrypted copy of the Secret.
fn missing_import(stage: &Stage, seen: &Observation) -> Option<Awaited> {
    let status = seen.open.as_ref().and_then(|(_, object)| object.status.as_ref());
    let is_sealed = |host: &HostName| {
        status.is_some_and(|status| status.sealed.iter().any(|held| held.host == host.as_str()))
    };
    let (host, ..) = stage.imports().find(|(host, ..)| !is_sealed(host))?;
    let void = |why: &str| (format!("{why}, so {host} cannot get its planned certificate"), true);
    let (why, is_void) = match &seen.view.secret {
        Some(SecretView::Unusable(why)) => (why.clone(), false),
        Some(SecretView::Usable(_)) => {
            void("the Secret now contains the certificates of another QNetd")
        }
        None => void("the spec no longer refers to a Secret"),
    };
    Some(Awaited { why, stalls: Some(Blocker::SecretUnusable), is_void })
}

fn unsigned_by(authority: Digest, hosts: &str, seen: &Observation) -> Awaited {
    let has = |witness: &&Witness| {
        witness.view.authority.as_ref().is_some_and(|own| own.fingerprint == authority)
    };
    let asked = seen.witnesses.iter().find(|(_, witness)| has(witness));
    let named = seen.cluster.as_ref().and_then(|cluster| cluster.spec.witness());
    let now = seen.witnesses.iter().find(|(name, _)| named == Some(name.as_str()));
    let Some((name, witness)) = asked.or(now) else {
        let why = format!("the witness that {hosts} asked for certificates has no PveHost");
        return Awaited { why, stalls: None, is_void: false };
    };
    let is_other = witness.view.authority.is_some() && asked.is_none();
    let is_silent = !witness.view.connected;
    let why = if is_silent {
        format!(
            "witness {name} must sign the certificates of {hosts}, but its agent is not connected"
        )
    } else if is_other {
        format!("the CA certificate of {name} changed after {hosts} requested certificates")
    } else if witness.view.paused {
        format!("witness {name} must sign the certificates of {hosts}, but it is paused")
    } else {
        format!("{name} has not signed the certificates of {hosts} yet")
    };
    let stalls = is_silent.then_some(Blocker::HostNotConnected);
    Awaited { why, stalls, is_void: is_other && !is_silent }
}
