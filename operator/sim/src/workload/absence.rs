//! Scripted events (scenarios) in which the simulated administrator powers hosts off, declares them
//! temporarily away or dead, and powers them on again (ADR 0006 and 0008 to 0011). About one seed
//! in five has a scenario, in addition to its spec edits and faults.
//!
//! The administrator sometimes declares a host absent that is still running. A removed host is
//! powered on only while it can reach a member or the API server, because the boot check cannot
//! block hosts that reach neither.

use std::time::Duration;

use serde_json::{Value, json};

use crate::model::api::{Kind, Write};
use crate::model::{Host, Shared, World};
use crate::rng::Rng;
use crate::workload::features::Feature;
use crate::workload::separation;
use crate::workload::spec_edits::DesiredSpec;

/// No real host boots within corosync's token timeout. Until that timeout the other nodes still
/// count the host's vote, although their ring delivers no message.
const MIN_DOWNTIME: Duration = Duration::from_secs(5);

/// The scenario that a seed runs in addition to its spec edits.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum Scenario {
    /// No host is absent.
    #[default]
    None,
    /// A host dies and is removed. Later it boots again from its old disk.
    Dead,
    /// A host is off for a while and remains a member.
    Away,
    /// So many hosts die that quorum is lost, and the survivors recover without them.
    Recovery,
    /// Removed hosts become standalone.
    Separation,
    /// The PveCluster is deleted, and every host becomes standalone.
    Dissolution,
}

/// The administrator's declaration that a host is absent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Declaration {
    /// Whether the host is dead, rather than temporarily away.
    pub dead: bool,
    /// The time at which the declaration expires.
    pub until: Option<u64>,
}

impl Declaration {
    /// Whether the host counts as dead at the time `now`.
    pub fn is_dead_at(self, now: u64) -> bool {
        self.dead && self.until.is_none_or(|until| now < until)
    }
}

impl Scenario {
    /// Chooses a random scenario. About one seed in five has one.
    pub fn drawn(rng: &mut Rng) -> Self {
        match rng.below(24) {
            0 => Self::Dead,
            1 => Self::Away,
            2 => Self::Recovery,
            3 => Self::Separation,
            4 => Self::Dissolution,
            _most => Self::None,
        }
    }

    /// Limits a run with a scenario to 3 to 5 hosts. In a large cluster one absent host would not
    /// matter, and returning hosts join one at a time.
    pub fn hosts(self, drawn: usize) -> usize {
        match self {
            Self::None => drawn,
            Self::Dead | Self::Away | Self::Recovery | Self::Separation | Self::Dissolution => {
                3 + drawn % 3
            }
        }
    }

    /// Whether hosts become standalone in this scenario.
    pub const fn separates(self) -> bool {
        matches!(self, Self::Separation | Self::Dissolution)
    }
}

/// Runs a scenario until every host is powered on again or permanently dead.
pub async fn play(shared: Shared, scenario: Scenario) {
    if scenario == Scenario::Dissolution {
        return separation::dissolve(shared).await;
    }
    let dead = scenario != Scenario::Away;
    let absent = shared.with(|world| world.chosen(scenario));
    if absent.is_empty() {
        return;
    }
    // The host is declared absent while it still runs. That must have no effect until it is off.
    let too_early = shared.with(|world| world.rng.chance(300));
    if too_early {
        declare(&shared, &absent, Some(dead));
        // Its agent may be disconnected meanwhile, while the other nodes still reach its corosync.
        shared.with(|world| {
            let cut = world.rng.chance(700);
            world.cut_api(&absent, cut);
        });
        wait(&shared, 1_000, 60_000).await;
        shared.with(|world| world.cut_api(&absent, false));
    }
    die(&shared, &absent).await;
    let earliest_boot = tokio::time::Instant::now() + MIN_DOWNTIME;
    if !too_early {
        wait(&shared, 0, 30_000).await;
        declare(&shared, &absent, Some(dead));
    }
    run_without(&shared, scenario, &absent).await;
    tokio::time::sleep_until(earliest_boot).await;
    come_back(&shared, scenario, &absent).await;
}

/// Powers the hosts off, either at once or during the first change.
async fn die(shared: &Shared, absent: &[usize]) {
    if shared.with(|world| world.rng.chance(500)) {
        wait(shared, 500, 12_000).await;
    }
    for at in absent {
        shared.with(|world| world.power_off(*at));
        wait(shared, 0, 800).await;
    }
}

fn declare(shared: &Shared, absent: &[usize], dead: Option<bool>) {
    for at in absent {
        shared.with(|world| world.declare(*at, dead));
    }
}

/// Sleeps for a random number of milliseconds in a range.
pub async fn wait(shared: &Shared, from: u64, to: u64) {
    let millis = shared.with(|world| world.rng.between(from, to));
    tokio::time::sleep(Duration::from_millis(millis)).await;
}

/// Lets the cluster run without the absent hosts, usually for long enough to finish a change. If
/// quorum is lost, the administrator approves its recovery.
async fn run_without(shared: &Shared, scenario: Scenario, absent: &[usize]) {
    const POLL_MS: u64 = 3_000;
    let most = shared.with(|world| {
        let in_the_middle = world.rng.chance(250);
        if in_the_middle { world.rng.between(2_000, 40_000) } else { 100_000 }
    });
    for _ in 0..most / POLL_MS {
        let (is_over, changes_mind) = shared.with(|world| {
            let may = scenario == Scenario::Recovery && world.rng.chance(600);
            let approved = may && world.approve("Recovery");
            let is_over = match scenario {
                Scenario::Away => world.rng.chance(80),
                _dead => world.are_gone(absent) && world.rng.chance(300),
            };
            (is_over, approved && world.rng.chance(200))
        });
        if changes_mind {
            // This may fall between two stages of the quorum recovery, which must then restore the
            // expected votes that it lowered.
            wait(shared, 60, 600).await;
            return declare(shared, absent, None);
        }
        if is_over {
            return;
        }
        tokio::time::sleep(Duration::from_millis(POLL_MS)).await;
    }
}

/// Powers the hosts on, before or after the administrator stops declaring them absent. Some dead
/// hosts stay off, whichever stage the cluster was in when they died.
async fn come_back(shared: &Shared, scenario: Scenario, absent: &[usize]) {
    let (first, permanently) = shared.with(|world| {
        let are_dead = absent.iter().all(|at| world.is_permanently_dead(*at));
        let first = world.rng.chance(200);
        let may_stay_off = scenario != Scenario::Away && are_dead;
        // With HA, the removal needs minutes for the recovery of the guests.
        let is_slow = world.features.has(Feature::Ha) && world.feature_rng.chance(500);
        (first, may_stay_off && (world.rng.chance(250) || is_slow))
    });
    // The last survivor may have stopped corosync to leave the cluster just before the others died.
    // The cluster then cannot match any spec unless they come back.
    let runs_corosync = |host: &Host| host.daemon.is_some();
    if permanently && shared.with(|world| world.hosts.iter().any(runs_corosync)) {
        return;
    }
    if first {
        declare(shared, absent, None);
        wait(shared, 0, 20_000).await;
    }
    reachable(shared, absent).await;
    let again = shared.with(|world| {
        let known = world.are_gone(absent) && absent.iter().all(|at| world.can_ask_peers(*at));
        let again = known && world.rng.chance(300);
        world.cut_api(absent, again);
        again
    });
    for at in absent {
        shared.with(|world| world.power_on(*at));
        wait(shared, 0, 300).await;
    }
    if again {
        boot_again(shared, absent).await;
    }
    wait(shared, 6_000, 40_000).await;
    shared.with(|world| {
        // This approval comes too late, because the hosts are reachable again.
        if scenario == Scenario::Recovery && world.rates.hosts == 0 {
            world.approve("Recovery");
        }
    });
    if !first {
        declare(shared, absent, None);
    }
}

/// Reboots the hosts whose corosync the boot check has blocked, isolated from all other hosts.
/// corosync must stay blocked.
async fn boot_again(shared: &Shared, absent: &[usize]) {
    const BOOT_CHECK_MS: u64 = 10_000;
    tokio::time::sleep(Duration::from_millis(BOOT_CHECK_MS)).await;
    let held = shared.with(|world| {
        let held = absent.iter().all(|at| world.hosts[*at].is_blocked());
        if held {
            world.isolate_group(absent);
            for at in absent {
                world.power_off(*at);
            }
        }
        held
    });
    if held {
        for at in absent {
            shared.with(|world| world.power_on(*at));
        }
        wait(shared, BOOT_CHECK_MS, 3 * BOOT_CHECK_MS).await;
    }
    shared.with(|world| {
        world.network.reconnect_all();
        world.settle();
        world.cut_api(absent, false);
    });
}

/// Waits until a booting host can learn that it was removed. It also waits for a quorum recovery to
/// end, because no check can make a boot during one safe (ADR 0011).
async fn reachable(shared: &Shared, absent: &[usize]) {
    for tries in 0.. {
        let done = shared.with(|world| {
            if tries > 20 {
                world.network.reconnect_all();
                world.settle();
                world.cut_api(absent, false);
            }
            let gone = world.are_gone(absent);
            !world.recovers() && (!gone || absent.iter().all(|at| world.can_ask(*at)))
        });
        if done || tries > 60 {
            return;
        }
        tokio::time::sleep(Duration::from_secs(2)).await;
    }
}

impl World {
    /// Removes permanently dead hosts from the spec, because the cluster cannot match a spec that
    /// lists them.
    pub fn remove_dead_from_spec(&mut self, desired: &mut DesiredSpec) {
        let before = desired.nodes.len();
        desired.nodes.retain(|at, _| !self.hosts[*at].off);
        if desired.nodes.len() < before {
            self.name_a_member(desired);
            self.apply_spec(desired);
        }
    }

    /// Adds a member to a spec that lists no running node, because the operator rejects such a
    /// spec. This happens when a quorum recovery has removed all listed nodes.
    pub fn name_a_member(&self, desired: &mut DesiredSpec) {
        let runs = |at: &usize| self.hosts[*at].daemon.is_some();
        // The only remaining host may have stopped corosync in order to leave.
        let is_on = |at: &usize| !self.hosts[*at].off;
        if !desired.nodes.keys().any(runs) {
            let all = || 0..self.hosts.len();
            desired
                .nodes
                .extend(all().find(runs).or_else(|| all().find(is_on)).map(|at| (at, None)));
        }
    }

    /// Chooses the members to power off: one, or enough to break quorum.
    fn chosen(&mut self, scenario: Scenario) -> Vec<usize> {
        let members = self.hosts.iter().enumerate().filter(|(_, host)| host.daemon.is_some());
        let mut members: Vec<usize> = members.map(|(at, _)| at).collect();
        let count = match scenario {
            Scenario::None | Scenario::Separation | Scenario::Dissolution => 0,
            Scenario::Dead | Scenario::Away => usize::from(members.len() > 2),
            Scenario::Recovery => members.len().div_ceil(2).min(members.len().saturating_sub(1)),
        };
        let mut chosen: Vec<usize> = (0..count)
            .map(|_| {
                let place = self.rng.index(members.len());
                members.remove(place)
            })
            .collect();
        chosen.sort_unstable();
        chosen
    }

    /// Declares a host dead or away. `None` withdraws the declaration.
    pub fn declare(&mut self, at: usize, dead: Option<bool>) {
        let now = self.now();
        if dead.is_none() {
            // Withdrawing the declaration restores the expected votes, which may cost quorum.
            self.disturb("a person takes back", at);
        }
        self.note("a person states", at, || format!("dead: {dead:?}"));
        let until = self.rng.chance(300).then(|| now + self.rng.between(15_000, 60_000));
        if let Some(before) = self.hosts[at].declaration.filter(|before| before.dead) {
            self.hosts[at].dead_until = before.until.unwrap_or(now).min(now);
        }
        self.hosts[at].declaration = dead.map(|dead| Declaration { dead, until });
        let name = self.hosts[at].name.clone();
        let body = self.host_object(at);
        let key = (Kind::Host, name.as_str());
        let declaration = self.api.apply(Write { key, manager: "user", status: false, body });
        debug_assert!(declaration.is_ok(), "every PveHost exists from the start");
    }

    /// Repeats [`Self::declare`] until it draws a declaration without an end.
    pub fn declare_permanently_dead(&mut self, at: usize) {
        for _ in 0..20 {
            self.declare(at, Some(true));
            if self.is_permanently_dead(at) {
                return;
            }
        }
    }

    fn cut_api(&mut self, absent: &[usize], cut: bool) {
        for at in absent {
            self.hosts[*at].api_cut = cut;
        }
    }

    /// Isolates the hosts from all others, but not from each other.
    pub fn isolate_group(&mut self, absent: &[usize]) {
        let others = (0..self.hosts.len()).filter(|other| !absent.contains(other));
        for (other, at) in others.flat_map(|other| absent.iter().map(move |at| (other, *at))) {
            for network in self.hosts[at].addresses.keys() {
                self.network.set(*network, other, at, false);
            }
        }
        self.disturb("machines cut off", absent.first().copied().unwrap_or(0));
        self.settle();
    }

    fn is_permanently_dead(&self, at: usize) -> bool {
        self.hosts[at]
            .declaration
            .is_some_and(|declaration| declaration.dead && declaration.until.is_none())
    }

    fn open(&self, risk: &str, approved: bool) -> Option<String> {
        let is_it = |value: &Value| {
            let plan = &value["spec"]["plan"];
            let action = &plan["stages"][1]["actions"][0]["actions"][0];
            let rescues =
                action["addRescueLink"].is_object() || action["repair"]["reunite"].is_object();
            (if rescues { risk == "Rescue" } else { plan["risk"] == risk })
                && (value["spec"]["approved"] == true) == approved
                && value["status"]["outcome"].is_null()
        };
        let mut all = self.api.all(Kind::Change);
        all.find(|(_, change)| is_it(&change.value)).map(|(name, _)| name.clone())
    }

    /// Whether a quorum recovery is in progress, or the expected votes are still lowered.
    fn recovers(&self) -> bool {
        let lowered = |host: &Host| host.daemon.as_ref().is_some_and(|d| d.lowered.is_some());
        self.open("Recovery", true).is_some() || self.hosts.iter().any(lowered)
    }

    /// Approves an unfinished change with this risk level, which is `Rescue` for a rescue link or a restart without quorum.
    /// Returns whether one was waiting.
    pub fn approve(&mut self, risk: &str) -> bool {
        let Some(name) = self.open(risk, false) else { return false };
        self.note("a person approves", 0, || name.clone());
        let key = (Kind::Change, name.as_str());
        let body = json!({"spec": {"approved": true}});
        self.api.apply(Write { key, manager: "user", status: false, body }).is_ok()
    }

    /// Whether the current nodelist contains none of the hosts.
    fn are_gone(&mut self, absent: &[usize]) -> bool {
        let quorate = self.hosts.iter().find(|host| host.quorate());
        let Some(conf) = quorate.and_then(|host| host.db.conf.clone()) else { return false };
        let parsed = self.parse(&conf);
        let Some(config) = parsed.config() else { return false };
        let is = |at: &usize| &self.hosts[*at].name;
        !absent.iter().any(|at| config.nodes.iter().any(|node| node.name.as_str() == is(at)))
    }

    /// Whether a host's boot check can reach the API server, or a quorate member that accepts its
    /// SSH key.
    fn can_ask(&self, at: usize) -> bool {
        let by_api = self.rates.api == 0 && self.rates.api_slow == 0;
        by_api && !self.hosts[at].api_cut || self.can_ask_peers(at)
    }

    fn can_ask_peers(&self, at: usize) -> bool {
        let asks = &self.hosts[at];
        self.hosts.iter().enumerate().any(|(other, host)| {
            let reached = asks.addresses.keys().all(|net| self.network.connects(*net, at, other));
            // sshd reads the cluster's keys from /etc/pve.
            host.quorate() && host.writable() && reached && host.db.answers(&asks.name)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::runtime;
    use crate::trace::Trace;
    use crate::workload::faults::Rates;

    /// Whether n1 and n2, which are declared dead, stay off. n3 is either a member or has left the
    /// cluster.
    fn stay_off(seed: u64, n3_has_left: bool) -> bool {
        runtime().block_on(async {
            let shared = Shared::new(seed, Rates::default(), Trace::new(false));
            shared.with(|world| {
                world.set_up(3, if n3_has_left { 2 } else { 3 });
                for at in [0, 1] {
                    world.power_off(at);
                    world.hosts[at].declaration = Some(Declaration { dead: true, until: None });
                }
            });
            come_back(&shared, Scenario::Recovery, &[0, 1]).await;
            shared.with(|world| world.hosts[0].off)
        })
    }

    #[test]
    fn a_host_stays_off_until_the_others_have_noticed() {
        for seed in 0..200 {
            runtime().block_on(async {
                let shared = Shared::new(seed, Rates::default(), Trace::new(false));
                shared.with(|world| world.set_up(4, 4));
                let story = tokio::spawn(play(shared.clone(), Scenario::Away));
                let mut was_off = None;
                while !story.is_finished() {
                    tokio::time::sleep(Duration::from_millis(50)).await;
                    let off = shared.with(|world| world.hosts.iter().position(|host| host.off));
                    if let (Some(at), None) = (was_off, off) {
                        let lists_it = |host: &Host| {
                            host.daemon.as_ref().is_some_and(|d| d.members.len() == 4)
                        };
                        let stale = shared.with(|world| world.hosts.iter().any(lists_it));
                        assert!(!stale, "seed {seed}: host {at} is back within the token timeout");
                        break;
                    }
                    was_off = off;
                }
            });
        }
    }

    #[test]
    fn dead_machines_stay_off_only_if_a_member_survives() {
        assert!((0..40).any(|seed| stay_off(seed, false)));
        assert!(!(0..40).any(|seed| stay_off(seed, true)));
    }
}
