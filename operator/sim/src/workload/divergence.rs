//! Two sides of a cluster that matches its spec write to /etc/pve apart, and meet again. One side
//! has forced quorum, or runs pmxcfs in local mode.

use std::collections::{BTreeMap, BTreeSet};

use crate::model::api::Kind;
use crate::model::{Mode, Shared, World};
use crate::run::{converge, pause};
use crate::setup::CLUSTER;
use crate::workload::faults::Rates;
use crate::workload::features::Feature;
use crate::workload::repairs::approve_under_faults;
use crate::workload::spec_edits::DesiredSpec;

/// A write that has lasted this long is never lost.
const LASTS_MS: u64 = 10_000;
const REPORTED_WITHIN_MS: u64 = 30_000;
const MEET_WITHIN_SECS: u64 = 300;
/// No other guest has such an ID.
const FIRST_GUEST: u32 = 900;

/// How the lone host comes back.
#[derive(Debug, Clone, Copy)]
enum Return {
    /// The cable is plugged in, or the repair of its local mode is approved.
    Running,
    Rebooted,
    AllRebooted,
}

/// Lets the databases diverge and meet, and waits for the repair.
pub async fn play(shared: &Shared, desired: &mut DesiredSpec) {
    let members: Vec<usize> = desired.nodes.keys().copied().collect();
    let Some((alone, is_local)) = shared.with(|world| world.draw_divergence(&members)) else {
        return;
    };
    desired.options.repairs = true;
    shared.with(|world| world.apply_spec(desired));
    pause(shared, 15_000).await;
    let guests = diverge(shared, alone, is_local, &members).await;
    meet(shared, alone, &members).await;
    pause(shared, REPORTED_WITHIN_MS).await;
    shared.with(|world| world.check_reported(&guests, members[0]));
    approve_under_faults(shared, &members).await;
    shared.with(|world| world.rates = Rates::default());
    for _ in 0..2 {
        converge(shared, desired).await;
        pause(shared, 30_000).await;
    }
    shared.with(|world| world.check_guests_restored(&guests, &members));
}

/// Returns the new guests, each with its host.
async fn diverge(
    shared: &Shared,
    alone: usize,
    is_local: bool,
    members: &[usize],
) -> BTreeMap<u32, usize> {
    shared.with(|world| world.part(alone, is_local, members));
    pause(shared, 8_000).await;
    if !is_local {
        shared.with(|world| world.force_quorum(members));
    }
    let mut guests = BTreeMap::new();
    for _ in 0..shared.with(|world| world.feature_rng.between(2, 9)) {
        pause(shared, shared.with(|world| world.feature_rng.below(4_000))).await;
        shared.with(|world| world.write_apart(alone, members, &mut guests));
    }
    pause(shared, LASTS_MS).await;
    guests
}

async fn meet(shared: &Shared, alone: usize, members: &[usize]) {
    let rebooted = shared.with(|world| world.switch_off_and_reconnect(alone, members));
    pause(shared, 5_000).await;
    shared.with(|world| rebooted.iter().for_each(|at| world.power_on(*at)));
    for _ in 0..MEET_WITHIN_SECS {
        if shared.with(|world| world.have_met(members)) {
            break;
        }
        shared.with(World::approve_waiting_change);
        pause(shared, 1_000).await;
    }
}

impl World {
    fn draw_divergence(&mut self, members: &[usize]) -> Option<(usize, bool)> {
        // HA would start the guests of the other side, or reset a host in local mode.
        let is_due = self.features.has(Feature::Divergence) && !self.features.has(Feature::Ha);
        if !is_due || self.ends || self.checks.broken.is_some() || members.len() < 2 {
            return None;
        }
        let alone = members[self.feature_rng.index(members.len())];
        // corosync does not lower the votes of a QDevice.
        Some((alone, self.witness().is_some() || self.feature_rng.chance(400)))
    }

    fn part(&mut self, alone: usize, is_local: bool, members: &[usize]) {
        self.disturb("a fault that needs a repair", alone);
        self.checks.health.has_diverged = true;
        if is_local {
            self.record("pmxcfs in local mode", alone);
            self.end_pmxcfs(alone);
            (self.hosts[alone].mode, self.hosts[alone].runs_local_pmxcfs) = (Mode::Local, true);
            return;
        }
        for network in self.hosts[alone].addresses.clone().into_keys() {
            for other in members.iter().filter(|other| **other != alone) {
                self.network.set(network, alone, *other, false);
            }
        }
        self.settle();
    }

    /// `pvecm expected` on every host without quorum.
    fn force_quorum(&mut self, members: &[usize]) {
        let without: Vec<usize> =
            members.iter().copied().filter(|at| !self.hosts[*at].quorate()).collect();
        for &at in &without {
            let present = self.votes(at).map_or(1, |(present, ..)| present.max(1));
            self.hosts[at].daemon.iter_mut().for_each(|daemon| daemon.forced = Some(present));
            self.record("quorum forced", at);
        }
        for at in without {
            self.count_ring(at);
        }
    }

    /// Creates a guest, or rewrites status files, which count as writes too.
    fn write_apart(&mut self, alone: usize, members: &[usize], guests: &mut BTreeMap<u32, usize>) {
        let any = members[self.feature_rng.index(members.len())];
        let at = if self.feature_rng.chance(300) { alone } else { any };
        if !self.can_commit(at) {
            return;
        }
        if self.feature_rng.chance(500) {
            let id = guests.keys().next_back().map_or(FIRST_GUEST, |last| last + 1);
            let created = self.edit_db(at, |db| _ = db.guests.insert(id, at));
            guests.extend(created.ok().map(|()| (id, at)));
        } else {
            for _ in 0..self.feature_rng.between(1, 20) {
                let _writable = self.edit_db(at, |_| {});
            }
        }
        if self.feature_rng.chance(100) {
            self.disturb("agent killed", at);
            self.kill_agent(at);
        }
    }

    /// Returns the hosts that are off.
    fn switch_off_and_reconnect(&mut self, alone: usize, members: &[usize]) -> Vec<usize> {
        let ways = [Return::Running, Return::Rebooted, Return::AllRebooted];
        let rebooted = match ways[self.feature_rng.index(ways.len())] {
            Return::Running => &[],
            Return::Rebooted => std::slice::from_ref(&alone),
            Return::AllRebooted => members,
        };
        for at in rebooted {
            self.power_off(*at);
        }
        self.network.reconnect_all();
        self.settle();
        rebooted.to_vec()
    }

    fn have_met(&self, members: &[usize]) -> bool {
        self.checks.broken.is_some()
            || self.cluster_members(members[0]).len() == members.len()
                && members
                    .iter()
                    .all(|at| self.hosts[*at].writable() && self.hosts[*at].agent.is_some())
    }

    fn reported_guests(&self) -> BTreeSet<u32> {
        let hosts = self.hosts.iter().filter_map(|host| self.api.get(Kind::Host, &host.name));
        let lost = hosts.filter_map(|host| host.value["status"]["health"]["lostWrites"].as_array());
        lost.flatten()
            .filter_map(|write| write["item"]["guest"].as_u64()?.try_into().ok())
            .collect()
    }

    fn lists_lost_guests(&self) -> bool {
        let problems = self
            .api
            .get(Kind::Cluster, CLUSTER)
            .and_then(|it| it.value["status"]["problems"].as_array());
        problems.into_iter().flatten().any(|problem| problem["code"] == "GuestChangesLost")
    }

    /// Invariant: a write that has lasted is in the cluster, or else it is reported.
    fn check_reported(&mut self, guests: &BTreeMap<u32, usize>, member: usize) {
        let kept = &self.hosts[member].db.guests;
        let lost: BTreeSet<u32> =
            guests.keys().copied().filter(|id| !kept.contains_key(id)).collect();
        let reported = self.reported_guests();
        if reported != lost || self.lists_lost_guests() == lost.is_empty() {
            self.broken(format!(
                "the merge has lost the guests {lost:?}, but {reported:?} are reported"
            ));
        } else if !lost.is_empty() {
            self.record("lost guests reported", member);
        }
    }

    /// Invariant: after the repair, every node has every guest of both sides.
    fn check_guests_restored(&mut self, guests: &BTreeMap<u32, usize>, members: &[usize]) {
        let is_everywhere = |(id, at): &(&u32, &usize)| {
            members.iter().all(|it| self.hosts[*it].db.guests.get(id) == Some(at))
        };
        if let Some((id, _)) = guests.iter().find(|guest| !is_everywhere(guest)) {
            self.broken(format!("guest {id} is lost: it was not restored after the merge"));
        } else if self.lists_lost_guests() {
            self.broken("guests are reported as lost after their restore".to_owned());
        } else {
            self.record("converged after a merge", 0);
        }
    }
}
