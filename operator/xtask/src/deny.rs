//! Checks the licences, bans and sources of all dependencies with cargo-deny.

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};

use crate::cargo;
use crate::step::step;

const BINARY: &str = "cargo-deny";

/// Advisories are left out, because their database cannot be fetched on every machine.
const CHECKS: [&str; 5] = ["--log-level=error", "check", "bans", "licenses", "sources"];

/// Installs cargo-deny if it is missing, and runs the checks.
pub fn check() -> Result<()> {
    let mut deny = Command::new(install()?);
    deny.current_dir(cargo::root()).args(CHECKS);
    step("licences, bans and sources of dependencies", || {
        let status = deny.status().context("cannot start cargo-deny")?;
        ensure!(status.success(), "cargo-deny found the problems above");
        Ok(())
    })
}

/// Returns the path of cargo-deny. A prebuilt binary saves several minutes of compiling.
fn install() -> Result<PathBuf> {
    if !pvecm_lab_tools::conda::is_available() {
        // It runs for a second, so optimising it is not worth the time.
        cargo::ensure_installed(BINARY, &["--debug", "--config=profile.dev.debug=false", BINARY])?;
        return Ok(BINARY.into());
    }
    let prefix = cargo::target().join("tools").join(BINARY);
    let binary = prefix.join("bin").join(BINARY);
    if !binary.is_file() {
        let mut create = Command::new("micromamba");
        create.args(["create", "--quiet", "--yes", "--override-channels", "--channel=conda-forge"]);
        create.arg("--prefix").arg(&prefix).arg("cargo-deny=0.19.0");
        let status = create.status().context("cannot start micromamba")?;
        ensure!(status.success(), "micromamba could not install cargo-deny");
    }
    Ok(binary)
}
