//! Runs seeds, several at once, and says what they showed.

use std::collections::BTreeMap;
use std::io::{IsTerminal as _, Write as _, stderr};
use std::num::NonZero;
use std::process::ExitCode;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use clap::Parser;
// Takes the place of `malloc`: a seed is millions of small allocations, all by one thread.
use mimalloc as _;
use pvecm_sim::absence::Scenario;
use pvecm_sim::faults::Rates;
use pvecm_sim::features::Features;
use pvecm_sim::protocol_sim::simulate;
use pvecm_sim::run::{Options, Report, run};

/// The simulation: production operator and agents on simulated hosts.
#[derive(Debug, Parser)]
struct Args {
    /// Run this seed alone, and print every step.
    #[arg(long)]
    seed: Option<u64>,
    /// Run so many seeds.
    #[arg(long, default_value_t = 1_000)]
    seeds: u64,
    /// The first of them.
    #[arg(long, default_value_t = 0)]
    from: u64,
    /// So many hosts in each; without it each seed has its own number, 3 to 16.
    #[arg(long)]
    hosts: Option<usize>,
    /// What goes wrong: none, api, agents, operators, hosts, persons, all; else the seed decides.
    #[arg(long, value_parser = Rates::named)]
    faults: Option<Rates>,
    /// What is told besides; else the seed decides.
    #[arg(long, value_enum)]
    tale: Option<Scenario>,
    /// Optional parts: none, or some of ha,qdevice,guests,restarts,typos,delnode; else the seed decides.
    #[arg(long, value_parser = Features::named)]
    features: Option<Features>,
    /// End at the first seed that breaks a rule.
    #[arg(long)]
    first: bool,
    /// Run the agreement of the hosts on a stage alone: quicker, and more hostile.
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
        report.words.iter().for_each(|line| println!("{line}"));
        println!("{}", summary(seed, &report));
        return if report.broken.is_some() { ExitCode::FAILURE } else { ExitCode::SUCCESS };
    }
    many(&args)
}

/// Seeds of the agreement alone, one after the other: they take a millisecond each.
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
            println!("seed {seed} of the agreement: {why}");
            broken += 1;
            if args.first {
                break;
            }
        }
    }
    println!("{} seeds of the agreement, {broken} broken", seeds.end - seeds.start);
    if broken == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn options(args: &Args, words: bool) -> Options {
    Options {
        hosts: args.hosts,
        rates: args.faults,
        scenario: args.tale,
        features: args.features,
        words,
    }
}

fn summary(seed: u64, report: &Report) -> String {
    let Report { broken, hash, steps, words: _, hosts, changes, counts: _, end, millis } = report;
    let verdict = broken.as_deref().unwrap_or("ok");
    format!(
        "seed {seed}: {hosts} hosts, {changes:?}, {steps} steps, {} s, {hash:016x}: {verdict} ({end})",
        millis / 1000
    )
}

/// What all seeds together came to.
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

    /// One line that is written over, for whoever waits at a terminal.
    fn show_progress(&self, of: u64) {
        let mut out = stderr();
        if out.is_terminal() {
            // A terminal that has gone needs no progress.
            let _ = write!(out, "\r{} of {of} seeds, {} broken", self.seeds, self.broken.len());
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

/// Tells what was broken, the first of it step by step, and the figures.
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
        again.words.iter().rev().take(200).rev().for_each(|line| println!("{line}"));
        println!("again, with every step: --seed {seed} in place of --seeds, all else as it was");
    }
    println!("changes: {changes:?}");
    println!("events: {counts:?}");
    println!(
        "{seeds} seeds, {steps} steps, {} broken, {:.1} s",
        broken.len(),
        begun.elapsed().as_secs_f64()
    );
    if broken.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
