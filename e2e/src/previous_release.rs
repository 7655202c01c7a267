//! Builds the previous release from the repository's history, as the starting point of upgrade
//! tests.
//!
//! Until the first release, a fixed commit takes its place. Its binaries are built once and stored
//! in the [`crate::cache`]. The build reuses the dependencies that this tree has already compiled.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::binaries;
use crate::cache::Cache;
use crate::command;
use crate::operator::repository;

/// The commit that this tree stays compatible with. It is built unchanged, so its agent reports the
/// version that the planner compares on real hosts. That may be this tree's version too: tell the
/// agents apart by their binaries.
const COMMIT: &str = "c930d4d11c56930a66ffa04f06548acdb3b1b075";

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
    #[must_use]
    pub fn operator(&self) -> PathBuf {
        self.directory.join("pvecm-operator")
    }

    /// The agent's package.
    #[must_use]
    pub fn package(&self) -> PathBuf {
        self.directory.join("pvecm-agent.deb")
    }

    /// The previous release's kubectl plugin, which enrols the hosts that run its agent.
    #[must_use]
    pub fn plugin(&self) -> PathBuf {
        self.directory.join("kubectl-pvecm")
    }

    /// The chart, including the CRDs.
    #[must_use]
    pub fn chart() -> PathBuf {
        repository().join("e2e/previous/pvecm-operator-0.1.0.tgz")
    }
}

const PROGRAMS: [&str; 2] = ["pvecm-operator", "kubectl-pvecm"];

fn build(entry: &Path) -> Result<()> {
    let (source, target) = (entry.join("source"), entry.join("target"));
    check_out(&source)?;
    // The whole workspace and an example select the same features of the dependencies as a build
    // with tests does.
    let mut build = cargo(&source, &target)?;
    build.args(["build", "--quiet", "--locked", "--workspace", "--example=generate"]);
    build.args(PROGRAMS.iter().chain(&["pvecm-agent", "xtask"]).flat_map(|name| ["--bin", name]));
    command::run(&mut build).context("could not build the previous release")?;
    let mut pack = Command::new(target.join("debug/xtask"));
    // Everything is already built, so xtask runs `/bin/true` in place of cargo.
    pack.arg("package").env("CARGO", "true").env("CARGO_TARGET_DIR", &target);
    let package =
        command::run(&mut pack).context("could not package the previous release's agent")?;
    fs::copy(package.trim(), entry.join("pvecm-agent.deb"))?;
    for name in PROGRAMS {
        fs::copy(target.join("debug").join(name), entry.join(name))?;
    }
    fs::remove_dir_all(target)?;
    Ok(fs::remove_dir_all(source)?)
}

/// Extracts the commit's files, with the present time so that cargo reuses no crate of another
/// previous version.
fn check_out(source: &Path) -> Result<()> {
    let git = || {
        let mut git = Command::new("git");
        // The tree may belong to another user, as it does in a CI container.
        git.args(["-c", "safe.directory=*", "-C"]).arg(repository());
        git
    };
    let known = command::output(git().args(["cat-file", "-e", &format!("{COMMIT}^{{commit}}")]))?;
    ensure!(
        known.success(),
        "the previous release is commit {COMMIT}, which is missing; use a Git clone, and run `git \
         fetch --unshallow` if it is shallow"
    );
    fs::create_dir_all(source)?;
    let archive = source.with_extension("tar");
    command::run(git().args(["archive", "--output"]).arg(&archive).arg(COMMIT))?;
    command::run(Command::new("tar").arg("-xmf").arg(&archive).arg("-C").arg(source))?;
    fs::remove_file(archive)?;
    Ok(())
}

/// Builds a cargo command that reuses this tree's compiled dependencies, and does not overwrite
/// this tree's own crates.
fn cargo(source: &Path, target: &Path) -> Result<Command> {
    let compiled = binaries::directory()?;
    let compiled = compiled.parent().context("the directory of the binaries has no parent")?;
    let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let mut cargo = Command::new(cargo);
    cargo.current_dir(source);
    cargo.env("CARGO_TARGET_DIR", target).env("CARGO_BUILD_BUILD_DIR", compiled);
    // The crates of both trees have the same names and may have the same version. Cargo keeps the
    // artifacts of a workspace wrapper apart from those built without one, and `env` only runs
    // rustc.
    cargo.env("RUSTC_WORKSPACE_WRAPPER", "/usr/bin/env");
    // `cargo test` sets these for a scenario. If they are inherited, ring and its dependents are
    // rebuilt.
    for (name, _) in std::env::vars_os() {
        let text = name.to_string_lossy();
        if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
            cargo.env_remove(&name);
        }
    }
    Ok(cargo)
}
