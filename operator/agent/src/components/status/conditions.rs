//! The conditions of this host's PveHost.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use pvecm_core::change::StageResult;
use pvecm_core::node::boot_check::Idle;
use pvecm_core::node::ledger::Ledger;
use pvecm_core::node::state::HostState;
use pvecm_core::plan::drift::HostDrift;
use pvecm_core::reason::Cause;
use pvecm_core::reason::Reason;
use pvecm_crds::condition::kind;
use pvecm_crds::host::{AppliedStage, HostLinkFault, LinkClass};
use pvecm_crds::limited;

use crate::components::qnetd::QnetdFault;

/// A condition without its transition time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ConditionUpdate {
    pub kind: &'static str,
    pub is_true: bool,
    pub reason: Reason,
    pub message: String,
}

impl ConditionUpdate {
    /// A condition that is true, as it should be.
    const fn fine(kind: &'static str) -> Self {
        Self { kind, is_true: true, reason: Reason::AsWanted, message: String::new() }
    }

    /// A condition that is false for this reason.
    fn wrong(kind: &'static str, reason: impl Into<Reason>, message: impl Into<String>) -> Self {
        Self { kind, is_true: false, reason: reason.into(), message: message.into() }
    }
}

/// The conditions of a host that is or may become a member.
pub(crate) fn of_member(
    state: &HostState,
    drift: &[HostDrift],
    faults: &[HostLinkFault],
) -> Vec<ConditionUpdate> {
    let mut all = vec![
        explain_idle(ready(state), state),
        explain_idle(quorate(state), state),
        links_healthy(faults),
        drifted(drift),
    ];
    all.extend(state.root_login_refusal.as_ref().map(|why| {
        ConditionUpdate::wrong(
            kind::ROOT_LOGIN_ALLOWED,
            Cause::RootLoginRefused,
            limited(&why.to_string()),
        )
    }));
    all
}

/// The condition `Ready` while a source does not answer.
pub(super) fn unanswered(message: String) -> ConditionUpdate {
    ConditionUpdate::wrong(kind::READY, Reason::DoesNotAnswer, message)
}

/// The condition `Ready` of a host whose /etc/pve only seems to work.
pub(super) fn not_ready(message: &str) -> ConditionUpdate {
    ConditionUpdate::wrong(kind::READY, Reason::NotReady, message)
}

/// The conditions of a witness. It is not a member, so corosync need not run.
pub(super) fn of_witness(fault: Option<&QnetdFault>) -> Vec<ConditionUpdate> {
    vec![fault.map_or(ConditionUpdate::fine(kind::READY), |fault| {
        ConditionUpdate::wrong(kind::READY, Reason::NotReady, fault.to_string())
    })]
}

fn ready(state: &HostState) -> ConditionUpdate {
    let why_not = if !state.mounted {
        "pmxcfs is not mounted at /etc/pve"
    } else if !state.writable {
        "/etc/pve is read-only"
    } else if state.corosync.is_some() && !state.quorate() {
        "corosync runs without quorum"
    } else {
        return ConditionUpdate::fine(kind::READY);
    };
    ConditionUpdate::wrong(kind::READY, Reason::NotReady, why_not)
}

fn quorate(state: &HostState) -> ConditionUpdate {
    let why_not = match &state.corosync {
        Some(corosync) if corosync.quorate => return ConditionUpdate::fine(kind::QUORATE),
        Some(_) => "this host is not in the quorate partition",
        None => "corosync does not run",
    };
    ConditionUpdate::wrong(kind::QUORATE, Cause::NotQuorate, why_not)
}

/// Gives a false condition the reason why corosync is not running, if that is known.
fn explain_idle(condition: ConditionUpdate, state: &HostState) -> ConditionUpdate {
    let Some(idle) = state.idle.as_ref().filter(|_| !condition.is_true) else { return condition };
    let reason = match idle {
        Idle::Held(_) => Reason::Held,
        Idle::Outrun { .. } => Reason::Outrun,
    };
    ConditionUpdate::wrong(condition.kind, reason, idle.sentence())
}

fn links_healthy(faults: &[HostLinkFault]) -> ConditionUpdate {
    let broken = faults.iter().filter(|fault| fault.class == LinkClass::Broken).count();
    let (reason, message) = match faults.first() {
        None => return ConditionUpdate::fine(kind::LINKS_HEALTHY),
        Some(_) if broken > 0 => (
            Reason::LinkFaults,
            format!("{broken} configured links to other members are not connected"),
        ),
        Some(HostLinkFault { link, node_id, class, .. }) => {
            (Reason::LinksDegraded, format!("link {link} to node {node_id} is {class:?}"))
        }
    };
    ConditionUpdate::wrong(kind::LINKS_HEALTHY, reason, message)
}

fn drifted(drift: &[HostDrift]) -> ConditionUpdate {
    let is_true = !drift.is_empty();
    let reason = if is_true { Reason::EditedElsewhere } else { Reason::AsWanted };
    let entries: Vec<String> = drift.iter().map(HostDrift::to_string).collect();
    ConditionUpdate { kind: kind::DRIFTED, is_true, reason, message: entries.join("; ") }
}

/// The condition `KeysShared`, which exists only while it is false.
pub(super) fn keys_shared(ledger: &Ledger) -> Option<ConditionUpdate> {
    const NOT_YET: &str = "the node's certificate and SSH keys are not set up yet";
    let (reason, message) = match ledger.unshared.map(|_| ledger.sharing_error.as_deref())? {
        Some(error) => (Reason::KeySharingFailed, sharing_failure(error)),
        None => (Reason::KeysNotShared, NOT_YET.to_owned()),
    };
    Some(ConditionUpdate::wrong(kind::KEYS_SHARED, reason, limited(&message)))
}

fn sharing_failure(error: &str) -> String {
    format!(
        "failed to set up the node's certificate and SSH keys ({error}); fix the cause, then run \
         `pvecm updatecerts --force` on the node"
    )
}

/// The condition `Applied`, from the last stage and the reason to refuse the newest change.
pub(super) fn applied(stage: Option<&AppliedStage>, refusal: Option<&str>) -> ConditionUpdate {
    if let Some(refusal) = refusal {
        return ConditionUpdate::wrong(kind::APPLIED, Reason::ChangeRefused, refusal);
    }
    let Some(stage) = stage else { return ConditionUpdate::fine(kind::APPLIED) };
    let (is_true, reason) = match stage.result {
        StageResult::Confirmed => (true, Reason::AsWanted),
        StageResult::Prepared | StageResult::Acting => (false, Reason::ChangeInProgress),
        StageResult::RolledBack => (false, Reason::RolledBack),
        StageResult::Refused => (false, Reason::Refused),
        StageResult::Failed => (false, Reason::Failed),
    };
    ConditionUpdate { kind: kind::APPLIED, is_true, reason, message: stage.message.clone() }
}

/// Conditions whose transition times move only when their status does.
#[derive(Debug, Clone, Default)]
pub(crate) struct Conditions(BTreeMap<String, Condition>);

impl Conditions {
    /// Adopts the transition times that an earlier run stored in the API server.
    pub fn seed(&mut self, known: &[Condition]) {
        for condition in known {
            if !self.0.contains_key(&condition.type_) {
                self.0.insert(condition.type_.clone(), condition.clone());
            }
        }
    }

    /// Builds the conditions from these updates.
    pub fn update(
        &mut self,
        updates: Vec<ConditionUpdate>,
        generation: Option<i64>,
        now: &Time,
    ) -> Vec<Condition> {
        let mut conditions = Vec::new();
        for ConditionUpdate { kind, is_true, reason, message } in updates {
            let status = if is_true { "True" } else { "False" };
            let before = self.0.get(kind).filter(|before| before.status == status);
            let condition = Condition {
                type_: kind.to_owned(),
                status: status.to_owned(),
                reason: reason.as_str().to_owned(),
                message,
                observed_generation: generation,
                last_transition_time: before
                    .map_or_else(|| now.clone(), |before| before.last_transition_time.clone()),
            };
            if before.is_none() {
                self.0.insert(kind.to_owned(), condition.clone());
            }
            conditions.push(condition);
        }
        conditions
    }
}
