//! The stand-in for Proxmox VE's HA stack: its package, and what scenarios read from it. Its daemons
//! run on every node, and e2e/ha/README.md describes their behaviour.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result};
use serde_json::Value;

use crate::hosts::{Host, Shell};
use crate::lab::Lab;
use crate::wait::wait_until;

const CONTROL: &str = "Package: pve-ha-manager\nVersion: 5.2.8+standin\nArchitecture: all\n\
    Maintainer: pvecm-operator\nDescription: the lab's stand-in for Proxmox VE's HA stack\n";

/// Where a host builds the package.
const PACKAGE: &str = "/run/pve-ha-manager";

/// Long enough for the real HA manager too, whose lock expires after 120 s.
const DEADLINE: Duration = Duration::from_secs(150);

/// A master writes its status at least every 10 s.
const FRESH_SECONDS: u64 = 12;

/// Runs [`install_on`] for every node.
pub fn install(lab: &Lab) -> Result<()> {
    lab.hosts().iter().filter(|host| !host.is_witness()).try_for_each(install_on)
}

/// Installs an empty package `pve-ha-manager`, and restarts the agent so that it sees the package.
/// Its version tells the agent that HA can be disarmed.
pub fn install_on(host: &Host<'_>) -> Result<()> {
    host.write_file(&format!("{PACKAGE}/DEBIAN/control"), CONTROL.as_bytes(), 0o644)?;
    host.sh(&format!(
        "chmod 755 {PACKAGE}/DEBIAN; dpkg-deb --build -Znone {PACKAGE}; dpkg --install \
         {PACKAGE}.deb"
    ))?;
    if host.exec(&["systemctl", "is-active", "pvecm-agent"])?.success() {
        host.run(&["systemctl", "restart", "pvecm-agent"])?;
    }
    Ok(())
}

/// Creates a guest on a host, puts it under HA, and waits until the host's LRM is active.
pub fn add_guest(host: &Host<'_>, id: u32) -> Result<()> {
    host.write_file(&format!("/etc/pve/local/qemu-server/{id}.conf"), b"cores: 1\n", 0o640)?;
    host.sh(&format!("printf 'vm: {id}\\n\\n' >>/etc/pve/ha/resources.cfg"))?;
    wait_until(DEADLINE, &format!("{} to run vm:{id} under HA", host.name()), || {
        let manager = manager_status(host).map_err(|error| format!("{error:#}"))?;
        let lrm = lrm_status(host).map_err(|error| format!("{error:#}"))?;
        let started = manager["service_status"][format!("vm:{id}")]["state"] == "started";
        if started && lrm["state"] == "active" { Ok(()) } else { Err(format!("{manager} {lrm}")) }
    })
}

/// The CRM master's status file, as a host sees it.
pub fn manager_status(host: &Host<'_>) -> Result<Value> {
    read_json(host, "/etc/pve/ha/manager_status")
}

/// The status file of a host's own LRM.
pub fn lrm_status(host: &Host<'_>) -> Result<Value> {
    read_json(host, "/etc/pve/local/lrm_status")
}

fn read_json(host: &Host<'_>, path: &str) -> Result<Value> {
    serde_json::from_str(&host.run(&["cat", path])?)
        .with_context(|| format!("{path} on {} is not JSON", host.name()))
}

/// Waits until a host sees a recently written manager status, and returns the master's name.
pub fn master(host: &Host<'_>) -> Result<String> {
    wait_until(DEADLINE, "a CRM master", || {
        let status = manager_status(host).map_err(|error| format!("{error:#}"))?;
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
        let fresh = status["timestamp"].as_u64().is_some_and(|at| at + FRESH_SECONDS >= now);
        let name = status["master_node"].as_str().filter(|_| fresh);
        name.map(str::to_owned).ok_or_else(|| status.to_string())
    })
}

/// Makes one host the master by stopping the other CRMs for a moment. The cluster needs an HA
/// guest.
pub fn make_master(lab: &Lab, name: &str) -> Result<()> {
    let mut others = running_nodes(lab)?;
    others.retain(|host| host.name() != name);
    for host in &others {
        host.run(&["systemctl", "stop", "pve-ha-crm"])?;
    }
    let host = lab.host(name)?;
    wait_until(DEADLINE, &format!("{name} to be the CRM master"), || {
        let status = manager_status(&host).map_err(|error| format!("{error:#}"))?;
        if status["master_node"] == name { Ok(()) } else { Err(status.to_string()) }
    })?;
    others.iter().try_for_each(|host| host.run(&["systemctl", "start", "pve-ha-crm"]).map(drop))
}

/// The commands that the CRMs of the running hosts have accepted, oldest first. A repetition counts
/// once.
pub fn commands(lab: &Lab) -> Result<Vec<String>> {
    let mut accepted = Vec::new();
    for host in running_nodes(lab)? {
        let log = host.run(&["journalctl", "--unit=pve-ha-crm", "--output=short-unix"])?;
        accepted.extend(log.lines().filter_map(|line| {
            let (time, _) = line.split_once(' ')?;
            let command = line.split_once("got crm command: ")?.1.split_whitespace().next()?;
            Some((time.to_owned(), command.to_owned()))
        }));
    }
    // The times have a fixed width, so they sort as strings.
    accepted.sort_by(|(one, _), (other, _)| one.cmp(other));
    let mut commands: Vec<String> = accepted.into_iter().map(|(_, command)| command).collect();
    commands.dedup();
    Ok(commands)
}

/// The log of a host's CRM.
pub fn crm_log(host: &Host<'_>) -> Result<String> {
    host.run(&["journalctl", "--unit=pve-ha-crm", "--output=cat"])
}

/// The running hosts that a real watchdog would have reset.
pub fn expired_watchdogs(lab: &Lab) -> Result<Vec<String>> {
    let mut expired = Vec::new();
    for host in running_nodes(lab)? {
        if has_expired_watchdog(&host)? {
            expired.push(host.name().to_owned());
        }
    }
    Ok(expired)
}

pub(crate) fn has_expired_watchdog(host: &dyn Shell) -> Result<bool> {
    let log = host.run(&["journalctl", "--unit=watchdog-mux", "--output=cat"])?;
    Ok(log.contains("watchdog expired"))
}

fn running_nodes(lab: &Lab) -> Result<Vec<Host<'_>>> {
    let mut running = Vec::new();
    for host in lab.hosts() {
        if !host.is_witness() && host.is_on()? {
            running.push(host);
        }
    }
    Ok(running)
}
