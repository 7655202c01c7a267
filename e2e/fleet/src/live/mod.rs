//! `cargo xtask bench live`: times changes of a cluster with real corosync, in three ways.
//!
//! Each size has one lab. The [`operator`] goes first. The hosts are then reset, and [`floor`]
//! replays the files that the operator wrote. After another reset, [`manual`] follows Proxmox's
//! documentation. A missed target is printed. It is an error only if a run fails, or if a host
//! lost quorum under the operator.

mod floor;
mod hosts;
mod manual;
mod operator;
mod recorder;
mod report;
mod step;

use std::fs;
use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::{Lab, Options, binaries};

use hosts::Hosts;
use report::{Measurement, Results};
use step::{Operation, Step};

/// The untimed pause after an operation. A loss of quorum during it still counts.
const PAUSE: Duration = Duration::from_secs(1);

/// The options of `live`.
#[derive(Debug, Clone, clap::Args)]
pub struct Args {
    /// The sizes of the cluster.
    #[arg(
        long,
        value_delimiter = ',',
        default_value = "3,8,16",
        value_parser = clap::value_parser!(u8).range(3..=16),
    )]
    hosts: Vec<u8>,
    /// The operations. They run in the order of the default. `form` always runs, and `remove` needs
    /// `join`, which it therefore includes.
    #[arg(long, value_delimiter = ',', default_value = "form,move,add-link,join,remove")]
    operations: Vec<Operation>,
    /// Skip Proxmox's manual order, which takes longest.
    #[arg(long)]
    skip_manual: bool,
    /// Use the debug operator and agent. They build faster, but their times are not representative.
    #[arg(long)]
    debug: bool,
}

/// Measures each size, and prints its results as soon as they are complete.
pub fn measure(args: &Args) -> Result<()> {
    report::print_header(args.debug);
    let mut all = Vec::new();
    let mut failures = Vec::new();
    for &size in &args.hosts {
        let mut results = Results::new(size, step::sequence(size, &args.operations));
        let outcome = measure_size(args, &mut results);
        results.print();
        let errors = [outcome.err(), results.check_quorum().err()].into_iter().flatten();
        failures.extend(errors.map(|error| format!("{size} hosts: {error:#}")));
        all.push(results);
    }
    report::print_targets(&all);
    ensure!(failures.is_empty(), failures.join("\n"));
    Ok(())
}

fn measure_size(args: &Args, results: &mut Results) -> Result<()> {
    let hosts = results.steps.iter().map(|step| step.after.nodes).max().unwrap_or(results.size);
    let options = Options { hosts, use_cluster: None, ..Options::scenario("bench-live") };
    let began = Instant::now();
    let lab = Lab::up(options, &mut |_| ())?;
    eprintln!("a lab of {hosts} hosts is up after {:.0} s", began.elapsed().as_secs_f64());
    let outcome = run_all(args, &lab, results);
    let logs = binaries::directory()?.with_file_name(format!("bench/live/{}", results.size));
    let saved = save_logs(&lab, &logs);
    outcome.with_context(|| format!("the logs are in {}", logs.display())).and(saved)
}

fn run_all(args: &Args, lab: &Lab, results: &mut Results) -> Result<()> {
    let hosts = Hosts::new(lab)?;
    let Results { steps, operator, floor, manual, memory, .. } = results;
    operator::start(lab, args.debug)?;
    let mut written = Vec::new();
    run_steps(&hosts, "operator", steps, operator, |step| {
        let applied = operator::apply(lab, &step.after)?;
        for (reason, since) in &applied.reasons {
            eprintln!("operator, {}: {reason} after {:.1} s", step.operation, since.as_secs_f64());
        }
        written.push(applied.configs);
        Ok(applied.took)
    })?;
    *memory = Some(operator::agent_memory(lab)?);
    operator::uninstall(lab, &hosts)?;

    hosts.reset()?;
    let mut script = floor::Script::new(&hosts);
    let mut written = written.into_iter();
    run_steps(&hosts, "floor", steps, floor, |step| {
        let configs = written.next().unwrap_or_default();
        timed(|| script.replay(step, &configs))
    })?;
    if args.skip_manual {
        return Ok(());
    }

    hosts.reset()?;
    let mut administrator = manual::Administrator::new(&hosts);
    run_steps(&hosts, "manual", steps, manual, |step| timed(|| administrator.perform(step)))
}

/// Performs the steps with one method. `perform` returns how long a step took.
fn run_steps(
    hosts: &Hosts<'_>,
    method: &str,
    steps: &[Step],
    measurements: &mut Vec<Measurement>,
    mut perform: impl FnMut(&Step) -> Result<Duration>,
) -> Result<()> {
    for step in steps {
        let what = format!("{method}, {}", step.operation);
        hosts.log(&format!("{what}: begins"))?;
        let from_ms = recorder::now_ms();
        let took = perform(step).with_context(|| what.clone())?;
        hosts.log(&format!("{what}: ended"))?;
        sleep(PAUSE);
        let without_quorum = hosts.without_quorum(step, from_ms).with_context(|| what.clone())?;
        eprintln!("{what}: {:.1} s", took.as_secs_f64());
        measurements.push(Measurement { took, without_quorum });
    }
    Ok(())
}

fn timed(work: impl FnOnce() -> Result<()>) -> Result<Duration> {
    let began = Instant::now();
    work().map(|()| began.elapsed())
}

/// Saves the operator's log and each host's journal, whose timestamps show where the time went.
fn save_logs(lab: &Lab, directory: &Path) -> Result<()> {
    fs::create_dir_all(directory)?;
    fs::copy(lab.state().log("operator"), directory.join("operator.log"))?;
    for host in lab.hosts() {
        let journal = host.run(&["journalctl", "--output=short-iso-precise", "--utc"])?;
        fs::write(directory.join(format!("{}.log", host.name())), journal)?;
    }
    Ok(())
}
