//! The Debian root that all hosts share read-only, and what the lab adds to it.
//!
//! The root is built once per package list and cached outside the source tree. The additions
//! (units, pmxcfs and the recorder) go into a separate layer for each lab, so that they always
//! match the current source.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};

use crate::binaries;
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

/// Debian's timers and services that would write to an idle host's disk or set the machine's clock.
const MASKED: [&str; 9] = [
    "apt-daily.timer",
    "apt-daily-upgrade.timer",
    "chrony.service",
    "dpkg-db-backup.timer",
    "e2scrub_all.timer",
    "fstrim.timer",
    "logrotate.timer",
    "systemd-tmpfiles-clean.timer",
    "systemd-networkd-wait-online.service",
];

const PVE_CLUSTER_UNIT: &str = include_str!("units/pve-cluster.service");
const COROSYNC_DROP_IN: &str = include_str!("units/corosync.conf");
const AGENT_DROP_IN: &str = include_str!("units/pvecm-agent.conf");
/// A systemd-tmpfiles rule that copies the boot ID at each boot. The lab's drop-in for the agent's
/// unit mounts the copy.
const COPY_BOOT_ID: &str = "C /run/boot_id - - - - /proc/sys/kernel/random/boot_id\n";
const RECORDER_UNIT: &str = include_str!("units/pvecm-recorder.service");
const PVECM: &str = include_str!("pvecm");
const PVEDAEMON_UNIT: &str = include_str!("units/pvedaemon.service");
const PVEPROXY_UNIT: &str = include_str!("units/pveproxy.service");

/// Returns the cached root. Building a missing one takes about a minute.
pub fn base() -> Result<PathBuf> {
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

/// Writes the files that every host of a lab has on top of the root.
pub fn write_layer(layer: &Path, hosts_file: &str) -> Result<()> {
    write(&layer.join("etc/hosts"), hosts_file, 0o644)?;
    let units = layer.join("etc/systemd/system");
    write(&units.join("corosync.service.d/lab.conf"), COROSYNC_DROP_IN, 0o644)?;
    write(&units.join("pvecm-agent.service.d/lab.conf"), AGENT_DROP_IN, 0o644)?;
    write(&layer.join("etc/tmpfiles.d/lab.conf"), COPY_BOOT_ID, 0o644)?;
    for unit in MASKED {
        fs::create_dir_all(&units)?;
        symlink("/dev/null", units.join(unit))?;
    }
    enable(&units, "corosync.service", "/lib/systemd/system/corosync.service")?;
    Ok(())
}

/// The binaries that a host has in addition to Debian's.
#[derive(Clone, Debug)]
pub struct Programs {
    pmxcfs: PathBuf,
    recorder: PathBuf,
}

impl Programs {
    /// Finds the binaries. Uses the pmxcfs in `PVECM_PMXCFS` if that is set, and otherwise the
    /// stand-in.
    pub fn find() -> Result<Self> {
        let named = std::env::var_os("PVECM_PMXCFS").filter(|path| !path.is_empty());
        let pmxcfs = match named.map(std::path::absolute).transpose()? {
            Some(path) if path.is_file() => path,
            Some(path) => bail!("PVECM_PMXCFS names no file: {}", path.display()),
            None => binaries::find("pmxcfs-standin")?,
        };
        Ok(Self { pmxcfs, recorder: binaries::find("pvecm-recorder")? })
    }

    /// Adds the binaries and their systemd units to an overlayfs layer.
    pub fn write(&self, layer: &Path) -> Result<()> {
        let units = layer.join("etc/systemd/system");
        install(&self.pmxcfs, &layer.join("usr/bin/pmxcfs"))?;
        fs::create_dir_all(layer.join("etc/pve"))?;
        fs::create_dir_all(layer.join("var/lib/pve-cluster"))?;
        write_and_enable(&units, "pve-cluster.service", PVE_CLUSTER_UNIT)?;
        write(&layer.join("usr/bin/pvecm"), PVECM, 0o755)?;
        write_and_enable(&units, "pvedaemon.service", PVEDAEMON_UNIT)?;
        write_and_enable(&units, "pveproxy.service", PVEPROXY_UNIT)?;
        install(&self.recorder, &layer.join("usr/local/bin/pvecm-recorder"))?;
        write_and_enable(&units, "pvecm-recorder.service", RECORDER_UNIT)
    }
}

fn write_and_enable(units: &Path, unit: &str, text: &str) -> Result<()> {
    let path = Path::new("/etc/systemd/system").join(unit);
    write(&units.join(unit), text, 0o644)?;
    enable(units, unit, &path.to_string_lossy())
}

fn enable(units: &Path, unit: &str, target: &str) -> Result<()> {
    let wants = units.join("multi-user.target.wants");
    fs::create_dir_all(&wants)?;
    symlink(target, wants.join(unit)).with_context(|| format!("could not enable {unit}"))
}

fn install(program: &Path, to: &Path) -> Result<()> {
    fs::create_dir_all(to.parent().unwrap_or(to))?;
    fs::copy(program, to).with_context(|| format!("could not copy {}", program.display()))?;
    Ok(fs::set_permissions(to, fs::Permissions::from_mode(0o755))?)
}

fn write(path: &Path, text: &str, mode: u32) -> Result<()> {
    fs::create_dir_all(path.parent().unwrap_or(path))?;
    fs::write(path, text).with_context(|| format!("could not write {}", path.display()))?;
    Ok(fs::set_permissions(path, fs::Permissions::from_mode(mode))?)
}

fn remove_if_there(path: &Path) -> Result<()> {
    match fs::remove_file(path) {
        Err(e) if e.kind() != std::io::ErrorKind::NotFound => {
            Err(e).with_context(|| format!("could not remove {}", path.display()))
        }
        _ => Ok(()),
    }
}
