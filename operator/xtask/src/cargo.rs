//! Runs cargo, and the binaries that it builds.

use std::ffi::OsStr;
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;
use std::process::{Command, ExitCode, Stdio};
use std::{fs, thread};

use anyhow::{Context as _, Result, anyhow, ensure};

use crate::step::{Priority, step};
use crate::{chart, package};

/// The binaries that a lab runs.
const LAB_BINARIES: [&str; 7] = [
    "kubectl-pvecm",
    "pmxcfs-standin",
    "pvecm-agent",
    "pvecm-lab",
    "pvecm-operator",
    "pvecm-recorder",
    "pvecmctl",
];

/// Builds with the features that the tests select, so that both share their dependencies.
/// `--workspace` selects the features of every crate, and an example adds those of the
/// dev-dependencies.
pub const BUILD_LIKE_TESTS: [&str; 3] = ["build", "--workspace", "--example=generate"];

/// The option that optimises the simulation.
pub const OPTIMISED: &str = "--config=.cargo/optimised.toml";

/// A cargo command at the root of the workspace.
pub fn command(arguments: &[&str]) -> Command {
    command_at(Priority::Normal, arguments)
}

/// Like [`command`], at a chosen priority.
pub fn command_at(priority: Priority, arguments: &[&str]) -> Command {
    let mut cargo = child(priority, std::env::var("CARGO").unwrap_or_else(|_| "cargo".to_owned()));
    cargo.current_dir(root()).args(arguments);
    cargo
}

/// A command without the variables in which `cargo run` describes xtask's own package. ring's build
/// script watches them, so a cargo that inherits them rebuilds ring and all its dependents, and the
/// next plain cargo does so again.
pub fn child(priority: Priority, program: impl AsRef<OsStr>) -> Command {
    let mut command = priority.command(program);
    for (name, _) in std::env::vars_os() {
        let text = name.to_string_lossy();
        if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
            command.env_remove(&name);
        }
    }
    command
}

/// Runs cargo and waits for it to succeed.
pub fn run(arguments: &[&str]) -> Result<()> {
    run_at(Priority::Normal, arguments)
}

/// Like [`run`], at a chosen priority.
pub fn run_at(priority: Priority, arguments: &[&str]) -> Result<()> {
    let done = command_at(priority, arguments).status().context("cannot start cargo")?;
    ensure!(done.success(), "cargo {} failed", arguments.join(" "));
    Ok(())
}

/// Runs `cargo install` with these arguments if a binary is missing.
pub fn ensure_installed(program: &str, arguments: &[&str]) -> Result<()> {
    let mut version = Command::new(program);
    version.arg("--version").stdout(Stdio::null()).stderr(Stdio::null());
    if version.status().is_ok_and(|status| status.success()) {
        return Ok(());
    }
    step(&format!("installing {program}"), || {
        run(&[&["install", "--quiet", "--locked"], arguments].concat())
    })
}

/// Builds everything that a lab needs to start, and the further `targets` of cargo. The control plane
/// and the hosts' Debian root are prepared while cargo runs, because each leaves cores idle while it
/// downloads and links.
pub fn build_lab(targets: &[&str]) -> Result<()> {
    let is_root = fs::metadata("/proc/self").is_ok_and(|process| process.uid() == 0);
    let prepare = || step("preparing the hosts and the control plane", pvecm_lab_tools::prepare);
    thread::scope(|scope| {
        // For other users, the lab itself reports that it needs root.
        let others = is_root.then(|| scope.spawn(prepare));
        build_what_hosts_run(targets)?;
        others.map_or(Ok(()), |others| {
            others.join().map_err(|_| anyhow!("the preparation of the lab panicked"))?
        })
    })
}

/// Builds everything that runs in a lab: binaries and the agent's package. A single run of cargo also
/// builds the further `targets`, which keeps all cores busy.
pub fn build_what_hosts_run(targets: &[&str]) -> Result<()> {
    step("building the operator, agent, plugin and lab", || {
        build_binaries(&LAB_BINARIES, targets)
    })?;
    step("packing the agent", || package::pack_agent(package::Build::Debug))
}

/// Builds debug binaries. `options` go to cargo.
pub fn build_binaries(names: &[&str], options: &[&str]) -> Result<()> {
    let mut build = [&BUILD_LIKE_TESTS[..], &["--quiet", "--locked"], options].concat();
    build.extend(names.iter().flat_map(|name| ["--bin", name]));
    run(&build)
}

/// Runs `pvecm-lab` and returns its exit code. An existing binary is not rebuilt, because a running
/// lab must be controlled by the binary that started it.
pub fn lab(arguments: &[String]) -> Result<ExitCode> {
    let program = target().join("debug/pvecm-lab");
    if !program.is_file() {
        build_what_hosts_run(&[])?;
    }
    let done = child(Priority::Normal, program)
        .args(arguments)
        .status()
        .context("cannot start pvecm-lab")?;
    Ok(u8::try_from(done.code().unwrap_or(1)).map_or(ExitCode::FAILURE, ExitCode::from))
}

/// Builds the simulation and runs it with these arguments. A single seed takes seconds in the debug
/// build, so only several seeds are worth the optimised one.
pub fn simulate(arguments: &[String]) -> Result<ExitCode> {
    let is_one_seed = arguments.iter().any(|it| it.split('=').next() == Some("--seed"));
    let options: &[&str] = if is_one_seed { &[] } else { &[OPTIMISED] };
    step("building the simulation", || build_binaries(&["pvecm-sim"], options))?;
    let program = target().join("debug/pvecm-sim");
    let done = Command::new(program).args(arguments).status().context("cannot start pvecm-sim")?;
    Ok(if done.success() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Regenerates all generated files: first the CRDs, then the files derived from the chart.
pub fn generate() -> Result<ExitCode> {
    build_binaries(&["pvecm-lab"], &[])?;
    let generator = target().join("debug/examples/generate");
    pvecm_lab_tools::command::run(Command::new(generator).current_dir(root()))?;
    chart::copy_crds()?;
    chart::write_readme()?;
    lab(&["render".to_owned()])
}

/// This machine's target triple. Passing it to cargo keeps `RUSTFLAGS` away from build scripts and
/// macros.
pub fn host() -> Result<String> {
    let triple = pvecm_lab_tools::command::run(Command::new("rustc").arg("--print=host-tuple"))?;
    Ok(triple.trim().to_owned())
}

/// The root of the workspace.
pub fn root() -> PathBuf {
    let mut root = PathBuf::from(env!("CARGO_MANIFEST_DIR"));
    root.pop();
    root.pop();
    root
}

/// Cargo's target directory.
pub fn target() -> PathBuf {
    std::env::var_os("CARGO_TARGET_DIR").map_or(root().join("target"), PathBuf::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `cargo test` sets the same variables as `cargo run`.
    #[test]
    fn a_child_does_not_inherit_the_package_variables() {
        let output = child(Priority::Normal, "env").output().unwrap();
        let variables = String::from_utf8_lossy(&output.stdout);
        let has = |prefix| variables.lines().any(|line| line.starts_with(prefix));
        assert!(has("PATH="));
        assert!(!has("CARGO_PKG_") && !has("CARGO_MANIFEST_"));
    }
}
