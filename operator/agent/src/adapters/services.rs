//! Controls systemd through `systemctl`. An idle agent starts no process.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use futures::FutureExt;
use futures::future::BoxFuture;
use pvecm_core::boot_check::{Idle, outrun};
use pvecm_core::conf::Document;

use super::disk::RealDisk;
use super::start_block::StartBlock;
use crate::ports::{BlockRecord as _, Disk as _, DiskFile, Services, Unit};

const TIMEOUT: Duration = Duration::from_secs(45);

/// The PID file of pmxcfs.
const PID_FILE: &str = "/run/pve-cluster.pid";

/// Contains a symlink for each unit that starts at boot.
const WANTS_DIRECTORY: &str = "/etc/systemd/system/multi-user.target.wants";

/// Implements [`Services`] with systemd.
#[derive(Debug, Clone, Copy, Default)]
pub struct Systemd;

impl Services for Systemd {
    fn start(&self, unit: Unit) -> BoxFuture<'_, Result<(), String>> {
        async move {
            // systemd refuses to start a unit that has hit its start limit.
            let _ = systemctl("reset-failed", unit);
            systemctl("start", unit)
        }
        .boxed()
    }

    fn stop(&self, unit: Unit) -> BoxFuture<'_, Result<(), String>> {
        async move { systemctl("stop", unit) }.boxed()
    }

    fn enable(&self, unit: Unit) -> BoxFuture<'_, Result<(), String>> {
        async move { systemctl("enable", unit) }.boxed()
    }

    fn disable(&self, unit: Unit) -> BoxFuture<'_, Result<(), String>> {
        async move { systemctl("disable", unit) }.boxed()
    }

    fn is_enabled(&self, unit: Unit) -> bool {
        is_enabled(name(unit))
    }

    fn start_local_pmxcfs(&self) -> BoxFuture<'_, Result<(), String>> {
        // Use a separate unit. The agent's sandbox forbids mounts, and would hide them from the
        // host.
        let mut command = Command::new("systemd-run");
        command.args(["--quiet", "--collect", "--service-type=forking"]);
        command.arg(format!("--property=PIDFile={PID_FILE}")).args(["pmxcfs", "-l"]);
        async move { run(command) }.boxed()
    }

    fn stop_local_pmxcfs(&self) -> BoxFuture<'_, Result<(), String>> {
        async move { stop_pmxcfs() }.boxed()
    }

    fn exit_reason(&self) -> Option<Idle> {
        let disk = RealDisk.read(DiskFile::Conf).ok().flatten()?;
        let version = Document::parse(&disk).version().map(|version| version.0);
        // Ignore an exit that happened with a different corosync.conf.
        let with_this =
            |idle: &Idle| matches!(idle, Idle::Outrun { mine, .. } if Some(*mine) == version);
        let outrun = || outrun(&journal()).filter(with_this);
        StartBlock::here().reason(&disk).map(Idle::Held).or_else(outrun)
    }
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

/// Runs `journalctl` with a timeout, so that it cannot block the main loop.
fn journalctl(arguments: &[&str]) -> Option<String> {
    let output = Command::new("timeout").args(["5", "journalctl"]).args(arguments).output().ok()?;
    String::from_utf8(output.stdout).ok()
}

fn stop_pmxcfs() -> Result<(), String> {
    let text = std::fs::read_to_string(PID_FILE).map_err(|error| error.to_string())?;
    let pid: i32 = text.trim().parse().map_err(|_| format!("{PID_FILE} does not contain a PID"))?;
    let pid = nix::unistd::Pid::from_raw(pid);
    nix::sys::signal::kill(pid, nix::sys::signal::SIGTERM).map_err(|e| e.to_string())?;
    let end = Instant::now() + TIMEOUT;
    while nix::sys::signal::kill(pid, None).is_ok() {
        if Instant::now() >= end {
            return Err("timed out waiting for pmxcfs to exit".to_owned());
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    Ok(())
}

const fn name(unit: Unit) -> &'static str {
    match unit {
        Unit::Corosync => "corosync.service",
        Unit::PveCluster => "pve-cluster.service",
        Unit::Qdevice => "corosync-qdevice.service",
        Unit::Qnetd => "corosync-qnetd.service",
        Unit::Gate => "pvecm-agent-gate.service",
    }
}

fn systemctl(verb: &str, unit: Unit) -> Result<(), String> {
    systemctl_on(verb, name(unit))
}

/// Whether the unit of this name starts at boot.
pub(super) fn is_enabled(name: &str) -> bool {
    Path::new(WANTS_DIRECTORY).join(name).is_symlink()
}

/// Runs `systemctl` on the unit of this name.
pub(super) fn systemctl_on(verb: &str, name: &str) -> Result<(), String> {
    let mut command = Command::new("systemctl");
    command.args(["--quiet", "--no-ask-password", verb, name]);
    run(command).map_err(|why| format!("systemctl {verb} {name}: {why}"))
}

/// Builds a command that runs a Proxmox VE tool in a transient unit. These tools exceed the memory
/// limit of the agent's unit.
pub(super) fn in_own_unit(program: &Path) -> Command {
    let mut command = Command::new("systemd-run");
    command.args(["--quiet", "--collect", "--wait", "--pipe"]).arg(program);
    command
}

/// Runs a short command to completion. The error contains the cause from its stderr.
pub(super) fn run(command: Command) -> Result<(), String> {
    run_within(command, TIMEOUT)
}

/// Runs a command to completion with this timeout. The error contains the cause from its stderr.
pub fn run_within(mut command: Command, timeout: Duration) -> Result<(), String> {
    let spawned = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped()).spawn();
    let mut child = spawned.map_err(|error| error.to_string())?;
    let end = Instant::now() + timeout;
    loop {
        match child.try_wait().map_err(|error| error.to_string())? {
            Some(status) if status.success() => return Ok(()),
            Some(status) => return Err(format!("{status}{}", stderr_cause(&mut child))),
            None if Instant::now() >= end => {
                // This kills only the client. A job that it queued in systemd continues.
                let _ = child.kill();
                let _ = child.wait();
                return Err(format!("timed out after {} s", timeout.as_secs()));
            }
            None => std::thread::sleep(Duration::from_millis(10)),
        }
    }
}

fn stderr_cause(child: &mut std::process::Child) -> String {
    let text = child.stderr.take().and_then(|pipe| std::io::read_to_string(pipe).ok());
    let text = text.unwrap_or_default();
    cause(&text).map(|line| format!(": {line}")).unwrap_or_default()
}

/// The line of a program's error output that names the cause. Most programs print it last. corosync
/// prints it as its first error, and ends with a line that only gives its exit status.
fn cause(output: &str) -> Option<&str> {
    let mut lines = output.lines().map(str::trim).filter(|line| !line.is_empty());
    let mut errors = lines.clone().filter_map(|line| line.split_once(" error   ["));
    let logged = errors.find_map(|(_time, rest)| Some(rest.split_once("] ")?.1));
    logged.or_else(|| lines.next_back())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn failure(stderr: &str) -> String {
        let mut command = Command::new("sh");
        command.args(["-c", r#"printf %s "$0" >&2; exit 8"#, stderr]);
        run(command).unwrap_err()
    }

    #[test]
    fn a_failure_of_corosync_is_reported_with_its_first_error() {
        let stderr = "\
Dec 26 01:07:21.945 notice  [MAIN  ] Corosync Cluster Engine starting up
Dec 26 01:07:21.946 error   [MAIN  ] failed to parse bindnet address '2001:db8::2'
Dec 26 01:07:21.958 error   [MAIN  ] Corosync Cluster Engine exiting with status 8 at main.c:1417.
";
        let cause = "failed to parse bindnet address '2001:db8::2'";
        assert_eq!(failure(stderr), format!("exit status: 8: {cause}"));
    }

    #[test]
    fn a_failure_of_another_program_is_reported_with_its_last_line() {
        assert_eq!(failure("working\nno such unit\n\n"), "exit status: 8: no such unit");
        assert_eq!(failure(""), "exit status: 8");
    }
}
