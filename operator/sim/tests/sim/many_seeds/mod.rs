//! Runs seeds of the full simulation, with the production operator and agents.

mod features;

use std::collections::BTreeMap;
use std::ops::Range;

use pvecm_sim::run::{Options, Report, run};
use pvecm_sim::workload::absence::Scenario;
use pvecm_sim::workload::faults::Rates;
use pvecm_sim::workload::features::Features;

/// The number of seeds in a normal test run, which uses the debug build.
const FIRST_SEEDS: u64 = 20;
/// The number of seeds with `--all`. `cargo xtask sim` runs more.
const SEEDS: u64 = 60;

/// Options without optional features.
fn plain() -> Options {
    Options { features: Some(Features::NONE), ..Options::default() }
}

#[test]
fn a_seed_repeats_exactly() {
    for seed in 0..4 {
        let one = run(seed, Options::default());
        let other = run(seed, Options::default());
        assert!(one.steps > 50, "a seed in which nothing happens proves nothing");
        assert_eq!((one.hash, one.steps, one.end), (other.hash, other.steps, other.end));
    }
}

#[test]
fn no_change_fails_on_three_hosts_without_faults() {
    let options = Options { hosts: Some(3), rates: Some(Rates::default()), ..plain() };
    // The other scenarios switch hosts off, which is a fault for a running change.
    let scenarios = [Scenario::None, Scenario::Separation, Scenario::Dissolution];
    for (seed, scenario) in (1_000..1_010).zip(scenarios.into_iter().cycle()) {
        let report = run(seed, Options { scenario: Some(scenario), ..options });
        assert_eq!(report.broken, None, "seed {seed}");
        let failed =
            report.changes.keys().any(|outcome| outcome == "RolledBack" || outcome == "Failed");
        assert!(!failed, "seed {seed}: {:?}", report.changes);
    }
}

#[test]
fn no_seed_violates_an_invariant() {
    assert_seeds_pass(0..FIRST_SEEDS);
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn no_further_seed_violates_an_invariant() {
    assert_seeds_pass(FIRST_SEEDS..SEEDS);
}

fn assert_seeds_pass(Range { start, end }: Range<u64>) {
    let threads = std::thread::available_parallelism().map_or(1, std::num::NonZero::get) as u64;
    let reports: Vec<(u64, Report)> = std::thread::scope(|scope| {
        let share =
            |first: u64| (start + first..end).step_by(usize::try_from(threads).unwrap_or(1));
        let started: Vec<_> = (0..threads)
            .map(|first| {
                scope.spawn(move || {
                    share(first).map(|s| (s, run(s, Options::default()))).collect::<Vec<_>>()
                })
            })
            .collect();
        started.into_iter().flat_map(|thread| thread.join().expect("a seed panicked")).collect()
    });
    let mut outcomes: BTreeMap<String, usize> = BTreeMap::new();
    for (seed, report) in &reports {
        assert_eq!(report.broken, None, "cargo xtask sim --seed {seed}");
        for (outcome, count) in &report.changes {
            *outcomes.entry(outcome.clone()).or_default() += count;
        }
    }
    for outcome in ["Succeeded", "RolledBack", "Superseded"] {
        assert!(
            outcomes.contains_key(outcome),
            "no change had the outcome {outcome}: {outcomes:?}"
        );
    }
}

/// Checks that the scripted events (scenarios) have an effect. Otherwise their runs would prove
/// nothing.
#[test]
fn every_scenario_triggers_its_main_event() {
    let cases = [
        (Scenario::Dead, "gate corosync is blocked"),
        (Scenario::Away, "gate corosync.conf is refreshed"),
        (Scenario::Recovery, "gate corosync is blocked"),
        (Scenario::Separation, "goes on alone"),
        (Scenario::Dissolution, "goes on alone"),
    ];
    for (scenario, event) in cases {
        let options = Options {
            rates: Some(Rates::default()),
            scenario: Some(scenario),
            log: true,
            ..plain()
        };
        let has_happened = (2_000..2_006).any(|seed| {
            let report = run(seed, options);
            assert_eq!(report.broken, None, "{scenario:?}, seed {seed}");
            report.log.iter().any(|line| line.contains(event))
        });
        assert!(has_happened, "{scenario:?}: no seed logged `{event}`");
    }
}

/// Each of these rare seeds once revealed a bug in the agent or in the simulation.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn regression_seeds_pass() {
    for seed in [3_748, 6_551, 42_731, 76_462, 88_159, 97_699] {
        assert_eq!(
            run(seed, plain()).broken,
            None,
            "cargo xtask sim --seed {seed} --features none"
        );
    }
    let lost_changes = [41_007_685, 41_032_585, 41_049_953, 44_015_820];
    let others = [
        1_664, 2_624, 6_122, 7_211, 8_000_468, 31_002_569, 40_010_399, 40_012_937, 41_007_704,
        41_027_780, 41_028_049, 42_009_050, 45_008_875, 45_010_359, 47_002_896, 48_001_842,
    ];
    for seed in lost_changes.into_iter().chain(others) {
        assert_eq!(run(seed, Options::default()).broken, None, "cargo xtask sim --seed {seed}");
    }
    let options = Options { hosts: Some(4), rates: Some(Rates::ALL), ..Options::default() };
    for seed in [50_002_942, 50_003_177] {
        let command = format!("cargo xtask sim --seed {seed} --hosts 4 --faults all");
        assert_eq!(run(seed, options).broken, None, "{command}");
    }
}
