//! Invariants for nodes that were removed from the nodelist, declared dead, or excluded from the
//! expected votes.

use std::collections::BTreeMap;

use pvecm_core::ids::{Digest, NodeId};

use crate::model::{Host, Link, World};

/// The time at which each node was removed from the nodelist, by host index and node ID.
pub type Tombstones = BTreeMap<(usize, NodeId), u64>;

/// A node that a stage removes from the nodelist.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RemovedNode {
    /// The index of its host.
    pub at: usize,
    /// Its node ID.
    pub id: NodeId,
    /// Whether the administrator declared it dead.
    pub dead: bool,
}

/// The maximum age of an observation by an agent or the operator.
const JUST_NOW_MS: u64 = 1_500;
/// A node that joins during its removal stays a member until the others have reloaded and it loses
/// the token (facts/corosync.md 5.1).
const LEAVES_MS: u64 = 8_000;
/// After this long, the operator and agents must have noticed a host's heartbeats or a fault.
const KNOWN_MS: u64 = 20_000;

impl World {
    /// Records a heartbeat of a host.
    pub fn record_heartbeat(&mut self, at: usize) {
        let now = self.now();
        let host = &mut self.hosts[at];
        if now > host.last_heartbeat + KNOWN_MS {
            host.connected_since = now;
        }
        host.last_heartbeat = now;
    }

    /// Invariant: at most one partition is quorate, and it has no removed node. Called once per
    /// second.
    pub fn watch_removed_nodes(&mut self) {
        let mut parts: BTreeMap<u64, Vec<usize>> = BTreeMap::new();
        for (at, host) in self.hosts.iter().enumerate() {
            if let Some(daemon) = host.daemon.as_ref().filter(|daemon| daemon.quorate) {
                parts.entry(daemon.ring).or_default().push(at);
            }
        }
        // The boot check cannot block a host that never learned of its removal (ADR 0009).
        let uninformed =
            |at: &usize| self.is_removed(*at) && self.hosts[*at].boot_answers.is_empty();
        parts.retain(|_, part| !part.iter().any(uninformed));
        if let Some(at) = parts.values().flatten().find(|at| self.is_removed(**at)) {
            return self.broken(format!("n{} has quorum although it was removed", at + 1));
        }
        // Only the administrator forces quorum that way.
        let is_forced =
            |at: &usize| self.hosts[*at].daemon.as_ref().is_some_and(|it| it.forced.is_some());
        parts.retain(|_, part| !part.iter().any(is_forced));
        if parts.len() > 1 {
            let parts: Vec<_> = parts.values().collect();
            return self.broken(format!("several partitions have quorum: {parts:?}"));
        }
        self.watch_lowered();
    }

    fn is_removed(&self, at: usize) -> bool {
        let id = self.hosts[at].daemon.as_ref().map(|daemon| daemon.id);
        let since = id.and_then(|id| self.checks.tombstones.get(&(at, id)));
        since.is_some_and(|since| self.now() > since + LEAVES_MS)
    }

    /// Invariant: the expected votes do not stay lowered while dead nodes are in the nodelist. Two
    /// of those nodes could otherwise boot and form a second quorate partition.
    fn watch_lowered(&mut self) {
        const GRACE_MS: u64 = 60_000 + 20_000;
        let now = self.now();
        let is_late = |at: &usize| {
            let host = &self.hosts[*at];
            let lowered = host.daemon.as_ref().and_then(|daemon| daemon.lowered);
            // The nodelist cannot be written until the pmxcfs lock of a dead host expires.
            let is_locked = host.db.lock.is_some();
            let watches =
                host.agent.is_some() && !is_locked && now > self.checks.disturbed_at + KNOWN_MS;
            // A ring uses the highest expected votes of its members, so a daemon that accepted the
            // reload overrules one that rejected it.
            let counts =
                |lowered_to| self.votes(*at).is_some_and(|(_, expected, _)| expected <= lowered_to);
            watches
                && lowered
                    .is_some_and(|(lowered_to, since)| now > since + GRACE_MS && counts(lowered_to))
        };
        if let Some(at) = (0..self.hosts.len()).find(is_late) {
            self.broken(format!(
                "n{} has expected fewer votes than its nodelist has for too long",
                at + 1
            ));
        }
    }

    /// Invariant: when an agent starts to write a configuration, no dead node that it removes is
    /// reachable.
    pub(crate) fn watch_dead_left_out(&mut self, at: usize, bytes: &[u8]) {
        let gone = self.stages.removed_nodes(Digest::of(bytes));
        if let Some(seen) = gone.iter().find(|gone| gone.dead && self.is_seen_from(at, gone.at)) {
            let dead = seen.at + 1;
            self.broken(format!("n{dead} is removed as dead although it is reachable"));
        }
    }

    /// Records the nodes that a configuration removes or adds again. Called before an agent writes
    /// it to /etc/pve or to a disk.
    pub(crate) fn watch_tombstones(&mut self, bytes: &[u8]) {
        let gone = self.stages.removed_nodes(Digest::of(bytes));
        let now = self.now();
        self.checks.removed_as_dead.extend(gone.iter().filter(|g| g.dead).map(|gone| gone.at));
        self.checks.tombstones.extend(gone.iter().map(|gone| ((gone.at, gone.id), now)));
        let parsed = self.parse(bytes);
        let Some(config) = parsed.config() else { return };
        let hosts = &self.hosts;
        let tombstones = &mut self.checks.tombstones;
        tombstones.retain(|(at, id), _| {
            config.node(*id).is_none_or(|node| node.name.as_str() != hosts[*at].name)
        });
    }

    /// Invariant: every running member that stays in the nodelist takes part in the stage.
    /// Otherwise it would receive a configuration that it never checked.
    pub(crate) fn watch_left_out(&mut self, at: usize, bytes: &[u8]) {
        if self.now() < self.checks.disturbed_at + KNOWN_MS {
            return;
        }
        let parsed = self.parse(bytes);
        let (Some(config), Some(daemon)) = (parsed.config(), &self.hosts[at].daemon) else {
            return;
        };
        let Some(stage) = self.stages.writing(Digest::of(bytes)) else { return };
        let takes_part =
            |other: &usize| stage.group.contains(other) || stage.joining.contains(other);
        let stays = |other: &usize| {
            let id = self.hosts[*other].daemon.as_ref().map(|daemon| daemon.id);
            id.is_some_and(|id| config.node(id).is_some())
        };
        let mut left_out = daemon.members.iter().filter(|other| stays(other) && !takes_part(other));
        if let Some(other) = left_out.next().copied() {
            self.broken(format!("a stage leaves out the running member n{}", other + 1));
        }
    }

    /// Whether any member of a host's ring has a link to the host `gone` that has been connected
    /// for more than a moment.
    fn is_seen_from(&self, at: usize, gone: usize) -> bool {
        let now = self.now();
        let members = self.hosts[at].daemon.iter().flat_map(|daemon| &daemon.members);
        let is_old = |link: &Link| link.up && now > link.up_since + JUST_NOW_MS;
        members.filter(|member| **member != gone).any(|at| self.between(*at, gone).any(is_old))
    }

    /// Invariant: when a ring's expected votes are lowered, no host outside the ring is reachable
    /// from it.
    pub(crate) fn watch_lowering(&mut self, at: usize) {
        let members = self.hosts[at].daemon.as_ref().map(|daemon| daemon.members.clone());
        let members = members.unwrap_or_default();
        let outsiders = (0..self.hosts.len()).filter(|other| !members.contains(other));
        let seen: Vec<usize> = outsiders.filter(|other| self.is_seen_from(at, *other)).collect();
        if let Some(other) = seen.first() {
            self.broken(format!(
                "n{} lowers the expected votes although n{} is reachable",
                at + 1,
                other + 1
            ));
        }
    }

    /// Invariant: a change removes a node as dead only if the administrator declared it dead.
    pub(crate) fn watch_dead_planned(&mut self, gone: &[RemovedNode]) {
        const LATE_MS: u64 = 3_000;
        let now = self.now();
        // With API faults, the operator may not know yet that the host is no longer declared dead.
        if self.rates.api > 0 || self.rates.api_slow > 0 {
            return;
        }
        let is_declared = |gone: &RemovedNode| {
            let Host { declaration, dead_until, .. } = &self.hosts[gone.at];
            let ended =
                declaration.and_then(|declaration| declaration.until).unwrap_or(0).max(*dead_until);
            declaration.is_some_and(|declaration| declaration.is_dead_at(now))
                || now < ended + LATE_MS
        };
        if let Some(gone) = gone.iter().find(|gone| gone.dead && !is_declared(gone)) {
            let at = gone.at + 1;
            self.broken(format!("a change removes n{at} as dead without a declaration"));
        }
    }

    /// Invariant: the operator does not tell the hosts to remove a dead node while that node sends
    /// heartbeats.
    pub(crate) fn watch_dead_released(&mut self, gone: &[RemovedNode]) {
        const FRESH_MS: u64 = 8_000;
        let now = self.now();
        let is_late = self.rates.api > 0 || self.rates.api_slow > 0;
        let is_alive = |gone: &&RemovedNode| {
            let host = &self.hosts[gone.at];
            gone.dead
                && now < host.last_heartbeat + FRESH_MS
                && now > host.connected_since + KNOWN_MS
        };
        if let Some(gone) = gone.iter().find(is_alive).filter(|_| !is_late) {
            let at = gone.at + 1;
            self.broken(format!(
                "the removal of n{at} as dead starts although it sends heartbeats"
            ));
        }
    }
}
