//! Guards on the QDevice. Its votes must not count while members run different configurations, and
//! the nodes must not need them while it is added or removed.

use std::collections::BTreeSet;
use std::net::IpAddr;

use crate::change::Action;
use crate::conf::QuorumDevice;
use crate::conf::quorum::{expected, is_quorate};
use crate::ids::{ClusterName, HostName};
use crate::kinds::common::guard::input::{GuardInput, ParsedConfig, Step};
use crate::kinds::common::guard::votes::is_removed_with_dead_nodes;
use crate::reason::refusal::Refusal;
use crate::situation::freshness::Freshness;
use crate::situation::observed::HostView;
use crate::situation::qdevice::{AlgorithmWish, DesiredDevice, DeviceWish, SecretView, Voter};

/// Prevents a split brain while a QDevice change propagates. One node with the votes of an `lms`
/// QDevice and the other nodes without them could both be quorate. The only exception is a QDevice
/// that is removed together with a dead node (see [`is_removed_with_dead_nodes`]).
pub(crate) fn check_qdevice_stopped_for_change(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let mut voting = hosts_with_qdevice_vote(case);
    for step in &case.steps {
        let counts = changes_device(step) && !is_removed_with_dead_nodes(case, step);
        if let Some(host) = counts.then(|| voting.first()).flatten() {
            return Err(Refusal::DeviceCasts { stage: step.number, host: host.clone() });
        }
        // A host stops corosync-qdevice before it lowers the expected votes.
        let stopped: BTreeSet<_> = step.lowers().map(|(host, _)| host).collect();
        voting.retain(|host| !stopped.contains(host) && !does(step, host, &Action::StopDevice {}));
        // corosync-qdevice ends with the corosync of a node that leaves.
        let actions = |host: &HostName| step.stage.actions.get(host).into_iter().flatten();
        voting.retain(|host| !actions(host).any(Action::stops_for_good));
        voting.extend(starting(step).cloned());
    }
    Ok(())
}

/// Prevents a read-only cluster while the QDevice's votes are expected but missing. They are
/// missing after the QDevice is added until corosync-qdevice starts, and after it stops. The nodes
/// must then be quorate on their own.
pub(crate) fn check_quorum_without_qdevice(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        let stops = step.stage.has_action(&Action::StopDevice {});
        let configs = step.configs().filter(|_| stops || changes_device(step));
        // Before a recovery there is no quorum to lose.
        for parsed in configs.filter(|parsed| !case.is_before_recovery(parsed)) {
            if parsed.config.quorum.device.is_none() {
                continue;
            }
            let votes = parsed.votes();
            let up = step.up(parsed);
            let counted = votes.iter().filter(|(id, _)| up.contains(id));
            let present: u64 = counted.map(|(_, votes)| u64::from(*votes)).sum();
            let of_device = parsed.device_votes();
            let expected = expected(&votes) + of_device;
            // If the QDevice is removed together with a dead node, corosync-qdevice keeps running,
            // so a rollback still has its votes.
            let is_cast = is_removed_with_dead_nodes(case, step);
            let present = present + if is_cast { of_device } else { 0 };
            if !is_quorate(present, expected) {
                return Err(Refusal::NotQuorate { stage: step.number, present, expected });
            }
        }
    }
    Ok(())
}

/// Prevents the loss of quorum at the next node failure. corosync accepts settings with which
/// corosync-qdevice exits at once, and still expects its votes (corosync.md 8.2).
pub(crate) fn check_qdevice_can_start(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in case.steps.iter().filter(|step| changes_device(step)) {
        let Some(device) = &step.config.config.quorum.device else { continue };
        let one_each = step.config.config.nodes.iter().all(|node| node.votes() == 1);
        let is_even = step.config.config.nodes.len().is_multiple_of(2);
        let fits = match device.algorithm.as_deref() {
            Some("ffsplit") => device.votes == Some(1) && is_even,
            Some("lms") => device.votes.is_none(),
            Some(_) | None => false,
        };
        let uses_tls = matches!(device.tls.as_deref(), Some("on" | "required"));
        if !(fits && one_each && device.model == "net" && uses_tls) {
            return Err(Refusal::DeviceWrong { stage: step.number });
        }
    }
    Ok(())
}

/// Prevents an unintended witness or algorithm from deciding which partition survives a split.
pub(crate) fn check_qdevice_matches_spec(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in case.steps.iter().filter(|step| changes_device(step)) {
        let Some(device) = &step.config.config.quorum.device else { continue };
        if !matches_spec(case, device) {
            return Err(Refusal::DeviceUnwanted { stage: step.number });
        }
    }
    Ok(())
}

fn matches_spec(case: &GuardInput<'_>, device: &QuorumDevice) -> bool {
    let Some(desired) = desired_qdevice(case) else { return false };
    let algorithm = match desired.algorithm {
        AlgorithmWish::Auto | AlgorithmWish::FfSplit => "ffsplit",
        AlgorithmWish::Lms => "lms",
    };
    let host = device.host.as_ref().and_then(|host| host.parse().ok());
    device.algorithm.as_deref() == Some(algorithm)
        && host.is_some_and(|host| is_at(case, desired, host))
}

/// Whether `host` is an address of the QDevice in the spec.
fn is_at(case: &GuardInput<'_>, desired: &DesiredDevice, host: IpAddr) -> bool {
    match &desired.voter {
        Voter::Managed { witness: _, address } => {
            let witness = case.situation.observed.witness.as_ref();
            let has = witness.is_some_and(|witness| witness.addresses.contains(&host));
            has && address.is_none_or(|stated| stated == host)
        }
        Voter::External { address, secret: _ } => *address == host,
    }
}

/// Prevents a missing QDevice vote. QNetd rejects a certificate from another witness, and treats a
/// host with another cluster's certificate as part of that cluster.
pub(crate) fn check_certificates(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let mut requested: BTreeSet<HostName> = BTreeSet::new();
    let mut certified = hosts_with_certificate(case);
    for step in &case.steps {
        let refuse = |host: &HostName| Refusal::CertificateForeign {
            stage: step.number,
            host: host.clone(),
        };
        for (host, actions) in &step.stage.actions {
            for action in actions {
                let fits = match action {
                    Action::RequestCertificate { .. } => {
                        requested.insert(host.clone());
                        is_valid_request(case, action)
                    }
                    Action::TakeCertificate {} => {
                        certified.insert(host.clone());
                        requested.remove(host)
                    }
                    Action::ImportCertificate { .. } => {
                        certified.insert(host.clone());
                        is_valid_import(case, action)
                    }
                    Action::StartDevice {} => certified.contains(host),
                    _other => true,
                };
                if !fits {
                    return Err(refuse(host));
                }
            }
        }
    }
    Ok(())
}

/// Prevents a leak of the cluster's QNetd client key, with which another machine could impersonate
/// the cluster.
pub(crate) fn check_imported_key_recipients(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        let is_wrong_key = |(host, recipient): (&HostName, &String)| {
            let view = case.situation.observed.hosts.get(host);
            view.is_none_or(|view| view.sealing_key.as_ref() != Some(recipient))
        };
        let mut imports = step.stage.imports().map(|(host, recipient, _)| (host, recipient));
        if let Some((to, _)) = imports.find(|import| is_wrong_key(*import)) {
            return Err(Refusal::WrongRecipient { stage: step.number, to: to.clone() });
        }
    }
    Ok(())
}

fn is_valid_request(case: &GuardInput<'_>, action: &Action) -> bool {
    let Action::RequestCertificate { cluster, authority, witness, .. } = action else {
        return false;
    };
    let Some(view) = &case.situation.observed.witness else { return false };
    let own = view.authority.as_ref().is_some_and(|own| own.certificate == *authority);
    own && view.holder(cluster).is_none() && targets_desired_qdevice(case, cluster, *witness)
}

/// Whether an action that imports a QDevice certificate matches the current content of the Secret,
/// from which the host will get the private key.
fn is_valid_import(case: &GuardInput<'_>, action: &Action) -> bool {
    let Action::ImportCertificate { cluster, authority, witness, .. } = action else {
        return false;
    };
    let is_held = match &case.situation.observed.secret {
        Some(SecretView::Usable(held)) => held.certificate == *authority,
        Some(SecretView::Unusable(_)) | None => false,
    };
    is_held && targets_desired_qdevice(case, cluster, *witness)
}

fn targets_desired_qdevice(case: &GuardInput<'_>, cluster: &ClusterName, at: IpAddr) -> bool {
    *cluster == case.situation.desired.name
        && desired_qdevice(case).is_some_and(|desired| is_at(case, desired, at))
}

fn desired_qdevice<'a>(case: &GuardInput<'a>) -> Option<&'a DesiredDevice> {
    match &case.situation.desired.device {
        Some(DeviceWish::Present(device)) => Some(device),
        Some(DeviceWish::Absent) | None => None,
    }
}

/// Whether the stage or its rollback changes the QDevice.
fn changes_device(step: &Step<'_>) -> bool {
    let of = |parsed: &ParsedConfig| parsed.config.quorum.device.clone();
    let before = step.before.as_ref().and_then(of);
    step.configs().any(|parsed| of(parsed) != before)
}

/// Returns the hosts on which corosync-qdevice may vote before the plan. Dead nodes are skipped
/// despite their last report, because another guard checks that they are offline. So is a node that
/// went off and was then deleted by hand, because no plan can act on it any more.
fn hosts_with_qdevice_vote(case: &GuardInput<'_>) -> BTreeSet<HostName> {
    let observed = case.situation.observed;
    let is_deleted = |view: &HostView| {
        let name = case.situation.node_name(view);
        let lacks_it =
            |it: &ParsedConfig| it.config.nodes.iter().all(|it| it.name.as_str() != name);
        matches!(observed.freshness(view), Freshness::Superseded | Freshness::Disconnected)
            && case.parent.as_ref().is_some_and(lacks_it)
    };
    let casts = observed.hosts.iter().filter(|(_, view)| {
        let runs = view.running_version.is_some() && view.declared_dead().is_none();
        runs && (view.device.enabled || view.device.alive) && !is_deleted(view)
    });
    casts.map(|(host, _)| host.clone()).collect()
}

fn hosts_with_certificate(case: &GuardInput<'_>) -> BTreeSet<HostName> {
    let views = case.situation.observed.hosts.iter();
    let holds = views.filter(|(_, view)| view.device.has_certificate());
    holds.map(|(host, _)| host.clone()).collect()
}

fn does(step: &Step<'_>, host: &HostName, action: &Action) -> bool {
    step.stage.actions.get(host).is_some_and(|actions| actions.contains(action))
}

fn starting<'s>(step: &Step<'s>) -> impl Iterator<Item = &'s HostName> {
    let actions = step.stage.actions.iter();
    let starts = actions.filter(|(_, actions)| actions.contains(&Action::StartDevice {}));
    starts.map(|(host, _)| host)
}
