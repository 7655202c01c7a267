//! Files from Debian: the root that all hosts share read-only, and unpacked packages. Each is built
//! once per package list.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};

use crate::cache::{Cache, tag};
use crate::command;

/// The corosync-related packages of a Proxmox VE host. The last line has the libraries that a real
/// pmxcfs binary needs.
const PACKAGES: &str = "systemd,systemd-sysv,dbus,corosync,corosync-qdevice,corosync-qnetd,\
    libnss3-tools,iproute2,iptables,iputils-arping,iputils-ping,openssh-server,\
    openssh-client,procps,ca-certificates,chrony,fuse,\
    libglib2.0-0,libsqlite3-0,librrd8";

/// The Debian release of Proxmox VE 8. `PVECM_DEBIAN` overrides it; Proxmox VE 9 uses `trixie`.
const SUITE: &str = "bookworm";

/// Returns the cached root. Building a missing one takes about a minute.
pub fn root() -> Result<PathBuf> {
    let suite = std::env::var("PVECM_DEBIAN").unwrap_or_else(|_| SUITE.to_owned());
    let name = format!("root-{}", tag(&format!("{suite} {PACKAGES}")));
    Cache::open()?.once(&name, |directory| {
        let mut mmdebstrap = Command::new("mmdebstrap");
        mmdebstrap
            .args(["--quiet", "--variant=apt", "--format=directory"])
            .arg(format!("--include={PACKAGES}"))
            .arg(&suite)
            .arg(directory)
            // Debian's package tools need the directories of root in their search path.
            .env("PATH", command::PATH);
        command::run(&mut mmdebstrap).context("could not build the hosts' Debian root")?;
        as_after_installation(directory)
    })
}

/// Returns a directory with the files of these packages, from the machine's own Debian release.
/// Their dependencies are not included.
pub fn unpacked(packages: &[&str]) -> Result<PathBuf> {
    Cache::open()?.once(&format!("debian-{}", tag(&packages.join(" "))), |directory| {
        fs::create_dir(directory)?;
        command::run(Command::new("apt-get").args(["update", "-qq"]))?;
        let mut download = Command::new("apt-get");
        command::run(download.args(["download", "-qq"]).args(packages).current_dir(directory))?;
        for archive in fs::read_dir(directory)?.collect::<Result<Vec<_>, _>>()? {
            let mut extract = Command::new("dpkg-deb");
            command::run(extract.arg("--extract").arg(archive.path()).arg(directory))?;
            fs::remove_file(archive.path())?;
        }
        Ok(())
    })
}

/// Removes the example corosync.conf and the host identity, to match a fresh Proxmox VE
/// installation.
fn as_after_installation(root: &Path) -> Result<()> {
    remove_if_there(&root.join("etc/corosync/corosync.conf"))?;
    remove_if_there(&root.join("etc/hostname"))?;
    // systemd generates a new ID for each host if the file exists and is empty.
    fs::write(root.join("etc/machine-id"), "")?;
    remove_if_there(&root.join("var/lib/dbus/machine-id"))?;
    Ok(())
}

fn remove_if_there(path: &Path) -> Result<()> {
    match fs::remove_file(path) {
        Err(e) if e.kind() != std::io::ErrorKind::NotFound => {
            Err(e).with_context(|| format!("could not remove {}", path.display()))
        }
        _ => Ok(()),
    }
}
