//! Adds a link while the existing ones are down or lossy (ADR 0023).
//!
//! The agents cannot agree over a ring that fails, so each host acts alone. The first stage makes
//! sure that none writes before all have checked the new paths.

use std::collections::BTreeSet;

use super::members::{Files, Members};
use crate::change::dropped_keys::naming_dropped_keys;
use crate::change::{Action, ConfText, Parent, Plan, Probe, Proposed, Risk, Stage};
use crate::conf::quorum::needed_by;
use crate::conf::{Config, Document, EditError, LinkMode, LinkOptions, edit};
use crate::ids::LinkNumber;
use crate::kinds::common::plan::baseline::{Baseline, MemberState, StartingState, establish};
use crate::kinds::common::plan::builder::{
    conf_text, first_free, formation_secs, limits, not_editable,
};
use crate::kinds::common::plan::repair_stage::local;
use crate::kinds::reload::links;
use crate::kinds::reload::links::{list, wanted_links};
use crate::reason::Cause;
use crate::reason::Obstacle;
use crate::situation::Situation;
use crate::situation::desired::DesiredCluster;
use crate::situation::observed::{FileView, HostView, ObservedCluster};

/// How long a lossy ring may take to deliver the reload (corosync.md 6.5). Waiting does no harm,
/// because the hosts only gain a link.
const RELOAD_SECS: u32 = 90;

/// What the hosts do if the reload has no effect.
const RESTARTS: &str = "restart corosync and pve-cluster where they are stuck";

/// The links of a rescue.
#[derive(Debug)]
struct Rescue {
    /// The links that all members have.
    old: BTreeSet<LinkNumber>,
    /// The links that have to connect all members. Empty if the plan only finishes an earlier
    /// rescue, because the old links work again or the spec has no other.
    new: BTreeSet<LinkNumber>,
    /// A link that the spec does not have, at the addresses that it gives a renumbered one. Later
    /// changes move that link, and remove this one.
    detour: Option<links::Goal>,
}

/// Plans the rescue, if two members have no working link and the spec has another one, or other
/// addresses for one whose addresses have changed.
pub(crate) fn plan(situation: Situation<'_>) -> Result<Option<Plan<Proposed>>, Obstacle> {
    let Situation { desired, observed, .. } = situation;
    if !observed.hosts.values().any(shows_a_fault) {
        return Ok(None);
    }
    let leaving = situation.leaving();
    let files = Files::read(observed);
    let members = Members::find(desired.nodes.iter().chain(&leaving), situation, &files);
    let Some(members) = members else {
        return Ok(None);
    };
    let old = members.common_links();
    let mut new = &wanted_links(desired, &members.base.config.links()) - &old;
    let fail = members.fail_on(&old);
    if !fail {
        new.clear();
    }
    let renumbered = members.renumbered_link().filter(|_| fail && new.is_empty());
    if new.is_empty() && renumbered.is_none() && !members.is_rescue_unfinished() {
        return Ok(None);
    }
    let assumed = members.as_if_reunited(observed);
    match establish(Situation { observed: &assumed, ..situation }, &leaving)? {
        StartingState::Cluster(baseline) if can_reach_quorum(&baseline) => {
            let detour = renumbered.and_then(|link| links::detour(desired, &baseline, link));
            new.extend(detour.as_ref().map(|(link, _)| *link));
            if new.is_empty() && !members.is_rescue_unfinished() {
                return Ok(None);
            }
            let detour = detour.map(|(_, goal)| goal);
            Rescue { old, new, detour }.plan(desired, observed, &baseline).map(Some)
        }
        StartingState::Cluster(_) | StartingState::Empty(_) => Ok(None),
    }
}

fn shows_a_fault(view: &HostView) -> bool {
    let digest = |file: &Option<FileView>| file.as_ref().map(|file| file.digest);
    !view.link_faults.is_empty()
        || !view.lossy_links.is_empty()
        || digest(&view.disk_file) != digest(&view.pmxcfs_file)
}

/// Whether all nodes take part or are declared away, and those that take part have enough votes.
fn can_reach_quorum(baseline: &Baseline<'_>) -> bool {
    let Baseline { config, nodes, .. } = baseline;
    let up = baseline.up().filter_map(|(id, _)| config.node(*id));
    let votes = up.map(|node| u64::from(node.votes())).sum::<u64>() + config.qdevice_votes();
    nodes.values().all(|(_, state)| state.is_up() || *state == MemberState::Away)
        && votes >= needed_by(nodes.len(), baseline.expected_votes(), config.quorum.two_node)
}

fn with_priority(document: &Document, link: LinkNumber, to: u8) -> Result<Document, EditError> {
    let options = LinkOptions { priority: Some(to), ..LinkOptions::default() };
    edit::set_link_options(document, link, &options)
}

impl Rescue {
    fn plan(
        &self,
        desired: &DesiredCluster,
        observed: &ObservedCluster,
        baseline: &Baseline<'_>,
    ) -> Result<Plan<Proposed>, Obstacle> {
        let edited = if self.new.is_empty() {
            Ok(baseline.document.clone())
        } else {
            let added = match &self.detour {
                Some(detour) => detour.add_to(&baseline.document),
                None => links::additions(desired, baseline)?.add_to(&baseline.document),
            };
            added.and_then(|document| self.prefer_new_link(desired, document))
        };
        let edited = edited.map_err(|error| not_editable(&error))?;
        let config = Config::read(&edited).map_err(|error| not_editable(&error.into()))?;
        self.refuse_preferred_lossy_link(&config, baseline)?;
        let numbered = |document: &Document, version| {
            let document = edit::set_version(document, version);
            conf_text(version, &document.map_err(|error| not_editable(&error))?)
        };
        let version = first_free(observed)?;
        let conf = numbered(&edited, version)?;
        let back = numbered(&baseline.document, version.next())?;
        let connected = self.new.iter().map(|link| Probe::LinkConnected { link: *link });
        let membership = Probe::Membership { nodes: baseline.up().map(|(id, _)| *id).collect() };
        let probes: Vec<Probe> = connected.chain([membership]).collect();
        let stage = |summary, action| {
            let hosts = baseline.up().map(|(_, member)| &member.node.host);
            Stage { probes: probes.clone(), ..local(desired, summary, &conf, hosts, &action) }
        };
        let [summary, checks, adds] = self.summaries(&config, &baseline.hosts_up());
        let check = stage(checks, Action::CheckRescueLink {});
        let add = stage(adds, Action::AddRescueLink {});
        let needed_secs = RELOAD_SECS + formation_secs(baseline.up().count());
        let stages = vec![
            Stage { limits: limits(desired, &config), ..check },
            Stage {
                risk: Risk::Recovery,
                back: Some(back),
                confirm_timeout_secs: add.confirm_timeout_secs.max(needed_secs),
                ..add
            },
        ];
        let summary = naming_dropped_keys(summary, &stages);
        let ConfText { version, digest, .. } = baseline.conf;
        Ok(Plan::proposed(Some(Parent { version, digest }), desired.generation, summary, stages))
    }

    /// Applies the spec's priorities, and prefers the first new link that the spec gives none. A
    /// lossy link stays connected, and would otherwise keep the traffic (corosync.md 6.5).
    fn prefer_new_link(
        &self,
        desired: &DesiredCluster,
        mut document: Document,
    ) -> Result<Document, EditError> {
        let links = &self.old | &self.new;
        for link in &links {
            if let Some(priority) = desired.link_options(*link).priority {
                document = with_priority(&document, *link, priority)?;
            }
        }
        let config = Config::read(&document)?;
        let failing = config.preferred_link(&links).filter(|link| self.old.contains(link));
        let free = self.new.iter().find(|link| desired.link_options(**link).priority.is_none());
        match failing.zip(free) {
            Some((old, new)) => {
                with_priority(&document, *new, config.link_priority(old).saturating_add(1))
            }
            None => Ok(document),
        }
    }

    fn refuse_preferred_lossy_link(
        &self,
        config: &Config,
        baseline: &Baseline<'_>,
    ) -> Result<(), Obstacle> {
        let Some(new) = config.preferred_link(&self.new) else { return Ok(()) };
        let reported = baseline.up().flat_map(|(_, member)| &member.view.lossy_links);
        let lossy = reported.map(|(link, _)| *link).chain([new]).collect();
        let old = config.preferred_link(&lossy).filter(|link| self.old.contains(link));
        let Some(old) = old.filter(|_| config.link_mode() == LinkMode::Passive) else {
            return Ok(());
        };
        let message = format!(
            "link {old} loses packets, and with priority {} it would keep carrying the traffic; \
             give link {new} a higher priority than link {old}",
            config.link_priority(old)
        );
        Obstacle::stop(Cause::LossyLinkPreferred, message)
    }

    /// The summaries of the plan and of its two stages.
    fn summaries(&self, config: &Config, hosts: &str) -> [String; 3] {
        if self.new.is_empty() {
            return [
                format!("Finish the interrupted addition of a rescue link (on {hosts})"),
                "Check corosync.conf on every node".to_owned(),
                format!("Load the same links on every node, {RESTARTS}, then write /etc/pve"),
            ];
        }
        let old = list(self.old.iter());
        let new = list(self.new.iter());
        let each =
            self.new.iter().map(|it| format!("link {it} (priority {})", config.link_priority(*it)));
        let each = each.collect::<Vec<_>>().join(", ");
        [
            format!("Add {new} as a rescue link for the failing {old} (on {hosts})"),
            format!("Check the network paths of {new} on every node"),
            format!(
                "Add {each} on every node's own disk and reload, {RESTARTS}, then write /etc/pve"
            ),
        ]
    }
}
