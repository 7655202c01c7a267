//! A model of totem and votequorum: ring membership and quorum.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use pvecm_core::conf::{Config, Node};
use pvecm_core::ids::NodeId;
use pvecm_core::node::boot_check::Idle;

use super::{World, device_votes};

/// A membership change in progress.
#[derive(Debug, Clone)]
pub struct Reform {
    wanted: Vec<Vec<usize>>,
    token: u64,
}

/// The base token timeout. Each node beyond the second adds to it.
const TOKEN_MS: u64 = 1_000;

/// The votes of all nodes and of the QDevice.
pub(super) fn expected_votes(config: &Config) -> u32 {
    config.nodes.iter().map(Node::votes).sum::<u32>() + device_votes(config)
}

impl World {
    /// The partitions that the current links allow. In each one, all hosts reach each other.
    fn parts(&self) -> Vec<Vec<usize>> {
        let running = |at: &usize| self.hosts[*at].daemon.is_some();
        let mut left: Vec<usize> = (0..self.hosts.len()).filter(running).collect();
        // Existing rings stay together. A new host waits until it reaches all their members.
        let ring = |at: &usize| self.hosts[*at].daemon.as_ref().map(|daemon| &daemon.members);
        left.sort_by_key(|at| Reverse(ring(at).map_or(0, BTreeSet::len)));
        let mut parts = Vec::new();
        while let Some(first) = left.first().copied() {
            let mut part = vec![first];
            let with_first = |at: &usize| ring(&first).is_some_and(|ring| ring.contains(at));
            let mut others = left[1..].to_vec();
            others.sort_by_key(|at| !with_first(at));
            for at in others {
                if part.iter().all(|member| self.reaches(*member, at)) {
                    part.push(at);
                }
            }
            left.retain(|at| !part.contains(at));
            part.sort_unstable();
            parts.push(part);
        }
        parts
    }

    fn is_formed(&self, part: &[usize]) -> bool {
        let ring = |at: &usize| self.hosts[*at].daemon.as_ref().map(|daemon| daemon.ring);
        let members: BTreeSet<usize> = part.iter().copied().collect();
        let same = |at: &usize| {
            self.hosts[*at].daemon.as_ref().is_some_and(|daemon| daemon.members == members)
        };
        part.iter().all(|at| ring(at) == ring(&part[0]) && same(at))
    }

    /// Schedules a membership change if the rings no longer match the links.
    pub fn settle_rings(&mut self) {
        let wanted = self.parts();
        if wanted.iter().all(|part| self.is_formed(part)) {
            self.reform = None;
            return;
        }
        if self.reform.as_ref().is_some_and(|reform| reform.wanted == wanted) {
            return;
        }
        let wait = self.reform_wait(&wanted);
        let token = self.next_number();
        self.reform = Some(Reform { wanted, token });
        self.later(wait, move |world| world.form(token));
    }

    /// Forms the rings without delay, at the start of a seed.
    pub fn form_now(&mut self) {
        let token = self.next_number();
        self.reform = Some(Reform { wanted: self.parts(), token });
        self.form(token);
    }

    /// The delay of a membership change. A clean leave is noticed at once, and a loss only after
    /// the token and consensus timeouts (facts/corosync.md 9.2).
    fn reform_wait(&mut self, wanted: &[Vec<usize>]) -> u64 {
        let lost = wanted.iter().flatten().any(|at| {
            let daemon = self.hosts[*at].daemon.as_ref();
            let members = daemon.map(|daemon| daemon.members.clone()).unwrap_or_default();
            members
                .iter()
                .any(|other| self.hosts[*other].daemon.is_some() && !self.reaches(*at, *other))
        });
        let crashed = wanted.iter().flatten().any(|at| {
            let daemon = self.hosts[*at].daemon.as_ref();
            daemon.is_some_and(|d| d.members.iter().any(|other| !self.hosts[*other].up))
        });
        let left = wanted.iter().flatten().any(|at| {
            let daemon = self.hosts[*at].daemon.as_ref();
            daemon.is_some_and(|d| d.members.iter().any(|o| self.hosts[*o].daemon.is_none()))
        });
        let token = TOKEN_MS + 125 * (self.hosts.len() as u64).saturating_sub(2);
        if lost || crashed {
            2 * token + self.rng.below(token)
        } else if left {
            self.rng.between(300, 400)
        } else {
            self.rng.between(800, 1_700)
        }
    }

    fn form(&mut self, token: u64) {
        if self.reform.as_ref().is_none_or(|reform| reform.token != token) {
            return;
        }
        self.reform = None;
        let parts = self.parts();
        let moved: Vec<_> = parts.into_iter().filter(|part| !self.is_formed(part)).collect();
        for part in moved {
            self.form_ring(&part);
        }
        self.settle_rings();
    }

    fn form_ring(&mut self, part: &[usize]) {
        self.rings += 4;
        let ring = self.rings;
        let members = part.iter().copied().collect::<BTreeSet<_>>();
        let again = self.lose_undelivered(part);
        let versions: BTreeMap<NodeId, u64> = part
            .iter()
            .filter_map(|at| self.hosts[*at].daemon.as_ref())
            .map(|daemon| (daemon.id, daemon.version()))
            .collect();
        let lowest = versions.keys().next().map_or(0, |id| id.get());
        self.note("ring", part[0], || format!("{ring}: {part:?}"));
        for at in part {
            let host = &mut self.hosts[*at];
            let Some(daemon) = &mut host.daemon else { continue };
            // A quorate host whose pmxcfs is synchronised stays synchronised. A joining host must
            // catch up (facts/pmxcfs.md 1).
            if daemon.quorate && host.synchronised == daemon.ring {
                host.synchronised = ring;
            }
            // A node that joins raises the expected votes again (facts/corosync.md 9.2).
            daemon.forced.take_if(|_| !members.is_subset(&daemon.members));
            daemon.ring = ring;
            daemon.representative = lowest;
            daemon.members.clone_from(&members);
            daemon.cmap.form_ring(&versions);
            let wait = self.rng.between(200, 800);
            let at = *at;
            self.later(wait, move |world| world.synchronise(at));
        }
        let outdated = self.compare_versions(part);
        let passing = self.passing_members(part, &outdated);
        self.update_device_vote();
        self.count_ring(part[0]);
        // The count above still needed the entries of the previous ring.
        self.checks.passing_members.extend(passing);
        self.announce_agents(part[0]);
        for (from, bytes) in again {
            self.broadcast(from, &bytes);
        }
        for at in part {
            self.notify(*at);
        }
        self.reload_waiting(part);
    }

    /// Makes a corosync with an outdated `config_version` exit, but only on its first join
    /// (facts/corosync.md 9.2). Returns the hosts that are about to exit.
    fn compare_versions(&mut self, part: &[usize]) -> Vec<usize> {
        let mut outdated = Vec::new();
        if part.len() < 2 {
            return outdated;
        }
        let versions = part.iter().filter_map(|at| self.hosts[*at].daemon.as_ref());
        let highest = versions.map(super::Daemon::version).max().unwrap_or(0);
        for at in part {
            let Some(daemon) = &mut self.hosts[*at].daemon else { continue };
            let first = !std::mem::replace(&mut daemon.joined, true);
            let at = *at;
            let own = daemon.version();
            let ring = daemon.ring;
            if first && own != 0 && own < highest {
                outdated.push(at);
                self.later(200, move |world| {
                    if world.hosts[at].daemon.as_ref().is_some_and(|d| d.ring == ring) {
                        let exit_reason = Idle::Outrun { theirs: highest, mine: own };
                        world.hosts[at].exit_reason = Some(exit_reason);
                        world.end_corosync(at);
                    }
                });
            }
        }
        outdated
    }

    fn reload_waiting(&mut self, part: &[usize]) {
        let waits = |world: &Self, at: usize| {
            world.hosts[at].daemon.as_ref().is_some_and(|daemon| daemon.reload_waits)
        };
        if let Some(at) = part.iter().copied().find(|at| waits(self, *at)) {
            let _refused = self.reload(at);
        }
    }

    /// Whether the token cannot circulate in this host's ring, because a member is gone or
    /// unreachable.
    pub fn is_broken(&self, at: usize) -> bool {
        let Some(daemon) = &self.hosts[at].daemon else { return true };
        let members = &daemon.members;
        let gone = |other: &usize| {
            self.hosts[*other].daemon.as_ref().is_none_or(|d| d.ring != daemon.ring)
        };
        members.iter().any(gone)
            || members.iter().any(|a| members.range(a..).any(|b| !self.passes(*a, *b)))
    }

    /// Counts the votes on every host of a ring.
    pub fn count_ring(&mut self, at: usize) {
        let members = self.hosts[at].daemon.as_ref().map(|daemon| daemon.members.clone());
        for member in members.unwrap_or_default() {
            self.count_votes(member);
        }
    }

    /// Sets a ring's expected votes. They cannot be lower than the present votes
    /// (facts/pve.md 1.10).
    pub fn expect(&mut self, at: usize, votes: u32) -> Result<(), String> {
        let (total, ..) = self.votes(at).ok_or("corosync does not run")?;
        if votes < total {
            return Err("CsErrInvalidParam".to_owned());
        }
        self.watch_lowering(at);
        let now = self.now();
        let members = self.hosts[at].daemon.as_ref().map(|daemon| daemon.members.clone());
        for member in members.unwrap_or_default() {
            if let Some(daemon) = &mut self.hosts[member].daemon {
                daemon.lowered = Some((votes, now));
            }
        }
        self.count_ring(at);
        Ok(())
    }

    /// The present, expected and needed votes, as one host counts them from its own file.
    ///
    /// If the expected votes were lowered, the highest value in the ring applies. A joining host
    /// with the original value therefore raises them again (facts/corosync.md 9.2).
    pub fn votes(&self, at: usize) -> Option<(u32, u32, u32)> {
        let daemon = self.hosts[at].daemon.as_ref()?;
        let config = daemon.config()?;
        let expected = expected_votes(config);
        let own = |member: &usize| {
            let other = self.hosts[*member].daemon.as_ref()?;
            let own_entry = other.config().and_then(|config| config.node(other.id));
            Some(own_entry.or_else(|| config.node(other.id))?.votes())
        };
        let device = if self.hosts[at].has_device_vote() { device_votes(config) } else { 0 };
        let total = daemon.members.iter().filter_map(own).sum::<u32>() + device;
        let expectations = |member: &usize| {
            let daemon = self.hosts[*member].daemon.as_ref()?;
            let listed = || daemon.config().map(expected_votes);
            let lowered = daemon.lowered.map(|(votes, _)| votes).or(daemon.forced);
            Some((lowered.is_some(), lowered.or_else(listed)?))
        };
        let expectations: Vec<(bool, u32)> =
            daemon.members.iter().filter_map(expectations).collect();
        let highest = expectations.iter().map(|(_, votes)| *votes).max().unwrap_or(expected);
        let is_lowered = expectations.iter().any(|(is_lowered, _)| *is_lowered);
        let expected = if is_lowered { highest } else { expected };
        Some((total, expected, expected / 2 + 1))
    }

    pub(super) fn count_votes(&mut self, at: usize) {
        let Some((total, _, needed)) = self.votes(at) else { return };
        let quorate = total >= needed;
        let Some(daemon) = &mut self.hosts[at].daemon else { return };
        if daemon.quorate != quorate {
            daemon.quorate = quorate;
            self.note("quorate", at, || quorate.to_string());
            self.notify(at);
            if !quorate {
                self.quorum_lost(at);
            }
        }
    }
}
