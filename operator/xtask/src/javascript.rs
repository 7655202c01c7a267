//! Checks the web page's script with TypeScript and `ESLint`, in the versions of its lock file.

use std::fs;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};

use crate::step::step;
use crate::{cargo, packages};

const DIRECTORY: &str = "operator/cli/web";

/// Runs the tools.
pub fn check() -> Result<()> {
    install()?;
    step("JavaScript", || npm(&["run", "check"]))
}

/// Installs the tools if they are missing or outdated. The scenarios use axe-core from there.
pub fn install() -> Result<()> {
    if Command::new("npm").arg("--version").output().is_err() {
        packages::install(&["nodejs", "npm"])?;
    }
    let directory = cargo::root().join(DIRECTORY);
    let lock = fs::read(directory.join("package-lock.json"))?;
    let installed = directory.join("node_modules/.installed-lock.json");
    if !fs::read(&installed).is_ok_and(|installed| installed == lock) {
        step("installing the JavaScript tools", || npm(&["ci"]))?;
        fs::write(installed, lock)?;
    }
    Ok(())
}

fn npm(arguments: &[&str]) -> Result<()> {
    let mut npm = Command::new("npm");
    npm.current_dir(cargo::root().join(DIRECTORY)).args(arguments);
    let status = npm.status().context("cannot start npm")?;
    ensure!(status.success(), "`npm {}` failed in {DIRECTORY}", arguments.join(" "));
    Ok(())
}
