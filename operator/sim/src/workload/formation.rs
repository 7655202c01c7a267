//! Runs that begin with the formation of a cluster under faults, and the invariant that the first
//! node's database wins.

use pvecm_agent::ports::DiskFile;
use pvecm_core::node::ledger::Ledger;

use crate::model::{Mode, World};
use crate::workload::faults::Rates;
use crate::workload::features::Feature;
use crate::workload::spec_edits::DesiredSpec;

/// How often the run looks for a host that has begun to form the cluster.
const POLL_MS: u64 = 100;

impl World {
    /// Puts all hosts, or all but one, into the first spec. The faults begin at once.
    pub fn begin_formation(&mut self, desired: &mut DesiredSpec, rates: Rates) {
        let nodes = (desired.hosts - self.feature_rng.index(2)).max(2).min(desired.hosts);
        desired.nodes = (0..nodes).map(|at| (at, None)).collect();
        // These scenarios create and check their own guests.
        if !self.scenario.separates() {
            self.create_guest(0);
        }
        self.apply_spec(desired);
        self.rates = rates;
        if rates.hosts > 0 {
            let wait = self.feature_rng.below(8_000);
            let attempts = self.feature_rng.between(1, 4);
            self.later(wait, Self::keep_history);
            self.strike_formation(nodes, attempts);
        }
    }

    /// Injects faults while the hosts start, in this many attempts.
    fn strike_formation(&mut self, nodes: usize, attempts: u64) {
        if self.healed || attempts == 0 {
            return;
        }
        let starts =
            |at: usize| self.hosts[at].disk.contains_key(&DiskFile::Conf) && self.is_forming(at);
        if !(0..nodes).any(starts) {
            if self.hosts.iter().all(|host| !host.quorate()) {
                self.later(POLL_MS, move |world| world.strike_formation(nodes, attempts));
            }
            return;
        }
        for _ in 0..self.feature_rng.between(1, 3) {
            let wait = self.feature_rng.below(7_000);
            self.later(wait, move |world| world.fault_of_formation(nodes));
        }
        self.later(40_000, move |world| world.strike_formation(nodes, attempts - 1));
    }

    fn fault_of_formation(&mut self, nodes: usize) {
        if self.healed {
            return;
        }
        let at = if self.feature_rng.chance(400) { 0 } else { self.feature_rng.index(nodes) };
        if self.is_forming(at) {
            self.record("fault while forming", at);
        }
        match self.feature_rng.below(8) {
            0 => (0..nodes).for_each(|at| self.power_cut(at)),
            1 | 2 => self.power_cut(at),
            3 => self.fault(),
            4 => {
                self.disturb("agent killed", at);
                self.kill_agent(at);
            }
            _ => self.fault_of_joiner(at),
        }
    }

    /// Whether a host is in the stage that starts a new cluster. Until that is committed, a
    /// rollback may dissolve the cluster.
    pub fn is_forming(&self, at: usize) -> bool {
        let ledger = self.hosts[at].ledger.as_ref();
        let ledger = ledger.and_then(|bytes| serde_json::from_slice::<Ledger>(bytes).ok());
        ledger.and_then(|ledger| ledger.pending).is_some_and(|own| own.stage.kind().forms())
    }

    /// Proxmox VE's daemons write to /etc/pve as soon as they can. That makes a joiner's empty
    /// database overtake the first node's. Call this once per second.
    pub fn write_to_empty_databases(&mut self) {
        if !self.features.has(Feature::Formation) {
            return;
        }
        for at in 0..self.hosts.len() {
            let host = &self.hosts[at];
            let is_empty = host.mode == Mode::Cluster && host.db.node_directories.is_empty();
            if is_empty && self.can_commit(at) && self.is_forming(at) {
                let _ = self.edit_db(at, |_| {});
                self.record("empty database written", at);
            }
        }
    }

    /// Invariant: a database that descends from the first node's is never replaced by a joiner's.
    pub(crate) fn check_database_winner(&mut self, at: usize, winner: usize) {
        let [own, other] = [at, winner].map(|at| &self.hosts[at].db.node_directories);
        if !own.is_subset(other) {
            let at = at + 1;
            let winner = winner + 1;
            self.broken(format!("the empty database of n{winner} replaces the one of n{at}"));
        }
    }
}
