//! `cargo xtask fuzz`: runs libFuzzer on the property checks in `operator/core/fuzz`, with the
//! stable compiler.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context as _, Result, ensure};

use crate::cargo;
use crate::step::step;

/// The fuzz targets. Each has its seeds in a directory of the same name.
pub const TARGETS: [&str; 5] =
    ["corosync-conf", "datacenter-cfg", "property-string", "interfaces", "hosts"];

/// The flags that cargo-fuzz passes to a nightly compiler, without the sanitizers: edge counters, a
/// PC table and comparison tracing.
const COVERAGE: &str = "-Cpasses=sancov-module -Cllvm-args=-sanitizer-coverage-level=4 \
                        -Cllvm-args=-sanitizer-coverage-inline-8bit-counters \
                        -Cllvm-args=-sanitizer-coverage-pc-table \
                        -Cllvm-args=-sanitizer-coverage-trace-compares";

/// Runs one target or all of them, each for `seconds`.
///
/// The corpus is kept in `target/fuzz` and reused. A counterexample is saved there too, and its
/// path is printed.
pub fn run(target: Option<&str>, seconds: u32) -> Result<()> {
    let chosen: Vec<&str> = target.map_or_else(|| TARGETS.to_vec(), |target| vec![target]);
    let programs = step("building the fuzz targets", build)?;
    for target in chosen {
        let what = format!("fuzzing {target} for {seconds} s");
        let end = step(&what, || fuzz(&programs, target, seconds))?;
        println!("{target}: {end}");
    }
    Ok(())
}

/// Builds all targets and returns their directory.
fn build() -> Result<PathBuf> {
    let triple = cargo::host()?;
    // With an explicit target triple, the flags do not apply to build scripts.
    let arguments = ["build", "--quiet", "--locked", "--profile", "fuzz", "--target", &triple];
    let package = ["--package", "pvecm-fuzz", "--features", "libfuzzer"];
    let done = cargo::command(&arguments)
        .args(package)
        .env("RUSTFLAGS", COVERAGE)
        .status()
        .context("cannot start cargo")?;
    ensure!(done.success(), "cannot build the fuzz targets");
    Ok(cargo::target().join(triple).join("fuzz"))
}

/// Runs a target and returns libFuzzer's summary line.
fn fuzz(programs: &Path, target: &str, seconds: u32) -> Result<String> {
    let found = cargo::target().join("fuzz").join(target);
    std::fs::create_dir_all(&found)?;
    let seeds = cargo::root().join("operator/core/fuzz/seeds").join(target);
    let output = Command::new(programs.join(target))
        .arg(format!("-max_total_time={seconds}"))
        // A check that takes seconds on an input of this size is a bug too.
        .args(["-timeout=5", "-max_len=8192", "-print_final_stats=0"])
        .arg(format!("-artifact_prefix={}/", found.parent().unwrap_or(&found).display()))
        .args([&found, &seeds])
        .stdout(Stdio::null())
        .output()
        .with_context(|| format!("cannot start {target}"))?;
    let log = String::from_utf8_lossy(&output.stderr).into_owned();
    ensure!(output.status.success(), "{target} found a counterexample:\n{log}");
    let end =
        log.lines().rfind(|line| line.contains("DONE")).unwrap_or("finished without a summary");
    Ok(end.trim().to_owned())
}
