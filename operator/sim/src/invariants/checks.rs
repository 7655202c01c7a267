//! The invariants, checked whenever the simulated state changes. This module records the first
//! violation and does not stop the run.

use std::collections::{BTreeMap, BTreeSet};

use pvecm_core::ids::Digest;

use crate::invariants::causes::{Causes, PassingMembers};
use crate::invariants::health::HealthCheck;
use crate::invariants::removed_nodes::Tombstones;
use crate::invariants::status_check::StatusCheck;
use crate::model::Parsed;

/// The history that the invariants need.
#[derive(Debug, Default)]
pub struct Checks {
    /// The first violation.
    pub broken: Option<String>,
    /// The time of the last injected fault or other event that the operator and agents did not
    /// cause.
    pub disturbed_at: u64,
    /// The events that can explain a loss of quorum.
    pub causes: Causes,
    /// The members whose exit ends a quorum that only their arrival had brought.
    pub passing_members: PassingMembers,
    /// The time of the last restore of the API server.
    pub restored_at: Option<u64>,
    /// The time at which the simulation stopped slowing API requests. Updates still arrive late for
    /// a while.
    pub slow_until: Option<u64>,
    /// The run of an upgrade.
    pub upgrade: crate::workload::upgrade::UpgradeChecks,
    /// The nodes that were removed from the nodelist.
    pub tombstones: Tombstones,
    /// The approved changes, by number and plan. Approvals are lost when the API server is restored
    /// from a backup.
    pub approved: BTreeSet<(i64, String)>,
    /// Whether writes are forbidden, because an existing cluster is being adopted or already
    /// matches the spec.
    pub in_steady_state: bool,
    /// The hosts that were removed as dead at some time.
    pub removed_as_dead: BTreeSet<usize>,
    /// The hosts whose database a fault has destroyed. The other members have their guests.
    pub lost_database: BTreeSet<usize>,
    /// The generations of the spec that name a node without a PveHost.
    pub unreachable_specs: BTreeSet<i64>,
    /// The administrator disarmed HA, so it may stay disarmed.
    pub disarmed_manually: bool,
    /// The comparison of the status with the cluster.
    pub status: StatusCheck,
    /// The comparison of the listed problems with the cluster.
    pub health: HealthCheck,
    /// The highest number of a change whose configuration was written.
    newest: i64,
    /// The configuration that agents wrote under each `config_version`.
    numbers: BTreeMap<u64, Digest>,
    /// Every configuration that an agent wrote.
    landed: BTreeSet<Digest>,
    /// The change that planned each configuration.
    planned_by: BTreeMap<Digest, i64>,
    /// The changes that have an outcome.
    ended: BTreeSet<String>,
    /// Whether each host reported a stage as confirmed.
    outcomes: BTreeMap<StageOf, BTreeMap<usize, bool>>,
}

/// A change number, a plan digest and a stage. The digest is needed because change numbers are
/// reused after the API server is restored from a backup.
pub type StageOf = (i64, String, i32);

impl Checks {
    /// Records a violation, unless there is an earlier one.
    pub fn fail(&mut self, why: String) {
        self.broken.get_or_insert(why);
    }

    /// Invariant: no host writes to its disk in the steady state.
    pub fn host_wrote(&mut self, at: usize) {
        if self.in_steady_state {
            self.fail(format!("n{} writes to its disk in the steady state", at + 1));
        }
    }

    /// Records the configurations of a new change.
    pub fn planned(&mut self, change: i64, digests: impl Iterator<Item = Digest>) {
        for digest in digests {
            // After a restore of the API server, a file that was never written can be planned again.
            let is_written = self.numbers.values().any(|written| *written == digest);
            let planner = self.planned_by.entry(digest).or_insert(change);
            if !is_written {
                *planner = change.max(*planner);
            }
        }
    }

    /// Records that a later change has its host write the same configuration.
    pub fn planned_again(&mut self, change: u64, digest: Digest) {
        let change = i64::try_from(change).unwrap_or(i64::MAX);
        self.planned_by.entry(digest).and_modify(|planner| *planner = change.max(*planner));
    }

    /// Checks a configuration that an agent is about to write to `place`. `over` is the version in
    /// that host's /etc/pve.
    pub fn written(
        &mut self,
        at: usize,
        bytes: &[u8],
        parsed: &Parsed,
        place: &str,
        over: u64,
    ) -> Result<(), String> {
        self.host_wrote(at);
        let digest = Digest::of(bytes);
        let version = parsed.version;
        let known = *self.numbers.entry(version).or_insert(digest);
        if known != digest {
            return Err(format!("agents wrote two configurations with version {version}"));
        }
        let Some(change) = self.planned_by.get(&digest).copied() else {
            return Err(format!(
                "n{} writes a configuration to {place} that no change planned",
                at + 1
            ));
        };
        if change < self.newest {
            let newest = self.newest;
            return Err(format!(
                "a configuration of change {change} is written after one of change {newest}"
            ));
        }
        self.newest = change;
        if version < over && place == "/etc/pve" {
            return Err(format!("version {version} overwrites the newer version {over}"));
        }
        self.landed.insert(digest);
        Ok(())
    }

    /// Whether the operator planned a configuration that no agent has written.
    pub fn was_never_written(&self, bytes: &[u8]) -> bool {
        let digest = Digest::of(bytes);
        self.planned_by.contains_key(&digest) && !self.landed.contains(&digest)
    }

    /// Invariant: a change succeeds only after its last configuration was written.
    pub fn succeeded(&mut self, name: &str, last: Option<Digest>) {
        if last.is_some_and(|digest| !self.landed.contains(&digest)) {
            self.fail(format!("{name} succeeded, but its last configuration was never written"));
        }
    }

    /// Records that a change has an outcome. Returns `true` the first time.
    pub fn ended(&mut self, name: &str) -> bool {
        !self.ended.contains(name) && self.ended.insert(name.to_owned())
    }

    /// Invariant: a host never changes its outcome of a stage. If `together` is set, all hosts also
    /// have the same outcome.
    pub fn outcome(&mut self, at: usize, stage: &StageOf, confirmed: bool, together: bool) {
        let outcomes = self.outcomes.entry(stage.clone()).or_default();
        if outcomes.insert(at, confirmed).is_some_and(|before| before != confirmed) {
            return self.fail(format!("n{} changed its outcome of stage {stage:?}", at + 1));
        }
        if together && outcomes.values().any(|other| *other != confirmed) {
            self.fail(format!("stage {stage:?} is confirmed on only some hosts"));
        }
    }
}
