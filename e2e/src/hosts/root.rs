//! The files that the lab adds to the hosts' cached Debian root: units, pmxcfs and the recorder.
//! They go into a separate layer for each lab, so that they always match the current source.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};

use super::daemons;
use crate::binaries;

/// Debian's timers and services that would write to an idle host's disk or set the machine's clock.
/// Most labs set their addresses from outside, and need no ifupdown2.
const MASKED: [&str; 10] = [
    "apt-daily.timer",
    "apt-daily-upgrade.timer",
    "chrony.service",
    "dpkg-db-backup.timer",
    "e2scrub_all.timer",
    "fstrim.timer",
    "logrotate.timer",
    "networking.service",
    "systemd-tmpfiles-clean.timer",
    "systemd-networkd-wait-online.service",
];

const PVE_CLUSTER_UNIT: &str = include_str!("units/pve-cluster.service");
const COROSYNC_DROP_IN: &str = include_str!("units/corosync.conf");
const AGENT_DROP_IN: &str = include_str!("units/pvecm-agent.conf");
/// A systemd-tmpfiles rule that copies the boot ID at each boot. The lab's drop-in for the agent's
/// unit mounts the copy.
const COPY_BOOT_ID: &str = "C /run/boot_id - - - - /proc/sys/kernel/random/boot_id\n";
pub(crate) const RECORDER_UNIT: &str = include_str!("units/pvecm-recorder.service");

/// Writes the files that every host of a lab has on top of the root.
pub fn write_layer(layer: &Path, hosts_file: &str) -> Result<()> {
    write(&layer.join("etc/hosts"), hosts_file, 0o644)?;
    let units = layer.join("etc/systemd/system");
    for unit in MASKED {
        fs::create_dir_all(&units)?;
        symlink("/dev/null", units.join(unit))?;
    }
    Ok(())
}

/// Lets the agent see its host's boot ID on Debian 12. The systemd of Debian 13 does that itself, and
/// refuses the mount.
pub fn write_boot_id_drop_in(layer: &Path) -> Result<()> {
    write(&layer.join("etc/systemd/system/pvecm-agent.service.d/lab.conf"), AGENT_DROP_IN, 0o644)?;
    write(&layer.join("etc/tmpfiles.d/lab.conf"), COPY_BOOT_ID, 0o644)
}

/// Makes corosync's unit behave as that of Proxmox's package.
pub fn write_corosync_drop_in(layer: &Path) -> Result<()> {
    write(&layer.join("etc/systemd/system/corosync.service.d/lab.conf"), COROSYNC_DROP_IN, 0o644)
}

/// The binaries that a node has in addition to Debian's.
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
        for (path, text) in daemons::SCRIPTS {
            write(&layer.join(path), text, 0o755)?;
        }
        for (unit, text) in daemons::UNITS {
            write_and_enable(&units, unit, text)?;
        }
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
