//! Controls systemd through `systemctl`. An idle agent starts no process.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use futures::FutureExt;
use futures::future::BoxFuture;
use pvecm_core::conf::Document;
use pvecm_core::node::boot_check::{Idle, outrun};

use super::command::{TIMEOUT, in_own_unit, run, run_within};
use super::disk::RealDisk;
use super::start_block::StartBlock;
use crate::ports::{BlockRecord as _, Disk as _, DiskFile, HostError, Services, Unit};

/// The daemons of Proxmox VE that need /etc/pve.
pub(super) const DAEMONS: [&str; 7] = [
    "pvestatd",
    "pvedaemon",
    "pveproxy",
    "pvescheduler",
    "pve-firewall",
    "pve-ha-lrm",
    "pve-ha-crm",
];
const NETWORKING: &str = "networking.service";
/// The PID file of pmxcfs.
const PID_FILE: &str = "/run/pve-cluster.pid";

/// Contains a symlink for each unit that starts at boot.
const WANTS_DIRECTORY: &str = "/etc/systemd/system/multi-user.target.wants";

/// Implements [`Services`] with systemd.
#[derive(Debug, Clone, Copy, Default)]
pub struct Systemd;

impl Services for Systemd {
    fn start(&self, unit: Unit) -> BoxFuture<'_, Result<(), HostError>> {
        async move {
            // systemd refuses to start a unit that has hit its start limit.
            let _ = systemctl("reset-failed", unit);
            systemctl("start", unit)
        }
        .boxed()
    }

    fn stop(&self, unit: Unit) -> BoxFuture<'_, Result<(), HostError>> {
        async move { systemctl("stop", unit) }.boxed()
    }

    fn force_restart(&self, unit: Unit) -> BoxFuture<'_, Result<(), HostError>> {
        async move {
            // corosync announces its stop through the ring, and systemd would wait minutes for
            // that. pmxcfs gets 10 s from systemd to close its database.
            if unit == Unit::Corosync {
                // This fails if the daemon has just exited.
                let _ = systemctl_with(&["kill", "--signal=SIGKILL"], name(unit));
            }
            let _ = systemctl("reset-failed", unit);
            systemctl("restart", unit)
        }
        .boxed()
    }

    fn enable(&self, unit: Unit) -> BoxFuture<'_, Result<(), HostError>> {
        async move { systemctl("enable", unit) }.boxed()
    }

    fn disable(&self, unit: Unit) -> BoxFuture<'_, Result<(), HostError>> {
        async move { systemctl("disable", unit) }.boxed()
    }

    fn is_enabled(&self, unit: Unit) -> bool {
        is_enabled(name(unit))
    }

    fn start_failed_daemons(&self) -> Result<(), HostError> {
        let is_due = |daemon: &&str| is_enabled(&format!("{daemon}.service")) && has_failed(daemon);
        DAEMONS.into_iter().filter(is_due).try_for_each(|daemon| {
            systemctl_on("reset-failed", daemon)?;
            // Some of them wait for quorum, or for each other.
            systemctl_with(&["start", "--no-block"], daemon)
        })
    }

    fn restart_network(&self) -> Result<(), HostError> {
        // The unit's own stop leaves all interfaces up while a share is mounted.
        if has_mounted_share(&std::fs::read_to_string("/proc/mounts").unwrap_or_default()) {
            let mut down = in_own_unit(Path::new("/usr/sbin/ifdown"));
            down.args(["--all", "--exclude", "lo"]);
            // It fails for any interface that it cannot take down, and the restart follows anyway.
            let _partly = run_within(down, Duration::from_secs(25));
        }
        systemctl_with(&["restart", "--no-block"], NETWORKING)
    }

    fn wait_for_network(&self) {
        // systemd merges this job with the restart.
        let _ = systemctl_on("start", NETWORKING);
    }

    fn start_local_pmxcfs(&self) -> BoxFuture<'_, Result<(), HostError>> {
        // Use a separate unit. The agent's sandbox forbids mounts, and would hide them from the
        // host.
        let mut command = Command::new("systemd-run");
        command.args(["--quiet", "--collect", "--service-type=forking"]);
        command.arg(format!("--property=PIDFile={PID_FILE}")).args(["pmxcfs", "-l"]);
        async move { Ok(run(command)?) }.boxed()
    }

    fn stop_local_pmxcfs(&self) -> BoxFuture<'_, Result<(), HostError>> {
        async move { stop_pmxcfs() }.boxed()
    }

    fn exit_reason(&self) -> Option<Idle> {
        // Both reasons are about one file, so neither is known without it.
        let Ok(Some(disk)) = RealDisk.read(DiskFile::Conf) else { return None };
        let version = Document::parse(&disk).version().map(|version| version.0);
        // Ignore an exit that happened with a different corosync.conf.
        let with_this =
            |idle: &Idle| matches!(idle, Idle::Outrun { mine, .. } if Some(*mine) == version);
        let outrun = || outrun(&journal()).filter(with_this);
        StartBlock::here().reason(&disk).map(Idle::Held).or_else(outrun)
    }
}

/// A root file system on a share must keep its network.
fn has_mounted_share(mounts: &str) -> bool {
    let is_share = |line: &&str| matches!(line.split(' ').nth(2), Some("nfs" | "nfs4" | "cifs"));
    let mut shares = mounts.lines().filter(is_share).peekable();
    shares.peek().is_some() && shares.all(|line| line.split(' ').nth(1) != Some("/"))
}

/// Returns the end of corosync's journal. It is the only source of the exit reason, because an
/// outdated corosync exits with status 0 (facts/corosync.md 9.2).
///
/// `--boot` is not used. In a container, the agent's sandbox sees the host machine's boot ID, which
/// matches no journal entry.
fn journal() -> String {
    // The latest entries may not be on disk yet.
    let _ = journalctl(&["--sync"]);
    journalctl(&["--unit=corosync.service", "--lines=100", "--output=cat", "--quiet"])
        .unwrap_or_default()
}

/// Runs `journalctl` with a timeout, so that it cannot occupy its thread.
pub(super) fn journalctl(arguments: &[&str]) -> Option<String> {
    let output = Command::new("timeout").args(["5", "journalctl"]).args(arguments).output().ok()?;
    String::from_utf8(output.stdout).ok()
}

/// A failed start of pve-cluster deletes the PID file of a pmxcfs that runs outside that unit.
fn running_pmxcfs() -> Option<nix::unistd::Pid> {
    let is_pmxcfs = |pid: &i32| {
        std::fs::read_to_string(format!("/proc/{pid}/comm")).is_ok_and(|name| name == "pmxcfs\n")
    };
    let processes = std::fs::read_dir("/proc").ok()?.flatten();
    let mut ids = processes.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    ids.find(is_pmxcfs).map(nix::unistd::Pid::from_raw)
}

fn stop_pmxcfs() -> Result<(), HostError> {
    let Some(pid) = running_pmxcfs() else { return Ok(()) };
    nix::sys::signal::kill(pid, nix::sys::signal::SIGTERM)?;
    let end = Instant::now() + TIMEOUT;
    while nix::sys::signal::kill(pid, None).is_ok() {
        if Instant::now() >= end {
            return Err(HostError::PmxcfsStillRuns);
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    Ok(())
}

pub(super) const fn name(unit: Unit) -> &'static str {
    match unit {
        Unit::Corosync => "corosync.service",
        Unit::PveCluster => "pve-cluster.service",
        Unit::Qdevice => "corosync-qdevice.service",
        Unit::Qnetd => "corosync-qnetd.service",
        Unit::Gate => "pvecm-agent-gate.service",
        Unit::HostEdit => "pvecm-agent-host-edit.service",
        Unit::Copy => "pvecm-agent-copy.service",
    }
}

fn systemctl(verb: &str, unit: Unit) -> Result<(), HostError> {
    systemctl_on(verb, name(unit))
}

/// Whether the unit of this name starts at boot.
pub(super) fn is_enabled(name: &str) -> bool {
    Path::new(WANTS_DIRECTORY).join(name).is_symlink()
}

/// Whether the last start or run of the unit of this name has failed.
pub(super) fn has_failed(name: &str) -> bool {
    systemctl_with(&["is-failed", "--quiet"], name).is_ok()
}

/// Runs `systemctl` on the unit of this name.
pub(super) fn systemctl_on(verb: &str, name: &str) -> Result<(), HostError> {
    systemctl_with(&[verb], name)
}

pub(super) fn systemctl_with(arguments: &[&str], name: &str) -> Result<(), HostError> {
    let mut command = Command::new("systemctl");
    // With `--quiet`, the error would not say whether the job failed or was cancelled.
    command.arg("--no-ask-password").args(arguments).arg(name);
    run(command).map_err(|error| error.of(format!("systemctl {} {name}", arguments.join(" "))))
}
