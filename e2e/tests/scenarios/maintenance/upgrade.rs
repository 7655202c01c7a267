//! `maintenance upgrade` and `maintenance reboot`, with the real apt and dpkg.

use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::upgrades::{self, ASKS_FOR_REBOOT, CONFIGURATION};
use pvecm_e2e::{Lab, Options, ha};

use super::site::{self, add_shared_guest, require_running, with_reboots};
use crate::qdevice::with_qdevice;
use crate::server::on_node::adopted;
use crate::ssh::workstation::{expect, expect_on};
use crate::support::{HOSTS, apply, judge, start_container, wait_for, wait_ready};

/// The lines of all nodes' lists of tasks that match.
fn tasks(lab: &Lab, pattern: &str) -> Result<Vec<String>> {
    let mut lines = Vec::new();
    for name in HOSTS {
        let found =
            lab.host(name)?.sh(&format!("grep -E '{pattern}' /var/log/pve/tasks/index || true"))?;
        lines.extend(found.lines().map(str::to_owned));
    }
    Ok(lines)
}

/// 100 and 101 are on a shared storage, 102 is under HA, 103 is stopped and has `onboot`, 104 has a
/// local disk, and 105 is a container.
fn cluster_with_guests() -> Result<Lab> {
    let lab = adopted(Options::scenario("upgrade-nodes"), &HOSTS)?;
    ha::install(&lab)?;
    add_shared_guest(&lab.host("n1")?, 100, "--onboot 1")?;
    add_shared_guest(&lab.host("n2")?, 101, "")?;
    ha::add_guest(&lab.host("n2")?, 102)?;
    lab.host("n2")?.sh("qm create 103 --onboot 1")?;
    lab.host("n3")?.sh("qm create 104; qm start 104")?;
    lab.host("n3")?.sh(&start_container(105, "hostname: db"))?;
    lab.on_every_host(|host| {
        host.write_file("/usr/sbin/sendmail", b"#!/bin/sh\ncat >> /root/mail\n", 0o755)?;
        upgrades::install(host)?;
        upgrades::offer(host, 2, ASKS_FOR_REBOOT)
    })?;
    lab.host("n2")?.sh(&format!("echo edited > {CONFIGURATION}"))?;
    Ok(lab)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn one_command_upgrades_three_nodes_with_the_server_on_one() -> Result<()> {
    let lab = cluster_with_guests()?;
    let n1 = lab.host("n1")?;
    wait_for(&lab, "n1", "pvecmctl status | grep ': Ready'")?;
    let refusal =
        ["n3 runs guest 105", "--allow-restart", "n3 runs guest 104", "--with-local-disks"];
    expect_on(&n1, "maintenance upgrade --yes", 1, &refusal)?;
    ensure!(tasks(&lab, "migrate")?.is_empty(), "a refused run has moved a guest");

    // The terminal is closed after the question.
    let command = "pvecmctl maintenance upgrade --with-local-disks --allow-shutdown";
    n1.sh(&format!(
        "echo y | script -qfc '{command}' typed.log >/dev/null 2>&1 & echo $! > typed.pid"
    ))?;
    wait_for(&lab, "n1", "grep 'goes on without' typed.log")?;
    println!("{}", n1.sh("kill -KILL $(cat typed.pid); cat typed.log")?);
    let mail = || {
        HOSTS.iter().find_map(|it| lab.host(it).ok()?.sh("grep -A30 'upgrade is done' mail").ok())
    };
    let rebooted = with_reboots(&lab, Duration::ZERO, || {
        pvecm_e2e::wait_until(Duration::from_mins(10), "the notification", || {
            mail().map(drop).ok_or_else(|| n1.sh("pvecmctl status || true").unwrap_or_default())
        })
    })?;
    ensure!(rebooted == ["n2", "n3", "n1"], "{rebooted:?}");
    let mail = mail().unwrap_or_default();
    println!("{mail}\n{}", n1.sh("pvecmctl status")?);
    for line in ["n2: kept the edited /etc/lab-update.conf", "n3: runs guests 104, 105 as before"] {
        ensure!(mail.contains(line), "the notification lacks `{line}`");
    }
    require_running(&lab, &[("n1", "100"), ("n2", "101 102"), ("n3", "104 105")])?;
    lab.host("n2")?.sh(&format!(
        "grep edited {CONFIGURATION}; grep -x 'onboot: 1' /etc/pve/qemu-server/103.conf"
    ))?;
    let interruptions = tasks(&lab, ":qm(shutdown|stop):|:qmstart:103:")?;
    ensure!(interruptions.is_empty(), "{interruptions:#?}");
    for id in [100, 101, 102, 104] {
        let migrations = tasks(&lab, &format!(":qmigrate:{id}:"))?;
        ensure!(migrations.len() == 2, "{migrations:#?}");
    }
    let second = with_reboots(&lab, Duration::ZERO, || {
        expect_on(&n1, "maintenance upgrade --yes", 0, &["is done", "n1: up to date"]).map(drop)
    })?;
    ensure!(second.is_empty(), "{second:?}");
    judge(&lab, &HOSTS)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn two_nodes_need_a_qdevice_or_consent() -> Result<()> {
    let pair = ["n1", "n2"];
    let lab = site::up(Options { hosts: 2, ..Options::scenario("upgrade-pair") }, &pair)?;
    add_shared_guest(&lab.host("n1")?, 100, "")?;
    add_shared_guest(&lab.host("n2")?, 101, "")?;
    let reboot = |options: &str| {
        let command = format!("maintenance reboot --yes {options}");
        let run = || expect(&lab, &command, 0, &["is done"]).map(drop);
        let rebooted = with_reboots(&lab, Duration::ZERO, run)?;
        ensure!(rebooted == pair, "{rebooted:?}");
        require_running(&lab, &[("n1", "100"), ("n2", "101")])
    };
    for command in ["reboot --yes", "begin n1", "each --yes -- true"] {
        expect(
            &lab,
            &format!("maintenance {command}"),
            1,
            &["qdevice add", "--allow-quorum-loss"],
        )?;
    }
    expect(&lab, "maintenance abort", 0, &["was aborted"])?;
    reboot("--allow-quorum-loss")?;
    ha::install(&lab)?;
    ha::add_guest(&lab.host("n2")?, 102)?;
    let refusal = "kubectl-pvecm maintenance reboot --dry-run --allow-quorum-loss";
    wait_for(&lab, "w1", &format!("{refusal} | tr -s '\n ' ' ' | grep 'HA would reset it'"))?;
    lab.host("n2")?.sh("ha-manager remove vm:102")?;
    wait_for(&lab, "n2", "qm stop 102 && qm destroy 102")?;
    apply(&lab, &with_qdevice(&lab, &pair, "w1", "Auto")?)?;
    wait_ready(&lab, site::SOON)?;
    reboot("")
}
