//! Runs one seed: a quiet start, then spec edits and faults, then convergence and the steady state.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use pvecm_agent::host::encryption::SealingKey;
use pvecm_agent::ports::LedgerStore;
use pvecm_core::situation::watchdog::MAX_CONFIRM_TIMEOUT_SECS;
use tokio::task::JoinHandle;

use crate::harness::{agent, boot_check, operator};
use crate::model::{Host, Shared, World, runtime};
use crate::setup::hosts;
use crate::trace::Trace;
use crate::workload::absence::{self, Scenario};
use crate::workload::faults::Rates;
use crate::workload::features::{Feature, Features};
use crate::workload::spec_edits::{DesiredSpec, JOIN};
use crate::workload::{
    bad_edits, divergence, host_edits, maintenance, manual_edits, moved_link, repairs, rescue,
    upgrade,
};

/// The options of a run.
#[derive(Debug, Clone, Copy, Default)]
pub struct Options {
    /// The number of hosts. `None` lets the seed choose.
    pub hosts: Option<usize>,
    /// The fault rates. `None` lets the seed choose.
    pub rates: Option<Rates>,
    /// The scripted events, such as a host's death. `None` lets the seed choose.
    pub scenario: Option<Scenario>,
    /// The optional features. `None` lets the seed choose.
    pub features: Option<Features>,
    /// Whether to log every step.
    pub log: bool,
}

/// The result of a seed.
#[derive(Debug, Clone)]
pub struct Report {
    /// The first violation.
    pub broken: Option<String>,
    /// The trace hash, which is equal for all runs of this seed.
    pub hash: u64,
    /// The number of steps.
    pub steps: u64,
    /// One line per step, if logging was requested.
    pub log: Vec<String>,
    /// The number of hosts.
    pub hosts: usize,
    /// The number of changes with each outcome.
    pub changes: BTreeMap<String, usize>,
    /// How often each event of the optional features happened.
    pub counts: BTreeMap<&'static str, u64>,
    /// The final `Ready` condition.
    pub end: String,
    /// The elapsed virtual time in milliseconds.
    pub millis: u64,
}

/// Runs a seed.
pub fn run(seed: u64, options: Options) -> Report {
    fastrand::seed(seed);
    let runtime = runtime();
    let report = runtime.block_on(play(seed, options));
    drop(runtime);
    report
}

/// Returns the agents' keys for decrypting secrets (sealing keys), which all seeds share.
/// Generating them is slow, and their values do not affect a run.
fn keys() -> Arc<Vec<Vec<u8>>> {
    static KEYS: OnceLock<Arc<Vec<Vec<u8>>>> = OnceLock::new();
    KEYS.get_or_init(|| Arc::new((0..64).map(|_| new_key()).collect())).clone()
}

fn new_key() -> Vec<u8> {
    #[derive(Default)]
    struct Kept(std::sync::Mutex<Vec<u8>>);
    impl LedgerStore for Kept {
        fn load(&self) -> std::io::Result<Option<Vec<u8>>> {
            Ok(None)
        }
        fn save(&self, bytes: &[u8]) -> std::io::Result<()> {
            *self.0.lock().unwrap_or_else(std::sync::PoisonError::into_inner) = bytes.to_vec();
            Ok(())
        }
    }
    let kept = Kept::default();
    let made = SealingKey::open(&kept);
    debug_assert!(made.is_ok(), "generating a key in memory cannot fail");
    kept.0.into_inner().unwrap_or_else(std::sync::PoisonError::into_inner)
}

async fn play(seed: u64, options: Options) -> Report {
    let shared = Shared::new(seed, Rates::default(), Trace::new(options.log));
    let (mut desired, rates) = shared.with(|world| begin(world, options));
    let tasks = keep_all_running(&shared);
    let adopted = shared.with(|world| world.hosts.iter().any(|host| host.daemon.is_some()));
    if adopted {
        shared.with(|world| world.checks.in_steady_state = true);
    }
    // The spec may be edited while the cluster forms.
    let forms = !adopted && shared.with(|world| world.features.has(Feature::Formation));
    let early = if forms { shared.with(|world| world.feature_rng.below(20_000)) } else { 0 };
    pause(&shared, 20_000 - early).await;
    shared.with(|world| world.checks.in_steady_state = false);
    if shared.with(|world| world.witness().is_some()) {
        shared.with(|world| world.edit_device(&mut desired));
        // Most runs continue with a QDevice that already provides its quorum vote.
        pause(&shared, shared.with(|world| world.feature_rng.below(20_000))).await;
    }
    shared.with(|world| world.rates = rates);
    shared.with(|world| world.begin_imports(&mut desired));
    let scenario = tokio::spawn(absence::play(shared.clone(), shared.with(|world| world.scenario)));
    act(&shared, &mut desired).await;
    while !scenario.is_finished() && shared.with(|world| world.checks.broken.is_none()) {
        pause(&shared, 1_000).await;
    }
    scenario.abort();
    shared.with(|world| {
        world.heal();
        world.remove_dead_from_spec(&mut desired);
    });
    settle(&shared, &mut desired).await;
    tasks.iter().for_each(JoinHandle::abort);
    shared.with(report)
}

/// Spawns the tasks that start agents, operators and boot checks.
pub fn keep_all_running(shared: &Shared) -> [JoinHandle<()>; 3] {
    [
        tokio::spawn(agent::keep_running(shared.clone(), keys())),
        tokio::spawn(operator::keep_running(shared.clone())),
        tokio::spawn(boot_check::keep_running(shared.clone())),
    ]
}

fn begin(world: &mut World, options: Options) -> (DesiredSpec, Rates) {
    let drawn = hosts(world);
    let drawn_scenario = Scenario::drawn(&mut world.rng);
    world.scenario = options.scenario.unwrap_or(drawn_scenario);
    world.choose_features(options.features, options.scenario.is_some());
    let count = options.hosts.unwrap_or_else(|| world.node_count(world.scenario.hosts(drawn)));
    let drawn = Rates::drawn(&mut world.rng);
    let rates = options.rates.unwrap_or(drawn);
    let fresh = world.rng.chance(150) || world.features.has(Feature::Formation);
    let absent = matches!(world.scenario, Scenario::Dead | Scenario::Away | Scenario::Recovery);
    let formed = match (absent, fresh) {
        (true, _) => count,
        (false, true) => 0,
        (false, false) if world.features.has(Feature::Imports) => count - 1,
        (false, false) => count - world.rng.index(2),
    };
    if formed == 0 && options.features.is_none() {
        world.choose_formation();
    }
    world.has_shared_storage = world.scenario.separates() && world.rng.chance(300);
    let operators = if rates.rivals > 0 { 2 } else { 1 };
    world.operators = (0..operators).map(|_| None).collect();
    let mut desired = world.set_up(count, formed.min(count));
    let scenario = world.scenario;
    let features = world.features;
    world.note("begins", 0, || {
        format!("{count} hosts, {formed} formed, {scenario:?}, {features:?}, {rates:?}")
    });
    world.set_up_features(&mut desired);
    if formed == 0 && features.has(Feature::Formation) {
        world.begin_formation(&mut desired, rates);
    }
    (desired, rates)
}

/// Advances the clock, and checks the periodic invariants once per second.
pub async fn pause(shared: &Shared, millis: u64) {
    let mut left = millis;
    while left > 0 && shared.with(|world| world.checks.broken.is_none()) {
        let now = left.min(1_000);
        tokio::time::sleep(Duration::from_millis(now)).await;
        shared.with(|world| {
            world.watch_isolated_rollback();
            world.watch_removed_nodes();
            world.write_to_empty_databases();
            world.start_guests();
            world.check_guests();
            world.check_status();
            world.check_health();
        });
        left -= now;
    }
}

/// Runs the phase of spec edits and faults.
async fn act(shared: &Shared, desired: &mut DesiredSpec) {
    let steps = shared.with(|world| world.rng.between(2, 7));
    for _ in 0..steps {
        random_event(shared, desired);
        shared.with(|world| world.feature_step(desired));
        let wait = shared.with(|world| {
            let long = world.rates.hosts > 0 && world.rng.chance(80);
            // A short wait lets the next event happen before the previous one is noticed.
            let soon = world.rng.chance(250);
            match (long, soon) {
                (true, _) => world.rng.between(100_000, 250_000),
                (false, true) => world.rng.between(20, 1_500),
                (false, false) => world.rng.between(200, 15_000),
            }
        });
        pause(shared, wait.max(shared.with(World::long_outage))).await;
        if shared.with(|world| world.checks.broken.is_some()) {
            return;
        }
    }
}

/// Triggers one fault, manual edit or spec edit.
fn random_event(shared: &Shared, desired: &mut DesiredSpec) {
    let (fault, manual_edit) = shared.with(|world| {
        if world.rates.hosts > 0 && world.rng.chance(300) {
            let wait = world.rng.below(10_000);
            world.later(wait, World::keep_history);
        }
        let chances = (world.rates.hosts, world.rates.manual_edit);
        (world.rng.chance(chances.0), world.rng.chance(chances.1))
    });
    if fault {
        shared.with(World::fault);
    } else if manual_edit {
        tokio::spawn(manual_edits::edit(shared.clone()));
    } else if !shared.with(|world| world.ends) {
        shared.with(|world| edit_spec(world, desired));
    }
}

/// Adds nodes to the spec if the `Stalled` condition asks for that.
fn add_missing_nodes(world: &mut World, desired: &mut DesiredSpec) {
    match world.stalled().as_deref() {
        Some("NobodyStays") => world.name_a_member(desired),
        // If the API server is restored to a time before a node joined, that node appears to have
        // joined manually.
        Some("MemberNotManaged") if world.checks.restored_at.is_some() => {
            // A node is listed before its corosync starts.
            let summary = world.ready_summary();
            let is_named = |host: &Host| summary.split([' ', ',', ';']).any(|it| it == host.name);
            let is_member = |host: &Host| host.daemon.is_some() || is_named(host);
            for at in (0..world.hosts.len()).filter(|at| is_member(&world.hosts[*at])) {
                desired.nodes.entry(at).or_default();
            }
        }
        _ => return,
    }
    world.apply_spec(desired);
}

fn edit_spec(world: &mut World, desired: &mut DesiredSpec) {
    let separates = world.scenario == Scenario::Separation;
    let turns = separates && world.rng.chance(500);
    let kind = if turns { desired.turn(&mut world.rng) } else { desired.walk(&mut world.rng) };
    if desired.options.device.is_some() {
        // With a QDevice the spec gives every node one vote.
        desired.nodes.values_mut().for_each(|votes| *votes = None);
    }
    world.name_a_member(desired);
    world.note("the user wants", 0, || format!("{kind}: {desired:?}"));
    if separates {
        world.move_guests(desired);
    }
    world.apply_spec(desired);
    let joiner = desired.nodes.len() - 1;
    if kind == JOIN && world.rates.hosts > 0 && world.rng.chance(400) {
        let wait = world.rng.between(500, 8_000);
        world.later(wait, move |world| {
            // Skip the fault if all faults have ended meanwhile.
            if world.rates.hosts > 0 {
                world.fault_of_joiner(joiner);
            }
        });
    }
}

/// Waits for convergence after the faults, injects those that need a repair, and then checks the
/// steady state.
async fn settle(shared: &Shared, desired: &mut DesiredSpec) {
    converge(shared, desired).await;
    bad_edits::play(shared, desired).await;
    rescue::play(shared, desired).await;
    repairs::play(shared, desired).await;
    host_edits::play(shared, desired).await;
    moved_link::play(shared, desired).await;
    maintenance::play(shared, desired).await;
    upgrade::play(shared, desired).await;
    divergence::play(shared, desired).await;
    check_steady_state(shared).await;
}

/// Waits until the cluster matches its spec. The administrator retries a change that was rolled
/// back too often.
pub async fn converge(shared: &Shared, desired: &mut DesiredSpec) {
    const BOUND_MS: u64 = 900_000;
    let begun = shared.with(|world| world.now());
    let mut stalled = 0;
    let mut round = 0;
    loop {
        pause(shared, 5_000).await;
        let (state, reason, now) = shared.with(|world| {
            let state = match world.checks.broken {
                Some(_) => Ok(()),
                None if world.ends => world.check_dissolved(),
                None => world.check_converged(desired),
            };
            (state, world.stalled(), world.now())
        });
        let Err(why) = state else { break };
        if now > begun + BOUND_MS {
            return shared.with(|world| {
                let summary = world.ready_summary();
                world.broken(format!(
                    "the cluster did not converge in {} s: {why}; {summary}",
                    BOUND_MS / 1000
                ));
            });
        }
        round += 1;
        if round % 6 == 2 {
            shared.with(|world| {
                world.repair();
                add_missing_nodes(world, desired);
                world.unblock(desired, round / 6);
                if world.scenario == Scenario::Separation {
                    world.move_guests(desired);
                }
            });
        }
        shared.with(|world| {
            world.approve_waiting_change();
            if world.scenario.separates() {
                world.approve_separation();
            }
            // The death of a single host also breaks quorum if another node has just left.
            if matches!(world.scenario, Scenario::Recovery | Scenario::Dead) {
                world.approve("Recovery");
            }
        });
        stalled =
            if reason.is_some_and(|r| RETRYABLE.contains(&r.as_str())) { stalled + 1 } else { 0 };
        if stalled == 4 {
            // A longer timeout is refused while HA is armed.
            desired.confirm_timeout_secs =
                (desired.confirm_timeout_secs % MAX_CONFIRM_TIMEOUT_SECS + 1).max(10);
            shared.with(|world| {
                world.note("the user tries again", 0, String::new);
                world.apply_spec(desired);
            });
        }
    }
}

/// The `Stalled` reasons that any edit of the spec clears.
const RETRYABLE: [&str; 2] = ["RolledBack", "Failed"];

/// Invariant: only heartbeats are written in the steady state.
async fn check_steady_state(shared: &Shared) {
    const QUIET_MS: u64 = 30_000;
    // Wait for the last status updates. After an etcd restore, the operator postpones its writes
    // for up to 27 s. The HA daemons need up to three of their 10 s rounds to follow a change of
    // members.
    let wait = shared.with(|world| match world.checks.restored_at {
        Some(_) => 32_000,
        None if world.features.has(Feature::Ha) => 30_000,
        // The end of a problem is announced after 15 s.
        None if world.checks.health.notified > 0 => 20_000,
        // A guest that starts at the end of a change is reported by the next inspection, which is
        // due after 10 s and waits for the agent's next round.
        None => 15_000,
    });
    pause(shared, wait).await;
    let before = shared.with(|world| {
        world.checks.in_steady_state = true;
        world.api.writes
    });
    pause(shared, QUIET_MS).await;
    shared.with(|world| {
        let written = world.api.writes - before;
        if written > 0 {
            world.broken(format!("{written} writes to the API server in the steady state"));
        }
    });
}

fn report(world: &mut World) -> Report {
    Report {
        broken: world.checks.broken.clone(),
        hash: world.trace.hash(),
        steps: world.trace.steps(),
        log: world.trace.log().to_vec(),
        hosts: world.hosts.len(),
        changes: world.outcomes(),
        counts: world.counts.clone(),
        end: world.ready_summary(),
        millis: world.now(),
    }
}
