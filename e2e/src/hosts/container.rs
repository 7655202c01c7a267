//! Hosts that share the machine's kernel, in systemd-nspawn.

use std::fs;
use std::process::Command;

use anyhow::{Context, Result};

use super::Host;

/// SIGRTMIN+4, which makes systemd power off when it runs as PID 1.
const POWER_OFF: i32 = 34 + 4;

/// Prepares a boot, and returns the command that runs the container.
pub(super) fn prepare_boot(host: &Host<'_>) -> Result<Vec<String>> {
    let name = host.name();
    let cgroups = host.lab.host_cgroups(name);
    let mut script = Vec::new();
    for dir in &cgroups {
        fs::create_dir_all(dir).with_context(|| format!("could not create {}", dir.display()))?;
        // If the hosts shared a cgroup, one host's systemd would kill the services of the
        // others.
        script.push(format!("echo 0 > {}/cgroup.procs", dir.display()));
    }
    // nspawn mounts /sys before it enters the namespace, and /sys/class/net must have its NICs.
    script.push(format!("exec nsenter --net=/run/netns/{name} systemd-nspawn \"$@\""));
    let script = script.join(" && ");
    let mut argv: Vec<String> = ["sh", "-c", &script, "sh"].map(String::from).to_vec();
    argv.extend(nspawn_arguments(host));
    Ok(argv)
}

/// Builds a command that runs its further arguments on the host.
pub(super) fn enter(host: &Host<'_>) -> Result<Command> {
    let mut command = Command::new("nsenter");
    command.args(["-t", &host.leader()?.to_string(), "--all", "--wdns=/root", "--"]);
    Ok(command)
}

/// Asks the host's systemd to power off.
pub(super) fn request_power_off(host: &Host<'_>) -> Result<()> {
    let leader = host.leader()?;
    // SAFETY: kill(2) takes plain numbers; nix has no name for real-time signals.
    let sent = unsafe { nix::libc::kill(leader, POWER_OFF) };
    nix::errno::Errno::result(sent).context("could not signal the host")?;
    Ok(())
}

fn nspawn_arguments(host: &Host<'_>) -> Vec<String> {
    let name = host.name();
    let mut arguments: Vec<String> = [
        "--quiet",
        "--register=no",
        "--keep-unit",
        "--bind=/dev/fuse",
        "--capability=all",
        "--link-journal=no",
        "--resolv-conf=off",
        "--timezone=off",
        "--boot",
    ]
    .map(String::from)
    .to_vec();
    arguments.push(format!("--directory={}", host.disk("root").display()));
    arguments.push(format!("--network-namespace-path=/run/netns/{name}"));
    arguments.push(format!("--machine={name}"));
    arguments.push(format!("--hostname={name}"));
    arguments
}
