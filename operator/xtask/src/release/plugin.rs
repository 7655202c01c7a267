//! The plugin's archives, and the manifest with which krew installs them.

use std::fs;
use std::path::{self, Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use pvecm_lab_tools::command;
use serde_json::json;

use super::{Repository, copy, create_empty, remove, sha256, tag};
use crate::notices::{self, Notices};
use crate::package::Build;
use crate::step::step;
use crate::{cargo, packages};

const PROGRAM: &str = "kubectl-pvecm";

/// A system that the plugin is built for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Platform {
    target: &'static str,
    os: &'static str,
    architecture: &'static str,
}

/// A static glibc would load the user's name service modules, so Linux builds use musl.
const PLATFORMS: [Platform; 4] = [
    Platform { target: "x86_64-unknown-linux-musl", os: "linux", architecture: "amd64" },
    Platform { target: "aarch64-unknown-linux-musl", os: "linux", architecture: "arm64" },
    Platform { target: "x86_64-apple-darwin", os: "darwin", architecture: "amd64" },
    Platform { target: "aarch64-apple-darwin", os: "darwin", architecture: "arm64" },
];

impl Platform {
    /// Finds the platform of a Rust target triple.
    pub fn of_target(target: &str) -> Result<Self> {
        let static_target = target.replace("-linux-gnu", "-linux-musl");
        let found = PLATFORMS.into_iter().find(|platform| platform.target == static_target);
        let targets = PLATFORMS.map(|platform| platform.target).join(", ");
        found.with_context(|| format!("the plugin is built for {targets}, not for {target}"))
    }

    fn archive(self) -> String {
        format!("{PROGRAM}_{}_{}.tar.gz", self.os, self.architecture)
    }
}

/// Builds the archive of a platform whose compiler is on this machine, and returns its path.
pub fn build(platform: Platform) -> Result<PathBuf> {
    let directory = path::absolute(cargo::target().join("plugin"))?;
    fs::create_dir_all(&directory)?;
    write_optimised(platform, &directory)?;
    Ok(directory.join(platform.archive()))
}

/// Writes the archive of this machine's platform. A debug build must exist, and is not static.
pub(super) fn write_for_this_machine(build: Build, directory: &Path) -> Result<()> {
    let host = cargo::host()?;
    let platform = Platform::of_target(&host)?;
    match build {
        Build::Release => write_optimised(platform, directory),
        Build::Debug => step("packing the plugin", || {
            let binary = cargo::target().join("debug").join(PROGRAM);
            pack(&binary, &Notices::of_crates(&[PROGRAM], &host)?, platform, directory)
        }),
    }
}

fn write_optimised(platform: Platform, directory: &Path) -> Result<()> {
    let target = platform.target;
    let is_linux = platform.os == "linux";
    let mut compile = cargo::command(&["build", "--release", "--locked", "--package", PROGRAM]);
    compile.args(["--target", target]);
    let mut notices = Notices::of_crates(&[PROGRAM], target)?;
    if is_linux {
        packages::install(&["musl-tools"])?;
        compile.env("TARGET_CC", "musl-gcc");
        notices.add_static_libc(target)?;
    }
    step(&format!("building the plugin for {target}"), || {
        command::run(Command::new("rustup").args(["target", "add", target]))?;
        ensure!(compile.status()?.success(), "{compile:?} failed");
        Ok(())
    })?;
    let binary = cargo::target().join(target).join("release").join(PROGRAM);
    if is_linux {
        ensure_static(&binary)?;
    }
    pack(&binary, &notices, platform, directory)
}

fn ensure_static(binary: &Path) -> Result<()> {
    let section = command::run(Command::new("readelf").arg("--dynamic").arg(binary))?;
    ensure!(!section.contains("(NEEDED)"), "{} is not statically linked", binary.display());
    Ok(())
}

fn pack(binary: &Path, notices: &Notices, platform: Platform, directory: &Path) -> Result<()> {
    let staging = directory.join("staging");
    create_empty(&staging)?;
    copy(binary, &staging.join(PROGRAM))?;
    copy(&cargo::root().join("LICENSE"), &staging.join("LICENSE"))?;
    fs::write(staging.join(notices::FILE), notices.to_string())?;
    let mut tar = Command::new("tar");
    // This keeps the extended attributes of macOS out of the archive.
    tar.env("COPYFILE_DISABLE", "1");
    tar.arg("-czf").arg(directory.join(platform.archive())).arg("-C").arg(&staging);
    command::run(tar.args([PROGRAM, "LICENSE", notices::FILE]))?;
    remove(&staging)
}

/// Copies the archives of all platforms but that of the target triple `host`. Returns a warning for
/// each that is missing, because a failed build for one platform must not hold back the others.
pub(super) fn copy_other_platforms(from: &Path, host: &str, to: &Path) -> Result<Vec<String>> {
    let own = Platform::of_target(host)?;
    let mut warnings = Vec::new();
    for platform in PLATFORMS.into_iter().filter(|platform| *platform != own) {
        let name = platform.archive();
        if from.join(&name).exists() {
            copy(&from.join(&name), &to.join(&name))?;
        } else {
            let target = platform.target;
            warnings
                .push(format!("the release lacks {name}; `cargo xtask plugin {target}` builds it"));
        }
    }
    Ok(warnings)
}

/// Writes the manifest for the archives in the directory.
pub(super) fn write_krew_manifest(repository: &Repository, directory: &Path) -> Result<()> {
    let url = repository.url();
    let tag = tag();
    let mut platforms = Vec::new();
    for platform in PLATFORMS {
        let name = platform.archive();
        let archive = directory.join(&name);
        if archive.exists() {
            platforms.push(json!({
                "selector": {"matchLabels": {"os": platform.os, "arch": platform.architecture}},
                "uri": format!("{url}/releases/download/{tag}/{name}"),
                "sha256": sha256(&archive)?,
                "bin": PROGRAM,
            }));
        }
    }
    let manifest = json!({
        "apiVersion": "krew.googlecontainertools.github.com/v1alpha2",
        "kind": "Plugin",
        "metadata": {"name": "pvecm"},
        "spec": {
            "version": tag,
            "homepage": url,
            "shortDescription": "Manage Proxmox VE clusters",
            "description": "Adopts, inspects and changes the Proxmox VE clusters that pvecm-operator\n\
                            manages. It also lints corosync.conf and plans changes offline.\n",
            "platforms": platforms,
        },
    });
    // JSON is valid YAML.
    Ok(fs::write(directory.join("pvecm.yaml"), format!("{manifest:#}\n"))?)
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    const HOST: &str = "x86_64-unknown-linux-gnu";

    /// Packs a stand-in for the binary.
    fn pack_for(platforms: &[Platform], directory: &Path) {
        let binary = cargo::root().join(".ci/run");
        for platform in platforms {
            pack(&binary, &Notices::default(), *platform, directory).unwrap();
        }
    }

    #[test]
    fn the_krew_manifest_names_each_archive_with_its_checksum() {
        let others = tempfile::tempdir().unwrap();
        let release = tempfile::tempdir().unwrap();
        let others = others.path();
        let release = release.path();
        pack_for(&PLATFORMS[1..], others);
        copy_other_platforms(others, HOST, release).unwrap();
        pack_for(&[Platform::of_target(HOST).unwrap()], release);
        write_krew_manifest(&"Example/fork".parse().unwrap(), release).unwrap();

        let manifest = fs::read(release.join("pvecm.yaml")).unwrap();
        let manifest: Value = serde_json::from_slice(&manifest).unwrap();
        let platforms = manifest["spec"]["platforms"].as_array().unwrap();
        assert_eq!(platforms.len(), 4);
        let downloads = format!("https://github.com/Example/fork/releases/download/{}/", tag());
        for platform in platforms {
            let name = platform["uri"].as_str().unwrap().strip_prefix(&downloads).unwrap();
            let label = |key: &str| platform["selector"]["matchLabels"][key].as_str().unwrap();
            assert_eq!(name, format!("kubectl-pvecm_{}_{}.tar.gz", label("os"), label("arch")));
            assert_eq!(platform["sha256"], sha256(&release.join(name)).unwrap());
            let files = command::run(Command::new("tar").arg("-tf").arg(release.join(name)));
            assert_eq!(files.unwrap(), "kubectl-pvecm\nLICENSE\nTHIRD-PARTY-NOTICES\n");
        }
    }

    #[test]
    fn a_missing_archive_is_left_out_and_named_with_the_command_that_builds_it() {
        let others = tempfile::tempdir().unwrap();
        let release = tempfile::tempdir().unwrap();
        pack_for(&PLATFORMS[1..3], others.path());
        let warnings = copy_other_platforms(others.path(), HOST, release.path()).unwrap();
        assert_eq!(warnings.len(), 1);
        assert!(warnings[0].contains("`cargo xtask plugin aarch64-apple-darwin`"), "{warnings:?}");
        assert_eq!(fs::read_dir(&release).unwrap().count(), 2);
    }

    #[test]
    fn the_workflow_builds_the_other_platforms() {
        let workflow = cargo::root().join(".github/workflows/release.yaml");
        let workflow = fs::read_to_string(workflow).unwrap();
        let built = PLATFORMS.map(|it| workflow.contains(&format!("target: {}}}", it.target)));
        assert_eq!(built, [false, true, true, true]);
    }

    #[test]
    fn a_dynamically_linked_binary_and_an_unknown_target_are_refused() {
        let error = ensure_static(&std::env::current_exe().unwrap()).unwrap_err();
        assert!(error.to_string().ends_with("is not statically linked"), "{error}");
        assert!(Platform::of_target("x86_64-pc-windows-gnu").is_err());
    }
}
