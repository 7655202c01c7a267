//! The invariants that are checked on writes to the API server.

use std::collections::BTreeMap;

use pvecm_operator::leader::LEASE;
use serde_json::Value;

use super::{Daemon, Host, World};
use crate::invariants::stages::{StageKey, digest_of};
use crate::model::api::Kind;

impl World {
    /// Checks an object after a write, whether or not the write succeeded.
    pub fn watch_writes(&mut self, kind: Kind, name: &str) {
        match kind {
            Kind::Change => self.watch_change(name),
            Kind::Host => self.watch_host(name),
            Kind::Cluster | Kind::Lease | Kind::Event => {}
        }
    }

    fn watch_change(&mut self, name: &str) {
        let Some(object) = self.api.get(Kind::Change, name) else { return };
        let change = object.value.clone();
        let spec = &change["spec"];
        let number = spec["number"].as_i64().unwrap_or(0);
        let stages = spec["plan"]["stages"].as_array().map(Vec::as_slice).unwrap_or_default();
        let of = digest_of;
        if self.stages.planned(u64::try_from(number).unwrap_or(0), stages) {
            let digests =
                stages.iter().flat_map(|stage| [of(&stage["config"]), of(&stage["back"])]);
            self.checks.planned(number, digests.flatten());
            let gone = self.stages.removed_by(u64::try_from(number).unwrap_or(0));
            self.watch_dead_planned(&gone);
        }
        let status = &change["status"];
        let stage = u32::try_from(status["releasedStage"].as_i64().unwrap_or(0)).unwrap_or(0);
        let stage = (u64::try_from(number).unwrap_or(0), stage);
        let gone = self.stages.released(stage);
        self.watch_dead_released(&gone);
        self.check_unreachable_spec(&spec["plan"], &gone);
        let risk = spec["plan"]["risk"].as_str().unwrap_or_default();
        let asks = risk == "Recovery" || risk == "Dissolution";
        let this = || (number, spec["plan"].to_string());
        if asks && spec["approved"] == true {
            self.checks.approved.insert(this());
        } else if asks && stage.1 > 0 && !self.checks.approved.contains(&this()) {
            self.broken(format!("{name} has risk {risk} and started without approval"));
        }
        if status["outcome"] == "Succeeded" {
            let writes = stages.iter().rev().find(|stage| stage["course"] == "Write");
            self.checks.succeeded(name, writes.and_then(|stage| of(&stage["config"])));
        }
        let released = status["releasedStage"].as_i64().unwrap_or(0) > 0;
        let has_finalizer =
            change["metadata"]["finalizers"].as_array().is_some_and(|l| !l.is_empty());
        if released && status["outcome"].is_null() && !has_finalizer {
            self.broken(format!("{name} is in progress without a finalizer"));
        }
        if !status["outcome"].is_null() && self.checks.ended(name) {
            if status["outcome"] == "Failed" {
                self.watch_failed_stage(stage);
            }
            self.check_stage_finished(stage, status["outcome"] == "Superseded");
        }
        self.watch_tries();
        let open = self.api.all(Kind::Change).filter(|(_, change)| {
            let status = &change.value["status"];
            status["outcome"].is_null() && status["releasedStage"].as_i64().unwrap_or(0) > 0
        });
        let open: Vec<String> = open.map(|(name, _)| name.clone()).collect();
        if open.len() > 1 {
            self.broken(format!("several changes are in progress: {open:?}"));
        }
    }

    fn watch_host(&mut self, name: &str) {
        let Some(at) = self.hosts.iter().position(|host| host.name == name) else { return };
        let Some(object) = self.api.get(Kind::Host, name) else { return };
        let applied = &object.value["status"]["applied"];
        let number = |key: &str| applied[key].as_i64().unwrap_or(0);
        let change = number("change");
        let stage = i32::try_from(number("stage")).unwrap_or(0);
        let confirmed = match applied["result"].as_str() {
            Some("Confirmed") => Some(true),
            Some("RolledBack" | "Refused" | "Failed") => Some(false),
            Some(_) | None => None,
        };
        let working = confirmed.is_none() && change > 0;
        let key = (u64::try_from(change).unwrap_or(0), u32::try_from(stage).unwrap_or(0));
        let known = self.hosts[at].works.filter(|(known, _)| working && *known == key);
        self.hosts[at].works = known.or(working.then_some((key, self.now())));
        if let Some(confirmed) = confirmed.filter(|it| *it || !self.may_report_failure(at, key)) {
            let digest = applied["changeDigest"].as_str().unwrap_or_default().to_owned();
            let together = self.stages.is_together(key);
            self.checks.outcome(at, &(change, digest, stage), confirmed, together);
        }
    }

    /// Invariant: the operator does not end a change while a connected host has been working on one
    /// of its stages for a long time. The next change could otherwise race with that host's write.
    fn check_stage_finished(&mut self, stage: StageKey, is_superseded: bool) {
        const SEEN_MS: u64 = 10_000;
        const FRESH_MS: u64 = 8_000;
        let now = self.now();
        let just_now = |at: Option<u64>| at.is_some_and(|at| now < at + 3 * SEEN_MS);
        let late = just_now(self.checks.restored_at) || just_now(self.checks.slow_until);
        // With slow requests, the operator may not have seen the host's status yet.
        if self.rates.api_slow > 0 || late {
            return;
        }
        // If hosts died during the stage, the survivors learn the outcome from the operator.
        let is_left = self
            .hosts
            .iter()
            .any(|host| host.declaration.is_some_and(|declaration| declaration.dead));
        let works = |host: &Host| {
            let is_few = |daemon: &Daemon| {
                daemon.config().is_some_and(|list| 2 * daemon.members.len() < list.nodes.len())
            };
            if is_left && (!host.quorate() || host.daemon.as_ref().is_some_and(is_few)) {
                return false;
            }
            // A rescue replaces a stage that a host without quorum cannot finish (ADR 0023).
            if is_superseded && !host.quorate() {
                return false;
            }
            let since = host.works.filter(|(known, _)| *known == stage).map(|(_, since)| since);
            // The operator does not wait for a host that was disconnected until just now.
            let since = since.map(|since| since.max(host.connected_since));
            now < host.last_heartbeat + FRESH_MS && since.is_some_and(|since| now > since + SEEN_MS)
        };
        let mut working = (0..self.hosts.len()).filter(|at| works(&self.hosts[*at]));
        if let Some(at) = working.find(|at| !self.may_report_failure(*at, stage)) {
            self.broken(format!("stage {stage:?} ends while n{} is still working on it", at + 1));
        }
    }

    /// Invariant: a failing change is tried at most three times per generation of the spec.
    fn watch_tries(&mut self) {
        const TRIES: usize = 3;
        let mut failures: BTreeMap<i64, usize> = BTreeMap::new();
        let mut changes: Vec<&Value> =
            self.api.all(Kind::Change).map(|(_, change)| &*change.value).collect();
        changes.sort_by_key(|change| change["spec"]["number"].as_i64());
        for change in changes {
            let count = failures.entry(change["spec"]["plan"]["generation"].as_i64().unwrap_or(0));
            match change["status"]["outcome"].as_str() {
                Some("Succeeded") => *count.or_default() = 0,
                Some("RolledBack" | "Failed") => *count.or_default() += 1,
                Some(_) | None => {}
            }
        }
        if let Some((generation, count)) = failures.iter().find(|(_, count)| **count > TRIES) {
            self.broken(format!("generation {generation} failed {count} times"));
        }
    }

    /// Invariant: an operator writes only while it holds the leader lease.
    pub fn watch_leader(&mut self, identity: &str) {
        let lease = self.api.get(Kind::Lease, LEASE);
        let holder = lease.and_then(|lease| lease.value["spec"]["holderIdentity"].as_str());
        if holder != Some(identity) {
            let holder = holder.unwrap_or("no operator").to_owned();
            self.broken(format!("{identity} writes while {holder} holds the lease"));
        }
    }
}
