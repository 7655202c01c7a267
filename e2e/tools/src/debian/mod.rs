//! Files from Debian: the roots that the hosts share read-only, and unpacked packages. Each is built
//! once and cached.

mod release;

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

pub use self::release::Release;
use crate::cache::{Cache, tag};
use crate::command;

const BUILD_ROOTS: &str = include_str!("roots.sh");
const ADD_KERNEL: &str = include_str!("kernel.sh");
const ADD_PACKAGES: &str = include_str!("packages.sh");

/// The root file systems of one release. Each has an apt mirror in `/srv/mirror`, with corosync,
/// corosync-qdevice and corosync-qnetd.
#[derive(Clone, Debug)]
pub struct Roots {
    /// Their release.
    pub release: Release,
    /// Debian without any package of corosync.
    pub debian: PathBuf,
    /// Debian with the packages that Proxmox VE has for its cluster.
    pub node: PathBuf,
}

/// Returns the cached roots. Building missing ones takes about a minute.
pub fn roots(release: Release) -> Result<Roots> {
    let suite = release.suite();
    let name = format!("roots-{suite}-{}", tag(BUILD_ROOTS));
    let roots = Cache::open()?.once(&name, |directory| {
        let mut script = Command::new("sh");
        script.args(["-c", BUILD_ROOTS, "roots.sh", suite]).arg(directory);
        // Debian's package tools need the directories of root in their search path.
        let built = command::run(script.env("PATH", command::PATH));
        built.map(drop).with_context(|| format!("could not build the hosts' roots of {release}"))
    })?;
    Ok(Roots { release, debian: roots.join("debian"), node: roots.join("node") })
}

/// Returns the cached node root with User Mode Linux, its modules and Open vSwitch.
pub fn root_with_kernel(roots: &Roots) -> Result<PathBuf> {
    ensure!(cfg!(target_arch = "x86_64"), "hosts with their own kernel need an x86-64 machine");
    let suite = roots.release.suite();
    let name = format!("kernel-{suite}-{}", tag(&[BUILD_ROOTS, ADD_KERNEL].concat()));
    Cache::open()?.once(&name, |directory| {
        let mut script = Command::new("sh");
        script.args(["-c", ADD_KERNEL, "kernel.sh", suite]).arg(&roots.node).arg(directory);
        let built = command::run(script.env("PATH", command::PATH));
        built
            .map(drop)
            .with_context(|| format!("could not install the kernel of {}", roots.release))
    })
}

/// Returns a cached copy of a root with these packages installed.
pub fn root_with_packages(release: Release, base: &Path, packages: &[String]) -> Result<PathBuf> {
    let suite = release.suite();
    let packages = packages.join(" ");
    let inputs = format!("{}{ADD_PACKAGES}{packages}", base.display());
    Cache::open()?.once(&format!("packages-{suite}-{}", tag(&inputs)), |directory| {
        let mut script = Command::new("sh");
        script.args(["-c", ADD_PACKAGES, "packages.sh", suite]).arg(base).arg(directory);
        let built = command::run(script.arg(&packages).env("PATH", command::PATH));
        built.map(drop).with_context(|| format!("could not install {packages} of {release}"))
    })
}

/// Returns a directory with the files of these packages, from the machine's own Debian release.
/// Their dependencies are not included.
pub fn unpacked(packages: &[&str]) -> Result<PathBuf> {
    let inputs = format!("{} {}", release::of_machine()?, packages.join(" "));
    Cache::open()?.once(&format!("debian-{}", tag(&inputs)), |directory| {
        fs::create_dir(directory)?;
        command::run(Command::new("apt-get").args(["update", "-qq"]))?;
        let mut download = Command::new("apt-get");
        command::run(download.args(["download", "-qq"]).args(packages).current_dir(directory))?;
        for archive in fs::read_dir(directory)?.collect::<Result<Vec<_>, _>>()? {
            let mut extract = Command::new("dpkg-deb");
            command::run(extract.arg("--extract").arg(archive.path()).arg(directory))?;
            fs::remove_file(archive.path())?;
        }
        // Debian 13 has moved the files of /bin to /usr/bin.
        if !directory.join("bin").exists() {
            symlink("usr/bin", directory.join("bin"))?;
        }
        Ok(())
    })
}

/// The package that has `promtool` in the machine's own Debian release.
pub fn promtool_package() -> Result<&'static str> {
    let is_bookworm = release::of_machine()? == Release::Debian12.suite();
    Ok(if is_bookworm { "prometheus" } else { "promtool" })
}
