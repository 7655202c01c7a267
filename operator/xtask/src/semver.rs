//! Compares the public items of `pvecm-core` and `pvecm-crds` with those of the previous release,
//! with cargo-semver-checks.
//!
//! The tool can only allow a lint for a whole crate. Its findings are therefore filtered here, so
//! that only the types of stored formats may grow.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use pvecm_lab_tools::{command, previous_source};

use crate::cargo;
use crate::step::step;

/// The tool reads the JSON output of rustdoc, whose format changes with the Rust version.
const TOOL: &str = "cargo-semver-checks";
const VERSION: &str = "0.51.0";

/// The tool's exit code if it has findings.
const HAS_FINDINGS: i32 = 100;

const CRATES: [&str; 2] = ["pvecm-core", "pvecm-crds"];

/// The types that mirror a stored format. Each line is `FILE TYPE`.
const STORED_TYPES: &str = include_str!("../../compat/stored-types.txt");

/// Fails if a program that uses the previous release's crates could stop compiling.
pub fn check() -> Result<()> {
    let directory = std::path::absolute(cargo::target().join("semver"))?;
    let tool = install()?;
    step("public items of the previous release", || {
        let source = directory.join("source");
        if source.exists() {
            fs::remove_dir_all(&source)?;
        }
        previous_source::check_out(&source)?;
        let previous = document(&source, &directory, "previous")?;
        let present = document(&cargo::root(), &directory, "present")?;
        let mut breaks = Vec::new();
        for name in CRATES {
            let file = format!("{}.json", name.replace('-', "_"));
            breaks.extend(compare(&tool, &previous.join(&file), &present.join(&file))?);
        }
        ensure!(
            breaks.is_empty(),
            "these changes break callers of the previous release:\n{}\nRestore the items, and put \
             additions into new types. See operator/docs/compatibility.md",
            breaks.join("\n")
        );
        Ok(())
    })
}

/// Returns the path of the tool. conda-forge does not have it.
fn install() -> Result<PathBuf> {
    let root = std::path::absolute(cargo::target().join(format!("tools/{TOOL}-{VERSION}")))?;
    let binary = root.join("bin").join(TOOL);
    // Optimising it takes longer than it saves.
    let options = ["--debug", "--config=profile.dev.debug=false", "--version", VERSION, TOOL];
    let root = format!("--root={}", root.display());
    cargo::ensure_installed(&binary.to_string_lossy(), &[&options[..], &[&root]].concat())?;
    Ok(binary)
}

/// Writes rustdoc's JSON for the crates of a workspace, and returns the directory with it. The tool
/// could do this itself, but would ignore Cargo.lock and compile the dependencies for each version.
fn document(workspace: &Path, directory: &Path, version: &str) -> Result<PathBuf> {
    let target = directory.join("target");
    let run = |arguments: &[&str]| {
        let mut cargo = cargo::command(arguments);
        cargo.args(["--quiet", "--locked"]).args(CRATES.map(|name| format!("--package={name}")));
        // JSON output is unstable. The variable would rebuild dependencies in the usual directory.
        cargo.current_dir(workspace).env("CARGO_TARGET_DIR", &target).env("RUSTC_BOOTSTRAP", "1");
        cargo.env(
            "RUSTDOCFLAGS",
            "-Zunstable-options --output-format=json --document-private-items \
             --document-hidden-items --cap-lints=allow",
        );
        command::run(&mut cargo).with_context(|| format!("cannot document the {version} crates"))
    };
    // Cargo cannot tell the crates of the two workspaces apart.
    run(&["clean"])?;
    run(&["doc", "--no-deps", "--lib", "--all-features"])?;
    let output = directory.join(version);
    if output.exists() {
        fs::remove_dir_all(&output)?;
    }
    fs::rename(target.join("doc"), &output)?;
    Ok(output)
}

/// Returns the findings that are not allowed.
fn compare(tool: &Path, previous: &Path, present: &Path) -> Result<Vec<String>> {
    let mut compare = Command::new(tool);
    // Without a release type, a higher version number would allow every break.
    compare.args(["semver-checks", "--color=never", "--release-type=minor"]);
    compare.arg("--baseline-rustdoc").arg(previous).arg("--current-rustdoc").arg(present);
    let output = command::output(&mut compare)?;
    let findings = findings(&output.stdout);
    ensure!(
        output.success() || (output.code == HAS_FINDINGS && !findings.is_empty()),
        "{TOOL} {VERSION} failed; a newer Rust may need a newer version in {}:\n{}{}",
        file!(),
        output.stdout,
        output.stderr
    );
    let breaks = findings.into_iter().filter(|finding| !finding.extends_a_stored_type());
    Ok(breaks.map(|Finding { lint, text }| format!("  {lint}: {text}")).collect())
}

/// One place at which a lint failed.
struct Finding<'a> {
    lint: &'a str,
    text: &'a str,
}

/// Parses the tool's report.
fn findings(report: &str) -> Vec<Finding<'_>> {
    let mut findings = Vec::new();
    for section in report.split("\n--- ").filter_map(|it| it.strip_prefix("failure ")) {
        let lint = section.split(':').next().unwrap_or_default();
        let places = section.split_once("Failed in:\n").map_or(section, |(_, places)| places);
        let places = places.lines().map(str::trim).filter(|text| !text.is_empty());
        findings.extend(places.map(|text| Finding { lint, text }));
    }
    findings
}

impl Finding<'_> {
    fn extends_a_stored_type(&self) -> bool {
        let words: Vec<&str> = self.text.split(' ').collect();
        match (self.lint, &words[..]) {
            ("constructible_struct_adds_field", ["field", item, "in", place])
            | ("enum_variant_added", ["variant", item, "in", place])
            | (
                "enum_struct_variant_field_added",
                ["field", _, "of", "variant", item, "in", place],
            ) => {
                let name = item.split(['.', ':']).next();
                let file = place.split(':').next();
                stored_types().any(|stored| (Some(stored.0), Some(stored.1)) == (file, name))
            }
            _ => false,
        }
    }
}

/// The file and the name of each type that may grow.
fn stored_types() -> impl Iterator<Item = (&'static str, &'static str)> {
    STORED_TYPES.lines().filter_map(|line| line.split_once(' '))
}

#[cfg(test)]
mod tests {
    use super::*;

    const REPORT: &str = "
--- failure constructible_struct_adds_field: externally-constructible struct adds field ---

Description:
A pub struct constructible with a struct literal has a new pub field.

Failed in:
  field PveHostStatus.new in crds/src/host/status.rs:30
  field HostView.new in operator/core/src/situation/observed.rs:40
  field FileView.new in operator/core/src/situation/observed.rs:50

--- failure enum_struct_variant_field_added: pub enum struct variant field added ---

Failed in:
  field new of variant Action::Join in operator/core/src/change/action.rs:60

--- failure enum_variant_added: enum variant added on exhaustive enum ---

Failed in:
  variant Probe:New in operator/core/src/change/probe.rs:40
  variant Blocker:New in operator/core/src/plan/report.rs:90

--- failure struct_pub_field_missing: pub struct's pub field removed or renamed ---

Failed in:
  field guests of struct PveHostStatus, previously in file crds/src/host/status.rs:20
";

    /// `FileView` is also the name of a stored type in another file.
    #[test]
    fn only_additions_to_stored_types_are_allowed() {
        let allowed: Vec<_> = findings(REPORT).iter().map(Finding::extends_a_stored_type).collect();
        assert_eq!(allowed, [true, false, false, true, true, false, false]);
    }

    #[test]
    fn every_stored_type_is_defined_in_its_file() {
        for (file, name) in stored_types() {
            let source = fs::read_to_string(cargo::root().join(file)).unwrap_or_default();
            let defines = |kind| source.contains(&format!("pub {kind} {name} {{"));
            assert!(
                defines("struct") || defines("enum"),
                "{name} is not in {file}; correct its line in operator/compat/stored-types.txt"
            );
        }
    }
}
