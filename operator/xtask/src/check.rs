//! `cargo xtask check`: formatting, lints and the tests that need no root. `cargo xtask test` runs
//! the same lints.

use std::path::Path;
use std::process::{Command, ExitCode};
use std::{fs, thread};

use anyhow::{Context as _, Result, anyhow, ensure};
use pvecm_lab_tools::command;

use crate::checked::Checked;
use crate::count::Count;
use crate::nextest::{self, Tests};
use crate::step::{Priority, step};
use crate::{cargo, javascript, packages, sources};

/// The tests that only `cargo xtask test` runs: those of the simulation apart from a few seeds,
/// those that start corosync hundreds of times, and those that need root to install Lua and promtool.
const SLOW_TESTS: &str = "(package(pvecm-sim) - test(~few_seeds::) | test(~real_keys::) \
                          | test(~cluster_controller::tests::outputs::) \
                          | test(~verdicts::lints_and_corosync_agree_on_generated_and_mutated_files))";

/// The tests that read the sources of other crates. An edit affects them although cargo does not
/// rebuild them.
const READ_SOURCES: &str = "package(xtask) | test(~docs_test::) | test(~render::cures::)";

/// The number of random cases for each property. `cargo xtask test` runs hundreds.
const PROPERTY_CASES: &str = "16";

/// The tests that need helm or another of the lab's tools.
const CHART_TESTS: &str = "test(~chart::helm_tests::) | test(~release::schemas::)";

/// Allows a test to report itself as skipped. Without it, a missing prerequisite fails the test.
pub const MAY_SKIP: &str = "PVECM_SKIP_MISSING";

/// Runs the steps that the edits since the last success affect, and prints the final summary line.
pub fn run() -> Result<ExitCode> {
    packages::ensure_for_building()?;
    let last = Checked::last();
    let sources = sources::hashes()?;
    let modules = last.only_edited_modules(&sources);
    let tests = Tests::build("the unit tests", Priority::Normal, &["--tests"])?;
    let now = Checked::new(sources.clone(), &tests)?;
    let affected = if modules.is_some() {
        let rebuilt =
            now.rebuilt_since(&last).into_iter().map(|name| format!("binary_id(={name})"));
        nextest::any(rebuilt.chain([READ_SOURCES.to_owned()]))
    } else {
        "all()".to_owned()
    };
    let mut count = Count::default();
    let result = thread::scope(|scope| {
        let lints = scope.spawn(|| {
            modules.as_deref().map_or_else(quick_lints, check_formatting)?;
            clippy(Priority::Normal)
        });
        let tests = step("unit tests", || quick_tests(&tests, &affected, &mut count));
        tests.and(lints.join().map_err(|_| anyhow!("the lints panicked"))?)
    });
    println!("{count}");
    result?;
    now.save()?;
    Ok(ExitCode::SUCCESS)
}

fn quick_tests(tests: &Tests, affected: &str, count: &mut Count) -> Result<()> {
    let mut filter = format!("{affected} - {SLOW_TESTS}");
    if !has_helm() {
        for test in tests.list(&format!("{affected} & {CHART_TESTS}"), &[])? {
            println!("skipped: {test} needs micromamba, Go, or a helm in KUBEBUILDER_ASSETS");
            count.not_started += 1;
        }
        filter = format!("{filter} - {CHART_TESTS}");
    }
    let mut run = tests.run(Priority::Normal, &filter)?;
    run.env(MAY_SKIP, "1").env("PROPTEST_CASES", PROPERTY_CASES);
    if !packages::is_installed("corosync") {
        run.arg("--profile=without-corosync");
    }
    count.add(run)
}

/// rustfmt, shellcheck and the JavaScript checks.
pub fn quick_lints() -> Result<()> {
    step("formatting", || cargo::run(&["fmt", "--all", "--check"]))?;
    packages::install(&["shellcheck"])?;
    step("shell scripts", shellcheck)?;
    javascript::check()
}

/// Runs rustfmt on only these files.
fn check_formatting(modules: &[&str]) -> Result<()> {
    if modules.is_empty() {
        return Ok(());
    }
    let mut rustfmt = Command::new("rustfmt");
    rustfmt.current_dir(cargo::root()).arg("--check").args(modules);
    step("formatting", || {
        let status = rustfmt.status().context("cannot start rustfmt")?;
        ensure!(status.success(), "the files above are not formatted; run `cargo fmt --all`");
        Ok(())
    })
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

/// The lab takes helm from `KUBEBUILDER_ASSETS`, installs it with micromamba, or builds it with Go.
fn has_helm() -> bool {
    let assets = std::env::var_os("KUBEBUILDER_ASSETS");
    assets.is_some_and(|assets| Path::new(&assets).join("helm").is_file())
        || pvecm_lab_tools::conda::is_available()
        || command::run(Command::new("go").arg("version")).is_ok()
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
    let is_script = |path: &String| {
        fs::read_to_string(cargo::root().join(path)).is_ok_and(|text| is_shell_script(path, &text))
    };
    Ok(sources::paths()?.into_iter().filter(is_script).collect())
}

fn is_shell_script(path: &str, text: &str) -> bool {
    let interpreter = text.lines().next().and_then(|line| line.strip_prefix("#!"));
    let mut words = interpreter.unwrap_or_default().split(['/', ' ']);
    words.any(|word| ["sh", "bash", "dash"].contains(&word))
        || Path::new(path).extension().is_some_and(|extension| extension == "sh")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shell_scripts_are_found_by_their_interpreter_or_extension() {
        assert!(is_shell_script("run", "#!/usr/bin/env bash\n"));
        assert!(is_shell_script("postinst", "#!/bin/sh -e\n"));
        assert!(is_shell_script("host.sh", "set -eu\n"));
        assert!(!is_shell_script("tool.py", "#!/usr/bin/python3\n"));
        assert!(!is_shell_script("main.rs", "#![expect(unused)]\n"));
    }
}
