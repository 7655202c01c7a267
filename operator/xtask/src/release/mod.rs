//! `cargo xtask release`: writes every file that a release publishes into one directory.

mod chart;
pub mod plugin;
mod repository;
mod schemas;

use std::fs;
use std::path::{self, Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use pvecm_lab_tools::command;

use self::repository::Repository;
use crate::package::{self, Build, Package};
use crate::step::step;
use crate::{cargo, image, packages};

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The options of `cargo xtask release`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The GitHub repository that publishes the release. The image is named after its owner.
    #[arg(long, value_name = "OWNER/NAME")]
    repository: Repository,
    /// Fail unless this Git tag is that of the workspace's version.
    #[arg(long)]
    tag: Option<String>,
    /// The directory with the plugin's archives for the other platforms, from `cargo xtask plugin`.
    #[arg(long, value_name = "DIRECTORY")]
    plugins: Option<PathBuf>,
    /// Rehearse with debug builds, which must not be published.
    #[arg(long)]
    debug: bool,
}

/// Writes the release that the scenarios `published::` install.
pub fn rehearse() -> Result<()> {
    let repository = "example/pvecm-operator".parse()?;
    write(&Args { repository, tag: None, plugins: None, debug: true }).map(drop)
}

/// Builds all parts, and returns their directory. A failure leaves an earlier release as it was.
pub fn write(args: &Args) -> Result<PathBuf> {
    if let Some(tag) = &args.tag {
        check_tag(tag)?;
    }
    packages::ensure_for_building()?;
    let build = if args.debug { Build::Debug } else { Build::Release };
    let finished = path::absolute(cargo::target().join("dist"))?;
    let directory = finished.with_extension("new");
    create_empty(&directory)?;

    // These parts take seconds, so their errors come before the long builds.
    if let Some(plugins) = &args.plugins {
        for warning in plugin::copy_other_platforms(plugins, &cargo::host()?, &directory)? {
            eprintln!("Warning: {warning}");
        }
    }
    schemas::write(&directory)?;
    let image_name = args.repository.image();
    step("packing the chart", || chart::write(&image_name, &directory))?;

    package::build_both(build)?;
    for package in [Package::Agent, Package::Server].map(Package::path) {
        let name = package.file_name().context("a package has no file name")?;
        copy(&package, &directory.join(name))?;
    }
    plugin::write_for_this_machine(build, &directory)?;
    plugin::write_krew_manifest(&args.repository, &directory)?;
    image::write(build == Build::Release, &image_name, &directory)?;
    write_checksums(&directory)?;

    remove(&finished)?;
    fs::rename(&directory, &finished)?;
    Ok(finished)
}

fn tag() -> String {
    format!("v{VERSION}")
}

fn check_tag(given: &str) -> Result<()> {
    let expected = tag();
    ensure!(
        given == expected,
        "the tag is {given}, but Cargo.toml has the version {VERSION}; push the tag {expected}"
    );
    Ok(())
}

fn write_checksums(directory: &Path) -> Result<()> {
    let mut names = Vec::new();
    for entry in fs::read_dir(directory)? {
        names.push(entry?.file_name());
    }
    names.sort();
    let sums = command::run(Command::new("sha256sum").current_dir(directory).args(names))?;
    Ok(fs::write(directory.join("SHA256SUMS"), sums)?)
}

fn sha256(file: &Path) -> Result<String> {
    let line = command::run(Command::new("sha256sum").arg("--zero").arg(file))?;
    let (sum, _) = line.split_once(' ').context("sha256sum printed no checksum")?;
    Ok(sum.to_owned())
}

fn copy(from: &Path, to: &Path) -> Result<()> {
    fs::copy(from, to).map(drop).with_context(|| format!("cannot copy {}", from.display()))
}

fn create_empty(directory: &Path) -> Result<()> {
    remove(directory)?;
    fs::create_dir_all(directory).with_context(|| format!("cannot create {}", directory.display()))
}

fn remove(directory: &Path) -> Result<()> {
    if !directory.exists() {
        return Ok(());
    }
    fs::remove_dir_all(directory).with_context(|| format!("cannot remove {}", directory.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tag_of_another_version_is_refused() {
        check_tag(&format!("v{VERSION}")).unwrap();
        for wrong in ["v0.1.0", VERSION] {
            let error = check_tag(wrong).unwrap_err().to_string();
            assert!(error.ends_with(&format!("push the tag v{VERSION}")), "{error}");
        }
    }

    fn workflow(name: &str) -> serde_json::Value {
        let path = cargo::root().join(format!(".github/workflows/{name}.yaml"));
        serde_yaml::from_str(&fs::read_to_string(path).unwrap()).unwrap()
    }

    #[test]
    fn the_workflow_can_be_tried_and_publishes_only_what_has_passed() {
        let release = workflow("release");
        let jobs = &release["jobs"];
        assert!(release["on"].get("workflow_dispatch").is_some());
        assert_eq!(jobs["publish"]["if"], "github.event_name == 'push'");
        assert_eq!(jobs["build"]["needs"], serde_json::json!(["advisories", "test", "plugin"]));
        assert_eq!(jobs["plugin"]["continue-on-error"], true);
        assert!(workflow("advisories")["on"]["schedule"].is_array());
        let steps = jobs["publish"]["steps"].to_string();
        let order = ["gh release create", "skopeo copy", "--draft=false"];
        assert!(order.map(|words| steps.find(words).unwrap()).is_sorted(), "{steps}");
    }

    #[test]
    fn every_file_is_attested_and_the_manual_trusts_no_unsigned_source() {
        let publish = &workflow("release")["jobs"]["publish"];
        let steps = publish["steps"].as_array().unwrap();
        let attests = |step: &serde_json::Value| step["with"]["subject-checksums"] == "SHA256SUMS";
        assert!(steps.iter().position(attests).is_some_and(|at| at < steps.len() - 1));
        for permission in ["attestations", "id-token"] {
            assert_eq!(publish["permissions"][permission], "write");
        }
        let manual = fs::read_to_string(cargo::root().join("operator/docs/install.md")).unwrap();
        assert!(manual.contains("gh attestation verify") && !manual.contains("trusted=yes"));
    }

    #[test]
    fn the_checksums_cover_every_file() {
        let directory = tempfile::tempdir().unwrap();
        for name in ["b", "a"] {
            fs::write(directory.path().join(name), name).unwrap();
        }
        write_checksums(directory.path()).unwrap();
        let mut check = Command::new("sha256sum");
        check.current_dir(&directory).env("LC_ALL", "C").args(["--check", "SHA256SUMS"]);
        assert_eq!(command::run(&mut check).unwrap(), "a: OK\nb: OK\n");
    }
}
