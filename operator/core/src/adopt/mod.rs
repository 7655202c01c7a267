//! Adopts an existing cluster: derives a spec that matches it, and reports what the administrator
//! should know before the operator manages it.
//!
//! Applying the spec must change nothing. The planner checks this before the spec is returned, and
//! adoption is refused if the planner would act or is blocked. Settings that a spec cannot express
//! stay in the file.
//!
//! `choose` selects the hosts, `hosts` compares them, `spec` derives the spec, and `risks` finds
//! weak points.

mod choose;
mod cluster_name;
mod finding;
mod hosts;
mod risks;
mod spec;

#[cfg(test)]
mod tests;

pub use choose::choose;
pub use finding::{Finding, Kind};
pub use hosts::places;

use std::collections::BTreeMap;

use crate::change::ConfText;
use crate::conf::lint::{Effect, Reader, lint};
use crate::conf::{Config, Dialect, Document, objections};
use crate::desired::DesiredCluster;
use crate::ids::{Digest, HostName};
use crate::observed::{HostView, ObservedCluster};
use crate::plan::{State, plan};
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
    #[must_use]
    pub fn is_possible(&self) -> bool {
        self.desired.is_some() && !self.findings.iter().any(|finding| finding.kind.refuses())
    }
}

/// Inspects the hosts of one cluster and derives its spec.
#[must_use]
pub fn adopt(hosts: &BTreeMap<HostName, HostView>) -> Adoption {
    let Some(text) = reference(hosts) else {
        let mut found = Findings::default();
        hosts::refuse_unreadable(hosts, &mut found);
        if !found.refuses() {
            found.add(Kind::Refusal, unknown(hosts));
        }
        return Adoption { desired: None, findings: found.sorted() };
    };
    let (document, mut found) = parse_and_lint(text);
    let Ok(config) = Config::read(&document) else {
        return Adoption { desired: None, findings: found.sorted() };
    };
    let conf = ConfText::new(config.version, text.to_owned());
    let members = hosts::check(hosts, &config, &conf, &mut found);
    risks::check(&config, &members, &mut found);
    let desired = spec::describe(&config, &members, &mut found);
    if let Some(desired) = desired.as_ref().filter(|_| !found.refuses()) {
        check_nothing_changes(desired, hosts, &mut found);
    }
    Adoption { desired, findings: found.sorted() }
}

/// Returns the findings for a corosync.conf without any information about hosts.
#[must_use]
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
    }
    if let Some(steps) = rename {
        found.add(Kind::Refusal, steps);
    }
    let is_understood = !found.refuses();
    for finding in lint(&document, &Reader::TODAY) {
        let stops_corosync =
            finding.reader == Reader::Corosync3 && finding.effect == Effect::Refuses;
        let line = finding.line.map(|line| format!("line {line}: ")).unwrap_or_default();
        let (reader, effect, code) = (finding.reader, finding.effect, finding.code);
        let message = format!("{line}{reader} {effect}: {} [{code}]", finding.message);
        let kind = if stops_corosync && is_understood { Kind::Refusal } else { Kind::Trap };
        found.add(kind, message);
    }
    (document, found)
}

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
/// prefers that of a quorate host.
fn reference(hosts: &BTreeMap<HostName, HostView>) -> Option<&str> {
    let all = || hosts.values().flat_map(files);
    let texts: BTreeMap<Digest, &str> =
        all().filter_map(|file| Some((file.digest, file.text.as_deref()?))).collect();
    let quorate = hosts.values().filter(|view| view.quorate);
    let rest = hosts.values().filter(|view| !view.quorate);
    quorate.chain(rest).flat_map(files).find_map(|file| texts.get(&file.digest).copied())
}

fn unknown(hosts: &BTreeMap<HostName, HostView>) -> String {
    if hosts.values().all(HostView::is_empty) {
        return "no host belongs to a cluster; enrol the members with `kubectl pvecm host enrol` \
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
    hosts: &BTreeMap<HostName, HostView>,
    found: &mut Findings,
) {
    let observed = ObservedCluster { hosts: hosts.clone(), ..ObservedCluster::default() };
    let report = plan(desired, &observed).report;
    if report.state != State::Settled {
        let message =
            format!("the operator would change this cluster or be blocked: {}", report.sentence);
        found.add(Kind::Refusal, message);
    }
}
