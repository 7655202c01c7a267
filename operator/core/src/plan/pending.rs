//! Everything in which a sound cluster differs from its spec, in the order in which plans bring it about.

use std::collections::BTreeSet;

use super::baseline::{Baseline, Member};
use super::forecast::Motive;
use super::report::Obstacle;
use super::{
    authkey, away_nodes, datacenter, full_restart, join, links, logging, qdevice, remove,
    rolling_restart, totem, votes,
};
use crate::change::{ConfText, Plan, Proposed};
use crate::conf::{LoggingOptions, TotemOptions};
use crate::datacenter::Traffic;
use crate::desired::{DesiredCluster, DesiredNode};
use crate::drift::{is_only_edited, only_edited};
use crate::observed::ObservedCluster;
use crate::quorum::Votes;

/// One thing that a plan of its own changes.
#[derive(Debug)]
pub(super) enum PendingChange<'a> {
    Links(links::Goal),
    Totem(TotemOptions),
    Logging(LoggingOptions),
    /// The generation of the authkey.
    Key(u32),
    Join(&'a DesiredNode),
    Votes(Votes),
    Device(qdevice::Goal<'a>),
    Datacenter(BTreeSet<Traffic>),
    Restarts(rolling_restart::Goal),
    Outage(full_restart::Goal),
    /// A host that left and could not do the rest.
    PutAway(Member<'a>),
}

/// All of it. What may wait for approval comes last, so that nothing else waits with it.
pub(super) fn all<'a>(
    desired: &'a DesiredCluster,
    observed: &'a ObservedCluster,
    ground: &Baseline<'a>,
) -> Result<Vec<PendingChange<'a>>, Obstacle> {
    let links = links::goal(desired, ground)?;
    let (totem, crypto) = away_nodes::apart(totem::goal(desired, ground), ground);
    let logging = logging::goal(desired, ground);
    let votes = votes::goal(ground)?;
    let listed: BTreeSet<_> = ground.config.nodes.iter().map(|known| &known.name).collect();
    let joiners = desired.nodes.iter().filter(|node| !listed.contains(&node.name));

    let mut all = Vec::new();
    // corosync refuses an address of a family that `ip_version` excludes.
    let mut outage = full_restart::goal(desired, ground);
    let needs_family = links.needs_other_ip_version(ground.config.ip_version());
    all.extend(
        outage
            .take_if(|goal| needs_family && goal.allows_both_families())
            .map(PendingChange::Outage),
    );
    all.extend((!links.is_empty()).then_some(PendingChange::Links(links)));
    all.extend((totem != TotemOptions::default()).then_some(PendingChange::Totem(totem)));
    all.extend((logging != LoggingOptions::default()).then_some(PendingChange::Logging(logging)));
    all.extend((crypto != TotemOptions::default()).then_some(PendingChange::Totem(crypto)));
    all.extend(authkey::goal(desired, observed, ground).map(PendingChange::Key));
    all.extend(joiners.map(PendingChange::Join));
    all.extend((!votes.is_empty()).then_some(PendingChange::Votes(votes)));
    // Of the nodes that there are when all have come.
    let comes = all.iter().any(|due| matches!(due, PendingChange::Join(_)));
    if !comes {
        all.extend(qdevice::goal(desired, observed, ground).map(PendingChange::Device));
    }
    let datacenter = datacenter::goal(desired, ground);
    all.extend((!datacenter.is_empty()).then_some(PendingChange::Datacenter(datacenter)));
    all.extend(rolling_restart::goal(desired, ground).map(PendingChange::Restarts));
    all.extend(outage.map(PendingChange::Outage));
    let rests = |gone: &&Member<'_>| !desired.nodes.iter().any(|node| node.host == gone.node.host);
    all.extend(ground.gone.iter().find(rests).copied().map(PendingChange::PutAway));
    // Lent votes are taken back only when nothing else is due, since a change that is tried again would lend
    // them anew. Only a device comes after that: it does not work while a node holds a lent vote.
    if all.iter().all(|due| matches!(due, PendingChange::Device(_))) {
        let votes = votes::without_temporary_votes(observed, ground);
        let lent = (!votes.is_empty()).then_some(PendingChange::Votes(votes));
        all = lent.into_iter().chain(all).collect();
    }
    Ok(all)
}

impl PendingChange<'_> {
    /// What is said of it while it waits.
    pub fn summary(&self) -> Option<String> {
        match self {
            Self::Links(goal) => Some(goal.summary()),
            Self::Totem(goal) => totem::summary(goal),
            Self::Logging(goal) => Some(logging::summary(*goal)),
            Self::Key(_) => Some("exchange the authkey".to_owned()),
            Self::Join(node) => Some(join::summary(node)),
            Self::Votes(_) => Some("votes change".to_owned()),
            Self::Device(goal) => Some(goal.summary()),
            Self::Datacenter(goal) => Some(datacenter::summary(goal)),
            Self::Restarts(goal) => Some(goal.summary()),
            Self::Outage(goal) => Some(goal.summary()),
            Self::PutAway(gone) => Some(remove::put_away_summary(*gone)),
        }
    }

    /// Whether the spec asks for it, or it repairs what an earlier change or a failure left.
    pub fn motive(&self, desired: &DesiredCluster, ground: &Baseline<'_>) -> Motive {
        let repairs = match self {
            // A node that was declared dead still has the current key.
            Self::Key(generation) => *generation > desired.key_generation,
            // The spec asks for no other votes, so these are temporary ones.
            Self::Votes(_) => votes::goal(ground).is_ok_and(|goal| goal.is_empty()),
            Self::Device(goal) => goal.restores_votes(ground),
            Self::Links(_)
            | Self::Totem(_)
            | Self::Logging(_)
            | Self::Join(_)
            | Self::Datacenter(_)
            | Self::Restarts(_)
            | Self::Outage(_)
            | Self::PutAway(_) => false,
        };
        if repairs { Motive::Repair } else { Motive::Spec }
    }

    /// Whether it moves members or votes, stops a daemon, or changes what daemons need to hear each other.
    pub const fn needs_everybody(&self) -> bool {
        match self {
            Self::Links(_) | Self::Logging(_) | Self::Datacenter(_) => false,
            Self::Totem(goal) => goal.cipher.is_some() || goal.hash.is_some(),
            Self::Key(_)
            | Self::Join(_)
            | Self::Votes(_)
            | Self::Device(_)
            | Self::Restarts(_)
            | Self::Outage(_)
            | Self::PutAway(_) => true,
        }
    }

    /// Whether it does nothing but put back what somebody changed beside the operator.
    pub fn only_puts_back(
        &self,
        desired: &DesiredCluster,
        observed: &ObservedCluster,
        conf: &ConfText,
    ) -> bool {
        match self {
            Self::Datacenter(goal) => is_only_edited(desired, observed, goal),
            // A file says nothing of keys.
            Self::Key(_) => false,
            Self::Links(_)
            | Self::Totem(_)
            | Self::Logging(_)
            | Self::Join(_)
            | Self::Votes(_)
            | Self::Device(_)
            | Self::Restarts(_)
            | Self::Outage(_)
            | Self::PutAway(_) => only_edited(desired, observed, conf),
        }
    }

    /// The plan, and what of it is left for later ones.
    pub fn plan(
        self,
        desired: &DesiredCluster,
        observed: &ObservedCluster,
        ground: &Baseline<'_>,
    ) -> Result<(Plan<Proposed>, Vec<String>), Obstacle> {
        let plan = match self {
            Self::Links(goal) => {
                let links::Planned { plan, later } = links::plan(desired, observed, ground, goal)?;
                return Ok((plan, later));
            }
            Self::Totem(goal) => totem::plan(desired, observed, ground, goal),
            Self::Logging(goal) => logging::plan(desired, observed, ground, goal),
            Self::Key(generation) => authkey::plan(desired, observed, ground, generation),
            Self::Join(node) => match ground.gone.iter().find(|gone| gone.node.host == node.host) {
                Some(gone) => {
                    let plan = remove::put_away(desired, observed, ground, *gone)?;
                    return Ok((plan, vec![join::summary(node)]));
                }
                None => join::plan(desired, observed, ground, node),
            },
            Self::Votes(goal) => votes::plan(desired, observed, ground, &goal),
            Self::Device(goal) => qdevice::plan(desired, observed, ground, &goal),
            Self::Datacenter(goal) => datacenter::plan(desired, observed, ground, &goal),
            Self::Restarts(goal) => rolling_restart::plan(desired, observed, ground, &goal),
            Self::Outage(goal) => full_restart::plan(desired, observed, ground, goal),
            Self::PutAway(gone) => remove::put_away(desired, observed, ground, gone),
        };
        Ok((plan?, Vec::new()))
    }
}
