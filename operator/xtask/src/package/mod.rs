//! Builds and lints the Debian packages of the agent and of the standalone server.

mod agent;
mod server;
mod staging;

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread;

use anyhow::{Context, Result, anyhow, ensure};
use clap::ValueEnum;
use pvecm_lab_tools::tools;

pub use self::server::TOOLS as GO_PROGRAMS;
use crate::cargo;
use crate::step::{Priority, step};

/// The highest exposure that `systemd-analyze security` may report for a unit, in tenths.
const MOST_EXPOSED: &str = "--threshold=30";

/// The cargo profile of the release packages.
const RELEASE_PROFILE: &str = "packaged";

/// A Debian package.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Package {
    /// The agent, for every host.
    Agent,
    /// The standalone server, which contains the agent's package.
    Server,
}

impl Package {
    const fn name(self) -> &'static str {
        match self {
            Self::Agent => "pvecm-agent",
            Self::Server => "pvecm-server",
        }
    }

    /// The directory with its control files.
    fn sources(self) -> PathBuf {
        cargo::root().join(match self {
            Self::Agent => "operator/agent/debian",
            Self::Server => "operator/server/debian",
        })
    }

    /// The directory with the files of its last build.
    fn staging(self) -> PathBuf {
        cargo::target().join("debian/staging").join(self.name())
    }

    /// The path of the built package.
    pub fn path(self) -> PathBuf {
        let name = self.name();
        let version = env!("CARGO_PKG_VERSION");
        cargo::target().join(format!("debian/{name}_{version}_{}.deb", architecture()))
    }
}

/// The kind of build.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Build {
    /// Debug binaries and fast compression, for labs and lintian.
    Debug,
    /// Optimised binaries and small packages.
    Release,
}

impl Build {
    /// The directory with its binaries.
    fn directory(self) -> PathBuf {
        cargo::target().join(match self {
            Self::Debug => "debug",
            Self::Release => RELEASE_PROFILE,
        })
    }
}

/// Builds one package or both. Scripts read a single path from the output, so with both, the
/// server's path goes to standard error.
pub fn package(only: Option<Package>, build: Build) -> Result<()> {
    match (only, build) {
        (Some(Package::Agent), Build::Debug) => cargo::build_what_hosts_run(&[])?,
        (Some(Package::Agent), Build::Release) => build_shipped()?,
        (Some(Package::Server) | None, _) => build_both(build)?,
    }
    if only.is_none() {
        eprintln!("{}", Package::Server.path().display());
    }
    println!("{}", only.unwrap_or(Package::Agent).path().display());
    Ok(())
}

/// Builds both packages.
pub fn build_both(build: Build) -> Result<()> {
    match build {
        Build::Debug => cargo::build_what_hosts_run(&[])?,
        Build::Release => build_release_server()?,
    }
    pack_server(build)
}

/// Compiles everything in the server's release package. Go uses the core that cargo leaves idle
/// while it links.
fn build_release_server() -> Result<()> {
    thread::scope(|scope| {
        let control_plane = scope.spawn(|| {
            for tool in server::TOOLS {
                step(&format!("building {}", tool.name()), || tools::from_source(tool))?;
            }
            Ok(())
        });
        // One command selects the same features for all programs, so they share every dependency.
        step("building the agent, the server, the operator and the plugin", || {
            compile_release(&[&agent::CRATES[..], &server::CRATES].concat())?;
            pack_agent(Build::Release)
        })?;
        control_plane.join().map_err(|_| anyhow!("the build of Kubernetes panicked"))?
    })
}

/// Builds the release agent and its package.
pub fn build_shipped() -> Result<()> {
    step("building the agent", || {
        compile_release(&agent::CRATES)?;
        pack_agent(Build::Release)
    })
}

fn compile_release(crates: &[&str]) -> Result<()> {
    let mut build = vec!["build", "--locked", "--profile", RELEASE_PROFILE];
    build.extend(crates.iter().flat_map(|name| ["--package", name]));
    cargo::run(&build)
}

/// Packs the agent, which must be built.
pub fn pack_agent(build: Build) -> Result<()> {
    agent::stage(build)?.pack(build)
}

/// Packs the server. The agent's package and the other binaries of this build must exist.
pub fn pack_server(build: Build) -> Result<()> {
    if build == Build::Debug {
        cargo::build_binaries(&["pvecm-server"], &[])?;
    }
    step("packing the server", || server::stage(build)?.pack(build))
}

/// Checks both built packages with lintian, and their units with `systemd-analyze`.
pub fn lint(priority: Priority) -> Result<()> {
    step("linting the packages", || {
        let all = [Package::Agent, Package::Server];
        let mut lintian = priority.command("lintian");
        run(lintian
            .args(["--fail-on", "error,warning", "--allow-root"])
            .args(all.map(Package::path)))?;
        for package in all {
            for unit in package.staging().join(staging::UNITS).read_dir()? {
                let unit = unit?.path();
                if unit.extension().is_some_and(|extension| extension == "service") {
                    check_exposure(&unit)?;
                }
            }
        }
        Ok(())
    })
}

fn check_exposure(unit: &Path) -> Result<()> {
    let mut command = Command::new("systemd-analyze");
    command.args(["security", "--offline=true", "--no-pager", MOST_EXPOSED]).arg(unit);
    let output = command.output().context("cannot start systemd-analyze")?;
    let table = String::from_utf8_lossy(&output.stdout);
    ensure!(output.status.success(), "{} exceeds the allowed exposure:\n{table}", unit.display());
    Ok(())
}

/// Debian's name for the architecture of this machine.
const fn architecture() -> &'static str {
    if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" }
}

fn run(command: &mut Command) -> Result<()> {
    // Only the package's path belongs on stdout.
    command.stdout(Stdio::from(std::io::stderr()));
    let status = command.status().with_context(|| format!("cannot run {command:?}"))?;
    ensure!(status.success(), "{command:?}: {status}");
    Ok(())
}
