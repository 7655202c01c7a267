//! Runs seeds in parallel and prints the results.

use std::collections::BTreeMap;
use std::io::{IsTerminal as _, Write as _, stderr};
use std::num::NonZero;
use std::process::ExitCode;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use clap::Parser;
// Replaces `malloc`, because each seed makes millions of small allocations on one thread.
use mimalloc as _;
use pvecm_sim::protocol_sim::simulate;
use pvecm_sim::run::{Options, Report, run};
use pvecm_sim::workload::absence::Scenario;
use pvecm_sim::workload::faults::Rates;
use pvecm_sim::workload::features::Features;

/// Run the production operator and agents on simulated hosts.
#[derive(Debug, Parser)]
struct Args {
    /// Run only this seed, and print every step.
    #[arg(long)]
    seed: Option<u64>,
    /// The number of seeds to run.
    #[arg(long, default_value_t = 1_000)]
    seeds: u64,
    /// The first seed.
    #[arg(long, default_value_t = 0)]
    from: u64,
    /// The number of hosts. By default each seed chooses 3 to 16.
    #[arg(long)]
    hosts: Option<usize>,
    /// The faults to inject: none, api, agents, operators, hosts, persons (manual edits) or all. By
    /// default the seed chooses.
    #[arg(long, value_parser = Rates::named)]
    faults: Option<Rates>,
    /// The scenario to run in addition to spec edits and faults. By default the seed chooses.
    #[arg(long, value_enum)]
    tale: Option<Scenario>,
    /// The optional features: none, or some of ha, qdevice, guests, restarts, typos, delnode,
    /// formation, edits, rescue, imports, repairs, host-edits, moved-link, divergence and
    /// maintenance, upgrade, separated by commas. By default the seed chooses.
    #[arg(long, value_parser = Features::named)]
    features: Option<Features>,
    /// Stop at the first seed that violates an invariant.
    #[arg(long)]
    first: bool,
    /// Print the summary of every seed, with its trace hash. A refactoring changes no hash.
    #[arg(long)]
    hashes: bool,
    /// Simulate only the agents' voting protocol, which is faster and injects more faults.
    #[arg(long)]
    agreement: bool,
}

fn main() -> ExitCode {
    let args = Args::parse();
    if args.agreement {
        return agreement(&args);
    }
    if let Some(seed) = args.seed {
        let options = options(&args, true);
        let report = run(seed, options);
        report.log.iter().for_each(|line| println!("{line}"));
        println!("{}", summary(seed, &report));
        return if report.broken.is_some() { ExitCode::FAILURE } else { ExitCode::SUCCESS };
    }
    many(&args)
}

/// Runs seeds sequentially in the simulation that covers only how agents agree on a stage. Each
/// takes about a millisecond.
fn agreement(args: &Args) -> ExitCode {
    let seeds = match args.seed {
        Some(seed) => seed..seed + 1,
        None => args.from..args.from + args.seeds,
    };
    let mut broken = 0;
    for seed in seeds.clone() {
        let report = simulate(seed, args.seed.is_some());
        report.trace.iter().for_each(|line| println!("{line}"));
        if let Some(why) = report.broken {
            println!("seed {seed} (protocol only): {why}");
            broken += 1;
            if args.first {
                break;
            }
        }
    }
    println!("{} seeds (protocol only), {broken} failed", seeds.end - seeds.start);
    if broken == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn options(args: &Args, log: bool) -> Options {
    Options {
        hosts: args.hosts,
        rates: args.faults,
        scenario: args.tale,
        features: args.features,
        log,
    }
}

fn summary(seed: u64, report: &Report) -> String {
    let Report { broken, hash, steps, log: _, hosts, changes, counts: _, end, millis } = report;
    let verdict = broken.as_deref().unwrap_or("ok");
    format!(
        "seed {seed}: {hosts} hosts, {changes:?}, {steps} steps, {} s, {hash:016x}: {verdict} \
         ({end})",
        millis / 1000
    )
}

/// The totals of all seeds.
#[derive(Debug, Default)]
struct Tally {
    seeds: u64,
    steps: u64,
    changes: BTreeMap<String, usize>,
    counts: BTreeMap<&'static str, u64>,
    broken: Vec<(u64, Report)>,
}

impl Tally {
    fn add(&mut self, seed: u64, report: Report) {
        self.seeds += 1;
        self.steps += report.steps;
        for (outcome, count) in &report.changes {
            *self.changes.entry(outcome.clone()).or_default() += count;
        }
        for (what, count) in &report.counts {
            *self.counts.entry(what).or_default() += count;
        }
        if report.broken.is_some() {
            self.broken.push((seed, report));
        }
    }

    /// Updates the progress line on a terminal.
    fn show_progress(&self, of: u64) {
        let mut out = stderr();
        if out.is_terminal() {
            // Write errors do not matter for a progress line.
            let _ = write!(out, "\r{} of {of} seeds, {} failed", self.seeds, self.broken.len());
        }
    }
}

fn many(args: &Args) -> ExitCode {
    let next = AtomicU64::new(args.from);
    let end = args.from + args.seeds;
    let tally = Mutex::new(Tally::default());
    let begun = Instant::now();
    let work = || {
        loop {
            let seed = next.fetch_add(1, Ordering::Relaxed);
            if seed >= end {
                return;
            }
            let report = run(seed, options(args, false));
            if args.hashes {
                println!("{}", summary(seed, &report));
            }
            if args.first && report.broken.is_some() {
                next.store(end, Ordering::Relaxed);
            }
            let mut tally = tally.lock().unwrap_or_else(PoisonError::into_inner);
            tally.add(seed, report);
            tally.show_progress(args.seeds);
        }
    };
    let threads = std::thread::available_parallelism().map_or(1, NonZero::get);
    std::thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(work);
        }
    });
    let tally = tally.into_inner().unwrap_or_else(PoisonError::into_inner);
    conclude(args, tally, begun)
}

/// Prints the failed seeds, the last steps of the first one, and the totals.
fn conclude(args: &Args, tally: Tally, begun: Instant) -> ExitCode {
    if stderr().is_terminal() {
        eprintln!();
    }
    let Tally { seeds, steps, changes, counts, mut broken } = tally;
    broken.sort_by_key(|(seed, _)| *seed);
    for (seed, report) in broken.iter().take(20) {
        println!("{}", summary(*seed, report));
    }
    if let Some((seed, _)) = broken.first() {
        let again = run(*seed, options(args, true));
        again.log.iter().rev().take(200).rev().for_each(|line| println!("{line}"));
        println!("to see every step, repeat the command with --seed {seed} instead of --seeds");
    }
    println!("changes: {changes:?}");
    println!("events: {counts:?}");
    println!(
        "{seeds} seeds, {steps} steps, {} failed, {:.1} s",
        broken.len(),
        begun.elapsed().as_secs_f64()
    );
    if broken.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
