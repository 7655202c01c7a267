//! A lasting failure of every link of a cluster that matches its spec, and then another link in the
//! spec. The administrator approves and retries changes, so the operator has to rescue the cluster.

use std::collections::BTreeSet;

use super::faults::Rates;
use super::features::Feature;
use super::spec_edits::{DesiredSpec, LinkSpec};
use crate::model::{Shared, World};
use crate::run::{converge, pause};

/// How long after the approval the rescue can still be running.
const RESCUE_MS: u64 = 5_000;

/// Cuts the links, and adds one to the spec. Later removes the failed ones from the spec, and waits
/// until the cluster matches it again.
pub async fn play(shared: &Shared, desired: &mut DesiredSpec) {
    let is_due = |world: &mut World| {
        world.features.has(Feature::Rescue) && !world.ends && world.checks.broken.is_none()
    };
    let used: BTreeSet<u8> = desired.links.values().map(|link| link.network).collect();
    let network = (0..desired.networks).find(|network| !used.contains(network));
    let Some(network) = network.filter(|_| desired.nodes.len() > 1 && shared.with(is_due)) else {
        return;
    };
    let before = desired.links.clone();
    let wait = shared.with(|world| world.fail_links(desired, &used));
    pause(shared, wait).await;
    shared.with(|world| world.add_rescue_link(desired, network));
    for _ in 0..60 {
        pause(shared, 1_000).await;
        if shared.with(World::approve_rescue) {
            break;
        }
    }
    let (reverts, wait) = shared.with(|world| {
        let reverts = world.disturb_rescue(desired, network);
        (reverts, world.feature_rng.below(RESCUE_MS))
    });
    pause(shared, wait).await;
    if reverts {
        desired.links = before;
        shared.with(|world| world.apply_spec(desired));
    }
    // In some runs, the faults last longer than the hosts wait for the link.
    let lasts = shared.with(|world| if world.feature_rng.chance(400) { 200_000 } else { 20_000 });
    pause(shared, lasts).await;
    shared.with(|world| world.end_rescue_faults(network, reverts));
    if !reverts {
        // A cluster is not `Ready` while a link in its spec is down.
        desired.links.retain(|_, link| link.network == network);
        shared.with(|world| world.apply_spec(desired));
    }
    converge(shared, desired).await;
    shared.with(|world| {
        world.record("converged after the links failed", 0);
        world.reconnect();
    });
}

impl World {
    /// Cuts these networks, for one member or for all. Returns the time until the administrator
    /// reacts. That is long enough for the operator to know of the failure, because an ordinary
    /// change that has begun waits for the ring.
    fn fail_links(&mut self, desired: &DesiredSpec, networks: &BTreeSet<u8>) -> u64 {
        let members: Vec<usize> = desired.nodes.keys().copied().collect();
        let only = self.feature_rng.pick(&members).copied();
        let only = only.filter(|_| self.feature_rng.chance(300));
        for at in members.iter().filter(|at| only.is_none_or(|only| only == **at)) {
            for network in networks {
                for other in &members {
                    self.cut_pair(*network, *at, *other);
                }
            }
        }
        self.disturb("links fail", 0);
        self.record("every link cut", 0);
        self.settle();
        self.feature_rng.between(10_000, 30_000)
    }

    fn cut_pair(&mut self, network: u8, a: usize, b: usize) {
        self.network.set(network, a, b, a == b);
    }

    fn add_rescue_link(&mut self, desired: &mut DesiredSpec, network: u8) {
        let Some(number) = (0..8).find(|number| !desired.links.contains_key(number)) else {
            return;
        };
        let priority = self.feature_rng.chance(300).then_some(40);
        desired.links.insert(number, LinkSpec { network, priority, port: None });
        self.note("the user adds a rescue link", 0, || format!("{desired:?}"));
        self.apply_spec(desired);
    }

    /// Approves a rescue. Returns whether one was waiting.
    pub fn approve_rescue(&mut self) -> bool {
        let approved = self.approve("Rescue");
        if approved {
            self.record("rescue link approved", 0);
        }
        approved
    }

    /// Schedules restarts of corosync, stuck daemons and up to two other faults during the rescue.
    /// Returns whether the administrator takes the link out of the spec again.
    fn disturb_rescue(&mut self, desired: &DesiredSpec, network: u8) -> bool {
        let members: Vec<usize> = desired.nodes.keys().copied().collect();
        if self.feature_rng.chance(400) {
            self.rates = Rates { agent_crash: 40, operator_crash: 60, ..Rates::default() };
        }
        for at in members.iter().copied() {
            if self.feature_rng.chance(200) {
                let wait = self.feature_rng.below(600);
                self.later(wait, move |world| world.kill_and_start_corosync(at));
            }
        }
        if self.feature_rng.chance(500) {
            for at in &members {
                self.stall_daemon(*at);
            }
        }
        for _ in 0..self.feature_rng.below(3) {
            let at = members[self.feature_rng.index(members.len())];
            // The checks and the writes follow the approval within a moment.
            let within = if self.feature_rng.chance(500) { 400 } else { RESCUE_MS };
            let wait = self.feature_rng.below(within);
            let kind = self.feature_rng.below(6);
            let peers = members.clone();
            self.later(wait, move |world| world.rescue_fault(kind, at, network, &peers));
        }
        self.feature_rng.chance(150)
    }

    /// Makes corosync or pmxcfs hang on a host without quorum.
    fn stall_daemon(&mut self, at: usize) {
        let host = &mut self.hosts[at];
        let Some(daemon) = host.daemon.as_ref().filter(|daemon| !daemon.quorate) else { return };
        if self.feature_rng.chance(700) {
            host.stall.in_ring = Some(daemon.ring);
        } else {
            host.stall.pmxcfs_in_boot = Some(host.boot);
        }
        self.disturb("a daemon hangs", at);
    }

    /// An impatient administrator does this on a host without quorum.
    fn kill_and_start_corosync(&mut self, at: usize) {
        if self.hosts[at].daemon.as_ref().is_none_or(|daemon| daemon.quorate) {
            return;
        }
        self.record("corosync restarted during a rescue", at);
        self.disturb("corosync killed", at);
        self.kill_corosync(at);
        let boot = self.hosts[at].boot;
        let wait = self.feature_rng.between(300, 900);
        self.later(wait, move |world| {
            if world.hosts[at].up && world.hosts[at].boot == boot {
                let _refused = world.start_corosync(at);
            }
        });
    }

    fn rescue_fault(&mut self, kind: u64, at: usize, network: u8, members: &[usize]) {
        self.record("fault during a rescue", at);
        match kind {
            0 => self.power_cut(at),
            1 => members.iter().for_each(|member| self.power_cut(*member)),
            2 => self.hosts[at].api_cut = true,
            3 => members.iter().for_each(|member| self.hosts[*member].api_cut = true),
            4 => self.reconnect(),
            _new_link => {
                for other in members {
                    self.cut_pair(network, at, *other);
                }
                self.disturb("rescue link cut", at);
                self.settle();
            }
        }
    }

    /// Ends all faults but the failure of the old links. That ends too if the spec has no other.
    fn end_rescue_faults(&mut self, network: u8, reverts: bool) {
        self.rates = Rates::default();
        for at in 0..self.hosts.len() {
            self.hosts[at].api_cut = false;
            let stall = &mut self.hosts[at].stall;
            (stall.in_ring, stall.pmxcfs_in_boot) = (None, None);
            (0..at).for_each(|other| self.network.set(network, at, other, true));
        }
        if reverts {
            self.network.reconnect_all();
        }
        self.disturb("healed", 0);
        self.settle();
    }

    fn reconnect(&mut self) {
        self.network.reconnect_all();
        self.disturb("network restored", 0);
        self.settle();
    }
}
