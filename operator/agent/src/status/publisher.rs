//! Builds and publishes the status of this host's PveHost.

use std::sync::Arc;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use pvecm_core::change::{Course, StageResult};
use pvecm_core::ids::{ChangeNumber, Digest, HostName};
use pvecm_core::node::ledger::AskedBy;
use pvecm_core::protocol::Attempt;
use pvecm_crds::condition::{kind, reason};
use pvecm_crds::host::{
    AppliedStage, HostAuthkey, Ledger as LedgerStatus, ObeyedSpec, PveHostStatus, SealedSecret,
};
use pvecm_crds::{PveChange, limited};
use serde_json::Value;
use tokio::sync::watch;
use tokio::time::Instant;
use tracing::Span;

use crate::agent::{Agent, VERIFY_AFTER};
use crate::execute::group::progress;
use crate::observe::{ConditionUpdate, drift_status, facts, number, status};
use crate::status::throttle::Urgent;

impl Agent {
    /// Publishes the status if it has changed.
    pub(crate) fn publish(
        &mut self,
        out: &watch::Sender<Option<PveHostStatus>>,
        expiry: Option<jiff::Timestamp>,
    ) {
        // The conditions' transition times are unknown until the PveHost has been received.
        let Some(host) = &self.pve_host else { return };
        if !self.pace.is_due(self.group_runs(), self.urgent()) {
            return;
        }
        let claim = host.status.as_ref().and_then(|status| status.cluster.as_ref());
        let known = claim.and_then(|cluster| cluster.config_digest.as_deref());
        let generation = host.metadata.generation;
        let now = Time(self.host.clock.time());
        let mut status = status(&self.observed, &self.identity, known);
        status.link_faults = self.link_faults();
        let mut all = if self.is_witness() {
            self.witness_facts()
        } else {
            facts(&self.observed, self.drift.shown(), &status.link_faults)
        };
        status.measured = self.measured();
        status.device = self.device_status();
        status.witness = self.witness_status();
        status.drift = drift_status(self.drift.shown());
        all.extend(self.unshared());
        let applied = self.applied();
        all.push(applied_fact(applied.as_ref(), self.refusal.as_deref()));
        status.observed_generation = generation;
        status.conditions = self.conditions.update(all, generation, &now);
        status.applied = applied;
        status.authkey = self.observed.authkey.map(|fingerprint| HostAuthkey {
            fingerprint: fingerprint.to_string(),
            generation: i32::try_from(self.ledger_file.ledger().key_generation).unwrap_or(i32::MAX),
        });
        status.ledger = Some(self.remembered());
        let tombstones = self.ledger_file.ledger().tombstones.iter();
        status.tombstones = tombstones.take(256).map(Into::into).collect();
        status.sealed = self.sealed();
        status.token_expiry = expiry.map(Time);
        let moved = out.send_if_modified(|current| {
            let differs = current.as_ref() != Some(&status);
            *current = Some(status);
            differs
        });
        if moved {
            self.unverified_since = Some(Instant::now());
        }
        self.republish_if_lost(out);
    }

    fn urgent(&self) -> Urgent {
        let pending = self.ledger_file.ledger().pending.as_ref();
        let acting = pending.filter(|p| progress(p.record.as_ref()).0 == StageResult::Acting);
        Urgent {
            acts_in: acting.map(|pending| pending.attempt),
            quorate: self.observed.quorate(),
            ring: self.observed.corosync.as_ref().map(|corosync| corosync.ring.clone()),
        }
    }

    /// Publishes the status again if the API server has lost it, after a restore from a backup or a
    /// recreated object. Otherwise it could stay stale until something changes on this host.
    fn republish_if_lost(&mut self, out: &watch::Sender<Option<PveHostStatus>>) {
        if self.unverified_since.is_none_or(|since| since.elapsed() < VERIFY_AFTER) {
            return;
        }
        let stored = self.pve_host.as_ref().and_then(|host| host.status.as_ref());
        let (published, stored) = (own_part(out.borrow().as_ref()), own_part(stored));
        let same = published == stored || sorted(published) == sorted(stored);
        self.unverified_since = (!same).then(Instant::now);
        if !same {
            out.send_modify(|_| ());
        }
    }

    fn remembered(&self) -> LedgerStatus {
        let ledger = self.ledger_file.ledger();
        let asked_by = ledger.asked_by.as_ref().map(|AskedBy { cluster_uid, generation }| {
            ObeyedSpec { cluster_uid: cluster_uid.clone(), generation: *generation }
        });
        LedgerStatus { highest_change: number(ledger.highest.0), asked_by }
    }

    /// Returns the span that adds the stage's fields to each log line.
    pub(crate) fn log_of(&self, attempt: Attempt) -> Span {
        let host = self.pve_host.as_ref();
        let claim = host.and_then(|host| host.status.as_ref()?.cluster.as_ref());
        let namespace = host.and_then(|host| host.metadata.namespace.as_ref());
        let cluster = claim.zip(namespace).map(|(claim, at)| format!("{at}/{}", claim.name));
        tracing::info_span!("stage", cluster, change = attempt.change.0, stage = attempt.stage)
    }

    pub(crate) fn applied(&self) -> Option<AppliedStage> {
        let ledger = self.ledger_file.ledger();
        let stage_number = |stage: u32| i32::try_from(stage).unwrap_or(i32::MAX);
        let entry =
            |change: u64, digest: Digest, stage: u32, (result, message): (StageResult, String)| {
                AppliedStage {
                    change: number(change),
                    change_digest: digest.to_string(),
                    stage: stage_number(stage),
                    result: result.into(),
                    message: limited(&message),
                }
            };
        if let Some(pending) = &ledger.pending {
            let at = pending.attempt;
            let so_far = if pending.stage.course == Course::Local {
                (StageResult::Acting, String::new())
            } else {
                progress(pending.record.as_ref())
            };
            return Some(entry(at.change.0, ledger.digest?, at.stage, so_far));
        }
        let last = ledger.last.clone()?;
        Some(entry(last.change.0, last.digest, last.stage, (last.result, last.message)))
    }

    /// Whether a change is still unfinished, as far as this host knows. Each cluster numbers its
    /// own changes, so only the cluster whose change this host accepted last counts.
    pub(crate) fn is_open(&self, change: ChangeNumber) -> bool {
        let asked_by = self.ledger_file.ledger().asked_by.as_ref();
        let open = |c: &Arc<PveChange>| {
            c.spec.number == number(change.0)
                && asked_by.is_none_or(|asked_by| asked_by.cluster_uid == c.spec.cluster_ref.uid)
                && c.status.as_ref().is_none_or(|status| status.outcome.is_none())
        };
        self.changes.values().any(open)
    }

    /// Returns the secrets that were encrypted in the newest change, while that change is open.
    fn sealed(&self) -> Vec<SealedSecret> {
        let ledger = self.ledger_file.ledger();
        let change = number(ledger.highest.0);
        if !self.is_open(ledger.highest) {
            return Vec::new();
        }
        let secret = |(to, data): (&HostName, &String)| SealedSecret {
            change,
            to: to.to_string(),
            data: data.clone(),
        };
        ledger.sealed.iter().map(secret).collect()
    }
}

/// Returns the status without the fields that the operator writes.
fn own_part(status: Option<&PveHostStatus>) -> Option<PveHostStatus> {
    let mut own = status.cloned()?;
    own.cluster = None;
    own.clusters = Vec::new();
    own.conditions.retain(|condition| condition.type_ != kind::CONNECTED);
    Some(own)
}

/// The form in which statuses are compared: within the schema's bounds, and with sorted lists.
fn sorted(status: Option<PveHostStatus>) -> Option<Value> {
    let mut value = pvecm_crds::bounds::host_status(&status?).json;
    sort(&mut value);
    Some(value)
}

fn sort(value: &mut Value) {
    match value {
        Value::Object(fields) => fields.values_mut().for_each(sort),
        Value::Array(items) => {
            items.iter_mut().for_each(sort);
            items.sort_by_cached_key(Value::to_string);
        }
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

fn applied_fact(applied: Option<&AppliedStage>, refusal: Option<&str>) -> ConditionUpdate {
    if let Some(refusal) = refusal {
        return (kind::APPLIED, false, reason::CHANGE_REFUSED, refusal.to_owned());
    }
    let Some(applied) = applied else {
        return (kind::APPLIED, true, reason::AS_WANTED, String::new());
    };
    let message = applied.message.clone();
    match StageResult::from(applied.result) {
        StageResult::Confirmed => (kind::APPLIED, true, reason::AS_WANTED, message),
        StageResult::Prepared | StageResult::Acting => {
            (kind::APPLIED, false, reason::CHANGE_IN_PROGRESS, message)
        }
        StageResult::RolledBack => (kind::APPLIED, false, reason::ROLLED_BACK, message),
        StageResult::Refused => (kind::APPLIED, false, reason::REFUSED, message),
        StageResult::Failed => (kind::APPLIED, false, reason::FAILED, message),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::encryption::SealingKey;
    use crate::ledger_file::LedgerFile;
    use crate::observe::Identity;
    use crate::testing::{FakeHost, MemoryStore};
    use pvecm_crds::PveHost;

    fn agent() -> Agent {
        let key = SealingKey::open(&MemoryStore::default()).unwrap();
        let own = (Identity::default(), key);
        let ledger_file = LedgerFile::open(Arc::new(MemoryStore::default())).unwrap();
        Agent::new(FakeHost::fresh().host(), "n1".parse().unwrap(), own, ledger_file)
    }

    /// Delivers a PveHost with this status, as the watch would.
    fn deliver(agent: &mut Agent, status: Option<PveHostStatus>) {
        let mut host = PveHost::new("n1", pvecm_crds::PveHostSpec::default());
        host.status = status;
        agent.wanted(crate::api::ApiUpdate::Host(Box::new(host)));
    }

    #[tokio::test(start_paused = true)]
    async fn republishes_only_a_status_that_the_api_server_has_lost() {
        let mut agent = agent();
        let (out, mut published) = watch::channel(None);
        deliver(&mut agent, None);
        agent.publish(&out, None);
        let status = published.borrow_and_update().clone().unwrap();
        // The operator's fields and a different order do not count as a difference.
        let mut shown = status.clone();
        shown.conditions.reverse();
        shown.clusters.push(pvecm_crds::host::ServedCluster::default());
        shown.conditions.push(k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition {
            type_: kind::CONNECTED.to_owned(),
            ..shown.conditions[0].clone()
        });
        deliver(&mut agent, Some(shown));
        tokio::time::advance(VERIFY_AFTER).await;
        agent.publish(&out, None);
        assert!(!published.has_changed().unwrap());

        let older = PveHostStatus { hostname: Some("before".to_owned()), ..status };
        for lost in [None, Some(older)] {
            deliver(&mut agent, lost);
            agent.publish(&out, None);
            assert!(!published.has_changed().unwrap(), "the watch may be late");
            tokio::time::advance(VERIFY_AFTER).await;
            agent.publish(&out, None);
            assert!(published.has_changed().unwrap());
            published.mark_unchanged();
        }
    }
}
