//! The `Quorate` condition of a cluster.
//!
//! After a partition the minority may report its new ring first. The majority's reports then count
//! as outdated (superseded), as they would if its nodes had lost power. The condition is `Unknown`
//! for a moment to tell these cases apart.

use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use pvecm_core::freshness::{Freshness, split_brain};
use pvecm_core::plan::Blocker;
use pvecm_crds::condition::{kind, reason};
use pvecm_crds::limited;

use super::Observation;
use super::conditions::Claim;

/// How long the majority partition has to report its new ring. Transition times are rounded down to
/// seconds, so one second is guaranteed.
const GRACE: SignedDuration = SignedDuration::from_secs(2);
/// How often the cluster is reconciled during [`GRACE`].
const RECHECK: Duration = Duration::from_millis(500);

/// The condition, from current reports only.
pub(super) fn quorate(seen: &Observation, now: Timestamp) -> Claim {
    let current = || seen.view.current().map(|(_, view)| view);
    let is_in_grace = |old: &Condition| {
        old.status == "True" || now.duration_since(old.last_transition_time.0) < GRACE
    };
    if let Some(message) = split_brain(current()) {
        Claim::new(kind::QUORATE, "True", reason::SPLIT_BRAIN, limited(&message))
    } else if current().any(|view| view.quorate) {
        Claim::new(kind::QUORATE, "True", reason::QUORATE, "the cluster has quorum")
    } else if undecided(seen).is_some_and(is_in_grace) {
        let message = "the membership changed, and the nodes that had quorum have not reported yet";
        Claim::new(kind::QUORATE, "Unknown", reason::UNKNOWN, message)
    } else if current().next().is_none() {
        Claim::new(
            kind::QUORATE,
            "Unknown",
            reason::UNKNOWN,
            "no agent of this cluster is connected",
        )
    } else if current().all(|view| view.disk_file.is_none()) {
        Claim::new(kind::QUORATE, "Unknown", reason::NOT_FORMED, "there is no cluster yet")
    } else {
        let reason = Blocker::NotQuorate.reason();
        Claim::new(kind::QUORATE, "False", reason, "no host with a current report is quorate")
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
        seen.view.hosts.values().any(|view| view.quorate && seen.view.freshness(view) == freshness)
    };
    (!claims_quorum(Freshness::Current) && claims_quorum(Freshness::Superseded)).then_some(old)
}
