//! Prebuilt control plane binaries from conda-forge. They install in seconds, while compiling them
//! takes several minutes.

use std::path::PathBuf;
use std::process::Command;
use std::sync::OnceLock;

use anyhow::{Context, Result};

use crate::cache::{Cache, tag};
use crate::command;

/// Kubernetes is pinned to the oldest supported minor version. The Go modules pin the newest.
const PACKAGES: [&str; 4] = [
    "kubernetes-server=1.33.4",
    "kubernetes-client=1.33.4",
    "etcd=3.4.16",
    "kubernetes-helm=3.19.0",
];
const NODE_PACKAGE: &str = "kubernetes-node=1.33.4";

/// Set to compile the binaries from the Go modules although `micromamba` is installed.
const FROM_SOURCE: &str = "PVECM_TOOLS_FROM_SOURCE";

/// Whether the lab uses the prebuilt binaries on this machine.
pub(crate) fn is_selected() -> bool {
    std::env::var_os(FROM_SOURCE).is_none() && is_available()
}

/// Whether prebuilt binaries from conda-forge can be installed.
pub fn is_available() -> bool {
    // A lab asks before each run of kubectl.
    static ANSWER: OnceLock<bool> = OnceLock::new();
    *ANSWER.get_or_init(|| command::run(Command::new("micromamba").arg("--version")).is_ok())
}

/// Returns the path of a `go` command, for a machine that has none.
pub(crate) fn go() -> Result<PathBuf> {
    Ok(install(&Cache::open()?, &["go-nocgo=1.26"])?.join("bin/go"))
}

/// Returns the directory with the binaries, and installs them first if they are not cached.
pub(crate) fn binaries(cache: &Cache) -> Result<PathBuf> {
    let prefix = install(cache, &PACKAGES)
        .with_context(|| format!("set {FROM_SOURCE}=1 to compile the control plane with Go"))?;
    Ok(prefix.join("bin"))
}

/// Returns the prefix of an environment with everything that a Kubernetes node runs, including
/// the scheduler, the kubelet and kube-proxy.
pub fn kubernetes_node() -> Result<PathBuf> {
    install(&Cache::open()?, &[&PACKAGES[..], &[NODE_PACKAGE]].concat())
}

fn install(cache: &Cache, packages: &[&str]) -> Result<PathBuf> {
    cache.once(&format!("conda-forge-{}", tag(&packages.join(" "))), |prefix| {
        let mut create = Command::new("micromamba");
        create.args(["create", "--quiet", "--yes", "--override-channels", "--channel=conda-forge"]);
        command::run(create.arg("--prefix").arg(prefix).args(packages))
            .map(drop)
            .with_context(|| format!("could not install {packages:?} with micromamba"))
    })
}
