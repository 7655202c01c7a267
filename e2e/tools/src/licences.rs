//! Finds the components that are linked into a binary, and their licence files.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};

use crate::command;

/// The beginnings of the names of licence files, in lower case.
const NAMES: [&str; 6] = ["licen", "copying", "copyright", "notice", "patents", "unlicense"];

/// Returns `NAME VERSION` of each crate that is linked into a package, without macros and build or
/// test dependencies. It uses `cargo tree`, because `cargo metadata` includes the features that
/// other workspace members enable.
pub fn linked_crates(package: &str, target: &str) -> Result<BTreeSet<String>> {
    let mut tree = Command::new("cargo");
    tree.current_dir(env!("CARGO_MANIFEST_DIR"));
    // If a developer's configuration unifies the workspace's features, cargo lists all its members.
    tree.env("CARGO_RESOLVER_FEATURE_UNIFICATION", "selected");
    tree.args(["tree", "--locked", "--package", package, "--edges=normal,no-proc-macro"]);
    let lines = command::run(tree.args(["--prefix=none", "--format={p}", "--target", target]))?;
    let crate_of = |line: &str| {
        let mut words = line.split(' ');
        let name = words.next()?;
        let version = words.next()?.strip_prefix('v')?;
        Some(format!("{name} {version}"))
    };
    lines.lines().map(|line| crate_of(line).context("unexpected output from cargo tree")).collect()
}

/// Returns the content of the licence and notice files at the top of a source directory.
pub fn texts(directory: &Path) -> Result<Vec<String>> {
    let entries = fs::read_dir(directory);
    let mut paths = BTreeSet::new();
    for entry in entries.with_context(|| format!("cannot list {}", directory.display()))? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().to_lowercase();
        if NAMES.iter().any(|start| name.starts_with(start)) && entry.path().is_file() {
            paths.insert(entry.path());
        }
    }
    let read = |path| Ok(String::from_utf8_lossy(&fs::read(path)?).trim_end().to_owned());
    paths.iter().map(read).collect()
}
