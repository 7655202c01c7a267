//! Builds the previous release from the repository's history, as the starting point of upgrade
//! tests.
//!
//! Its binaries are built once and stored in the [`crate::cache`]. The build reuses the
//! dependencies that this tree has already compiled.

use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use pvecm_lab_tools::previous_source::{COMMIT, check_out};

use crate::binaries;
use crate::cache::Cache;
use crate::command;
use crate::operator::repository;

/// The binaries of the previous release.
#[derive(Clone, Debug)]
pub struct Previous {
    directory: PathBuf,
}

impl Previous {
    /// Finds the binaries in the cache. Building them the first time takes several minutes.
    pub fn find() -> Result<Self> {
        let name = format!("previous-{}", &COMMIT[..12]);
        Ok(Self { directory: Cache::open()?.once(&name, build)? })
    }

    /// The operator.
    pub fn operator(&self) -> PathBuf {
        self.directory.join("pvecm-operator")
    }

    /// The agent's package.
    pub fn package(&self) -> PathBuf {
        self.directory.join("pvecm-agent.deb")
    }

    /// The standalone server's package.
    pub fn server_package(&self) -> PathBuf {
        self.directory.join("pvecm-server.deb")
    }

    /// The previous release's kubectl plugin, which enrols the hosts that run its agent.
    pub fn plugin(&self) -> PathBuf {
        self.directory.join("kubectl-pvecm")
    }

    /// The chart, including the CRDs.
    pub fn chart() -> PathBuf {
        repository().join(format!("e2e/previous/{}.tgz", &COMMIT[..8]))
    }
}

const PROGRAMS: [&str; 2] = ["pvecm-operator", "kubectl-pvecm"];
const PACKAGES: [&str; 2] = ["pvecm-agent", "pvecm-server"];

fn build(entry: &Path) -> Result<()> {
    let source = entry.join("source");
    let target = entry.join("target");
    check_out(&source)?;
    let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    // The whole workspace and an example select the same features of the dependencies as a build
    // with tests does.
    let mut build = build_command(cargo, &source, &target)?;
    build.args(["build", "--quiet", "--locked", "--workspace", "--example=generate"]);
    build.args(PROGRAMS.iter().chain(&PACKAGES).chain(&["xtask"]).flat_map(|name| ["--bin", name]));
    command::run(&mut build).context("could not build the previous release")?;
    // xtask calls cargo too, for example to collect the licences of the linked crates.
    let mut pack = build_command(target.join("debug/xtask"), &source, &target)?;
    pack.arg("package");
    let agent = command::run(&mut pack).context("could not package the previous release")?;
    // xtask prints the agent's path. The server's differs only in the package's name.
    let agent = Path::new(agent.trim());
    let file = agent.file_name().unwrap_or_default().to_string_lossy();
    for name in PACKAGES {
        let package = agent.with_file_name(file.replace("pvecm-agent", name));
        fs::copy(&package, entry.join(format!("{name}.deb")))
            .with_context(|| format!("could not copy {}", package.display()))?;
    }
    for name in PROGRAMS {
        fs::copy(target.join("debug").join(name), entry.join(name))?;
    }
    fs::remove_dir_all(target)?;
    Ok(fs::remove_dir_all(source)?)
}

/// A command under which cargo reuses this tree's compiled dependencies, and does not overwrite
/// this tree's own crates.
fn build_command(program: impl AsRef<OsStr>, source: &Path, target: &Path) -> Result<Command> {
    let compiled = binaries::directory()?;
    let compiled = compiled.parent().context("the directory of the binaries has no parent")?;
    let mut build = Command::new(program);
    build.current_dir(source);
    build.env("CARGO_TARGET_DIR", target).env("CARGO_BUILD_BUILD_DIR", compiled);
    // The crates of both trees have the same names and may have the same version. Cargo keeps the
    // artifacts of a workspace wrapper apart from those built without one, and `env` only runs
    // rustc.
    build.env("RUSTC_WORKSPACE_WRAPPER", "/usr/bin/env");
    // `cargo test` sets these for a scenario. If they are inherited, ring and its dependents are
    // rebuilt.
    for (name, _) in std::env::vars_os() {
        let text = name.to_string_lossy();
        if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
            build.env_remove(&name);
        }
    }
    Ok(build)
}
