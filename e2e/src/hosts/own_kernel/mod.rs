//! Hosts with their own kernel, by User Mode Linux.
//!
//! The kernel is a process in the host's network namespace (`machine.sh`). Its disk is an image of
//! what a container would have. A tap device connects each of the lab's networks to a switch inside
//! the host (`lab-switch`), and a fifth one carries the lab's commands ([`control`]).

pub mod control;

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use nix::sched::{CpuSet, sched_getaffinity};
use nix::unistd::Pid;

use super::Host;
use crate::network::{self, Network};
use crate::{binaries, command};

const MACHINE: &str = include_str!("machine.sh");
const SWITCH: &str = include_str!("lab-switch");
const CONTROL_UNIT: &str = include_str!("lab-control.service");
/// The cards of a new host. They have the names and addresses of a container's.
const FIRST_CARDS: &str = "mgmt:mgmt net0:net0 net1:net1 net2:net2";

/// Adds the files that only such a host needs to the top directory of its overlay.
pub(super) fn write_files(host: &Host<'_>, upper: &Path) -> Result<()> {
    let units = upper.join("etc/systemd/system");
    let wanted = units.join("sysinit.target.wants");
    fs::create_dir_all(&wanted)?;
    fs::write(units.join("lab-control.service"), CONTROL_UNIT)?;
    symlink("../lab-control.service", wanted.join("lab-control.service"))?;
    for directory in ["usr/local/sbin", "var/log"] {
        fs::create_dir_all(upper.join(directory))?;
    }
    let switch = upper.join("usr/local/sbin/lab-switch");
    fs::write(&switch, SWITCH)?;
    fs::set_permissions(&switch, fs::Permissions::from_mode(0o755))?;
    let settings = switch_settings(host, FIRST_CARDS) + "has_addresses=true\n";
    fs::write(upper.join("etc/lab-switch.conf"), settings)?;
    // /run/lab is a directory of the machine, so a power cut loses nothing of the record.
    Ok(symlink("/run/lab/record.jsonl", upper.join("var/log/pvecm-recorder.jsonl"))?)
}

/// Copies the host's mounted overlay to a new disk image. `tools` is the root that has the kernel.
pub(super) fn make_image(host: &Host<'_>, tools: &Path) -> Result<()> {
    if !host.disk("tools").is_symlink() {
        symlink(tools, host.disk("tools"))?;
    }
    let script = host.disk("machine.sh");
    fs::write(&script, MACHINE)?;
    let mut install = host.supervisor.enter("unshare");
    install.args(["--mount", "bash"]).arg(script).arg("install").env("PATH", command::PATH);
    command::run(&mut install)
        .map(drop)
        .with_context(|| format!("could not make the disk image of {}", host.name()))
}

/// Prepares a boot, and returns the command that runs the kernel. Its only child is the first
/// process of a PID namespace, as with systemd-nspawn.
pub(super) fn prepare_boot(host: &Host<'_>) -> Result<Vec<String>> {
    write_cables(host)?;
    let mut argv = vec!["nsenter".to_owned(), format!("--net=/run/netns/{}", host.name())];
    argv.extend(["unshare", "--mount", "--pid", "--fork", "setsid", "bash"].map(String::from));
    argv.extend([
        host.disk("machine.sh").display().to_string(),
        "run".to_owned(),
        host.machine.number.to_string(),
        core_of(host)?.to_string(),
        binaries::own()?.display().to_string(),
    ]);
    Ok(argv)
}

/// Builds a command that runs its further arguments on the host. It is in the kernel's PID
/// namespace, so it ends when the host loses power.
pub(super) fn enter(host: &Host<'_>) -> Result<Command> {
    let mut command = Command::new("nsenter");
    command.args(["-t", &host.leader()?.to_string(), "--net", "--pid", "--"]);
    command.arg(binaries::own()?).args(["send-command", "--"]);
    Ok(command)
}

/// Replaces the host's first cards with these, which get no addresses.
pub(super) fn replace_cards(host: &Host<'_>, cards: &str) -> Result<()> {
    host.write_file("/etc/lab-switch.conf", switch_settings(host, cards).as_bytes(), 0o644)?;
    host.run(&["lab-switch", "rewire"]).map(drop)
}

/// Passes the state of a cable on to the running host. A tap device cannot signal it.
pub(super) fn update_carrier(host: &Host<'_>, network: Network) -> Result<()> {
    write_cables(host)?;
    host.run(&["lab-switch", "cable", network.name()]).map(drop)
}

/// Plugs in or pulls the cable of one card, such as `eno1` of a bond, until the next boot.
pub fn set_card_cable(host: &Host<'_>, card: &str, up: bool) -> Result<()> {
    ensure!(host.has_own_kernel(), "{} is a container; use `cut` and `heal`", host.name());
    let state = if up { "up" } else { "down" };
    host.run(&["ip", "-n", "switch", "link", "set", &format!("to-{card}"), state]).map(drop)
}

fn write_cables(host: &Host<'_>) -> Result<()> {
    for network in Network::ALL {
        let up = network::has_cable(host.supervisor, host.name(), network)?;
        fs::write(host.disk(&format!("shared/cable-{network}")), if up { "1\n" } else { "0\n" })?;
    }
    Ok(())
}

fn switch_settings(host: &Host<'_>, cards: &str) -> String {
    format!("number={}\ncards='{cards}'\n", host.machine.number)
}

/// Spreads the hosts over the cores that this process may use.
fn core_of(host: &Host<'_>) -> Result<usize> {
    let allowed = sched_getaffinity(Pid::this())?;
    let cores = (0..CpuSet::count()).filter(|core| allowed.is_set(*core) == Ok(true));
    cores.cycle().nth(host.machine.number.into()).context("this process may use no core")
}
