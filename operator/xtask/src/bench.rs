//! `cargo xtask bench`: builds what a benchmark needs, and runs it in the lab.

use std::process::{Command, ExitCode};

use anyhow::{Context as _, Result};
use pvecm_lab_tools::tools::{self, Tool};

use crate::{cargo, image, package, packages};

/// Names a directory with binaries that replace those of the lab's control plane.
const ASSETS: &str = "KUBEBUILDER_ASSETS";

/// Runs the benchmark that the first argument names. Builds the release programs that it measures, unless the
/// arguments ask for the help or for debug binaries.
pub fn run(arguments: &[String]) -> Result<ExitCode> {
    packages::ensure()?;
    cargo::build_lab(&["--bin=pvecm-fleet"])?;
    let has = |flag: &str| arguments.iter().any(|it| it == flag);
    let benchmark = arguments.first().filter(|_| !has("--help") && !has("-h")).map(String::as_str);
    match (benchmark, has("--debug")) {
        (Some("idle"), true) => package::pack_server(package::Build::Debug)?,
        (Some("idle"), false) => package::build_both(package::Build::Release)?,
        // These two measure no operator.
        (Some("history" | "size"), false) => package::build_shipped()?,
        (Some("fleet" | "live" | "upgrade"), false) => build_release()?,
        _ => {}
    }
    let mut program = Command::new(cargo::target().join("debug/pvecm-fleet"));
    if benchmark == Some("fleet") && std::env::var_os(ASSETS).is_none() {
        // With the lab's usual etcd 3.4.16, the API server cannot answer a list from its cache.
        let mut directory = tools::from_source(Tool::Etcd)?;
        directory.pop();
        program.env(ASSETS, directory);
    }
    let done = program.args(arguments).status();
    let done = done.context("cannot start pvecm-fleet")?;
    Ok(if done.success() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Builds the release operator and the release agent's package, where a lab looks for them.
pub fn build_release() -> Result<()> {
    image::program(true)?;
    package::build_shipped()
}
