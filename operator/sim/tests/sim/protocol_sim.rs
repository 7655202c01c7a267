//! Runs seeds of the simulation that covers only how agents agree on a stage.

use std::collections::BTreeMap;
use std::ops::Range;

use pvecm_core::protocol::Outcome;
use pvecm_sim::protocol_sim::simulate;

/// The totals of many seeds.
#[derive(Default)]
struct Tally {
    /// The number of seeds with each combination of outcomes.
    endings: BTreeMap<Vec<&'static str>, u64>,
    /// The seeds that violated an invariant.
    broken: Vec<(u64, String)>,
}

/// The seeds to run. Set `PVECM_SEEDS=FROM..TO` to run more, or to repeat a failed one.
fn seeds() -> Range<u64> {
    let given = std::env::var("PVECM_SEEDS").ok();
    let parse = |text: &str| {
        let (from, to) = text.split_once("..")?;
        Some(from.parse().ok()?..to.parse().ok()?)
    };
    given.map_or(0..3_000, |text| parse(&text).expect("PVECM_SEEDS=FROM..TO"))
}

const fn outcome_name(outcome: &Outcome) -> &'static str {
    match outcome {
        Outcome::Confirmed => "confirmed",
        Outcome::RolledBack(_) => "rolled back",
        Outcome::Refused(_) => "refused",
        Outcome::Failed(_) => "failed",
    }
}

fn run(seeds: impl Iterator<Item = u64>) -> Tally {
    let mut tally = Tally::default();
    for seed in seeds {
        let report = simulate(seed, false);
        tally.broken.extend(report.broken.map(|rule| (seed, rule)));
        let mut names: Vec<&str> = report.outcomes.values().map(outcome_name).collect();
        names.sort_unstable();
        names.dedup();
        *tally.endings.entry(names).or_default() += 1;
    }
    tally
}

/// Runs the seeds on all processors, since they are independent.
fn run_all(seeds: &Range<u64>) -> Tally {
    let threads = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let mut all = Tally::default();
    std::thread::scope(|scope| {
        let share = |first: usize| seeds.clone().skip(first).step_by(threads);
        let started: Vec<_> =
            (0..threads).map(|first| scope.spawn(move || run(share(first)))).collect();
        for thread in started {
            let Tally { endings, broken } = thread.join().expect("a seed panicked");
            all.broken.extend(broken);
            for (names, count) in endings {
                *all.endings.entry(names).or_default() += count;
            }
        }
    });
    all.broken.sort();
    all
}

#[test]
fn every_seed_finishes_without_a_violation() {
    let seeds = seeds();
    let Tally { endings, broken } = run_all(&seeds);
    println!("{endings:?}");
    if let Some((seed, rule)) = broken.first() {
        println!("{}", simulate(*seed, true).trace.join("\n"));
        let more: Vec<_> = broken.iter().take(20).collect();
        panic!(
            "{} seeds of {seeds:?} violated an invariant; seed {seed}: {rule}\n{more:#?}",
            broken.len()
        );
    }
    // A simulation in which nothing ever succeeds, or nothing ever fails, would prove nothing.
    if seeds.end - seeds.start >= 1_000 {
        for names in [vec!["confirmed"], vec!["failed"], vec!["refused"], vec!["rolled back"]] {
            assert!(endings.contains_key(&names), "no seed ended with {names:?}: {endings:?}");
        }
    }
}

#[test]
fn a_seed_repeats_exactly() {
    for seed in 0..20 {
        let one = simulate(seed, true);
        let other = simulate(seed, true);
        assert!(one.trace.len() > 20);
        assert_eq!(one.trace, other.trace);
    }
}
