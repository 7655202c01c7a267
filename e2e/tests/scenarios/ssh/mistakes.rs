//! Someone types the obvious command in a terminal, and then only what it prints.

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::hosts::interfaces;
use pvecm_e2e::{Lab, command, ha};

use super::workstation::{allow_login, expect, hosts_with_chart};
use crate::health::crash;
use crate::support::{HOSTS, get, in_lab, judge, kubectl, wait_for};

const PACKAGE: &str = "--package pvecm-agent.deb";
/// Proxmox VE's default rules, and access for the workstation.
const FIREWALL: &str = r"printf '[OPTIONS]\nenable: 1\n\n[IPSET management]\n10.49.0.101\n' > /etc/pve/firewall/cluster.fw";
/// What the administrator knows of the site.
const PLACEHOLDERS: [(&str, &str); 2] =
    [("--interface NAME", "--interface net1"), ("--gateway IP", "--gateway 10.60.0.254")];

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn each_task_takes_at_most_two_runs() -> Result<()> {
    let lab = site()?;
    expect(&lab, "status", 2, &["kubectl pvecm adopt root@HOST"])?;
    takes_two_runs(&lab, &format!("create Three-Nodes root@n1 root@n2 root@n3 {PACKAGE}"))?;
    ha::add_guest(&lab.host("n1")?, 100)?;
    lab.host("n4")?.sh("echo 'name: own' > /etc/pve/local/qemu-server/401.conf")?;
    let first = terminal(&lab, &format!("kubectl pvecm node add root@n4 {PACKAGE}"))?;
    lab.host("n4")?.sh("! dpkg --status pvecm-agent")?;
    follow(&lab, &first)?;
    ensure!(terminal(&lab, &format!("kubectl pvecm qdevice add localhost {PACKAGE}"))?.success());
    takes_two_runs(&lab, "link add 10.51.0.0/24")?;
    ensure!(terminal(&lab, "kubectl pvecm link prefer 10.51.0.0/24")?.success());
    expect(&lab, "status", 0, &["Link 1 is in use"])?;
    expect(&lab, &format!("host enrol --ssh --allow-host-edits n1 {PACKAGE}"), 0, &["n1"])?;
    expect(&lab, "history 2", 0, &["three-nodes-2"])?;
    ctrl_c_says_what_goes_on(&lab)?;
    expect(&lab, "export > spec.yaml", 0, &[])?;
    expect(&lab, "apply -f spec.yaml --yes", 0, &[])?;
    expect(&lab, "retry --yes", 0, &["Ready"])?;
    takes_two_runs(&lab, "network move 10.60.0.0/24")?;
    lab.host("w1")?.sh(r"sed -i '/\sn[1-4]\b/s/^10.49/10.60/' /etc/hosts")?;
    ensure!(terminal(&lab, "kubectl pvecm node rename n2 mail")?.success());

    lab.host("n4")?.sh("rm /etc/pve/local/qemu-server/401.conf")?;
    crash(&lab, "n4")?;
    kubectl(&lab, &["wait", "pvehost/n4", "--for=condition=Connected=False", "--timeout=3m"])?;
    takes_two_runs(&lab, "node remove n4")?;
    expect(&lab, "host remove n4", 0, &["n4 is forgotten"])?;
    expect(&lab, "check", 0, &[])?;
    let n1 = lab.host("n1")?;
    n1.sh("qm create 900; qm start 900; mv /etc/pve/local/qemu-server/900.conf .")?;
    expect(&lab, "uninstall --yes", 1, &["files restore 900"])?;
    n1.sh("mv 900.conf /etc/pve/local/qemu-server; qm stop 900; qm destroy 900")?;
    expect(&lab, "uninstall --yes", 0, &["apt purge pvecm-server"])?;
    ensure!(get(&lab, &["pveclusters,pvehosts"])?["items"] == serde_json::json!([]));
    lab.host("n1")?.sh("! dpkg --status pvecm-agent && corosync-quorumtool -s")?;
    judge(&lab, &HOSTS)
}

/// Four new installations with HA and the firewall, and a workstation that finds them by name.
fn site() -> Result<Lab> {
    let lab = hosts_with_chart("two-runs", 4)?;
    command::run(in_lab(&lab, "sh").args(["-ec", crate::production::ROUTER]))?;
    allow_login(&lab, &["n1", "n2", "n3", "n4"])?;
    lab.on_every_host(|host| {
        if host.is_witness() {
            return Ok(());
        }
        interfaces::install(host)?;
        ha::install_on(host)?;
        host.sh(FIREWALL)?;
        host.sh(": > /etc/resolv.conf; grep @w1 .ssh/authorized_keys > .ssh/authorized_keys2")
            .map(drop)
    })?;
    lab.host("w1")?.sh(r"sed -i s/^10.50/10.49/ /etc/hosts; ip route add 10.60.0.0/24 via 10.49.0.254
        printf 'StrictHostKeyChecking no\nUserKnownHostsFile /dev/null\nLogLevel ERROR\n' > .ssh/config
        printf '#!/bin/sh\nshift; exec kubectl-pvecm \042$@\042\n' > /usr/local/bin/kubectl; chmod +x /usr/local/bin/kubectl")?;
    Ok(lab)
}

/// Runs a command line in a terminal, and answers each question with yes.
fn terminal(lab: &Lab, line: &str) -> Result<command::Output> {
    let desk = lab.host("w1")?;
    let mut script = desk.command(&[
        "script",
        "--quiet",
        "--return",
        "--echo=never",
        "--command",
        line,
        "/dev/null",
    ])?;
    let output =
        command::output_with_input(script.env("NO_COLOR", "1"), "y\n".repeat(20).as_bytes())?;
    println!("$ {line}\n{}", output.stdout);
    Ok(output)
}

fn takes_two_runs(lab: &Lab, words: &str) -> Result<()> {
    let specs = || kubectl(lab, &["get", "pveclusters", "-o", "jsonpath={.items[*].spec}"]);
    let before = specs()?;
    let first = terminal(lab, &format!("kubectl pvecm {words}"))?;
    ensure!(specs()? == before, "a command that cannot succeed has edited the spec");
    follow(lab, &first)
}

fn follow(lab: &Lab, first: &command::Output) -> Result<()> {
    ensure!(!first.success() && !first.stdout.contains("`spec."), "{first:?}");
    // The network is no typo, so the nodes need addresses in it.
    let with_edits = first.stdout.lines().find_map(|line| line.strip_prefix("Or:"));
    let next = with_edits.or_else(|| {
        first.stdout.lines().find_map(|line| {
            line.strip_prefix("Next:").or_else(|| line.split_once("; run `")?.1.split('`').next())
        })
    });
    let next = next.context("the command names no next one")?.trim().to_owned();
    let next = PLACEHOLDERS
        .iter()
        .fold(next, |line, (placeholder, value)| line.replace(placeholder, value));
    ensure!(terminal(lab, &next)?.success(), "the second run has failed");
    Ok(())
}

/// An agent is stopped, so that the command is certainly still waiting.
fn ctrl_c_says_what_goes_on(lab: &Lab) -> Result<()> {
    let desk = lab.host("w1")?;
    lab.host("n2")?.sh("systemctl kill --signal=SIGSTOP pvecm-agent")?;
    desk.sh("systemd-run --unit=typed --setenv=HOME=/root kubectl-pvecm link prefer 0 --yes")?;
    wait_for(lab, "w1", "journalctl -u typed | grep applied")?;
    desk.sh("systemctl kill --signal=SIGINT typed")?;
    lab.host("n2")?.sh("systemctl kill --signal=SIGCONT pvecm-agent")?;
    wait_for(
        lab,
        "w1",
        "journalctl -u typed | grep 'interrupted: the spec is stored.*pvecm undo'",
    )?;
    ensure!(terminal(lab, "kubectl pvecm undo")?.success());
    expect(lab, "status", 0, &["Link 1 is in use"]).map(drop)
}
