//! systemd, by its own tool: only in actions, never at rest.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use futures::FutureExt;
use futures::future::BoxFuture;
use pvecm_core::boot_check::{Idle, outrun};
use pvecm_core::conf::Document;

use super::disk::RealDisk;
use crate::boot_check::{BlockRecord as _, StartBlock};
use crate::ports::{Disk as _, DiskFile, Services, Unit};

const AT_MOST: Duration = Duration::from_secs(45);

/// Where pmxcfs says which process it is.
const PID_FILE: &str = "/run/pve-cluster.pid";

/// Where systemd has a link to each unit that is started with the machine.
const WANTED: &str = "/etc/systemd/system/multi-user.target.wants";

/// systemd.
#[derive(Debug, Clone, Copy, Default)]
pub struct Systemd;

impl Services for Systemd {
    fn start(&self, unit: Unit) -> BoxFuture<'_, Result<(), String>> {
        async move {
            // A unit that failed too often is not started again before its count is cleared.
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
        // In a unit of its own: what the agent itself mounted nobody else on this host would see, and it may not.
        let mut command = Command::new("systemd-run");
        command.args(["--quiet", "--collect", "--service-type=forking"]);
        command.arg(format!("--property=PIDFile={PID_FILE}")).args(["pmxcfs", "-l"]);
        async move { run(command) }.boxed()
    }

    fn stop_local_pmxcfs(&self) -> BoxFuture<'_, Result<(), String>> {
        async move { end_pmxcfs() }.boxed()
    }

    fn exit_reason(&self) -> Option<Idle> {
        let disk = RealDisk.read(DiskFile::Conf).ok().flatten()?;
        let version = Document::parse(&disk).version().map(|version| version.0);
        // Of an earlier start with another file nobody has to know.
        let with_this =
            |idle: &Idle| matches!(idle, Idle::Outrun { mine, .. } if Some(*mine) == version);
        let outrun = || outrun(&journal()).filter(with_this);
        StartBlock::here().reason(&disk).map(Idle::Held).or_else(outrun)
    }
}

/// What corosync and systemd said of it last. Nothing else tells why a daemon ended: because of its version it does so
/// with exit code 0 (facts/corosync.md 9.2). Not by `--boot`: in the sandbox of the agent's unit a container has the boot
/// id of its machine, which no line of its journal has.
fn journal() -> String {
    // What was said last may not be in the files yet.
    let _ = journalctl(&["--sync"]);
    journalctl(&["--unit=corosync.service", "--lines=100", "--output=cat", "--quiet"])
        .unwrap_or_default()
}

/// One that hangs must not keep the loop.
fn journalctl(arguments: &[&str]) -> Option<String> {
    let output = Command::new("timeout").args(["5", "journalctl"]).args(arguments).output().ok()?;
    String::from_utf8(output.stdout).ok()
}

fn end_pmxcfs() -> Result<(), String> {
    let text = std::fs::read_to_string(PID_FILE).map_err(|error| error.to_string())?;
    let pid: i32 = text.trim().parse().map_err(|_| format!("{PID_FILE} holds no number"))?;
    let pid = nix::unistd::Pid::from_raw(pid);
    nix::sys::signal::kill(pid, nix::sys::signal::SIGTERM).map_err(|e| e.to_string())?;
    let end = Instant::now() + AT_MOST;
    while nix::sys::signal::kill(pid, None).is_ok() {
        if Instant::now() >= end {
            return Err("pmxcfs does not end".to_owned());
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
    Path::new(WANTED).join(name).is_symlink()
}

/// Runs `systemctl` on the unit of this name.
pub(super) fn systemctl_on(verb: &str, name: &str) -> Result<(), String> {
    let mut command = Command::new("systemctl");
    command.args(["--quiet", "--no-ask-password", verb, name]);
    run(command).map_err(|why| format!("systemctl {verb} {name}: {why}"))
}

/// A program of Proxmox VE, which needs more memory than the agent's unit may have: systemd runs it in a unit of its own.
pub(super) fn in_own_unit(program: &Path) -> Command {
    let mut command = Command::new("systemd-run");
    command.args(["--quiet", "--collect", "--wait", "--pipe"]).arg(program);
    command
}

/// Runs a short command to its end; what it wrote to stderr is the error.
pub(super) fn run(command: Command) -> Result<(), String> {
    run_within(command, AT_MOST)
}

/// The same, with a time of its own.
pub fn run_within(mut command: Command, at_most: Duration) -> Result<(), String> {
    let spawned = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped()).spawn();
    let mut child = spawned.map_err(|error| error.to_string())?;
    let end = Instant::now() + at_most;
    loop {
        match child.try_wait().map_err(|error| error.to_string())? {
            Some(status) if status.success() => return Ok(()),
            Some(status) => return Err(format!("{status}{}", said(&mut child))),
            None if Instant::now() >= end => {
                // Only the tool is ended; the job that it asked systemd for goes on there.
                let _ = child.kill();
                let _ = child.wait();
                return Err(format!("no end within {} s", at_most.as_secs()));
            }
            None => std::thread::sleep(Duration::from_millis(10)),
        }
    }
}

fn said(child: &mut std::process::Child) -> String {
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
