//! `cargo xtask check`: formatting, lints and the tests that need no root. `cargo xtask test` runs
//! the same steps.

use std::path::Path;
use std::process::{Command, ExitCode};
use std::{fs, thread};

use anyhow::{Context as _, Result, anyhow, ensure};

use crate::count::Count;
use crate::step::{Priority, step};
use crate::{cargo, javascript, packages};

/// The test targets that need root, apart from the end-to-end tests. Their manifests say
/// `test = false`.
pub const ROOT_TARGETS: [&str; 2] = ["--test=standin", "--test=recorder"];

/// Tests the whole workspace at once. Single packages select other features, and their dependencies
/// would be compiled again.
pub const UNIT_TESTS: [&str; 3] = ["test", "--workspace", "--no-fail-fast"];

/// The tests that run many seeds of the simulation. They only compute, for minutes.
const MANY_SEEDS: &str = "many_seeds::";

/// The tests that only `cargo xtask test` runs. They run many seeds of a simulation, or start
/// corosync hundreds of times.
const SLOW_TESTS: [&str; 4] = [
    MANY_SEEDS,
    "protocol_sim::every_seed_finishes_without_a_violation",
    "real_keys::",
    "verdicts::lints_and_corosync_agree_on_generated_and_mutated_files",
];

/// The number of random cases for each property. `cargo xtask test` runs hundreds.
const PROPERTY_CASES: &str = "16";

/// The tests that render the chart, and so need helm.
const CHART_TESTS: &str = "chart::helm_tests::";

/// Allows a test to report itself as skipped. Without it, a missing prerequisite fails the test.
const MAY_SKIP: &str = "PVECM_SKIP_MISSING";

/// Runs all steps and prints the final summary line.
pub fn run() -> Result<ExitCode> {
    packages::ensure_for_building()?;
    let mut count = Count::default();
    // `--tests` leaves out rustdoc, which takes half a second per crate even without a doctest.
    let mut tests = cargo::command(&[&UNIT_TESTS[..], &["--tests", "--", "--quiet"]].concat());
    tests.env(MAY_SKIP, "1").env("PROPTEST_CASES", PROPERTY_CASES);
    tests.args(SLOW_TESTS.iter().flat_map(|test| ["--skip", test]));
    if !has_helm() {
        count.not_started += announce_skipped_chart_tests()?;
        tests.args(["--skip", CHART_TESTS]);
    }
    let result = thread::scope(|scope| {
        // Clippy waits for the build directory, and then runs beside the tests.
        let lints = scope.spawn(|| quick_lints().and_then(|()| clippy(Priority::Normal)));
        let tests = step("unit tests", || count.add(&mut tests));
        tests.and(lints.join().map_err(|_| anyhow!("the lints panicked"))?)
    });
    println!("{count}");
    result.map(|()| ExitCode::SUCCESS)
}

/// rustfmt, shellcheck and the JavaScript checks.
pub fn quick_lints() -> Result<()> {
    step("formatting", || cargo::run(&["fmt", "--all", "--check"]))?;
    packages::install(&["shellcheck"])?;
    step("shell scripts", shellcheck)?;
    javascript::check()
}

/// Runs Clippy on every target.
pub fn clippy(priority: Priority) -> Result<()> {
    // `--all-targets` would skip the targets with `test = false`. `--benches` checks libraries and
    // binaries with their unit tests.
    let targets = ["--lib", "--bins", "--examples", "--benches", "--test=*"];
    let arguments =
        [&["clippy", "--quiet", "--workspace"][..], &targets, &["--", "-D", "warnings"]];
    step("lints", || cargo::run_at(priority, &arguments.concat()))
}

/// Runs the simulation's many seeds in the time that labs leave. `options` go to the test runner.
pub fn many_seeds(options: &[&str], count: &mut Count) -> Result<()> {
    let mut tests = cargo::command_at(Priority::Idle, &UNIT_TESTS);
    tests.args(["--test=sim", "--", MANY_SEEDS]).args(options);
    step("the simulation's seeds", || count.add(&mut tests))
}

/// Runs the other tests that a plain `cargo test` runs. `options` go to the test runners.
pub fn unit_tests(options: &[&str], count: &mut Count) -> Result<()> {
    let mut tests = cargo::command(&UNIT_TESTS);
    tests.env_remove(MAY_SKIP).args(["--", "--skip", MANY_SEEDS]).args(options);
    step("unit tests", || count.add(&mut tests))
}

/// Prints the names of the chart's tests, and returns their number.
fn announce_skipped_chart_tests() -> Result<u64> {
    let list = ["--lib", "--", "--list", CHART_TESTS];
    let list = stdout_of(cargo::command(&UNIT_TESTS).args(list))?;
    let mut skipped = 0;
    for test in list.lines().filter_map(|line| line.strip_suffix(": test")) {
        println!("skipped: {test} needs micromamba, Go, or a helm in KUBEBUILDER_ASSETS");
        skipped += 1;
    }
    Ok(skipped)
}

/// The lab takes helm from `KUBEBUILDER_ASSETS`, installs it with micromamba, or builds it with Go.
fn has_helm() -> bool {
    let assets = std::env::var_os("KUBEBUILDER_ASSETS");
    assets.is_some_and(|assets| Path::new(&assets).join("helm").is_file())
        || pvecm_lab_tools::conda::is_available()
        || stdout_of(Command::new("go").arg("version")).is_ok()
}

fn shellcheck() -> Result<()> {
    let mut shellcheck = Command::new("shellcheck");
    shellcheck.current_dir(cargo::root()).arg("--external-sources").args(scripts()?);
    let status = shellcheck.status().context("cannot start shellcheck")?;
    ensure!(status.success(), "shellcheck found problems in the scripts above");
    Ok(())
}

/// The repository's shell scripts, including those that are not committed yet.
fn scripts() -> Result<Vec<String>> {
    let mut git = Command::new("git");
    // In a CI container the tree belongs to another user.
    git.current_dir(cargo::root()).args(["-c", "safe.directory=*"]);
    git.args(["ls-files", "-z", "--cached", "--others", "--exclude-standard"]);
    let is_script = |path: &&str| {
        fs::read_to_string(cargo::root().join(path)).is_ok_and(|text| is_shell_script(path, &text))
    };
    Ok(stdout_of(&mut git)?.split('\0').filter(is_script).map(str::to_owned).collect())
}

fn is_shell_script(path: &str, text: &str) -> bool {
    let interpreter = text.lines().next().and_then(|line| line.strip_prefix("#!"));
    let mut words = interpreter.unwrap_or_default().split(['/', ' ']);
    words.any(|word| ["sh", "bash", "dash"].contains(&word))
        || Path::new(path).extension().is_some_and(|extension| extension == "sh")
}

fn stdout_of(command: &mut Command) -> Result<String> {
    let output = command.output().with_context(|| format!("cannot start {command:?}"))?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{command:?} failed: {errors}");
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shell_scripts_are_found_by_their_interpreter_or_extension() {
        assert!(is_shell_script("run", "#!/usr/bin/env bash\n"));
        assert!(is_shell_script("postinst", "#!/bin/sh -e\n"));
        assert!(is_shell_script("host.sh", "set -eu\n"));
        assert!(!is_shell_script("peers.py", "#!/usr/bin/python3\n"));
        assert!(!is_shell_script("main.rs", "#![expect(unused)]\n"));
    }
}
