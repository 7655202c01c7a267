//! Checks that the lab's stand-in for Proxmox VE's HA manager behaves as e2e/ha/README.md says, on
//! a cluster without the operator.

use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::{Host, Lab, Level, Options, ha, wait_until};
use serde_json::Value;

use crate::server::refuses;
use crate::support::wait_for;

/// Long enough for the real HA manager to fence a node, if `PVECM_HOST_OVERLAY` supplies it.
const DEADLINE: Duration = Duration::from_secs(240);

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_stopped_lrm_blocks_a_disarm_and_a_started_one_first_waits_for_its_lock() -> Result<()> {
    let lab = cluster("ha-lrm")?;
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    ha::add_guest(&n2, 100)?;

    n2.run(&["systemctl", "stop", "pve-ha-lrm"])?;
    ensure!(ha::manager_status(&n1)?["service_status"]["vm:100"]["state"] == "freeze");
    ensure!(ha::lrm_status(&n2)?["mode"] == "restart");
    n2.sh("test ! -e /etc/pve/priv/lock/ha_agent_n2_lock")?;
    n2.run(&["systemctl", "start", "pve-ha-lrm"])?;
    wait_for_lrm(&n2, "active", "wait_for_agent_lock")?;
    wait_for_lrm(&n2, "active", "active")?;

    n1.run(&["systemctl", "stop", "pve-ha-lrm"])?;
    n1.run(&["ha-manager", "crm-command", "disarm-ha", "freeze"])?;
    wait_for_lrm(&n2, "disarm", "wait_for_agent_lock")?;
    wait_for_lrm(&lab.host("n3")?, "disarm", "wait_for_agent_lock")?;
    ensure_still_disarming(&n1)?;
    n1.run(&["systemctl", "start", "pve-ha-lrm"])?;
    wait_for_manager(&n1, "the disarm", |status| status["disarm"]["state"] == "disarmed")?;
    n1.run(&["ha-manager", "crm-command", "arm-ha"])?;
    wait_for_lrm(&n2, "active", "active")?;
    ensure!(ha::commands(&lab)? == ["disarm-ha", "arm-ha"], "{:?}", ha::commands(&lab)?);
    ensure!(ha::expired_watchdogs(&lab)?.is_empty());

    n2.run(&["systemctl", "kill", "--signal=KILL", "pve-ha-lrm"])?;
    wait_until(DEADLINE, "the watchdog of the killed LRM to expire", || {
        let expired = ha::expired_watchdogs(&lab).map_err(|error| format!("{error:#}"))?;
        if expired == ["n2"] { Ok(()) } else { Err(format!("{expired:?}")) }
    })
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_crashed_master_is_replaced_its_guest_is_recovered_and_its_name_is_forgotten() -> Result<()> {
    let lab = cluster("ha-crash")?;
    let n1 = lab.host("n1")?;
    let n3 = lab.host("n3")?;
    ha::add_guest(&n3, 100)?;
    ha::make_master(&lab, "n3")?;
    ensure!(ha::master(&n1)? == "n3");

    n3.crash()?;
    let recovered = wait_for_manager(&n1, "the recovery of vm:100", |status| {
        status["service_status"]["vm:100"]["node"] == "n1"
    })?;
    ensure!(recovered["master_node"] != "n3", "{recovered}");
    n1.sh("test -e /etc/pve/nodes/n1/qemu-server/100.conf")?;
    wait_for_lrm(&n1, "active", "active")?;

    n1.write_file("/etc/pve/corosync.conf", conf(2, &[1, 2]).as_bytes(), 0o640)?;
    n1.run(&["rm", "/etc/pve/nodes/n3/lrm_status"])?;
    wait_for_manager(&n1, "n3 to be gone", |status| status["node_status"]["n3"] == "gone")?;
    let master = lab.host(&ha::master(&n1)?)?;
    wait_until(DEADLINE, "the master to miss the file of n3", || {
        let log = ha::crm_log(&master).map_err(|error| format!("{error:#}"))?;
        let missed = log.contains("unable to read file '/etc/pve/nodes/n3/lrm_status'");
        if missed { Ok(()) } else { Err(log) }
    })?;
    ensure!(ha::expired_watchdogs(&lab)?.is_empty());
    wait_for_manager(&n1, "n3 to be forgotten", |status| status["node_status"]["n3"].is_null())
        .map(drop)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_master_fails_in_every_round_while_the_file_of_a_guest_to_recover_is_elsewhere() -> Result<()>
{
    const OWN: &str = "/etc/pve/nodes/n3/qemu-server/100.conf";
    const MOVED: &str = "/etc/pve/nodes/n2/qemu-server/100.conf";
    let lab = cluster("ha-moved")?;
    let n1 = lab.host("n1")?;
    let n3 = lab.host("n3")?;
    ha::add_guest(&n3, 100)?;
    ha::make_master(&lab, "n1")?;
    n1.sh(&format!("mkdir -p $(dirname {MOVED}) && mv {OWN} {MOVED}"))?;
    n3.crash()?;
    let fails = |rounds: usize| {
        wait_until(DEADLINE, "failed rounds of the master", || {
            let log = ha::crm_log(&n1).map_err(|error| format!("{error:#}"))?;
            if log.matches("got unexpected error").count() >= rounds { Ok(()) } else { Err(log) }
        })
    };
    fails(1)?;
    let before = ha::manager_status(&n1)?;
    fails(3)?;
    ensure!(ha::manager_status(&n1)? == before, "the master still writes its status");

    n1.run(&["mv", MOVED, OWN])?;
    wait_for_manager(&n1, "the recovery of vm:100", |status| {
        status["service_status"]["vm:100"]["node"] == "n1"
    })
    .map(drop)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_guest_is_frozen_for_a_reboot_and_leaves_for_a_maintenance() -> Result<()> {
    let lab = cluster("ha-reboot")?;
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    ha::add_guest(&n2, 100)?;
    shut_down_for_reboot(&n2)?;
    wait_for_guest(&n1, "n2", "freeze")?;
    n2.boot()?;
    wait_for_guest(&n1, "n2", "started")?;

    n2.sh("ha-manager crm-command node-maintenance enable n2")?;
    wait_for_guest(&n1, "n1", "started")?;
    wait_for_lrm(&n2, "maintenance", "maintenance")?;
    shut_down_for_reboot(&n2)?;
    n1.sh("test ! -e /etc/pve/priv/lock/ha_agent_n2_lock")?;
    let status = ha::manager_status(&n1)?;
    ensure!(status["node_status"]["n2"] == "maintenance", "{status}");
    n2.boot()?;
    wait_for_lrm(&n2, "maintenance", "wait_for_agent_lock")?;
    n2.sh("ha-manager crm-command node-maintenance disable n2")?;
    wait_for_guest(&n1, "n2", "started")?;
    ensure!(ha::expired_watchdogs(&lab)?.is_empty());
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn disabling_a_guest_in_error_shuts_it_down_and_a_removal_purges_its_rule() -> Result<()> {
    const FILE: &str = "/etc/pve/local/qemu-server/100.conf";
    let lab = cluster("ha-error")?;
    let n2 = lab.host("n2")?;
    ha::add_guest(&n2, 100)?;
    ha::add_guest(&n2, 101)?;
    wait_for(&lab, "n2", "qm status 100 | grep running")?;
    n2.sh(&format!(
        "ha-manager rules add node-affinity home --nodes n2 --resources vm:100,vm:101
         cp {FILE} saved; rm {FILE}"
    ))?;
    wait_for(&lab, "n2", r#"grep '"state": *"error"' /etc/pve/ha/manager_status"#)?;
    n2.sh(&format!("cp saved {FILE}; qm status 100 | grep running"))?;
    refuses(&n2, "ha-manager set vm:100 --state started", "in error state")?;
    n2.sh("ha-manager set vm:100 --state disabled")?;
    wait_for(&lab, "n2", "qm status 100 | grep stopped")?;

    n2.sh("ha-manager remove vm:100; grep 'resources vm:101$' /etc/pve/ha/rules.cfg
           ha-manager remove vm:101; ! grep home /etc/pve/ha/rules.cfg")
        .map(drop)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_new_name_in_the_nodelist_blocks_a_disarm() -> Result<()> {
    let lab = cluster("ha-name")?;
    let n1 = lab.host("n1")?;
    ha::add_guest(&n1, 100)?;
    ha::make_master(&lab, "n1")?;
    let renamed = conf(2, &[1, 2, 3]).replace("name: n3", "name: new");
    n1.write_file("/etc/pve/corosync.conf", renamed.as_bytes(), 0o640)?;
    wait_for_manager(&n1, "the new name", |status| status["node_status"]["new"] == "online")?;
    n1.sh("ha-manager crm-command disarm-ha freeze")?;
    for host in lab.hosts() {
        wait_for_lrm(&host, "disarm", "wait_for_agent_lock")?;
    }
    ensure_still_disarming(&n1)
}

/// Three hosts with HA, joined as `pvecm add` does it.
pub fn cluster(name: &str) -> Result<Lab> {
    let lab = Lab::up(Options { level: Level::Hosts, ..Options::scenario(name) }, &mut |_| ())?;
    for host in lab.hosts() {
        host.write_file("/etc/corosync/corosync.conf", conf(1, &[1, 2, 3]).as_bytes(), 0o644)?;
        host.sh("systemctl stop pve-cluster; rm /var/lib/pve-cluster/config.db*; systemctl \
                 start corosync; systemctl start pve-cluster")?;
    }
    for host in lab.hosts() {
        host.sh("pvecm updatecerts; systemctl reload pveproxy")?;
    }
    ha::install(&lab)?;
    Ok(lab)
}

fn conf(version: u32, nodes: &[u8]) -> String {
    let node =
        |n: &u8| format!("node {{\n name: n{n}\n nodeid: {n}\n ring0_addr: 10.50.0.{n}\n }}\n");
    format!(
        "totem {{\n version: 2\n cluster_name: ha\n config_version: {version}\n}}\nquorum {{\n \
         provider: corosync_votequorum\n}}\nnodelist {{\n{}}}\n",
        nodes.iter().map(node).collect::<String>()
    )
}

/// A lab host that reboots stays off.
pub fn shut_down_for_reboot(host: &Host<'_>) -> Result<()> {
    host.exec(&["systemctl", "reboot"])?;
    wait_until(DEADLINE, &format!("{} to be off", host.name()), || match host.is_on() {
        Ok(false) => Ok(()),
        other => Err(format!("{other:?}")),
    })
}

fn ensure_still_disarming(host: &Host<'_>) -> Result<()> {
    let before = ha::manager_status(host)?["timestamp"].as_u64().unwrap_or_default();
    let later = wait_for_manager(host, "a later round", |status| {
        status["timestamp"].as_u64().is_some_and(|at| at > before + 2)
    })?;
    ensure!(later["disarm"]["state"] == "disarming", "{later}");
    Ok(())
}

/// Waits until vm:100 has a state on a node, and checks that its configuration is there.
fn wait_for_guest(host: &Host<'_>, node: &str, state: &str) -> Result<()> {
    wait_for_manager(host, &format!("vm:100 to be in state {state} on {node}"), |status| {
        let service = &status["service_status"]["vm:100"];
        service["node"] == node && service["state"] == state
    })?;
    host.sh(&format!("test -e /etc/pve/nodes/{node}/qemu-server/100.conf")).map(drop)
}

fn wait_for_lrm(host: &Host<'_>, mode: &str, state: &str) -> Result<()> {
    wait_until(
        DEADLINE,
        &format!("the LRM of {} to be {state} in mode {mode}", host.name()),
        || {
            let status = ha::lrm_status(host).map_err(|error| format!("{error:#}"))?;
            let reached = status["mode"] == mode && status["state"] == state;
            if reached { Ok(()) } else { Err(status.to_string()) }
        },
    )
}

fn wait_for_manager(host: &Host<'_>, what: &str, done: impl Fn(&Value) -> bool) -> Result<Value> {
    wait_until(DEADLINE, what, || {
        let status = ha::manager_status(host).map_err(|error| format!("{error:#}"))?;
        if done(&status) { Ok(status) } else { Err(status.to_string()) }
    })
}
