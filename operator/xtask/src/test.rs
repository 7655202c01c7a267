//! `cargo xtask test`: runs the steps of [`crate::check`], the dependency checks, the tests that
//! need root and the end-to-end tests (scenarios), and prints the totals.

use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};
use std::thread;

use anyhow::{Context as _, Result, anyhow};

use crate::count::Count;
use crate::step::{Priority, step};
use crate::{bench, cargo, check, deny, fuzz, image, mutations, package, packages, semver};

/// The fuzzing time per parser, which is enough to rediscover earlier findings.
const FUZZ_SECONDS: u32 = 10;

/// End-to-end tests mostly wait for timers, so two cores can run two at once. With more, booting
/// hosts starve corosync's timers. `RUST_TEST_THREADS` overrides this.
const LABS_AT_ONCE: &str = "2";

/// The end-to-end test that keeps all cores busy for twenty minutes. Another lab would miss its
/// deadlines beside it.
const LOADS_ALL_CORES: &str = "health::idle::";

/// The other end-to-end tests that fill two cores. Each runs alone. Only `--all` has them.
const RUN_ALONE: [&str; 7] = [
    "server::on_node::restarts_on_loaded_cores",
    "sixteen_hosts::",
    "link_quality::a_sound_link_passes_under_cpu_load",
    "own_kernel::",
    "networks::a_link_is_added_and_moved_on_a_",
    "health::last_boot::",
    "production::every_command_",
];

/// The short production scenario. Its host with its own kernel needs a core, so no other lab runs
/// beside it.
const NEEDS_A_CORE: &str = "production::everyday_";

/// The end-to-end tests that need control over etcd, and so cannot run on an external Kubernetes
/// cluster.
const NEED_OWN_STORE: [&str; 7] = [
    LOADS_ALL_CORES,
    "shared_cluster::",
    "idle_writes::an_idle_cluster_writes_only_leases",
    "lab::the_api_server_keeps_its_data_across_a_restart",
    "lab::a_write_to_the_api_is_seen_in_etcd",
    "external_api_server::",
    "etcd_restore::",
];

/// Runs all tests, or only the scenarios whose names contain one of the strings in `only`.
pub fn run(all: bool, use_cluster: bool, release: bool, only: &[String]) -> Result<ExitCode> {
    let cluster = use_cluster.then(kubeconfig).transpose()?;
    packages::ensure()?;
    packages::install(packages::FOR_BROWSER_TESTS)?;
    crate::javascript::install()?;
    if only.is_empty() {
        packages::install(&["lintian"])?;
        check::quick_lints()?;
        deny::check()?;
    }
    build(all)?;
    let mut count = Count::default();
    let options: &[&str] = if all { &["--include-ignored"] } else { &[] };
    let program = step("building the scenarios", || cargo::test_binary("scenarios"))?;
    let runner = || scenarios(&program, cluster.as_deref(), options);
    let mut scenarios = runner();
    scenarios.args(only);
    if release {
        bench::build_release()?;
        scenarios.env("PVECM_RELEASE_OPERATOR", "1");
    }
    if use_cluster {
        println!("skipped, because they need their own etcd: {NEED_OWN_STORE:?}");
    }
    let mut alone = Ok(());
    if all && only.is_empty() {
        scenarios.args(["--skip", LOADS_ALL_CORES]);
        for test in RUN_ALONE {
            scenarios.args(["--skip", test]);
            alone = alone.and(step(test, || count.add(runner().arg(test))));
        }
    }
    let mut in_background = Count::default();
    let result = thread::scope(|scope| {
        let work = || work_without_timers(options, &mut in_background);
        let background = only.is_empty().then(|| scope.spawn(work));
        let mut production = Ok(());
        if only.is_empty() {
            scenarios.args(["--skip", NEEDS_A_CORE]);
            production = step(NEEDS_A_CORE, || count.add(runner().arg(NEEDS_A_CORE)));
        }
        let scenarios = step("lab and scenarios", || count.add(&mut scenarios));
        let Some(background) = background else { return scenarios };
        let background = background.join().map_err(|_| anyhow!("a background step panicked"))?;
        let as_root = tests_as_root(options, &mut count);
        let others = if all {
            work_under_load(runner(), options, &mut count)
        } else {
            check::unit_tests(options, &mut count)
        };
        production.and(scenarios).and(background).and(as_root).and(others)
    });
    count.include(in_background);
    if count.ignored > 0 && !all {
        let skipped = count.ignored;
        println!("skipped {skipped} tests that only `cargo xtask test --all` runs");
    }
    println!("{count}");
    alone.and(result).map(|()| ExitCode::SUCCESS)
}

/// Builds what the scenarios run and install. Inside a scenario, a build would starve the others.
fn build(all: bool) -> Result<()> {
    cargo::build_lab()?;
    package::pack_server(package::Build::Debug)?;
    if all {
        image::build(false)?;
        step("building the previous release", || cargo::lab(&["previous".to_owned()]))?;
    }
    Ok(())
}

/// Returns the command that runs the scenarios in `program`.
fn scenarios(program: &Path, cluster: Option<&Path>, options: &[&str]) -> Command {
    let labs = std::env::var("RUST_TEST_THREADS").unwrap_or_else(|_| LABS_AT_ONCE.to_owned());
    // An external Kubernetes cluster can host only one test environment (lab) at a time.
    let labs = if cluster.is_some() { "1" } else { &labs };
    // Without cargo, which would wait for the build directory's lock.
    let mut scenarios = cargo::child(Priority::Normal, program);
    scenarios.current_dir(cargo::root().join("e2e"));
    scenarios.args(["--nocapture", "--test-threads", labs]).args(options);
    if let Some(kubeconfig) = cluster {
        scenarios.env("PVECM_USE_CLUSTER", kubeconfig);
        scenarios.args(NEED_OWN_STORE.iter().flat_map(|test| ["--skip", test]));
    }
    // Kubernetes then collects garbage less often, which saves a tenth of a short scenario's CPU time.
    scenarios.env("GOGC", "400");
    // A scenario's error already says where it failed. A backtrace would only show the runner.
    scenarios.env("RUST_LIB_BACKTRACE", "0").stderr(Stdio::piped());
    scenarios
}

/// The steps that have no deadline. They run beside the scenarios, which leave half of two cores
/// idle.
fn work_without_timers(options: &[&str], count: &mut Count) -> Result<()> {
    let lints = check::clippy(Priority::Idle);
    let no_run = [&check::UNIT_TESTS[..], &["--quiet", "--no-run"]].concat();
    let built = step("building the unit tests", || cargo::run_at(Priority::Idle, &no_run));
    let seeds = check::many_seeds(options, count);
    lints.and(built).and(seeds).and(package::lint(Priority::Idle))
}

/// Runs the tests that need root, but no lab.
fn tests_as_root(options: &[&str], count: &mut Count) -> Result<()> {
    let as_root = [&["test", "--workspace"][..], &check::ROOT_TARGETS, &["--"], options].concat();
    step("tests that need root", || count.add(&mut cargo::command(&as_root)))
}

/// Runs the scenario that loads all cores. The unit tests and the checks that only `--all` has time
/// for run beside it. They mostly compute and compile, so the load does not harm them.
fn work_under_load(mut scenarios: Command, options: &[&str], count: &mut Count) -> Result<()> {
    let under_load = scenarios.arg(LOADS_ALL_CORES);
    let mut of_lab = Count::default();
    let result = thread::scope(|scope| {
        let lab = scope.spawn(|| step("the scenario under load", || of_lab.add(under_load)));
        let units = check::unit_tests(options, count);
        let checks = fuzz::run(None, FUZZ_SECONDS).and(mutations::check()).and(semver::check());
        units.and(checks).and(lab.join().map_err(|_| anyhow!("the scenario under load panicked"))?)
    });
    count.include(of_lab);
    result
}

/// The path in KUBECONFIG, which must be a single file.
fn kubeconfig() -> Result<PathBuf> {
    let path = std::env::var_os("KUBECONFIG").map(PathBuf::from);
    let path = path.and_then(|path| path.canonicalize().ok()).filter(|path| path.is_file());
    path.context("--use-cluster needs KUBECONFIG to be the path of a single kubeconfig file")
}
