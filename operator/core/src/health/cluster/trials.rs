//! Drops the problem of a failed trial that another problem explains, and reduces the other pairs to
//! their node. The table of trials keeps every failure.

use std::collections::{BTreeMap, BTreeSet};

use super::view::Cluster;
use crate::health::host::trial_headline;
use crate::reason::code::{Code, Effect};
use crate::situation::problem::{Problem, Subject, listed};

/// The failures of one kind, by their target and then their origin.
type Failures = BTreeMap<String, BTreeMap<String, Problem>>;

pub(super) fn reduce(cluster: &mut Cluster<'_>) {
    let all = std::mem::take(&mut cluster.found);
    let (failures, others): (Vec<_>, Vec<_>) = all.into_iter().partition(|it| it.code.is_trial());
    let mut kinds: BTreeMap<(Code, Option<String>), Failures> = BTreeMap::new();
    for failure in failures {
        let Subject { node: Some(from), peer: Some(to), component, .. } = failure.subject.clone()
        else {
            continue;
        };
        if !others.iter().any(|cause| explains(cause, &failure, &from, &to)) {
            let of_kind = kinds.entry((failure.code, component)).or_default();
            of_kind.entry(to).or_default().insert(from, failure);
        }
    }
    cluster.found = others;
    cluster.found.extend(kinds.values().flat_map(by_node));
}

fn explains(cause: &Problem, failure: &Problem, from: &str, to: &str) -> bool {
    let at_origin = cause.subject.concerns(from);
    let at_target = cause.subject.concerns(to);
    let is_login = failure.code == Code::LoginFails;
    match cause.code {
        Code::SshStopped
        | Code::RootLoginRefused
        | Code::HostKeyChanged
        | Code::ClusterKeysRefused => at_target && is_login,
        Code::RootKeyUnknown => at_origin && is_login,
        Code::DaemonStopped | Code::DaemonFailed => {
            at_target && !is_login && cause.stopped_unit() == Some("pveproxy")
        }
        Code::CertificateNotLoaded => at_target && failure.code == Code::ProxyFails,
        Code::HostNameWrong | Code::MembersAddressStale => at_target,
        Code::CertificateMissing
        | Code::NodeRenamed
        | Code::DuplicateIdentity
        | Code::TransferAddress => at_origin || at_target,
        // A node that answers is not kept from working by a link.
        code if code.effect() == Effect::Link => {
            let is_of_pair = at_origin || at_target || cause.subject.node.is_none();
            is_of_pair && (failure.code == Code::PortUnreachable || code == Code::DuplicateAddress)
        }
        code => {
            matches!(code.effect(), Effect::Absence | Effect::Files) && (at_origin || at_target)
        }
    }
}

/// The subject is the origin if only one node fails, and at several others. Otherwise it is the target.
fn by_node(failures: &Failures) -> Vec<Problem> {
    let origins: BTreeSet<&String> = failures.values().flat_map(BTreeMap::keys).collect();
    let merged = |example: &Problem, node: &str, from: String, to: String| {
        let component = example.subject.component.clone();
        let port = component.as_deref().unwrap_or_default();
        let headline = trial_headline(example.code, port, &from, &to);
        let subject = Subject { component, ..Subject::node(node) };
        // The agent of the other node may be about to name the cause.
        Problem { subject, headline, ..example.clone() }.tentative(true)
    };
    if origins.len() == 1 && failures.len() > 1 {
        let example = failures.values().flatten().take(1);
        return example
            .map(|(from, it)| merged(it, from, from.clone(), listed(failures.keys())))
            .collect();
    }
    let of_target = |(to, from): (&String, &BTreeMap<String, Problem>)| {
        Some(merged(from.values().next()?, to, listed(from.keys()), to.clone()))
    };
    failures.iter().filter_map(of_target).collect()
}
