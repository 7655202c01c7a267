//! Writes one line to Proxmox VE's cluster log when a change ends, so that administrators see it in
//! the web interface.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::FutureExt;
use pvecm_crds::PveChange;
use pvecm_crds::change::{Outcome, Plan};

use crate::agent::{Agent, Work};
use crate::observe::number;
use crate::ports::LogEntry;

impl Agent {
    /// Logs the changes that have finished since the previous update of `changes`. Nothing is
    /// logged for the first update after the agent's start, so no line is written twice.
    pub(crate) fn log_finished(&self, changes: &BTreeMap<String, Arc<PveChange>>) {
        let Some(host) = self.pve_host.as_deref() else { return };
        let claim = host.status.as_ref().and_then(|status| status.cluster.as_ref());
        let Some(cluster) =
            claim.filter(|_| self.changes_known && !self.is_paused_for(Work::Other))
        else {
            return;
        };
        for (name, change) in changes {
            let is_new = match self.changes.get(name) {
                Some(before) => before.outcome().is_none(),
                // A restored API server brings old changes back.
                None => change.spec.number >= number(self.ledger_file.ledger().highest.0),
            };
            let is_ours = change.spec.cluster_ref.uid == cluster.uid
                && writer(&change.spec.plan) == Some(self.name.as_str());
            if let Some(entry) = (is_new && is_ours).then(|| entry(name, change)).flatten() {
                self.write_log(entry);
            }
        }
    }

    fn write_log(&self, entry: LogEntry) {
        let files = self.host.pmxcfs.clone();
        let write = async move {
            if let Err(error) = files.log(&entry) {
                tracing::warn!(%error, "failed to write to the cluster log");
            }
        };
        self.host.workers.spawn(write.boxed());
    }
}

/// The host that writes the line. It follows from the plan alone, so all agents agree. It is taken
/// from the last stage that the members run together, because those nodes stay in the cluster.
fn writer(plan: &Plan) -> Option<&str> {
    let mut groups = plan.stages.iter().rev().map(|stage| &stage.group);
    let member = groups.find_map(|group| group.iter().min_by_key(|member| member.node_id));
    let first_actor = || plan.stages.first()?.actions.iter().map(|own| own.host.as_str()).min();
    member.map(|member| member.host.as_str()).or_else(first_actor)
}

/// `None` while the change is open, and if it ended before its first stage.
fn entry(name: &str, change: &PveChange) -> Option<LogEntry> {
    let status = change.status.as_ref().filter(|status| status.released_stage > 0)?;
    let (result, is_warning) = match status.outcome? {
        Outcome::Succeeded => ("succeeded", false),
        Outcome::Superseded => ("was superseded", false),
        Outcome::RolledBack => ("was rolled back", true),
        Outcome::Failed => ("failed", true),
    };
    let cause = status.message.as_ref().filter(|_| is_warning);
    let cause = cause.map(|cause| format!(" ({cause})")).unwrap_or_default();
    let message = format!("change {name} {result}: {}{cause}", change.spec.plan.summary);
    Some(LogEntry { is_warning, message })
}

#[cfg(test)]
mod tests {
    use pvecm_core::ids::Digest;
    use serde_json::{Value, json};

    use super::*;
    use crate::api::ApiUpdate;
    use crate::monitor::link_quality::tests::{TEXT, member};

    /// A list with one change, whose only stage is run by these nodes.
    fn changes(group: &[u32], status: &Value) -> ApiUpdate {
        let members = group.iter().map(|id| json!({"nodeId": id, "host": format!("n{id}")}));
        let stage = json!({"summary": "", "risk": "Live", "course": "Write",
            "confirmTimeoutSeconds": 5,
            "group": members.collect::<Vec<_>>(),
            "actions": [{"host": "n1", "actions": [{"reload": {}}]}],
            "config": {"version": 1, "digest": Digest::of(b"").to_string(), "text": ""}});
        let change = json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange",
            "metadata": {"name": "prod-7"}, "status": status,
            "spec": {"clusterRef": {"name": "prod", "uid": "1"}, "number": 7,
                "plan": {"generation": 1, "summary": "add link 1", "risk": "Live",
                    "stages": [stage]}}});
        let change = Arc::new(serde_json::from_value(change).unwrap());
        ApiUpdate::Changes([("prod-7".to_owned(), change)].into())
    }

    /// Runs each job at once, so that a test can assert that nothing was written.
    struct Inline;

    impl crate::ports::Workers for Inline {
        fn spawn(&self, job: futures::future::BoxFuture<'static, ()>) {
            futures::executor::block_on(job);
        }
    }

    /// The lines that n1 writes while the change goes through these states.
    fn logged(group: &[u32], states: &[&Value]) -> Vec<(bool, String)> {
        let (fake, mut agent) = member(TEXT);
        agent.host.workers = Arc::new(Inline);
        agent.changes_known = false;
        let host = json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
            "metadata": {"name": "n1"},
            "spec": {}, "status": {"cluster": {"name": "prod", "uid": "1"}}});
        agent.wanted(ApiUpdate::Host(serde_json::from_value(host).unwrap()));
        for status in states {
            agent.wanted(changes(group, status));
        }
        let log = fake.world().cluster_log.clone();
        log.into_iter().map(|entry| (entry.is_warning, entry.message)).collect()
    }

    #[test]
    fn a_finished_change_is_logged_once_and_by_one_host() {
        let open = json!({"releasedStage": 1});
        let done = json!({"releasedStage": 1, "outcome": "Succeeded", "message": "done"});
        let line = [(false, "change prod-7 succeeded: add link 1".to_owned())];
        assert_eq!(logged(&[2, 1], &[&open, &open, &done, &done]), line);
        assert_eq!(logged(&[], &[&open, &done]), line, "a formation has no group");
        assert_eq!(logged(&[2, 3], &[&open, &done]), [], "n2 writes it");
        assert_eq!(logged(&[1, 2], &[&done, &done]), [], "it ended before the agent started");
    }

    #[test]
    fn a_rollback_is_logged_with_its_cause_and_a_change_that_never_began_is_not_logged() {
        let waiting = json!({"releasedStage": 0});
        let rolled_back =
            json!({"releasedStage": 1, "outcome": "RolledBack", "message": "n2: timeout"});
        let line = (true, "change prod-7 was rolled back: add link 1 (n2: timeout)".to_owned());
        assert_eq!(logged(&[1, 2], &[&waiting, &rolled_back]), [line]);
        let superseded = json!({"releasedStage": 0, "outcome": "Superseded"});
        assert_eq!(logged(&[1, 2], &[&waiting, &superseded]), []);
    }
}
