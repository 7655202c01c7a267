//! The `Quorate` condition of a cluster.
//!
//! After a partition the minority may report its new ring first. The majority's reports then count
//! as outdated (superseded), as they would if its nodes had lost power. The condition is `Unknown`
//! for a moment to tell these cases apart.

use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use pvecm_core::reason::Cause;
use pvecm_core::reason::Reason;
use pvecm_core::situation::freshness::{Freshness, split_brain};
use pvecm_crds::condition::kind;
use pvecm_crds::limited;

use super::draft::Draft;
use crate::cluster_controller::read::Observation;

/// How long the majority partition has to report its new ring. Transition times are rounded down to
/// seconds, so one second is guaranteed.
const GRACE: SignedDuration = SignedDuration::from_secs(2);
/// How often the cluster is reconciled during [`GRACE`].
const RECHECK: Duration = Duration::from_millis(500);

/// The condition, from current reports only.
pub(super) fn quorate(seen: &Observation, now: Timestamp) -> Draft {
    let current = || seen.state.observed.current().map(|(_, view)| view);
    let is_in_grace = |old: &Condition| {
        old.status == "True" || now.duration_since(old.last_transition_time.0) < GRACE
    };
    // The hosts of a new cluster have their corosync.conf some seconds before they have quorum.
    let is_forming = seen.state.open.as_ref().is_some_and(|change| change.parent.is_none());
    if let Some(message) = split_brain(current()) {
        Draft::new(kind::QUORATE, "True", Reason::SplitBrain, limited(&message))
    } else if current().any(|view| view.quorate) {
        Draft::new(kind::QUORATE, "True", Reason::Quorate, "the cluster has quorum")
    } else if undecided(seen).is_some_and(is_in_grace) {
        let message = "the membership changed, and the nodes that had quorum have not reported yet";
        Draft::new(kind::QUORATE, "Unknown", Reason::Unknown, message)
    } else if current().next().is_none() {
        Draft::new(
            kind::QUORATE,
            "Unknown",
            Reason::Unknown,
            "no agent of this cluster is connected",
        )
    } else if is_forming || current().all(|view| view.disk_file.is_none()) {
        Draft::new(kind::QUORATE, "Unknown", Reason::NotFormed, "there is no cluster yet")
    } else {
        let reason = Reason::Cause(Cause::NotQuorate);
        Draft::new(kind::QUORATE, "False", reason, "no host with a current report is quorate")
    }
}

/// When to reconcile again to end the grace period. Hosts that lost power trigger no reconcile.
pub fn recheck(seen: &Observation) -> Option<Duration> {
    undecided(seen).map(|_| RECHECK)
}

/// The stored `Quorate` condition, if only reports from an older ring show quorum and the condition
/// is not `False` yet.
fn undecided(seen: &Observation) -> Option<&Condition> {
    let conditions = &seen.cluster.as_ref()?.status.as_ref()?.conditions;
    let old = conditions.iter().find(|old| old.type_ == kind::QUORATE && old.status != "False")?;
    let claims_quorum = |freshness: Freshness<'_>| {
        seen.state
            .observed
            .hosts
            .values()
            .any(|view| view.quorate && seen.state.observed.freshness(view) == freshness)
    };
    (!claims_quorum(Freshness::Current) && claims_quorum(Freshness::Superseded)).then_some(old)
}
