//! Turns the current objects of a cluster into the demo's progress messages. It does no I/O and
//! reads no clock.

use std::collections::BTreeSet;

use anyhow::{Context, Result};
use pvecm_crds::change::{PveChangeStatus, StageResult};
use pvecm_crds::condition::kind;
use pvecm_crds::host::AppliedStage;
use pvecm_crds::{PveChange, PveCluster, PveHost};
use serde_json::Value;

/// The objects of one cluster at one point in time.
#[derive(Debug, Default)]
pub struct Snapshot {
    cluster: Option<PveCluster>,
    changes: Vec<PveChange>,
    hosts: Vec<PveHost>,
}

impl Snapshot {
    /// Reads a `List` of mixed kinds as kubectl prints it.
    pub fn parse(list: &str) -> Result<Self> {
        let mut list: Value = serde_json::from_str(list).context("kubectl did not print JSON")?;
        let mut snapshot = Self::default();
        let items = list["items"].as_array_mut().map(std::mem::take).unwrap_or_default();
        for item in items {
            match item["kind"].as_str() {
                Some("PveCluster") => snapshot.cluster = Some(serde_json::from_value(item)?),
                Some("PveChange") => snapshot.changes.push(serde_json::from_value(item)?),
                Some("PveHost") => snapshot.hosts.push(serde_json::from_value(item)?),
                _ => {}
            }
        }
        snapshot.changes.sort_by_key(|change| change.spec.number);
        Ok(snapshot)
    }

    /// Whether the cluster is `Ready` for its current spec.
    pub fn is_ready(&self) -> bool {
        self.condition(kind::READY).is_some_and(|(status, _)| status == "True")
    }

    /// Returns the message of the `Stalled` condition if it is true, which means that an
    /// administrator must act.
    pub fn stalled(&self) -> Option<String> {
        let (status, message) = self.condition(kind::STALLED)?;
        (status == "True").then_some(message)
    }

    /// Summarises the current progress in one line.
    pub fn now(&self) -> String {
        let open = self.changes.iter().find(|change| outcome(change).is_none());
        let Some(change) = open else {
            return self.report().unwrap_or_else(|| "waiting for the operator".to_owned());
        };
        let stage = change.status.as_ref().map_or(0, |status| status.released_stage);
        let at = self.hosts.iter().filter_map(|host| {
            let applied = applied(host).filter(|applied| applied.change == change.spec.number)?;
            Some(format!("{} {}", name(host), result_label(applied.result)))
        });
        let at: Vec<_> = at.collect();
        let at = if at.is_empty() { "starting".to_owned() } else { at.join(", ") };
        format!("change {} stage {stage}: {at}", change.spec.number)
    }

    fn condition(&self, kind: &str) -> Option<(String, String)> {
        let cluster = self.cluster.as_ref()?;
        let conditions = &cluster.status.as_ref()?.conditions;
        let current = conditions.iter().find(|condition| {
            condition.type_ == kind && condition.observed_generation == cluster.metadata.generation
        })?;
        Some((current.status.clone(), current.message.clone()))
    }

    fn report(&self) -> Option<String> {
        let plan = self.cluster.as_ref()?.status.as_ref()?.plan.as_ref()?;
        let waiting = plan.waiting.join(", ");
        let later = if waiting.is_empty() { waiting } else { format!("; then {waiting}") };
        Some(format!("{}{later}", plan.sentence))
    }

    /// Returns all progress messages that currently apply, each with the object that it is about.
    fn messages(&self) -> Vec<(String, String)> {
        let mut all = Vec::new();
        for change in &self.changes {
            let number = change.spec.number;
            let source = format!("change {number}");
            all.extend(change_messages(change).into_iter().map(|what| (source.clone(), what)));
            let progress = self
                .hosts
                .iter()
                .filter_map(|host| Some((name(host), stage_progress(host, number)?)));
            all.extend(progress);
            all.extend(outcome(change).map(|outcome| (source, outcome)));
        }
        all.extend(self.report().map(|report| ("plan".to_owned(), report)));
        all.extend(self.hosts.iter().filter_map(|host| Some((name(host), running(host)?))));
        // Until the cluster is ready, this condition only repeats the plan's message.
        let ready = self.condition(kind::READY).filter(|(status, _)| status == "True");
        all.extend(ready.map(|(_, message)| ("cluster".to_owned(), format!("Ready: {message}"))));
        all
    }
}

/// Remembers the messages of the last snapshot, so that they are not repeated.
#[derive(Debug, Default)]
pub struct Narrator {
    printed: BTreeSet<(String, String)>,
}

impl Narrator {
    /// Returns the lines that are new in this snapshot, with causes before effects.
    pub fn new_lines(&mut self, snapshot: &Snapshot) -> Vec<String> {
        let messages = snapshot.messages();
        let new = messages.iter().filter(|message| !self.printed.contains(message));
        let lines = new.map(|(source, what)| format!("{source:<9} {what}")).collect();
        self.printed = messages.into_iter().collect();
        lines
    }
}

/// Describes the plan and all stages that the operator has released to the hosts so far. This
/// includes stages that started and finished between two polls.
fn change_messages(change: &PveChange) -> Vec<String> {
    let plan = &change.spec.plan;
    let released = change.status.as_ref().map_or(0, |status| status.released_stage);
    let released = usize::try_from(released).unwrap_or(0);
    let count = plan.stages.len();
    let stage = |(at, stage): (usize, &pvecm_crds::change::Stage)| {
        format!("stage {}/{count}: {}", at + 1, stage.summary)
    };
    let begun = plan.stages.iter().enumerate().take(released).map(stage);
    std::iter::once(plan.summary.clone()).chain(begun).collect()
}

/// Describes a host's progress in a change.
fn stage_progress(host: &PveHost, change: i64) -> Option<String> {
    let applied = applied(host).filter(|applied| applied.change == change)?;
    let message = &applied.message;
    let why = if message.is_empty() { String::new() } else { format!(": {message}") };
    Some(format!("change {change} stage {} {}{why}", applied.stage, result_label(applied.result)))
}

/// Describes the state of a host's corosync.
fn running(host: &PveHost) -> Option<String> {
    let status = host.status.as_ref()?;
    let quorum = status.quorum.as_ref()?;
    let running = status.running.as_ref()?;
    let quorate = if quorum.quorate { "quorate" } else { "not quorate" };
    let votes = format!("{} of {} votes", quorum.total_votes, quorum.expected_votes);
    Some(format!("corosync runs config version {}, {quorate} with {votes}", running.config_version))
}

fn outcome(change: &PveChange) -> Option<String> {
    let PveChangeStatus { outcome, message, .. } = change.status.as_ref()?;
    let why = message.as_ref().map(|message| format!(": {message}")).unwrap_or_default();
    outcome.map(|outcome| format!("{outcome:?}{why}"))
}

fn applied(host: &PveHost) -> Option<&AppliedStage> {
    host.status.as_ref()?.applied.as_ref()
}

fn name(host: &PveHost) -> String {
    host.metadata.name.clone().unwrap_or_default()
}

fn result_label(result: StageResult) -> &'static str {
    match result {
        StageResult::Prepared => "prepared",
        StageResult::Acting => "applying",
        StageResult::Confirmed => "confirmed",
        StageResult::RolledBack => "rolled back",
        StageResult::Refused => "refused",
        StageResult::Failed => "failed",
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn cluster(observed: i64) -> Value {
        json!({
            "apiVersion": "pvecm.io/v1alpha1", "kind": "PveCluster",
            "metadata": {"name": "c", "generation": 2},
            "spec": {"nodes": [], "links": []},
            "status": {
                "conditions": [{
                    "type": "Ready", "status": "True", "reason": "AsWanted",
                    "message": "all is well",
                    "observedGeneration": observed, "lastTransitionTime": "2026-01-01T00:00:00Z",
                }],
                "plan": {
                    "sentence": "On n1: form the cluster", "waiting": ["n2 joins", "n3 joins"],
                },
            },
        })
    }

    fn host(stage: i32) -> Value {
        json!({
            "apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
            "metadata": {"name": "n1"}, "spec": {},
            "status": {
                "applied": {
                    "change": 1, "changeDigest": "0".repeat(64), "stage": stage,
                    "result": "Confirmed",
                },
                "running": {"configVersion": 3},
                "quorum": {"quorate": true, "expectedVotes": 3, "totalVotes": 2, "quorumVotes": 2},
            },
        })
    }

    fn change() -> Value {
        let stage = json!({
            "summary": "form", "risk": "Live", "course": "Local", "group": [], "joining": [],
            "config": {"version": 1, "digest": "0", "text": ""}, "actions": [], "probes": [],
            "confirmTimeoutSeconds": 10,
        });
        json!({
            "apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange", "metadata": {"name": "c-1"},
            "spec": {
                "clusterRef": {"name": "c", "uid": "u"}, "number": 1,
                "plan": {
                    "generation": 1, "summary": "n1 begins", "risk": "Live", "stages": [stage],
                },
            },
            "status": {"releasedStage": 1},
        })
    }

    fn snapshot(items: &[Value]) -> Snapshot {
        Snapshot::parse(&json!({"kind": "List", "items": items}).to_string()).unwrap()
    }

    #[test]
    fn prints_only_new_messages() {
        let mut narrator = Narrator::default();
        let first = narrator.new_lines(&snapshot(&[cluster(2), host(1)]));
        let want = [
            "plan      On n1: form the cluster; then n2 joins, n3 joins",
            "n1        corosync runs config version 3, quorate with 2 of 3 votes",
            "cluster   Ready: all is well",
        ];
        assert_eq!(first, want);
        assert_eq!(narrator.new_lines(&snapshot(&[cluster(2), host(1)])), Vec::<String>::new());
        let new_lines = narrator.new_lines(&snapshot(&[cluster(2), host(1), change()]));
        let want = [
            "change 1  n1 begins",
            "change 1  stage 1/1: form",
            "n1        change 1 stage 1 confirmed",
        ];
        assert_eq!(new_lines, want);
        // A message that disappears and comes back is printed again.
        narrator.new_lines(&snapshot(&[cluster(2)]));
        assert_eq!(narrator.new_lines(&snapshot(&[cluster(2), host(1)])).len(), 1);
    }

    #[test]
    fn ready_condition_of_an_older_generation_is_ignored() {
        assert!(snapshot(&[cluster(2)]).is_ready());
        assert!(!snapshot(&[cluster(1)]).is_ready());
        assert!(!snapshot(&[]).is_ready());
    }
}
