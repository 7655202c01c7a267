//! Lists the differences between a healthy cluster and its spec, in the order in which they are
//! applied.

use std::collections::BTreeSet;

use super::manual_edits::{is_only_edited, only_edited};
use crate::change::{Plan, Proposed};
use crate::conf::quorum::Votes;
use crate::conf::{LoggingOptions, TotemOptions};
use crate::kinds::common::plan::baseline::{Baseline, Member, away_nodes};
use crate::kinds::common::plan::context::PlanContext;
use crate::kinds::common::plan::{corosync_build, transport};
use crate::kinds::reload::{links, logging, obsolete_keys, totem, unset, votes};
use crate::kinds::restart::{full_restart, rolling_restart};
use crate::kinds::{authkey, datacenter, join, qdevice, remove};
use crate::pve::datacenter::Traffic;
use crate::reason::Cause;
use crate::reason::{Field, Obstacle, STEP};
use crate::situation::Situation;
use crate::situation::desired::DesiredNode;

/// One difference, which gets a plan of its own.
#[derive(Debug)]
pub(super) enum PendingChange<'a> {
    Unset(unset::Goal),
    Links(links::Goal),
    Totem(TotemOptions),
    Logging(LoggingOptions),
    ObsoleteKeys,
    /// The generation of the authkey.
    Key(u32),
    Join(&'a DesiredNode),
    Votes(Votes),
    Device(qdevice::plan::Goal<'a>),
    Datacenter(BTreeSet<Traffic>),
    Restarts(rolling_restart::Goal),
    Outage(full_restart::Goal),
    /// A host whose removal is unfinished.
    FinishRemoval(Member<'a>),
}

/// Why the planner proposes a change. This decides whether the change is held back when one of the
/// changes after it cannot be planned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Motive {
    /// The spec asks for it.
    Spec,
    /// It finishes the removal of a node that has already stopped. That vote is missing until then,
    /// so only a lasting obstacle blocks it.
    ResumedRemoval,
    /// It restores quorum, votes or consistency. A mistake in the spec must not delay that.
    Repair,
}

/// Returns all pending changes. Those that may need approval come last, so that they delay no
/// others.
pub(super) fn all(context: PlanContext<'_>) -> Result<Vec<PendingChange<'_>>, Obstacle> {
    let PlanContext { situation: Situation { desired, observed, .. }, baseline } = context;
    corosync_build::refuse_spec(desired, observed)?;
    let links = links::goal(desired, baseline)?;
    let (totem, crypto) = away_nodes::apart(totem::goal(desired, baseline), baseline);
    let logging = logging::goal(desired, baseline);
    let votes = votes::goal(baseline)?;
    let listed: BTreeSet<_> = baseline.config.nodes.iter().map(|known| &known.name).collect();
    let joiners = desired.nodes.iter().filter(|node| !listed.contains(&node.name));

    let mut all = Vec::new();
    // corosync refuses an address of a family that `ip_version` excludes.
    let mut outage = full_restart::goal(desired, baseline);
    let needs_family = links.needs_other_ip_version(baseline.config.ip_version());
    all.extend(
        outage
            .take_if(|goal| needs_family && goal.allows_both_families())
            .map(PendingChange::Outage),
    );
    all.extend(unset::goal(context).map(PendingChange::Unset));
    all.extend((!links.is_empty()).then_some(PendingChange::Links(links)));
    all.extend((totem != TotemOptions::default()).then_some(PendingChange::Totem(totem)));
    all.extend((logging != LoggingOptions::default()).then_some(PendingChange::Logging(logging)));
    all.extend(obsolete_keys::is_pending(desired, baseline).then_some(PendingChange::ObsoleteKeys));
    all.extend((crypto != TotemOptions::default()).then_some(PendingChange::Totem(crypto)));
    all.extend(authkey::plan::goal(context).map(PendingChange::Key));
    all.extend(joiners.map(PendingChange::Join));
    all.extend((!votes.is_empty()).then_some(PendingChange::Votes(votes)));
    let is_unlisted =
        |gone: &&Member<'_>| !desired.nodes.iter().any(|node| node.host == gone.node.host);
    let removed = baseline.gone.iter().find(is_unlisted).copied();
    // The QDevice depends on the final set of nodes, so it waits for all joins. It also waits for a node
    // that was deleted by hand while it ran, whose corosync-qdevice may still vote.
    let may_vote = removed.is_some_and(|gone| gone.view.running_version.is_some());
    let has_joins = all.iter().any(|change| matches!(change, PendingChange::Join(_)));
    if !has_joins && !may_vote {
        all.extend(qdevice::plan::goal(context).map(PendingChange::Device));
    }
    let datacenter = datacenter::plan::goal(desired, baseline);
    all.extend((!datacenter.is_empty()).then_some(PendingChange::Datacenter(datacenter)));
    all.extend(rolling_restart::goal(desired, baseline).map(PendingChange::Restarts));
    all.extend(outage.map(PendingChange::Outage));
    all.extend(removed.map(PendingChange::FinishRemoval));
    // Remove temporary votes only when nothing else is pending, because a retried change would add
    // them again. Only the QDevice comes later, as it does not work while a node has an extra vote.
    if all.iter().all(|change| matches!(change, PendingChange::Device(_))) {
        let votes = votes::without_temporary_votes(observed, baseline);
        let lent = (!votes.is_empty()).then_some(PendingChange::Votes(votes));
        all = lent.into_iter().chain(all).collect();
    }
    Ok(all)
}

/// Puts the transport switch first on a cluster that is not on knet. Refuses other changes if no
/// switch is pending.
pub(super) fn transport_first<'a>(
    mut pending: Vec<PendingChange<'a>>,
    baseline: &Baseline<'a>,
) -> Result<Vec<PendingChange<'a>>, Obstacle> {
    if !transport::is_old(baseline) {
        return Ok(pending);
    }
    let moves = |change: &PendingChange<'_>| {
        let PendingChange::Outage(goal) = change else { return false };
        goal.transport().is_some()
    };
    if let Some(at) = pending.iter().position(moves) {
        if let Some(why) = transport::absent(baseline) {
            let message = format!("{why}; fix that by hand before the transport can change");
            return Obstacle::stop(Cause::OldTransport, message);
        }
        pending[..=at].rotate_right(1);
        return Ok(pending);
    }
    let leaves = || remove::plan::later(baseline, None).into_iter().next();
    let waits = pending
        .first()
        .and_then(PendingChange::summary)
        .or_else(leaves)
        .or_else(|| transport::absent(baseline));
    let differs = baseline.members().find_map(|(_, member)| transport::differs(baseline, member));
    match (differs, waits) {
        (Some(why), _) => transport::refuse(
            Field::of_cluster("totem.transport").choose(),
            format!("{why}; {STEP} to the right one"),
        ),
        (None, Some(waits)) => transport::refuse(
            transport::use_knet(),
            format!(
                "the cluster uses {}, where only the transport can be changed; {STEP} first \
             (pending: {waits})",
                baseline.config.transport()
            ),
        ),
        (None, None) => Ok(pending),
    }
}

impl PendingChange<'_> {
    /// Describes the change for the report.
    pub fn summary(&self) -> Option<String> {
        match self {
            Self::Unset(goal) => Some(goal.summary()),
            Self::Links(goal) => Some(goal.summary()),
            Self::Totem(goal) => totem::summary(goal),
            Self::Logging(goal) => Some(logging::summary(*goal)),
            Self::ObsoleteKeys => Some(obsolete_keys::SUMMARY.to_owned()),
            Self::Key(_) => Some("Rotate the authkey".to_owned()),
            Self::Join(node) => Some(join::plan::summary(node)),
            Self::Votes(_) => Some("Adjust the votes".to_owned()),
            Self::Device(goal) => Some(goal.summary()),
            Self::Datacenter(goal) => Some(datacenter::plan::summary(goal)),
            Self::Restarts(goal) => Some(goal.summary()),
            Self::Outage(goal) => Some(goal.summary()),
            Self::FinishRemoval(gone) => Some(remove::plan::finish_summary(*gone)),
        }
    }

    /// Returns whether the spec asks for this change, or it repairs what an earlier change or a
    /// failure left behind.
    pub fn motive(
        &self,
        PlanContext { situation: Situation { desired, .. }, baseline }: PlanContext<'_>,
    ) -> Motive {
        let repairs = match self {
            // A node that was declared dead still has the current key.
            Self::Key(generation) => *generation > desired.key_generation,
            // The spec asks for no other votes, so these are temporary ones.
            Self::Votes(_) => votes::goal(baseline).is_ok_and(|goal| goal.is_empty()),
            Self::Device(goal) => goal.restores_votes(baseline),
            Self::Unset(_)
            | Self::Links(_)
            | Self::Totem(_)
            | Self::Logging(_)
            | Self::ObsoleteKeys
            | Self::Join(_)
            | Self::Datacenter(_)
            | Self::Restarts(_)
            | Self::Outage(_)
            | Self::FinishRemoval(_) => false,
        };
        if repairs { Motive::Repair } else { Motive::Spec }
    }

    /// Whether it changes votes, stops a daemon, or changes what daemons need to communicate. The
    /// planner of a join decides for itself.
    pub const fn needs_all_members(&self) -> bool {
        match self {
            Self::Unset(_)
            | Self::Links(_)
            | Self::Logging(_)
            | Self::ObsoleteKeys
            | Self::Datacenter(_)
            | Self::Join(_) => false,
            Self::Totem(goal) => goal.cipher.is_some() || goal.hash.is_some(),
            Self::Key(_)
            | Self::Votes(_)
            | Self::Device(_)
            | Self::Restarts(_)
            | Self::Outage(_)
            | Self::FinishRemoval(_) => true,
        }
    }

    /// Whether it only reverts an out-of-band edit.
    pub fn only_reverts_drift(&self, context: PlanContext<'_>) -> bool {
        let PlanContext { situation: Situation { desired, observed, .. }, baseline } = context;
        match self {
            Self::Datacenter(goal) => is_only_edited(desired, observed, goal),
            // The authkey is not part of corosync.conf, and obsolete keys have no value to revert.
            // A key is only unset after an edit of the spec, or after an interrupted change.
            Self::Key(_) | Self::ObsoleteKeys | Self::Unset(_) => false,
            Self::Links(_)
            | Self::Totem(_)
            | Self::Logging(_)
            | Self::Join(_)
            | Self::Votes(_)
            | Self::Device(_)
            | Self::Restarts(_)
            | Self::Outage(_)
            | Self::FinishRemoval(_) => only_edited(desired, observed, &baseline.conf),
        }
    }

    /// Returns the plan, and the summaries of the parts that are left for later plans.
    pub fn plan(self, context: PlanContext<'_>) -> Result<(Plan<Proposed>, Vec<String>), Obstacle> {
        let plan = match self {
            Self::Links(goal) => {
                let links::Planned { plan, later } = links::plan(context, goal)?;
                return Ok((plan, later));
            }
            Self::Unset(goal) => unset::plan(context, &goal),
            Self::Totem(goal) => totem::plan(context, goal),
            Self::Logging(goal) => logging::plan(context, goal),
            Self::ObsoleteKeys => obsolete_keys::plan(context),
            Self::Key(generation) => authkey::plan::plan(context, generation),
            Self::Join(node) => {
                match context.baseline.gone.iter().find(|gone| gone.node.host == node.host) {
                    Some(gone) => {
                        let plan = remove::plan::finish_removal(context, *gone)?;
                        return Ok((plan, vec![join::plan::summary(node)]));
                    }
                    None => join::plan::plan(context, node),
                }
            }
            Self::Votes(goal) => votes::plan(context, &goal),
            Self::Device(goal) => qdevice::plan::plan(context, &goal),
            Self::Datacenter(goal) => datacenter::plan::plan(context, &goal),
            Self::Restarts(goal) => rolling_restart::plan(context, &goal),
            Self::Outage(goal) => full_restart::plan(context, goal),
            Self::FinishRemoval(gone) => remove::plan::finish_removal(context, gone),
        };
        Ok((plan?, Vec::new()))
    }
}
