//! Publishes Kubernetes events, once per transition.

use k8s_openapi::api::core::v1::ObjectReference;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::Resource;
use kube::runtime::events::{Event, EventType};
use pvecm_core::health;
use pvecm_core::reason::Cause;
use pvecm_core::rollout::Outcome;
use pvecm_crds::condition::{kind, reason};
use pvecm_crds::problem::Problem;
use pvecm_crds::{PveChange, limited};

use super::apply::Applied;
use super::read::Observation;
use crate::context::Context;

/// Makes the enum and the list of its variants from one table.
macro_rules! news {
    ($($(#[$doc:meta])+ $name:ident: $type:ident,)+) => {
        /// A kind of event. The variant's name is the event's reason.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum ClusterEvent { $($(#[$doc])+ $name),+ }

        impl ClusterEvent {
            #[cfg(test)]
            const ALL: &'static [Self] = &[$(Self::$name),+];

            const fn type_(self) -> EventType {
                match self { $(Self::$name => EventType::$type),+ }
            }
        }
    };
}

news! {
    /// The operator planned a change and created its `PveChange`.
    ChangeCreated: Normal,
    /// A change is ready and waits for approval.
    WaitingForApproval: Normal,
    /// All stages of a change are applied.
    ChangeSucceeded: Normal,
    /// A change ended between two stages, or before the first, because it was outdated or deleted.
    ChangeSuperseded: Normal,
    /// The hosts rolled back a stage of a change.
    ChangeRolledBack: Warning,
    /// A stage of a change is neither applied nor rolled back.
    ChangeFailed: Warning,
    /// The operator cannot continue without an administrator.
    Stalled: Warning,
    /// A managed value was edited out of band.
    Drifted: Warning,
    /// No connected host is quorate.
    QuorumLost: Warning,
    /// A host is quorate again.
    QuorumRegained: Normal,
    /// Two partitions have quorum at the same time.
    SplitBrain: Warning,
    /// An agent's heartbeat is missing.
    HostsSilent: Warning,
    /// All agents are connected again.
    HostsHeard: Normal,
    /// The health checks list a new problem.
    ProblemBegan: Warning,
    /// A problem is no longer listed.
    ProblemEnded: Normal,
    /// An entry of the spec is valid but probably mistaken.
    SpecWarning: Warning,
}

/// Logs the effect of a reconcile and publishes its event.
pub async fn of_effect(seen: &Observation, applied: &Applied, context: &Context) {
    let (news, name, note) = match applied {
        // No event: stages come and go within seconds, and the change's own object shows them.
        Applied::Released(_, stage) => return log_release(*stage),
        Applied::Created(name) => {
            (ClusterEvent::ChangeCreated, name, format!("created change {name}"))
        }
        Applied::Finished(name, ending) => {
            context.metrics.ended(ending.outcome());
            (ended(ending.outcome()), name, format!("{name}: {ending}"))
        }
        Applied::NoEvent | Applied::DeletionAllowed | Applied::Nothing => return,
    };
    log(seen, news, &note);
    publish(seen, news, &note, Some(name), context).await;
}

fn log_release(stage: u32) {
    tracing::info!(stage, "stage released");
}

fn log(seen: &Observation, news: ClusterEvent, note: &str) {
    // A change that was just created is not among the objects that this reconcile read.
    let change =
        seen.state.open.as_ref().map_or(seen.state.observed.last_change.next(), |open| open.number);
    tracing::info!(change = change.0, reason = ?news, note, "change updated");
}

const fn ended(outcome: Outcome) -> ClusterEvent {
    match outcome {
        Outcome::Succeeded => ClusterEvent::ChangeSucceeded,
        Outcome::RolledBack => ClusterEvent::ChangeRolledBack,
        Outcome::Superseded => ClusterEvent::ChangeSuperseded,
        Outcome::Failed => ClusterEvent::ChangeFailed,
    }
}

/// Publishes an event for each notable transition of a condition.
pub async fn moved(seen: &Observation, now: &[Condition], context: &Context) {
    let status = seen.cluster.as_ref().and_then(|cluster| cluster.status.as_ref());
    let before = status.map(|status| status.conditions.as_slice()).unwrap_or_default();
    for condition in now {
        let old = before.iter().find(|old| old.type_ == condition.type_);
        let Some(news) = news(old, condition) else { continue };
        // Equal events form one series unless their related objects differ.
        let open = seen.state.open.as_ref().filter(|_| news == ClusterEvent::WaitingForApproval);
        let change = open.map(|change| &change.name);
        publish(seen, news, &condition.message, change, context).await;
    }
}

/// Logs the problems that began and ended, and publishes an event for each.
pub async fn of_problems(
    seen: &Observation,
    began: &[&Problem],
    ended: &[&Problem],
    context: &Context,
) {
    let began = began.iter().map(|it| {
        (ClusterEvent::ProblemBegan, format!("{}: {}", it.code, health::Problem::from(*it)))
    });
    let ended = ended
        .iter()
        .map(|it| (ClusterEvent::ProblemEnded, format!("{}: {}", it.code, it.headline)));
    for (news, note) in began.chain(ended).collect::<Vec<_>>() {
        tracing::info!(reason = ?news, note, "health changed");
        publish(seen, news, &note, None, context).await;
    }
}

/// Publishes an event for each warning about the spec that the stored status does not have.
pub async fn of_warnings(seen: &Observation, warnings: &[String], context: &Context) {
    let stored = seen.cluster.as_ref().and_then(|cluster| cluster.status.as_ref());
    for warning in warnings {
        if !stored.is_some_and(|status| status.warnings.contains(warning)) {
            publish(seen, ClusterEvent::SpecWarning, warning, None, context).await;
        }
    }
}

/// Publishes the request for approval on the change itself, where `kubectl describe` shows it.
pub async fn of_waiting_change(change: &PveChange, request: &str, context: &Context) {
    let event = event(ClusterEvent::WaitingForApproval, request, None);
    context.tell(&event, &change.object_ref(&())).await;
}

/// Returns the event for a condition, or `None` if its status and reason are unchanged.
fn news(old: Option<&Condition>, now: &Condition) -> Option<ClusterEvent> {
    let is_true = now.status == "True";
    let reason = now.reason.as_str();
    let was = old.map(|old| old.reason.as_str()).unwrap_or_default();
    let was_true = old.is_some_and(|old| old.status == "True");
    let is_same = old.is_some_and(|old| old.status == now.status) && was == reason;
    let no_quorum = Cause::NotQuorate.reason();
    let silent = reason::HEARTBEAT_STALE;
    match now.type_.as_str() {
        _ if is_same => None,
        kind::STALLED if is_true => Some(ClusterEvent::Stalled),
        kind::RECONCILING if is_true && reason == reason::WAITING_FOR_APPROVAL => {
            Some(ClusterEvent::WaitingForApproval)
        }
        kind::DRIFTED if is_true && !was_true => Some(ClusterEvent::Drifted),
        kind::QUORATE if reason == reason::SPLIT_BRAIN => Some(ClusterEvent::SplitBrain),
        kind::QUORATE if reason == no_quorum => Some(ClusterEvent::QuorumLost),
        kind::QUORATE if is_true && was == no_quorum => Some(ClusterEvent::QuorumRegained),
        kind::HOSTS_CONNECTED if reason == silent => Some(ClusterEvent::HostsSilent),
        kind::HOSTS_CONNECTED if is_true && was == silent => Some(ClusterEvent::HostsHeard),
        _ => None,
    }
}

/// Publishes an event. A lost event is not retried, because the conditions have the same
/// information.
async fn publish(
    seen: &Observation,
    news: ClusterEvent,
    note: &str,
    change: Option<&String>,
    context: &Context,
) {
    let Some(cluster) = &seen.cluster else { return };
    let related = change.map(|name| ObjectReference {
        api_version: Some(PveChange::api_version(&()).into_owned()),
        kind: Some(PveChange::kind(&()).into_owned()),
        namespace: Some(seen.key.namespace.clone()),
        name: Some(name.clone()),
        ..ObjectReference::default()
    });
    context.tell(&event(news, note, related), &cluster.object_ref(&())).await;
}

fn event(news: ClusterEvent, note: &str, related: Option<ObjectReference>) -> Event {
    Event {
        type_: news.type_(),
        reason: format!("{news:?}"),
        note: Some(limited(note)),
        action: "Reconcile".to_owned(),
        secondary: related,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_keep_their_reasons_and_types() {
        let name = |news: &ClusterEvent| format!("{news:?}: {:?}", news.type_());
        pvecm_compat::assert_kept("events", ClusterEvent::ALL.iter().map(name));
    }

    #[test]
    fn the_documentation_lists_exactly_these_events() {
        const PAGE: &str = include_str!("../../../docs/reference/events.md");
        let rows = PAGE.lines().filter(|line| line.starts_with("| `"));
        let cells = |row: &'static str| row.split(" | ").take(2).collect::<Vec<_>>();
        let wanted = ClusterEvent::ALL.iter().map(|news| {
            let is_normal = matches!(news.type_(), EventType::Normal);
            [format!("| `{news:?}`"), if is_normal { "Normal" } else { "Warning" }.to_owned()]
        });
        let rows: Vec<_> = rows.map(cells).collect();
        let wanted: Vec<_> = wanted.collect();
        assert_eq!(rows, wanted);
    }

    #[test]
    fn publishes_an_event_only_on_a_transition() {
        let condition = |type_: &str, (status, reason): (&str, &str)| Condition {
            type_: type_.to_owned(),
            status: status.to_owned(),
            reason: reason.to_owned(),
            message: String::new(),
            observed_generation: None,
            last_transition_time: jiff::Timestamp::UNIX_EPOCH.into(),
        };
        let fine = ("True", "HeartbeatFresh");
        let stale = ("False", "HeartbeatStale");
        let quorate = ("True", "Quorate");
        let lost = ("False", "NotQuorate");
        let unknown = ("Unknown", "Unknown");
        let unformed = ("Unknown", "NotFormed");
        for (kind, was, is, expected) in [
            (kind::HOSTS_CONNECTED, fine, stale, Some(ClusterEvent::HostsSilent)),
            (kind::HOSTS_CONNECTED, unknown, stale, Some(ClusterEvent::HostsSilent)),
            (kind::HOSTS_CONNECTED, fine, ("False", "HostAway"), None),
            (kind::HOSTS_CONNECTED, stale, fine, Some(ClusterEvent::HostsHeard)),
            (kind::HOSTS_CONNECTED, unknown, fine, None),
            (kind::QUORATE, quorate, lost, Some(ClusterEvent::QuorumLost)),
            (kind::QUORATE, lost, quorate, Some(ClusterEvent::QuorumRegained)),
            (kind::QUORATE, unformed, quorate, None),
            (
                kind::STALLED,
                ("True", "HostAway"),
                ("True", "NotQuorate"),
                Some(ClusterEvent::Stalled),
            ),
            (kind::STALLED, ("True", "HostAway"), ("False", "AsWanted"), None),
            (kind::READY, fine, lost, None),
        ] {
            let was = condition(kind, was);
            let is = condition(kind, is);
            assert_eq!(
                news(Some(&was), &is),
                expected,
                "{kind} from {} to {}",
                was.reason,
                is.reason
            );
            assert_eq!(news(Some(&is), &is), None, "{kind} stays {}", is.reason);
        }
    }
}
