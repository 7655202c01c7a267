//! `cargo xtask test`: runs the steps of [`crate::check`], the dependency checks, the tests that
//! need root, fuzzing and the end-to-end tests (scenarios), and prints the totals.

use std::path::PathBuf;
use std::process::{ExitCode, Stdio};
use std::thread;

use anyhow::{Context as _, Result, anyhow};

use crate::check::{self, Missing};
use crate::count::Count;
use crate::step::step;
use crate::{cargo, deny, fuzz, image, mutations, package, packages};

/// The fuzzing time per parser, which is enough to rediscover earlier findings.
const FUZZ_SECONDS: u32 = 10;

/// End-to-end tests mostly wait for timers, so two cores can run two at once. With more, booting
/// hosts starve corosync's timers. `RUST_TEST_THREADS` overrides this.
const LABS_AT_ONCE: &str = "2";

/// The end-to-end tests that need control over etcd, and so cannot run on an external Kubernetes
/// cluster.
const NEED_OWN_STORE: [&str; 5] = [
    "idle_writes::an_idle_cluster_writes_only_leases",
    "lab::the_api_server_keeps_its_data_across_a_restart",
    "lab::a_write_to_the_api_is_seen_in_etcd",
    "external_api_server::",
    "etcd_restore::",
];

/// Runs all tests, or only the scenarios whose names contain one of the strings in `only`.
pub fn run(all: bool, use_cluster: bool, only: &[String]) -> Result<ExitCode> {
    let cluster = use_cluster.then(kubeconfig).transpose()?;
    packages::ensure()?;
    packages::install(packages::FOR_BROWSER_TESTS)?;
    let mut count = Count::default();
    let more: &[&str] = if all { &["--include-ignored"] } else { &[] };
    if only.is_empty() {
        check::lints()?;
        deny::check()?;
    }
    cargo::build_lab()?;
    package::pack_server(package::Build::Debug)?;
    // A failure here is reported after the scenarios.
    let before = if only.is_empty() { tests_without_lab(more, &mut count) } else { Ok(()) };
    if all {
        mutations::check()?;
        image::build(false)?;
        // Build the previous release now. Inside the test that needs it, the build would starve the
        // other running tests.
        step("building the previous release", || cargo::lab(&["previous".to_owned()]))?;
    }
    let labs = std::env::var("RUST_TEST_THREADS").unwrap_or_else(|_| LABS_AT_ONCE.to_owned());
    // An external Kubernetes cluster can host only one test environment (lab) at a time.
    let at_once = format!("--test-threads={}", if use_cluster { "1" } else { &labs });
    let asked = ["test", "--workspace", "--test", "scenarios", "--", "--nocapture", &at_once];
    let only: Vec<&str> = only.iter().map(String::as_str).collect();
    let mut scenarios = [&asked[..], more, &only].concat();
    if cluster.is_some() {
        scenarios.extend(NEED_OWN_STORE.iter().flat_map(|test| ["--skip", test]));
        println!("skipped, because they need their own etcd: {NEED_OWN_STORE:?}");
    }
    let mut scenarios = cargo::command(&scenarios);
    scenarios.envs(cluster.map(|kubeconfig| ("PVECM_USE_CLUSTER", kubeconfig)));
    // A scenario's error already says where it failed. A backtrace would only show the runner.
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

/// Runs all tests that need no lab, and returns the first failure.
fn tests_without_lab(more: &[&str], count: &mut Count) -> Result<()> {
    let units = check::unit_tests(Missing::Fail, more, count);
    thread::scope(|scope| {
        // lintian uses one core for a minute, and the next two steps leave one idle.
        let lint = scope.spawn(package::lint);
        let as_root = [&["test", "--workspace"][..], &check::ROOT_TARGETS, &["--"], more].concat();
        let as_root = step("tests that need root", || count.add(&mut cargo::command(&as_root)));
        let fuzzed = fuzz::run(None, FUZZ_SECONDS);
        let linted = lint.join().map_err(|_| anyhow!("linting the packages panicked"))?;
        units.and(as_root).and(fuzzed).and(linted)
    })
}

/// The path in KUBECONFIG, which must be a single file.
fn kubeconfig() -> Result<PathBuf> {
    let path = std::env::var_os("KUBECONFIG").map(PathBuf::from);
    let path = path.and_then(|path| path.canonicalize().ok()).filter(|path| path.is_file());
    path.context("--use-cluster needs KUBECONFIG to be the path of a single kubeconfig file")
}
