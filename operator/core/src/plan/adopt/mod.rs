//! Adopts an existing cluster: derives a spec that matches it, and reports what the administrator
//! should know before the operator manages it.
//!
//! Applying the spec must change nothing. The planner checks this before the spec is returned, and
//! adoption is refused if the planner would act or is blocked. Settings that a spec cannot express
//! stay in the file.
//!
//! `choose` selects the hosts, `hosts` compares them, `problems` adds the result of the health
//! checks, and `spec` derives the spec.

mod choose;
mod cluster_name;
mod finding;
mod hosts;
mod member;
mod problems;
mod spec;

#[cfg(test)]
mod tests;

pub use choose::choose;
pub use finding::{Finding, Kind};
pub use hosts::places;

use std::collections::BTreeMap;

use crate::conf::lint::{Effect, Reader, lint};
use crate::conf::with_braces_restored;
use crate::conf::{Config, Dialect, Document, objections, obsolete_keys};
use crate::health::{Scope, find_problems};
use crate::ids::{Digest, HostName};
use crate::kinds::common::plan::qdevice_takeover::{Takeover, advice};
use crate::plan::{State, propose};
use crate::situation::Situation;
use crate::situation::desired::DesiredCluster;
use crate::situation::observed::{HostView, ObservedCluster};
use crate::situation::qdevice::DeviceWish;
use finding::Findings;
use hosts::files;

/// The result of inspecting the hosts of a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Adoption {
    /// The spec that describes the running cluster. If a finding refuses adoption, the spec is for
    /// review only.
    pub desired: Option<DesiredCluster>,
    /// The findings, sorted by kind.
    pub findings: Vec<Finding>,
}

impl Adoption {
    /// Whether the spec is safe to apply, because no finding refuses adoption.
    pub fn is_possible(&self) -> bool {
        self.desired.is_some() && !self.findings.iter().any(|finding| finding.kind.refuses())
    }
}

/// Inspects the hosts of one cluster and derives its spec. Commands in the findings name the namespace.
pub fn adopt(hosts: &BTreeMap<HostName, HostView>, namespace: Option<&str>) -> Adoption {
    inspect(hosts, namespace, false)
}

/// Describes a cluster that has problems, so that they can be repaired. They do not refuse the
/// adoption, and nodes without a host are in the spec too. The spec may plan changes.
pub fn adopt_broken(hosts: &BTreeMap<HostName, HostView>) -> Adoption {
    inspect(hosts, None, true)
}

fn inspect(
    hosts: &BTreeMap<HostName, HostView>,
    namespace: Option<&str>,
    is_broken: bool,
) -> Adoption {
    let newest_valid = newest_valid(hosts).filter(|_| is_broken);
    let Some(text) = newest_valid.or_else(|| reference(hosts)) else {
        let mut found = Findings::default();
        hosts::refuse_unreadable(hosts, &mut found);
        if !found.refuses() {
            found.add(Kind::Refusal, unknown(hosts));
        }
        return Adoption { desired: None, findings: found.sorted() };
    };
    let restored = is_broken.then(|| with_braces_restored(text)).flatten();
    let (document, mut found) = parse_and_lint(restored.as_deref().unwrap_or(text));
    let Ok(config) = Config::read(&document) else {
        return Adoption { desired: None, findings: found.sorted() };
    };
    let observed = ObservedCluster { hosts: hosts.clone(), ..ObservedCluster::default() };
    let (members, renamed) = hosts::check(hosts, &config, &mut found);
    if is_broken {
        let desired = spec::describe(&config, &members, &mut found);
        return Adoption { desired, findings: found.sorted() };
    }
    let namespace = namespace.map(str::to_owned);
    let scope = Scope { has_all_reports: true, namespace, ..Scope::default() };
    let problems = find_problems(&config, Situation::of_hosts(&observed), &scope);
    problems::add(&problems, &renamed, &mut found);
    let mut desired = spec::describe(&config, &members, &mut found);
    if let Some(desired) = desired.as_mut().filter(|_| !found.refuses()) {
        check_nothing_changes(desired, &observed, &mut found);
        take_over_qdevice(desired, &config, &observed, &mut found);
    }
    Adoption { desired, findings: found.sorted() }
}

/// Returns the findings for a corosync.conf without any information about hosts.
pub fn read_alone(text: &str) -> Vec<Finding> {
    parse_and_lint(text).1.sorted()
}

/// Parses a configuration, and collects its validation errors and lint findings.
fn parse_and_lint(text: &str) -> (Document, Findings) {
    let document = Document::parse(text.as_bytes());
    let mut found = Findings::default();
    for why in objections(&document) {
        found.add(Kind::Refusal, format!("corosync.conf is not understood: {why}"));
    }
    let rename = cluster_name::how_to_rename(&document);
    let has_other_objections = found.0.len() > usize::from(rename.is_some());
    if Dialect::of(&document) != Dialect::Knet && has_other_objections {
        found.add(Kind::Refusal, how_to_convert(&document));
    } else if has_other_objections {
        found.add(Kind::Refusal, HOW_TO_CORRECT);
    }
    if let Some(steps) = rename {
        found.add(Kind::Refusal, steps);
    }
    let is_understood = !found.refuses();
    for finding in lint(&document, &Reader::TODAY) {
        let stops_corosync =
            finding.reader == Reader::Corosync3 && finding.effect == Effect::Refuses;
        let line = finding.line.map(|line| format!("line {line}: ")).unwrap_or_default();
        let reader = finding.reader;
        let effect = finding.effect;
        let code = finding.code;
        let message = format!("{line}{reader} {effect}: {} [{code}]", finding.message);
        let kind = if stops_corosync && is_understood { Kind::Refusal } else { Kind::Trap };
        found.add(kind, message);
    }
    let obsolete = Vec::from_iter(obsolete_keys(&document)).join(", ");
    if is_understood && !obsolete.is_empty() {
        let message = format!(
            "keys of corosync 2 ({obsolete}); to remove them, set `totem.obsoleteKeys: Remove`"
        );
        found.add(Kind::Unmanaged, message);
    }
    (document, found)
}

const HOW_TO_CORRECT: &str = "correct a copy of the file, raise its `config_version`, check it \
                              with `kubectl pvecm conf lint FILE`, and copy it to \
                              /etc/pve/corosync.conf; do not restart corosync before that";

fn how_to_convert(document: &Document) -> String {
    let dialect = Dialect::of(document);
    // Without `transport`, corosync 3 uses knet even if the file was written for corosync 2.
    let how = match Dialect::of_corosync3(document) {
        Dialect::Knet => "reload it on the running members, which already use knet",
        Dialect::Corosync2 | Dialect::Udp | Dialect::Udpu => {
            "install it on all nodes while corosync is stopped on all of them"
        }
    };
    format!(
        "the file uses the {dialect} dialect; convert it with `kubectl pvecm conf convert FILE \
         --to knet`, {how}, then import again"
    )
}

/// Returns the reference configuration that the hosts are compared with. Like the planner, it
/// prefers that of a connected, quorate host.
fn reference(hosts: &BTreeMap<HostName, HostView>) -> Option<&str> {
    let all = || hosts.values().flat_map(files);
    let texts: BTreeMap<Digest, &str> =
        all().filter_map(|file| Some((file.digest, file.text.as_deref()?))).collect();
    let mut views: Vec<_> = hosts.values().collect();
    views.sort_by_key(|view| (!view.connected, !view.quorate));
    views.into_iter().flat_map(files).find_map(|file| texts.get(&file.digest).copied())
}

/// The valid file of a quorate host, or else the one with the highest version.
fn newest_valid(hosts: &BTreeMap<HostName, HostView>) -> Option<&str> {
    let all = hosts.values().flat_map(|view| files(view).map(move |file| (view.quorate, file)));
    let texts =
        all.filter_map(|(quorate, file)| Some((quorate, file.version, file.text.as_deref()?)));
    texts.filter(|(.., text)| Config::parse(*text).is_ok()).max().map(|(.., text)| text)
}

fn unknown(hosts: &BTreeMap<HostName, HostView>) -> String {
    if hosts.values().all(HostView::is_empty) {
        return "no host belongs to a cluster; enrol the members with `kubectl pvecm host enrol --ssh HOST...` \
                and start their agents"
            .to_owned();
    }
    let names: Vec<_> =
        hosts.iter().filter(|(_, view)| !view.is_empty()).map(|(name, _)| name.as_str()).collect();
    format!("{} have not reported the content of their corosync.conf", names.join(", "))
}

/// Refuses adoption unless the planner finds nothing to do. It runs only if there is no other
/// refusal, so that no problem is reported twice.
fn check_nothing_changes(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    found: &mut Findings,
) {
    let report = propose(Situation::new(desired, observed)).report;
    if report.state != State::Settled {
        let message =
            format!("pvecm-operator would change this cluster or be blocked: {}", report.sentence);
        found.add(Kind::Refusal, message);
    }
}

/// Names the cluster's QDevice in the spec, if it votes and the planner then still has nothing to
/// do. Otherwise it stays unmanaged.
fn take_over_qdevice(
    desired: &mut DesiredCluster,
    config: &Config,
    observed: &ObservedCluster,
    found: &mut Findings,
) {
    if config.quorum.device.is_none() || found.refuses() {
        return;
    }
    let all_vote = observed.hosts.values().all(|view| !view.connected || view.device.casts);
    if let Some(takeover) = Takeover::of(config).filter(|_| all_vote) {
        desired.device = Some(DeviceWish::Present(takeover.desired()));
        if propose(Situation::new(desired, observed)).report.state == State::Settled {
            let message = format!(
                "the QDevice's certificates: the spec takes the QDevice over, and needs the \
                 Secret {} only for a node that has none (see the QDevice guide)",
                takeover.secret
            );
            found.add(Kind::Unmanaged, message);
            return;
        }
        desired.device = None;
    }
    let message =
        format!("a QDevice, because managing it would start a change: {}", advice(config));
    found.add(Kind::Unmanaged, message);
}
