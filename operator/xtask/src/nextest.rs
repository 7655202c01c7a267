//! Builds tests for cargo-nextest, and starts it. `.config/nextest.toml` has its settings.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{self, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;

use crate::step::{Priority, step};
use crate::{cargo, prebuilt};

/// Returns the path of cargo-nextest, and installs it if it is missing. [`crate::count`] reads the
/// output of this version.
pub fn install() -> Result<PathBuf> {
    prebuilt::install("cargo-nextest", "0.9.132")
}

/// Test binaries that are built. Running them needs no cargo, which would wait for the lock of a
/// concurrent build.
#[derive(Debug)]
pub struct Tests {
    /// The directory with the descriptions that nextest needs of the workspace and of the binaries.
    directory: PathBuf,
}

const WORKSPACE: &str = "workspace.json";
const BINARIES: &str = "binaries.json";

impl Tests {
    /// Builds the targets that `options` select. It always selects the whole workspace, because single
    /// packages select other features, and their dependencies would be compiled again.
    pub fn build(name: &str, priority: Priority, options: &[&str]) -> Result<Self> {
        let directory = cargo::target().join("nextest/built").join(name.replace(' ', "-"));
        let directory = path::absolute(directory)?;
        fs::create_dir_all(&directory)?;
        let mut describe =
            cargo::command(&["metadata", "--quiet", "--locked", "--format-version=1"]);
        describe.arg("--filter-platform").arg(cargo::host()?);
        let mut build = nextest(priority, "list")?;
        build.args(["--list-type=binaries-only", "--message-format=json", "--cargo-quiet"]);
        build.args(["--locked", "--workspace"]).args(options);
        step(&format!("building {name}"), || {
            for (command, file) in [(&mut describe, WORKSPACE), (&mut build, BINARIES)] {
                let status = command.stdout(File::create(directory.join(file))?).status();
                ensure!(status.context("cannot start cargo")?.success(), "{command:?} failed");
            }
            Ok(())
        })?;
        Ok(Self { directory })
    }

    /// The path of each binary, by the name that `binary_id` in a filter matches.
    pub fn binaries(&self) -> Result<BTreeMap<String, PathBuf>> {
        let list: Value = serde_json::from_slice(&fs::read(self.directory.join(BINARIES))?)?;
        let mut binaries = BTreeMap::new();
        for (name, binary) in
            list["rust-binaries"].as_object().context("nextest listed no binary")?
        {
            let path = binary["binary-path"].as_str().context("nextest listed no path")?;
            binaries.insert(name.clone(), path.into());
        }
        Ok(binaries)
    }

    /// The command that runs the tests that match a filter, in nextest's language for filters.
    pub fn run(&self, priority: Priority, filter: &str) -> Result<Command> {
        let mut run = self.command(priority, "run", filter)?;
        run.args(["--color=never", "--no-output-indent", "--no-input-handler"]);
        Ok(run)
    }

    /// The names of the tests that match a filter.
    pub fn list(&self, filter: &str, options: &[&str]) -> Result<Vec<String>> {
        let mut list = self.command(Priority::Normal, "list", filter)?;
        let list =
            pvecm_lab_tools::command::run(list.arg("--message-format=oneline").args(options))?;
        Ok(list.lines().filter_map(|line| line.rsplit(' ').next()).map(str::to_owned).collect())
    }

    fn command(&self, priority: Priority, verb: &str, filter: &str) -> Result<Command> {
        let mut command = nextest(priority, verb)?;
        command.arg("--cargo-metadata").arg(self.directory.join(WORKSPACE));
        command.arg("--binaries-metadata").arg(self.directory.join(BINARIES));
        command.args(["--filterset", filter]);
        Ok(command)
    }
}

fn nextest(priority: Priority, verb: &str) -> Result<Command> {
    let mut command = cargo::child(priority, install()?);
    command.current_dir(cargo::root()).args(["nextest", verb]);
    Ok(command)
}

/// A filter for the tests whose names contain one of these strings.
pub fn containing(parts: &[impl AsRef<str>]) -> String {
    any(parts.iter().map(|part| format!("test(~{})", part.as_ref())))
}

/// A filter that matches if one of these filters does.
pub fn any(filters: impl IntoIterator<Item = String>) -> String {
    let filters: Vec<String> = filters.into_iter().collect();
    if filters.is_empty() { "none()".to_owned() } else { format!("({})", filters.join(" | ")) }
}
