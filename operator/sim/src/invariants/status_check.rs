//! Invariant: the status of the PveCluster shows the cluster as healthier than it is only for a
//! limited time.

use std::collections::BTreeMap;

use pvecm_agent::ports::Source;
use serde_json::Value;

use crate::model::api::Kind;
use crate::model::{Host, World};
use crate::setup::CLUSTER;

/// How long the status may be wrong while a quorate partition exists and all running hosts can
/// report.
const PROMPT_MS: u64 = 10_000;
/// How long the status may be wrong when only an expired Lease (20 s) can reveal a failure.
const LEASE_MS: u64 = 45_000;
/// How long the status may be wrong while API requests fail or are slow.
const SLOW_API_MS: u64 = 120_000;
/// An operator that has just become leader keeps the old status until it has seen every host's
/// Lease renewed or expired. After an etcd restore, the agents take as long to notice that their
/// status is outdated.
const WARM_UP_MS: u64 = 25_000;

/// A statement of the status that can be too optimistic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Claim {
    /// `Quorate` or `Ready` is true, but no partition is quorate.
    Quorate,
    /// The host with this index is online, but is in no quorate partition.
    Online(usize),
    /// More votes are present than any partition has.
    Votes,
    /// The status says that the QDevice provides its vote, but no node counts it.
    DeviceVote,
}

/// The state of the invariant.
#[derive(Debug, Default)]
pub struct StatusCheck {
    /// The statements of the status that are currently false, and since when.
    false_since: BTreeMap<Claim, u64>,
    /// The operator that is currently leader, and when it was first seen.
    leader: Option<(String, u64)>,
    /// The last time at which [`PROMPT_MS`] did not apply.
    hindered_at: u64,
    /// The last time at which API requests failed or were slow.
    slow_api_at: Option<u64>,
}

impl World {
    /// Compares the status with the cluster. Called once per second.
    pub fn check_status(&mut self) {
        let now = self.now();
        let claims = self.false_claims();
        let leader = self.leader();
        let is_prompt = self.can_report_promptly();
        let restored_at = self.checks.restored_at.unwrap_or(0);
        let check = &mut self.checks.status;
        check.false_since.retain(|claim, _| claims.contains(claim));
        for claim in claims {
            check.false_since.entry(claim).or_insert(now);
        }
        if check.leader.as_ref().map(|(known, _)| known) != leader.as_ref() {
            check.leader = leader.map(|leader| (leader, now));
        }
        if !is_prompt {
            check.hindered_at = now;
        }
        if self.rates.api > 0 || self.rates.api_slow > 0 {
            check.slow_api_at = Some(now);
        }
        let Some((_, led_since)) = check.leader else { return };
        let oldest = check.false_since.iter().min_by_key(|(_, since)| **since);
        let Some((&claim, &since)) = oldest else { return };
        let start = since.max(led_since.max(restored_at) + WARM_UP_MS);
        let deadline = if check.slow_api_at.is_some_and(|at| at + WARM_UP_MS > start) {
            start + SLOW_API_MS
        } else {
            (start + LEASE_MS).min(start.max(check.hindered_at) + PROMPT_MS)
        };
        if now > deadline {
            let secs = (now - since) / 1_000;
            self.broken(format!("the status has been too optimistic for {secs} s: {claim:?}"));
        }
    }

    fn can_report_promptly(&self) -> bool {
        let reports = |host: &Host| !host.up || host.agent.is_some() && !host.api_cut;
        let hangs = |at| [Source::Corosync, Source::Pmxcfs].iter().any(|it| self.hangs(at, *it));
        self.hosts.iter().all(reports)
            && !(0..self.hosts.len()).any(hangs)
            && self.hosts.iter().any(Host::quorate)
            && !self.has_partition_without_evidence()
    }

    /// Whether the status warns of two quorate partitions. If one of them has lost power, no report
    /// of the other can show that, because they share no ring. Only its Leases expire.
    fn has_partition_without_evidence(&self) -> bool {
        let Some(cluster) = self.api.get(Kind::Cluster, CLUSTER) else { return false };
        let mut conditions = cluster.value["status"]["conditions"].as_array().into_iter().flatten();
        conditions.any(|condition| condition["reason"] == "SplitBrain")
            && self.hosts.iter().any(|host| !host.up)
    }

    fn false_claims(&self) -> Vec<Claim> {
        let Some(cluster) = self.api.get(Kind::Cluster, CLUSTER) else { return Vec::new() };
        let status = &cluster.value["status"];
        let list = |key: &str| status[key].as_array().into_iter().flatten();
        let says_quorate = |condition: &Value| {
            condition["status"] == "True"
                && (condition["type"] == "Quorate" || condition["type"] == "Ready")
        };
        let quorate = || self.hosts.iter().filter(|h| h.quorate()).flat_map(|h| &h.daemon);
        let online = list("nodes").filter(|node| node["online"] == true);
        let online = online.filter_map(|node| {
            self.hosts.iter().position(|h| h.is_node(node["name"].as_str().unwrap_or_default()))
        });
        let offline = online.filter(|at| !quorate().any(|daemon| daemon.members.contains(at)));
        let mut claims: Vec<Claim> = offline.map(Claim::Online).collect();
        if quorate().next().is_none() && list("conditions").any(says_quorate) {
            claims.push(Claim::Quorate);
        }
        let number = |key: &str| status["quorum"][key].as_u64().unwrap_or(0);
        let present = number("present");
        let mut totals = (0..self.hosts.len()).filter_map(|at| self.votes(at));
        if present > 0 && !totals.any(|(total, ..)| u64::from(total) >= present) {
            claims.push(Claim::Votes);
        }
        if number("device") > 0 && !self.hosts.iter().any(Host::has_device_vote) {
            claims.push(Claim::DeviceVote);
        }
        claims
    }
}
