//! The server on the node `n1`, with the firewall on. `production::every_command` has its other commands.

use anyhow::{Result, ensure};
use pvecm_e2e::hosts::interfaces;
use pvecm_e2e::server::allow_login;
use pvecm_e2e::{Host, Lab, Level, Options};

use crate::adoption::{footprint, form, plain};
use crate::recovery::wait_votes;
use crate::ssh::first_run::{commands_of, types};
use crate::ssh::workstation::{expect_on, repeats_no_line};
use crate::support::{CLUSTER, HOSTS, judge, now_ms, undisturbed, wait_for};

pub const FOUR: [&str; 4] = ["n1", "n2", "n3", "n4"];

/// Forms a cluster of these nodes as `pvecm` would, and switches its firewall on.
pub fn formed(options: Options, nodes: &[&str]) -> Result<Lab> {
    let lab = Lab::up(Options { level: Level::Hosts, ..options }, &mut |_| ())?;
    lab.on_every_host(|host| if host.is_witness() { Ok(()) } else { interfaces::install(host) })?;
    form(&lab, nodes, &plain(nodes.len().try_into()?, |n| format!("10.49.0.{n}"), ""))?;
    let n1 = lab.host("n1")?;
    n1.sh("printf '[OPTIONS]\\nenable: 1\\n' > /etc/pve/firewall/cluster.fw")?;
    wait_for(&lab, "n1", "iptables-save | grep PVEFW-HOST-IN")?;
    Ok(lab)
}

/// Forms a cluster, and runs the README's commands on n1.
pub fn adopted(options: Options, nodes: &[&str]) -> Result<Lab> {
    let lab = formed(options, nodes)?;
    let n1 = lab.host("n1")?;
    let before = footprint(&lab, nodes)?;
    let began = now_ms();
    let output = install_and_adopt(&n1)?;
    ensure!(output.matches("exit code 0").count() == 2, "a command has failed");
    is_brief(output.split("exit code 0").nth(1).unwrap_or_default())?;
    let (question, answer) = output.split_once("Adopt this cluster?").unwrap_or_default();
    ensure!(question.contains("-source 10.49.0.0/24 -p tcp -dport 6443"), "the rule was not shown");
    lab.host("n2")?.sh("timeout 5 bash -c ': < /dev/tcp/n1/8016'")?;
    ensure!(answer.contains(&format!("{CLUSTER}: Ready")), "the cluster is not Ready");
    ensure!(footprint(&lab, nodes)? == before, "a file of corosync has changed");
    undisturbed(&lab, nodes, began)?;
    Ok(lab)
}

/// The terminal also echoes the answer, which is typed ahead.
fn is_brief(adoption: &str) -> Result<()> {
    let waits = |line: &str| line.starts_with("still waiting for");
    let lines =
        adoption.trim().lines().map(str::trim).filter(|it| *it != "y" && !waits(it)).count();
    ensure!(lines <= 20, "adopt has printed {lines} lines:\n{adoption}");
    repeats_no_line(adoption)
}

/// Runs the README's commands, and returns their output.
pub fn install_and_adopt(node: &Host<'_>) -> Result<String> {
    let lines = commands_of("README.md", "#")?;
    ensure!(
        lines == commands_of("operator/docs/install.md", "#")?,
        "the manual has other commands"
    );
    types(node, &lines)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_servers_own_node_is_repaired_moved_and_renamed_but_not_removed() -> Result<()> {
    let lab = adopted(Options::scenario("own-node"), &HOSTS)?;
    let n1 = lab.host("n1")?;
    let began = now_ms();
    expect_on(&n1, "node remove n1 --yes", 1, &["n1 runs the server", "kubectl pvecm adopt"])?;
    n1.sh("systemctl stop pve-cluster; head -c 8192 /dev/urandom > /var/lib/pve-cluster/config.db
           systemctl start pve-cluster || true")?;
    wait_for(&lab, "n1", "kubectl pvecm status | grep 'on n1 is damaged'")?;
    expect_on(&n1, "repair --yes", 0, &["Healthy"])?;

    expect_on(&n1, "adopt --allow-host-edits --yes", 0, &[])?;
    expect_on(&n1, "node address n1 10.49.0.11 --yes", 1, &["needs approval"])?;
    expect_on(&n1, "approve --yes", 0, &[])?;
    wait_for(
        &lab,
        "n1",
        "! ip address | grep -F 10.49.0.1/ && kubectl pvecm status | grep ': Ready'",
    )?;
    expect_on(&n1, "node rename n1 main1 --yes", 0, &["Ready"])?;
    crate::qdevice::kept_quorum(&lab, &HOSTS, began)?;

    n1.power_off()?;
    n1.boot()?;
    lab.host("n2")?.sh("systemctl restart pvecm-agent")?;
    n1.sh("pvecm-server status --wait 120")?;
    wait_for(&lab, "n1", "kubectl pvecm check")?;
    wait_for(&lab, "n2", "pvecm-agent doctor")?;
    judge(&lab, &HOSTS)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_running_qnetd_without_systemd_is_left_alone() -> Result<()> {
    let options = Options { hosts: 2, witnesses: 1, ..Options::scenario("boxed-witness") };
    let lab = adopted(options, &["n1", "n2"])?;
    let [n1, w1] = [lab.host("n1")?, lab.host("w1")?];
    allow_login(&n1, &w1)?;
    // A stand-in for a container: the daemon runs, and systemd seems to be missing.
    w1.apt_install(&["corosync-qnetd"])?;
    w1.sh("store=/etc/corosync/qnetd/nssdb
           test -e $store/qnetd-cacert.crt || corosync-qnetd-certutil -i -G
           chgrp -R coroqnetd $store; systemctl restart corosync-qnetd
           ln -s /bin/false /usr/local/sbin/systemctl; ln -s /bin/false /usr/sbin/systemctl
           mv /run/systemd/system /run/systemd/hidden")?;
    let daemon = w1.sh("pidof corosync-qnetd")?;
    expect_on(&n1, "qdevice add root@w1 --without-agent --yes", 0, &["Ready"])?;
    w1.sh("mv /run/systemd/hidden /run/systemd/system; rm /usr/local/sbin/systemctl /usr/sbin/systemctl")?;
    ensure!(w1.sh("pidof corosync-qnetd")? == daemon, "the daemon was restarted");
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_witness_without_an_agent_votes_also_after_later_joins() -> Result<()> {
    let options = Options { hosts: 4, witnesses: 1, ..Options::scenario("plain-witness") };
    let lab = adopted(options, &["n1", "n2"])?;
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    let w1 = lab.host("w1")?;
    // A stand-in for a Raspberry Pi: dpkg reports another architecture.
    let dpkg = "#!/bin/sh\n[ \"$1\" != --print-architecture ] || exec echo arm64\nexec /usr/bin/dpkg \"$@\"\n";
    w1.write_file("/usr/sbin/dpkg", dpkg.as_bytes(), 0o755)?;
    allow_login(&n1, &w1)?;
    expect_on(&n1, "qdevice add n2 --without-agent --yes", 1, &["n2 is a node of the cluster"])?;
    for _twice in 0..2 {
        expect_on(&n1, "qdevice add root@w1 --yes", 0, &["install no agent", "Ready"])?;
    }
    w1.sh("test ! -e /usr/bin/pvecm-agent; ! ls /tmp/pvecm-*")?;
    wait_votes(&n1, (3, 3))?;
    n2.crash()?;
    wait_votes(&n1, (3, 2))?;
    wait_for(&lab, "n1", "mkdir /etc/pve/still-quorate")?;
    n2.boot()?;
    wait_for(&lab, "n1", "kubectl pvecm status | grep ': Ready'")?;
    for name in ["n3", "n4"] {
        allow_login(&n1, &lab.host(name)?)?;
        expect_on(&n1, &format!("node add root@{name} --yes"), 0, &["Ready"])?;
    }
    wait_votes(&lab.host("n4")?, (5, 5))
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn restarts_on_loaded_cores_cost_corosync_no_token() -> Result<()> {
    let lab = adopted(Options { hosts: 4, ..Options::scenario("node-load") }, &FOUR)?;
    let n1 = lab.host("n1")?;
    let began = now_ms();
    n1.sh("for _ in $(seq $(nproc)); do systemd-run timeout 600 sha256sum /dev/zero; done")?;
    for _ in 0..2 {
        n1.sh("systemctl restart pvecm-server; pvecm-server status --wait 240")?;
    }
    n1.sh("systemctl stop 'run-*.service'")?;
    for host in lab.hosts() {
        let log = host.sh(&format!("journalctl -q -u corosync --since @{}", began / 1000))?;
        ensure!(!log.contains("TOTEM"), "corosync on {} has complained:\n{log}", host.name());
    }
    undisturbed(&lab, &FOUR, began)
}
