//! `cargo xtask bench`.
//!
//! - `conf` compares our corosync.conf model with the libraries of pcs and crmsh on the same files,
//!   and measures the cold start of `kubectl-pvecm conf lint`.
//! - `plan` measures the planner and the guards by cluster size and kind of change.
//! - `ui` measures the web pages beside the text commands.
//! - `fleet` measures the operator and the agent in the lab.
//! - `idle` measures the idle server and an idle agent, by the number of hosts.
//! - `live` times changes of a cluster in the lab, beside a bare script and Proxmox's manual order.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::{Command, ExitCode, Stdio};
use std::time::Instant;

use anyhow::{Context as _, Result, bail, ensure};
use pvecm_lab_tools::tools::{self, Tool};

use crate::step::step;
use crate::{cargo, image, package, packages};

/// The benchmark's corosync.conf files, named by their numbers of nodes and links.
const SIZES: [&str; 5] = ["3x2", "16x2", "32x2", "64x2", "64x8"];
/// The number of runs of `conf lint`, of which the median is reported.
const STARTS: usize = 100;
/// The target speed-up over the fastest other library.
const TARGET_SPEEDUP: f64 = 10.0;

/// The target p99 planning time in microseconds, by number of nodes.
const PLAN_LIMITS: [(u32, f64); 2] = [(16, 300.0), (64, 2_000.0)];

/// Names a directory with binaries that replace those of the lab's control plane.
const ASSETS: &str = "KUBEBUILDER_ASSETS";

/// Microseconds by size.
type Times = BTreeMap<String, f64>;

/// Runs the `conf` benchmark. Installs pcs and crmsh from Debian if they are missing.
pub fn conf() -> Result<()> {
    packages::install(&["pcs", "crmsh", "time"])?;
    let directory = cargo::target().join("bench");
    fs::create_dir_all(&directory)?;
    let ours = step("parse, add a link, bump and render: ours", || ours(&directory))?;
    let peers = step("the same: pcs and crmsh", || peers(&directory))?;
    table(&ours, &peers)?;
    step("building kubectl-pvecm", || {
        cargo::run(&["build", "--quiet", "--locked", "--release", "--package", "kubectl-pvecm"])
    })?;
    cold_start(&directory.join("16x2.conf"))
}

/// Runs the `plan` benchmark.
pub fn plan() -> Result<()> {
    let text = step("planning and proving", || output(&mut core("plan")))?;
    println!("{:>42} {:>21}", "planning, us", "proving, us");
    println!(
        "{:>6} {:>12} {:>7} {:>7} {:>7} {:>13} {:>7}",
        "nodes", "change", "stages", "p50", "p99", "p50", "p99"
    );
    for line in text.lines() {
        let words: Vec<&str> = line.split(' ').collect();
        let [nodes, change, stages, p50, p99, proved_p50, proved_p99] = words[..] else {
            bail!("unexpected output from the benchmark: {line}");
        };
        let size: u32 = nodes.parse()?;
        let slowest: f64 = p99.parse()?;
        let limit = PLAN_LIMITS.iter().find(|(limited, _)| *limited == size);
        let late = limit.filter(|(_, limit)| slowest > *limit);
        let late = late.map(|(_, limit)| format!("  (target: {limit})")).unwrap_or_default();
        println!(
            "{nodes:>6} {change:>12} {stages:>7} {p50:>7} {p99:>7} {proved_p50:>13} \
             {proved_p99:>7}{late}"
        );
    }
    Ok(())
}

/// Runs the `ui` benchmark.
pub fn ui() -> Result<()> {
    cargo::run(&["bench", "--quiet", "--locked", "--package", "kubectl-pvecm", "--bench", "ui"])
}

/// Runs a benchmark in the lab. Builds the release operator and agent first, unless the
/// arguments ask for the help or for debug binaries.
pub fn in_lab(benchmark: &str, arguments: &[String]) -> Result<ExitCode> {
    packages::ensure()?;
    cargo::build_lab(&["--bin=pvecm-fleet"])?;
    let is_debug = arguments.iter().any(|it| ["--debug", "--help", "-h"].contains(&it.as_str()));
    match (benchmark, is_debug) {
        ("idle", true) => package::pack_server(package::Build::Debug)?,
        ("idle", false) => package::build_both(package::Build::Release)?,
        (_, true) => {}
        // These two measure no operator.
        ("history" | "size", false) => package::build_shipped()?,
        (_, false) => build_release()?,
    }
    let mut program = Command::new(cargo::target().join("debug/pvecm-fleet"));
    if benchmark == "fleet" && std::env::var_os(ASSETS).is_none() {
        // With the lab's usual etcd 3.4.16, the API server cannot answer a list from its cache.
        let mut directory = tools::from_source(Tool::Etcd)?;
        directory.pop();
        program.env(ASSETS, directory);
    }
    let done = program.arg(benchmark).args(arguments).status();
    let done = done.context("cannot start pvecm-fleet")?;
    Ok(if done.success() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Builds the release operator and the release agent's package, where a lab looks for them.
pub fn build_release() -> Result<()> {
    image::program(true)?;
    package::build_shipped()
}

/// The command that builds and runs a benchmark of `operator/core`.
fn core(bench: &str) -> Command {
    cargo::command(&[
        "bench",
        "--quiet",
        "--locked",
        "--package",
        "pvecm-core",
        "--bench",
        bench,
        "--",
    ])
}

fn ours(directory: &Path) -> Result<Times> {
    let text = output(core("conf").arg(directory))?;
    text.lines().map(|line| entry(line).context("unexpected output from the benchmark")).collect()
}

/// Returns the times of the other libraries, by name.
fn peers(directory: &Path) -> Result<BTreeMap<String, Times>> {
    let script = cargo::root().join("operator/core/benches/peers.py");
    // The libraries are installed only for Debian's own interpreter.
    let text = output(Command::new("/usr/bin/python3").arg(script).arg(directory))?;
    let mut peers: BTreeMap<String, Times> = BTreeMap::new();
    for line in text.lines() {
        let (peer, rest) = line.split_once(' ').context("unexpected output from peers.py")?;
        let (size, time) = entry(rest).context("unexpected output from peers.py")?;
        peers.entry(peer.to_owned()).or_default().insert(size, time);
    }
    Ok(peers)
}

/// `SIZE MICROSECONDS`
fn entry(line: &str) -> Option<(String, f64)> {
    let (size, time) = line.split_once(' ')?;
    Some((size.to_owned(), time.parse().ok()?))
}

fn table(ours: &Times, peers: &BTreeMap<String, Times>) -> Result<()> {
    print!("{:>8} {:>10}", "us", "ours");
    for name in peers.keys() {
        print!(" {name:>10}");
    }
    println!(" {:>16}", "fastest / ours");
    for size in SIZES {
        let missing = || format!("a measurement for {size} is missing");
        let own = ours.get(size).with_context(missing)?;
        let times: Vec<f64> = peers.values().filter_map(|times| times.get(size).copied()).collect();
        ensure!(times.len() == peers.len() && !times.is_empty(), missing());
        let ratio = times.iter().copied().fold(f64::INFINITY, f64::min) / own;
        let short = if ratio < TARGET_SPEEDUP { " (target: 10)" } else { "" };
        print!("{size:>8} {own:>10.1}");
        for time in &times {
            print!(" {time:>10.1}");
        }
        println!(" {ratio:>16.1}{short}");
    }
    Ok(())
}

/// Measures the run time and peak memory of `conf lint`.
fn cold_start(file: &Path) -> Result<()> {
    let program = cargo::target().join("release/kubectl-pvecm");
    let mut lint = Command::new(&program);
    lint.args(["conf", "lint"]).arg(file).stdout(Stdio::null());
    let mut times = Vec::new();
    for _ in 0..STARTS {
        let began = Instant::now();
        ensure!(lint.status().context("cannot start kubectl-pvecm")?.success(), "lint failed");
        times.push(began.elapsed().as_secs_f64() * 1e3);
    }
    times.sort_by(f64::total_cmp);
    let measured = Command::new("/usr/bin/time")
        .args(["--format", "%M"])
        .arg(&program)
        .args(["conf", "lint"])
        .arg(file)
        .stdout(Stdio::null())
        .output()
        .context("cannot start /usr/bin/time")?;
    let kib: f64 = String::from_utf8_lossy(&measured.stderr).trim().parse()?;
    let median = times[STARTS / 2];
    let worst = times[STARTS - 1];
    println!("conf lint 16x2, cold: median {median:.1} ms, worst of {STARTS} {worst:.1} ms");
    println!("conf lint 16x2, memory: {:.1} MiB at most", kib / 1024.0);
    Ok(())
}

fn output(command: &mut Command) -> Result<String> {
    let done = command.stderr(Stdio::inherit()).output().context("cannot start the benchmark")?;
    ensure!(done.status.success(), "{command:?} failed");
    String::from_utf8(done.stdout).context("the benchmark's output is not UTF-8")
}
