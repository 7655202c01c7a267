//! Invariant: the list of problems names every lasting failure of a node, and nothing that is not
//! so. A run without a fault has no problem and no notification.

use std::collections::{BTreeMap, BTreeSet};

use pvecm_agent::ports::Notification;
use serde_json::Value;

use crate::model::api::Kind;
use crate::model::{Host, Mode, World};
use crate::setup::CLUSTER;

/// How long the list may be wrong. During a change a problem is held back for a minute, and an
/// expired Lease and a new leader each take about 25 s.
const WRONG_MS: u64 = 120_000;

/// A way in which the list is wrong about the host with this index.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Mistake {
    /// The member is down, and no problem is about it.
    Missed(usize),
    /// The problem with this code is listed, and is not so.
    Invented(usize, String),
}

/// The state of the invariant.
#[derive(Debug, Default)]
pub struct HealthCheck {
    since: BTreeMap<Mistake, u64>,
    /// A host was cut off from the API server, which counts as no disturbance elsewhere.
    was_cut_off: bool,
    /// HA became active between two stages, and left a member stopped. That is worth an alarm.
    was_left_stopped: bool,
    /// The databases were written apart. No other run may report a lost write.
    pub has_diverged: bool,
    /// The number of notifications.
    pub notified: usize,
}

impl World {
    /// Compares the problems with the cluster. Called once per second.
    pub fn check_health(&mut self) {
        self.checks.health.was_cut_off |= self.hosts.iter().any(|host| host.api_cut);
        self.checks.health.was_left_stopped |= self.waits_for_ha_with_a_stopped_member();
        let now = self.now();
        let problems = self.listed_faults();
        if let Some(problem) = problems.first().filter(|_| self.has_had_no_fault()) {
            return self.broken(format!("a false alarm: {}", problem["headline"]));
        }
        let is_loss = |problem: &&Value| problem["code"] == "GuestChangesLost";
        if let Some(problem) =
            problems.iter().find(is_loss).filter(|_| !self.checks.health.has_diverged)
        {
            return self.broken(format!("a false report of a loss: {}", problem["headline"]));
        }
        let is_hindered = self.leader().is_none() || self.rates.api > 0 || self.rates.api_slow > 0;
        let mistakes = if is_hindered { BTreeSet::new() } else { self.mistakes(&problems) };
        let since = &mut self.checks.health.since;
        since.retain(|mistake, _| mistakes.contains(mistake));
        for mistake in mistakes {
            since.entry(mistake).or_insert(now);
        }
        if let Some((mistake, _)) = since.iter().find(|(_, since)| now > **since + WRONG_MS) {
            let why =
                format!("the problems have been wrong for {} s: {mistake:?}", WRONG_MS / 1_000);
            self.broken(why);
        }
    }

    /// Records a notification.
    pub fn watch_notification(&mut self, at: usize, notification: &Notification) {
        self.note("notifies", at, || notification.subject.clone());
        self.checks.health.notified += 1;
        if self.has_had_no_fault() && !notification.subject.contains("approval") {
            self.broken(format!("a false notification: {}", notification.subject));
        }
    }

    const fn has_had_no_fault(&self) -> bool {
        self.checks.disturbed_at == 0
            && self.checks.restored_at.is_none()
            && !self.checks.health.was_cut_off
            && !self.checks.health.was_left_stopped
    }

    fn waits_for_ha_with_a_stopped_member(&self) -> bool {
        let is_ha = |it: &Value| it["reason"] == "HaNotIdle" || it["reason"] == "HaCannotDisarm";
        self.cluster_status("conditions").any(is_ha)
            && !self.has_open_change()
            && self.hosts.iter().any(|host| host.db.conf.is_some() && host.daemon.is_none())
    }

    fn cluster_status(&self, list: &str) -> impl Iterator<Item = &Value> {
        let cluster = self.api.get(Kind::Cluster, CLUSTER);
        cluster.and_then(|it| it.value["status"][list].as_array()).into_iter().flatten()
    }

    /// The problems in the cluster's status, without the risks.
    pub fn listed_faults(&self) -> Vec<Value> {
        self.cluster_status("problems").filter(|it| it["severity"] != "Risk").cloned().collect()
    }

    fn mistakes(&self, problems: &[Value]) -> BTreeSet<Mistake> {
        let mut mistakes = BTreeSet::new();
        for (at, host) in self.hosts.iter().enumerate() {
            let is_about = |it: &&Value| {
                ["node", "peer"]
                    .iter()
                    .any(|key| host.is_node(it[key].as_str().unwrap_or_default()))
            };
            let own: Vec<&str> =
                problems.iter().filter(is_about).filter_map(|it| it["code"].as_str()).collect();
            let is_member = |it: &Value| it["name"] == host.name && !it["nodeId"].is_null();
            if own.is_empty() && !works(host) && self.cluster_status("nodes").any(is_member) {
                mistakes.insert(Mistake::Missed(at));
            }
            let invented = own.iter().filter(|code| !can_be_so(code, host));
            mistakes.extend(invented.map(|code| Mistake::Invented(at, (*code).to_owned())));
        }
        mistakes
    }
}

fn works(host: &Host) -> bool {
    host.up && host.daemon.is_some() && host.mode != Mode::Down
}

/// A host that the operator cannot hear may be in any state.
fn can_be_so(code: &str, host: &Host) -> bool {
    let is_unheard = !host.up || host.agent.is_none() || host.api_cut;
    match code {
        "NodeOffline" | "NodeAway" | "NodeNotConnected" | "AgentSilent" => is_unheard,
        "CorosyncStopped" | "CorosyncHeld" | "CorosyncOutdated" => host.daemon.is_none(),
        "PmxcfsStopped" => host.mode == Mode::Down,
        "DatabaseDamaged" => host.db.is_damaged,
        // Nothing of this kind is simulated.
        "DuplicateIdentity" | "DiskFull" | "NoCarrier" | "PathMtu" => false,
        _ => true,
    }
}
