//! Seeds of the whole: production operator and agents on simulated hosts.

use std::collections::BTreeMap;

use pvecm_sim::absence::Scenario;
use pvecm_sim::faults::Rates;
use pvecm_sim::features::Features;
use pvecm_sim::run::{Options, Report, run};

/// The seeds that every run of the tests goes through. Thousands more: `cargo xtask sim`.
const SEEDS: u64 = 60;

/// Stories without optional parts.
fn plain() -> Options {
    Options { features: Some(Features::NONE), ..Options::default() }
}

#[test]
fn a_seed_repeats_exactly() {
    for seed in 0..4 {
        let (one, other) = (run(seed, Options::default()), run(seed, Options::default()));
        assert!(one.steps > 50, "a seed in which nothing happens proves nothing");
        assert_eq!((one.hash, one.steps, one.end), (other.hash, other.steps, other.end));
    }
}

#[test]
fn without_faults_every_wish_comes_true_on_three_hosts() {
    let options = Options { hosts: Some(3), rates: Some(Rates::default()), ..plain() };
    for seed in 1_000..1_010 {
        let report = run(seed, options);
        assert_eq!(report.broken, None, "seed {seed}");
        let failed =
            report.changes.keys().any(|outcome| outcome == "RolledBack" || outcome == "Failed");
        assert!(!failed, "seed {seed}: {:?}", report.changes);
    }
}

#[test]
fn no_seed_breaks_a_rule() {
    let threads = std::thread::available_parallelism().map_or(1, std::num::NonZero::get) as u64;
    let reports: Vec<(u64, Report)> = std::thread::scope(|scope| {
        let share = |first: u64| (first..SEEDS).step_by(usize::try_from(threads).unwrap_or(1));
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
        assert!(outcomes.contains_key(outcome), "no change ended so: {outcome} {outcomes:?}");
    }
}

/// A tale in which nothing happens proves nothing.
#[test]
fn the_dead_are_held_who_was_away_follows_and_quorum_is_recovered() {
    let told = [
        (Scenario::Dead, "gate corosync is held"),
        (Scenario::Away, "gate corosync.conf is refreshed"),
        (Scenario::Recovery, "gate corosync is held"),
        (Scenario::Separation, "goes on alone"),
        (Scenario::Dissolution, "goes on alone"),
    ];
    for (scenario, words) in told {
        let options = Options {
            rates: Some(Rates::default()),
            scenario: Some(scenario),
            words: true,
            ..plain()
        };
        let mut happened = 0;
        for seed in 2_000..2_006 {
            let report = run(seed, options);
            assert_eq!(report.broken, None, "{scenario:?}, seed {seed}");
            happened += usize::from(report.words.iter().any(|line| line.contains(words)));
        }
        assert!(happened > 0, "{scenario:?}: `{words}` in none of the seeds");
    }
}

/// Rare ones, each of which has shown a defect: of the agent, or of the simulation itself.
#[test]
fn the_seeds_that_broke_a_rule_once_do_not_any_more() {
    for seed in [3_748, 6_551, 42_731, 76_462, 88_159, 97_699] {
        assert_eq!(
            run(seed, plain()).broken,
            None,
            "cargo xtask sim --seed {seed} --features none"
        );
    }
}
