//! `cargo xtask test`: the steps of [`crate::check`], then dependencies, tests that need root, fuzzing and scenarios,
//! and one closing line that counts.

use std::path::PathBuf;
use std::process::{ExitCode, Stdio};

use anyhow::{Context as _, Result};

use crate::check::{self, Missing};
use crate::count::Count;
use crate::step::step;
use crate::{cargo, deny, fuzz, image, mutations, package, packages};

/// For how long each parser is fuzzed: enough to find again what it found once.
const FUZZ_SECONDS: u32 = 10;

/// Scenarios wait for timers most of their time, so that two cores carry two labs; with more,
/// hosts that boot take from corosync what its timers need. `RUST_TEST_THREADS` says another number.
const LABS_AT_ONCE: &str = "2";

/// What cannot run where the API server's store is somebody else's.
const NEED_OWN_STORE: [&str; 5] = [
    "idle_writes::at_rest_only_leases_are_written",
    "lab::the_api_server_stops_and_comes_back_with_what_it_knew",
    "lab::a_write_to_the_api_is_seen_in_etcd",
    "external_api_server::",
    "etcd_restore::",
];

/// Runs everything, or only the scenarios whose names contain one of these; the exit code says whether all
/// is well.
pub fn run(all: bool, use_cluster: bool, only: &[String]) -> Result<ExitCode> {
    let cluster = use_cluster.then(kubeconfig).transpose()?;
    packages::ensure()?;
    let mut count = Count::default();
    let more: &[&str] = if all { &["--include-ignored"] } else { &[] };
    let before = if only.is_empty() { before_scenarios(more, &mut count)? } else { Ok(()) };
    cargo::build_what_hosts_run()?;
    if only.is_empty() {
        package::lint()?;
    }
    if all {
        mutations::check()?;
        image::build(false)?;
        // Here, and not by the scenario that needs it: others would have half a machine meanwhile.
        step("the version before this one", || cargo::lab(&["previous".to_owned()]))?;
    }
    let labs = std::env::var("RUST_TEST_THREADS").unwrap_or_else(|_| LABS_AT_ONCE.to_owned());
    // A cluster holds one lab.
    let at_once = format!("--test-threads={}", if use_cluster { "1" } else { &labs });
    let asked = ["test", "--workspace", "--test", "scenarios", "--", "--nocapture", &at_once];
    let only: Vec<&str> = only.iter().map(String::as_str).collect();
    let mut scenarios = [&asked[..], more, &only].concat();
    if cluster.is_some() {
        scenarios.extend(NEED_OWN_STORE.iter().flat_map(|test| ["--skip", test]));
        println!("skipped, for want of an API server with a store of its own: {NEED_OWN_STORE:?}");
    }
    let mut scenarios = cargo::command(&scenarios);
    scenarios.envs(cluster.map(|kubeconfig| ("PVECM_USE_CLUSTER", kubeconfig)));
    // What a scenario says of its failure tells where it failed; a backtrace is that of the runner.
    scenarios.env("RUST_LIB_BACKTRACE", "0").stderr(Stdio::piped());
    let scenarios = step("lab and scenarios", || count.add(&mut scenarios));
    if count.ignored > 0 && !all {
        let skipped = count.ignored;
        println!("skipped {skipped} tests that only `cargo xtask test --all` runs");
    }
    println!("{count}");
    before.and(scenarios)?;
    Ok(ExitCode::SUCCESS)
}

/// Everything that needs no lab. What lints find ends it; a test that fails is told of after the scenarios.
fn before_scenarios(more: &[&str], count: &mut Count) -> Result<Result<()>> {
    check::lints()?;
    deny::check()?;
    let units = check::unit_tests(Missing::Fail, more, count);
    let as_root = [&["test", "--workspace"][..], &check::ROOT_TARGETS, &["--"], more].concat();
    let as_root = step("tests that need root", || count.add(&mut cargo::command(&as_root)));
    Ok(units.and(as_root).and(fuzz::run(None, FUZZ_SECONDS)))
}

/// The one file that KUBECONFIG names.
fn kubeconfig() -> Result<PathBuf> {
    let path = std::env::var_os("KUBECONFIG").map(PathBuf::from);
    let path = path.and_then(|path| path.canonicalize().ok()).filter(|path| path.is_file());
    path.context("--use-cluster needs KUBECONFIG to name the kubeconfig of that cluster, one file")
}
