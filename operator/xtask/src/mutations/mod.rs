//! Mutation tests: the simulation or the model checker must detect each deliberate bug in the production code.
//!
//! The bugs are never in the real sources. All of them are inserted into a copy of the workspace in
//! the target directory, and an environment variable enables one at a time. One build therefore
//! serves all mutations, and no shipped binary contains them.

mod list;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};

use anyhow::{Context as _, Result, ensure};

use crate::cargo::{BUILD_LIKE_TESTS, OPTIMISED, command, root, target};
use crate::step::step;
use list::{BUGS, Bug, Finder};

/// The simulation must detect a bug within this many seeds.
const SEEDS: &str = "3000";
/// The most hosts in the model. One vote is a minority only among three voters, and a joiner needs a
/// fourth host.
const MODEL_HOSTS: &str = "4";
/// The workspace's manifest.
const MANIFEST: &str = "Cargo.toml";
/// The variable that enables a mutation by its number.
const AWAKE: &str = "PVECM_PLANTED";
/// The roots of the crates that compile mutated files of the core.
const ROOTS: [&str; 2] = ["operator/core/src/lib.rs", "operator/model/src/main.rs"];
/// The code that is appended to their copies.
const SWITCH: &str = r#"
/// Whether this mutation is enabled.
pub fn planted(number: u32) -> bool {
    static AWAKE: std::sync::OnceLock<Option<u32>> = std::sync::OnceLock::new();
    let read = || std::env::var("PVECM_PLANTED").ok().and_then(|text| text.parse().ok());
    *AWAKE.get_or_init(read) == Some(number)
}
"#;

/// Runs the simulation once per mutation. Fails if one is not detected.
pub fn run() -> Result<ExitCode> {
    let program = step("building the simulation with mutations", || build("pvecm-sim"))?;
    let model = step("building the model checker with mutations", || build("pvecm-model"))?;
    ensure!(check_model(&model, 0)?.is_none(), "the model fails without a mutation");
    let mut undetected = Vec::new();
    for (number, bug) in numbered() {
        let (finder, first) = match bug.finder {
            Finder::Model => ("the model checker", check_model(&model, number)?),
            Finder::Sim(flags) => (flags, detect(&program, number, flags)?),
        };
        println!(
            "{number:>3} {} ({finder}): {}",
            bug.name,
            first.as_deref().unwrap_or("not detected")
        );
        if first.is_none() {
            undetected.push(bug.name);
        }
    }
    println!("{} of {} mutations detected", BUGS.len() - undetected.len(), BUGS.len());
    ensure!(undetected.is_empty(), "not detected: {}", undetected.join("; "));
    Ok(ExitCode::SUCCESS)
}

/// Runs seeds with a mutation enabled. Returns the summary of the first seed that violates an
/// invariant.
fn detect(program: &Path, number: usize, flags: &str) -> Result<Option<String>> {
    let arguments: Vec<&str> = flags.split(' ').collect();
    let done = Command::new(program)
        .args(&arguments)
        .args(["--first", "--seeds", SEEDS])
        .env(AWAKE, number.to_string())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .output()
        .context("cannot start the simulation")?;
    if done.status.success() {
        return Ok(None);
    }
    let output = String::from_utf8_lossy(&done.stdout);
    let first = output.lines().find(|line| line.starts_with("seed "));
    let first = first.context("the simulation failed, but no seed violated an invariant")?;
    let seed = first.split([' ', ':']).nth(1).unwrap_or_default();
    let unmutated = Command::new(program).args(&arguments).args(["--seed", seed]).output()?;
    ensure!(unmutated.status.success(), "the seed also fails without a mutation: {first}");
    Ok(Some(first.chars().take(160).collect()))
}

/// Runs the model checker with a mutation enabled. Returns the property that it breaks.
fn check_model(program: &Path, number: usize) -> Result<Option<String>> {
    let done = Command::new(program).arg(MODEL_HOSTS).env(AWAKE, number.to_string()).output();
    let output = done.context("cannot start the model checker")?.stdout;
    let output = String::from_utf8_lossy(&output);
    Ok(output
        .lines()
        .find(|line| line.contains("not so"))
        .map(|line| line.chars().take(160).collect()))
}

fn numbered() -> impl Iterator<Item = (usize, &'static Bug)> {
    BUGS.iter().enumerate().map(|(index, bug)| (index + 1, bug))
}

/// Checks that the mutations still compile.
pub fn check() -> Result<()> {
    // Checking a test of the whole workspace reuses the dependencies that Clippy has built.
    step("compiling the mutations", || compile(&["check", "--workspace", "--test=sim"]))
}

/// Builds one program with the mutations, on the dependencies of the debug build.
fn build(package: &str) -> Result<PathBuf> {
    compile(&[&BUILD_LIKE_TESTS[..], &[OPTIMISED, "--bin", package]].concat())?;
    // A build of the real sources overwrites the same path, so copy the binary.
    let program = target().join("planted").join(package);
    fs::copy(target().join("debug").join(package), &program)?;
    Ok(program)
}

/// Runs cargo on a copy of the sources that contains all mutations.
fn compile(arguments: &[&str]) -> Result<()> {
    let sources = target().join("planted/sources");
    copy_tree(&root(), &sources)?;
    for (path, text) in planted(&root())? {
        write_if_different(&sources.join(path), &text)?;
    }
    let manifest = sources.join(MANIFEST);
    fs::write(&manifest, with_own_version(&fs::read_to_string(root().join(MANIFEST))?)?)?;
    // Run from the real root. Inside the copy, cargo would read its configuration twice and
    // recompile every dependency.
    let built = command(arguments)
        .args(["--quiet", "--message-format=short", "--manifest-path"])
        .arg(&manifest)
        .env("CARGO_TARGET_DIR", target())
        .output()
        .context("cannot start cargo")?;
    let output = String::from_utf8_lossy(&built.stderr);
    let errors: Vec<&str> = output.lines().filter(|line| !line.contains("warning: ")).collect();
    ensure!(built.status.success(), "the mutations do not compile:\n{}", errors.join("\n"));
    Ok(())
}

/// Returns the workspace's manifest with a different version. Cargo identifies a crate by name,
/// version and workspace-relative path, so it would otherwise confuse the mutated crates with the
/// real ones.
fn with_own_version(manifest: &str) -> Result<String> {
    let version = |line: &&str| line.starts_with("version = ");
    let count = manifest.lines().filter(version).count();
    ensure!(count == 1, "{MANIFEST} has {count} `version` lines instead of one");
    let line = |line| if version(&line) { "version = \"0.0.0\"" } else { line };
    Ok(manifest.lines().map(line).collect::<Vec<_>>().join("\n") + "\n")
}

/// Returns the mutated source files, by path.
fn planted(root: &Path) -> Result<BTreeMap<&'static str, String>> {
    let mut texts: BTreeMap<&'static str, String> = BTreeMap::new();
    let read = |path: &str| fs::read_to_string(root.join(path)).with_context(|| path.to_owned());
    for root in ROOTS {
        texts.insert(root, read(root)? + SWITCH);
    }
    for (number, bug) in numbered() {
        for (path, before, after) in bug.edits {
            let text = match texts.get(path) {
                Some(text) => text.clone(),
                None => read(path)?,
            };
            let found = before.replace(['«', '»'], "");
            let count = text.matches(&found).count();
            ensure!(
                count == 1,
                "the mutation `{}` matches {count} places in {path} instead of one: {found}",
                bug.name
            );
            texts.insert(path, text.replacen(&found, &choice(path, number, before, after), 1));
        }
    }
    Ok(texts)
}

/// Wraps the expression in a switch between the original and the mutation. The context outside «
/// and » is kept.
fn choice(path: &str, number: usize, before: &str, after: &str) -> String {
    let (head, rest) = before.split_once('«').unwrap_or(("", before));
    let (right, tail) = rest.split_once('»').unwrap_or((rest, ""));
    let at = if path.starts_with("operator/core/") { "crate" } else { "pvecm_core" };
    format!("{head}(if {at}::planted({number}) {{ {after} }} else {{ {right} }}){tail}")
}

/// Copies the sources. Unchanged files are not touched, so that cargo rebuilds only what changed.
fn copy_tree(from: &Path, to: &Path) -> Result<()> {
    fs::create_dir_all(to)?;
    remove_outdated(from, to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let name = entry.file_name();
        if name == "target" || name == ".git" || entry.file_type()?.is_symlink() {
            continue;
        }
        let from = entry.path();
        let to = to.join(&name);
        if entry.file_type()?.is_dir() {
            copy_tree(&from, &to)?;
        } else {
            let planted =
                numbered().flat_map(|(_, bug)| bug.edits).any(|(path, _, _)| from.ends_with(path));
            if !planted && !ROOTS.iter().any(|root| from.ends_with(root)) {
                write_if_different(&to, &fs::read(&from)?)?;
            }
        }
    }
    Ok(())
}

/// Removes what an earlier copy has and the sources no longer have. A module that has moved into a
/// folder would otherwise exist twice.
fn remove_outdated(sources: &Path, copy: &Path) -> Result<()> {
    for entry in fs::read_dir(copy)? {
        let entry = entry?;
        if sources.join(entry.file_name()).exists() {
            continue;
        }
        if entry.file_type()?.is_dir() {
            fs::remove_dir_all(entry.path())?;
        } else {
            fs::remove_file(entry.path())?;
        }
    }
    Ok(())
}

fn write_if_different(path: &Path, bytes: impl AsRef<[u8]>) -> Result<()> {
    if fs::read(path).is_ok_and(|known| known == bytes.as_ref()) {
        return Ok(());
    }
    fs::write(path, bytes).with_context(|| path.display().to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_mutation_matches_the_sources() {
        assert!(BUGS.len() >= 30);
        planted(&root()).unwrap();
    }

    #[test]
    fn the_documentation_has_the_number_of_mutations() {
        let page = fs::read_to_string(root().join("operator/docs/simulation.md")).unwrap();
        assert!(page.contains(&format!(" {} bugs", BUGS.len())), "there are {}", BUGS.len());
    }

    #[test]
    fn mutated_crates_get_a_different_version() {
        let manifest = fs::read_to_string(root().join(MANIFEST)).unwrap();
        let apart = with_own_version(&manifest).unwrap();
        assert_ne!(apart, manifest);
        assert_eq!(apart.lines().count(), manifest.lines().count());
        assert!(with_own_version("[workspace]\n").is_err());
    }
}
