//! A maintenance ends when the guests and Ceph's daemons are back. Ceph's answers are recorded ones.

use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::hosts::Layout;
use pvecm_e2e::judge::excuse_kills;
use pvecm_e2e::{Lab, Options, ha};
use serde_json::{Value, json};

use super::site::{
    self, DRAIN, REBOOT, add_shared_guest, install_recorded_ceph, kill_plugin, require_running,
    start_plugin, wait_for_maintenance, wait_for_plan, with_reboots,
};
use crate::health::crash;
use crate::ssh::workstation::expect;
use crate::support::{CLUSTER, HOSTS, kubectl, start_container, wait_for, wait_reason};

#[test]
fn a_run_stops_for_a_guest_or_an_osd_and_is_resumed() -> Result<()> {
    let lab = site::up(Options::scenario("comeback"), &HOSTS)?;
    install_recorded_ceph(&lab.host("n3")?)?;
    for (node, vm, onboot) in [("n2", 100, 0), ("n3", 103, 1)] {
        lab.host(node)?
            .sh(&format!("qm create {vm} --memory 32 --onboot {onboot}; qm start {vm}"))?;
        lab.host(node)?.sh(&start_container(vm + 1, "hostname: db"))?;
    }
    add_shared_guest(&lab.host("n1")?, 110, "")?;
    let reboot = || expect(&lab, "maintenance reboot --nodes n1 --yes", 0, &["is done"]).map(drop);
    ensure!(with_reboots(&lab, Duration::ZERO, reboot)? == ["n1"]);
    a_skipped_guest_stops_the_run_before_the_command(&lab)?;
    the_last_node_is_awaited_with_its_guest_and_its_osd(&lab)
}

fn a_skipped_guest_stops_the_run_before_the_command(lab: &Lab) -> Result<()> {
    lab.host("n2")?.sh("sed -i '1i lock: backup' /etc/pve/qemu-server/100.conf")?;
    let each = format!("{DRAIN} --yes --no-reboot -- touch ran-on-{{}}");
    expect(
        lab,
        &format!("maintenance each --nodes n2 {each}"),
        1,
        &["n2 is not empty", "guest 100,"],
    )?;
    lab.host("w1")?.sh("test ! -e ran-on-n2")?;
    lab.host("n2")?.sh("qm unlock 100")?;
    expect(lab, &format!("maintenance each --resume --nodes n2 {each}"), 0, &["are done"])?;
    lab.host("w1")?.sh("test -e ran-on-n2")?;
    require_running(lab, &[("n1", "110"), ("n2", "100 101"), ("n3", "103 104")])
}

fn the_last_node_is_awaited_with_its_guest_and_its_osd(lab: &Lab) -> Result<()> {
    let n3 = lab.host("n3")?;
    let reboot = format!("--allow-shutdown {REBOOT}");
    wait_for_plan(lab, &reboot, "n3: a reboot shuts down guest 104")?;
    for refused in [&format!("each {REBOOT}"), "begin n3"] {
        expect(lab, &format!("maintenance {refused}"), 1, &["n3 runs guest", "--allow-shutdown"])?;
    }
    n3.sh("systemctl disable ceph-osd@2; sed -i '1i lock: migrate' /etc/pve/qemu-server/103.conf")?;
    let rebooted = with_reboots(lab, Duration::ZERO, || {
        start_plugin(lab, &format!("maintenance each --nodes n3 {reboot}"))?;
        wait_for_maintenance(lab, "missing", &json!(["103", "osd.2"]))
    })?;
    ensure!(rebooted == ["n3"], "{rebooted:?}");
    // Its lock has kept guest 103 from starting, and from being shut down before that.
    excuse_kills(lab.state(), &n3)?;
    kill_plugin(lab)?;
    n3.sh("test -e ceph/noout")?;
    let named = ["start of guest 103 on n3 has failed", "qm unlock 103", "--without 103,osd.2"];
    expect(lab, &format!("maintenance each --resume {reboot}"), 1, &named)?;
    for node in ["n1", "n3"] {
        expect(lab, &format!("maintenance begin {node}"), 1, &["n3 is not back"])?;
    }
    n3.sh("systemctl start ceph-osd@2; qm unlock 103")?;
    expect(lab, &format!("maintenance each --resume {reboot}"), 0, &["are done"])?;
    n3.sh("test ! -e ceph/noout")?;
    require_running(lab, &[("n3", "103 104")])
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn kubectl_gets_the_same_checks_and_the_plan_names_what_ha_cannot_move() -> Result<()> {
    let lab = site::up(Options::scenario("comeback-kubectl"), &HOSTS)?;
    let n3 = lab.host("n3")?;
    install_recorded_ceph(&n3)?;
    n3.sh("qm create 103 --onboot 1; qm start 103")?;
    wait_for_plan(
        &lab,
        &format!("--allow-shutdown {REBOOT}"),
        "n3: a reboot shuts down guest 103",
    )?;
    // The agent may have read the file while it had only the lock of `qm create`.
    let has_onboot = "--for=jsonpath={.status.health.guestTable.nodes[0].startedAtBoot[0]}=103";
    kubectl(&lab, &["wait", "pvehost/n3", has_onboot, "--timeout=60s"])?;
    let annotate =
        |pairs: &[&str]| kubectl(&lab, &[&["annotate", "pvecluster", CLUSTER], pairs].concat());
    annotate(&["pvecm.io/maintenance=n3"])?;
    wait_for_maintenance(&lab, "state", &json!("Refused"))?;
    annotate(&["pvecm.io/maintenance-allow-shutdown=true"])?;
    wait_for_maintenance(&lab, "state", &json!("Granted"))?;
    n3.sh("test -e ceph/noout; systemctl stop ceph-osd@2; qm stop 103; sed -i '1i lock: backup' /etc/pve/qemu-server/103.conf")?;
    annotate(&["pvecm.io/maintenance-", "pvecm.io/maintenance-allow-shutdown-"])?;
    wait_for_maintenance(&lab, "missing", &json!(["103", "osd.2"]))?;
    annotate(&["pvecm.io/maintenance-without=103"])?;
    wait_for_maintenance(&lab, "missing", &json!(["osd.2"]))?;
    expect(&lab, "maintenance end --without osd.7", 2, &["did not run before"])?;
    expect(&lab, "maintenance end --without osd.2", 0, &["has ended"])?;
    wait_for_maintenance(&lab, "state", &Value::Null)?;
    wait_for(&lab, "n3", "test ! -e ceph/noout")?;

    ha::install(&lab)?;
    let n2 = lab.host("n2")?;
    for id in 200..=202 {
        ha::add_guest(&n2, id)?;
    }
    n2.sh("cd /etc/pve; printf 'node-affinity: pin\n\tnodes n2\n\tresources vm:200\n\tstrict 1\n' > ha/rules.cfg
        echo 'cores: 1\nscsi0: local:201/vm-201-disk-0.raw' > qemu-server/201.conf
        echo 'cores: 1\nnet0: virtio=BC:24:11:00:00:01,bridge=vmbr7' > qemu-server/202.conf")?;
    let rule = "guest 200, because the HA rule pin allows only n2";
    let disk = "guest 201, because a disk is on the local storage local";
    for why in [rule, disk, "guest 202, because n1 lacks the bridge vmbr7"] {
        wait_for_plan(&lab, &format!("{DRAIN} {REBOOT}"), why)?;
    }
    expect(&lab, "maintenance begin n2", 1, &["n2 must not go down", rule])?;
    expect(&lab, &format!("maintenance each --nodes n2 {REBOOT}"), 1, &[rule, "--no-ha"])?;
    // The processes have never had that hardware.
    n2.sh("for id in 201 202; do echo 'cores: 1' > /etc/pve/qemu-server/$id.conf; done").map(drop)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_backup_is_not_aborted_and_the_guests_of_ha_return() -> Result<()> {
    let lab = site::up(Options::scenario("comeback-ha"), &HOSTS)?;
    ha::install(&lab)?;
    let n2 = lab.host("n2")?;
    ha::add_guest(&n2, 200)?;
    n2.sh("qm create 100; qm start 100
        systemd-run --unit=backup --setenv=STANDIN_TASK_SECONDS=40 vzdump 100")?;
    wait_for(&lab, "n2", "grep 'lock: backup' /etc/pve/qemu-server/100.conf")?;
    expect(&lab, "maintenance begin n2", 1, &["n2 runs a backup"])?;
    let arguments = format!("--nodes n2 --timeout 4m {DRAIN} {REBOOT}");
    let without_ha = format!("maintenance each --no-ha {arguments}");
    expect(&lab, &without_ha, 1, &["HA keeps guest 200", "without --no-ha"])?;
    let each = format!("maintenance each --resume {arguments}");
    expect(&lab, "maintenance end", 0, &["has ended"])?;
    let rebooted =
        with_reboots(&lab, Duration::ZERO, || expect(&lab, &each, 0, &["are done"]).map(drop))?;
    ensure!(rebooted == ["n2"], "{rebooted:?}");
    n2.sh("grep ':vzdump:100:.* OK' /var/log/pve/tasks/index; qm status 200 | grep running")?;
    require_running(&lab, &[("n2", "100 200")])
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn four_of_five_nodes_are_rebooted_while_one_is_away() -> Result<()> {
    let options = Options { hosts: 5, ..Options::scenario("comeback-away") };
    let lab = site::up(options, &["n1", "n2", "n3", "n4", "n5"])?;
    crash(&lab, "n5")?;
    wait_reason(&lab, "Healthy", "NodeOffline")?;
    expect(&lab, "maintenance begin n1", 1, &["n5 is offline"])?;
    wait_for(&lab, "w1", "kubectl-pvecm host away n5 --because 'new board'")?;
    let each = format!("maintenance each --timeout 3m {REBOOT}");
    let rebooted = with_reboots(&lab, Duration::ZERO, || {
        expect(&lab, &each, 0, &["n5 is declared away", "are done"]).map(drop)
    })?;
    ensure!(rebooted == ["n1", "n2", "n3", "n4"], "{rebooted:?}");
    crash(&lab, "n4")?;
    // Until corosync misses n4, its vote counts.
    wait_for(&lab, "w1", "kubectl-pvecm status | grep 'n4 is offline'")?;
    wait_for(&lab, "w1", "kubectl-pvecm host away n4 --because 'new board'")?;
    let refusal = "kubectl-pvecm maintenance begin n1 2>&1 | tee /dev/stderr";
    wait_for(&lab, "w1", &format!("{refusal} | grep 'would lose quorum'"))
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_real_container_is_found_and_awaited() -> Result<()> {
    const CREATE: &str = "root=/var/lib/lxc/200/rootfs; mkdir -p $root/bin $root/proc $root/dev
        cp /usr/bin/busybox $root/bin
        printf '%s\n' \"lxc.rootfs.path = dir:$root\" 'lxc.init.cmd = /bin/busybox sleep 100000' \
            'lxc.net.0.type = empty' 'lxc.console.path = none' > /var/lib/lxc/200/config
        printf 'hostname: real\nonboot: 1\n' > /etc/pve/lxc/200.conf";
    const START: &str = "systemctl start lxc@200; lxc-wait --name 200 --state RUNNING --timeout 60";
    const STOP: &str =
        "lxc-stop --name 200 --kill; lxc-wait --name 200 --state STOPPED --timeout 60";
    let options = Options {
        own_kernel: vec![("n3".to_owned(), Layout::Bond)],
        packages: ["lxc", "busybox-static"].map(str::to_owned).to_vec(),
        ..Options::scenario("comeback-lxc")
    };
    let lab = site::up(options, &HOSTS)?;
    let n3 = lab.host("n3")?;
    n3.sh(CREATE)?;
    n3.sh(START)?;
    wait_for_plan(
        &lab,
        &format!("--allow-shutdown {REBOOT}"),
        "n3: a reboot shuts down guest 200",
    )?;
    expect(
        &lab,
        "maintenance each --nodes n3 --drain true --yes -- false",
        1,
        &["not empty", "guest 200"],
    )?;
    n3.sh(STOP)?;
    start_plugin(&lab, "maintenance each --resume --drain true --yes --no-reboot -- true")?;
    wait_for_maintenance(&lab, "missing", &json!(["200"]))?;
    kill_plugin(&lab)?;
    let resume = "maintenance each --resume --timeout 3s --yes -- false";
    expect(&lab, resume, 1, &["guest 200 does not run"])?;
    n3.sh(START)?;
    expect(&lab, "maintenance each --resume --yes -- false", 0, &["are done"])?;
    // The judge can read only the volumes of the stand-in's guests.
    n3.sh(STOP).map(drop)
}
