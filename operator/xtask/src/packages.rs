//! The Debian packages that building and testing need, installed when they are missing.

use std::process::{Command, Stdio};

use anyhow::{Context as _, Result, ensure};

use crate::step::step;

/// The packages that compiling and packaging need, beyond Rust and Debian's base system.
const FOR_BUILDING: &[&str] = &[
    // The agent, the recorder and the lab's stand-in for pmxcfs link to corosync's libraries.
    "libcfg-dev",
    "libcmap-dev",
    "libcpg-dev",
    "libquorum-dev",
    "libvotequorum-dev",
    // The agent and the stand-in also use SQLite.
    "libsqlite3-dev",
    "gcc",
    // libFuzzer is written in C++.
    "g++",
    "libc6-dev",
    "pkg-config",
    "make",
    // The test control plane's etcd client is generated from protocol definitions.
    "libprotobuf-dev",
    "protobuf-compiler",
    // The Debian packages.
    "binutils",
    "dpkg",
];

/// The additional packages that tests and labs need, apart from Go.
const FOR_RUNNING: &[&str] = &[
    // Hosts, their networks and their certificates.
    "corosync",
    "fuse3",
    "iproute2",
    "iptables",
    "mmdebstrap",
    "openssh-client",
    "openssl",
    "systemd-container",
    "util-linux",
    "procps",
    // Commands of the manual.
    "age",
    "sqlite3",
    // Argo CD's health checks are Lua 5.1.
    "lua5.1",
    // It judges the JSON schemas of a release.
    "python3-jsonschema",
];

/// The browser of the web page's scenarios, and the font of its screenshots.
pub const FOR_BROWSER_TESTS: &[&str] = &["chromium", "fonts-inter", "fonts-dejavu-core"];

/// Installs all packages for building and testing.
pub fn ensure() -> Result<()> {
    install(&[FOR_BUILDING, FOR_RUNNING].concat())
}

/// Installs the packages for compiling and packaging. None of them starts a daemon.
pub fn ensure_for_building() -> Result<()> {
    install(FOR_BUILDING)
}

/// Installs the missing packages. Needs no root if none is missing.
pub fn install(packages: &[&str]) -> Result<()> {
    let missing: Vec<&str> =
        packages.iter().copied().filter(|package| !is_installed(package)).collect();
    if missing.is_empty() {
        return Ok(());
    }
    step(&format!("installing {}", missing.join(" ")), || {
        apt(&["update", "-qq"])?;
        apt(&[&["install", "-qq", "--no-install-recommends"], &missing[..]].concat())
    })
}

/// Whether dpkg has this package.
pub fn is_installed(package: &str) -> bool {
    Command::new("dpkg-query")
        .args(["--show", "--showformat=${db:Status-Status}", package])
        .stderr(Stdio::null())
        .output()
        .is_ok_and(|query| query.stdout == b"installed")
}

fn apt(arguments: &[&str]) -> Result<()> {
    let done = Command::new("apt-get")
        .args(arguments)
        .arg("--yes")
        .env("DEBIAN_FRONTEND", "noninteractive")
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .status()
        .context("cannot start apt-get; this command needs Debian")?;
    ensure!(done.success(), "apt-get {} failed; try it as root", arguments.join(" "));
    Ok(())
}
