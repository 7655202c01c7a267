//! The server's node fails, and another node takes over.

use anyhow::{Result, ensure};
use pvecm_e2e::server::allow_login;
use pvecm_e2e::{Host, Lab, Options};

use super::on_node::{FOUR, adopted, install_and_adopt};
use super::{documented, refuses};
use crate::ssh::workstation::expect_on;
use crate::support::{CLUSTER, HOSTS, judge, wait_for};

const SETTINGS: &str = "kubectl get pvecluster -o jsonpath='{..spec.notifications}{..acceptedRisks}{..acceptedProblems}{..acceptedUses}{..spec.quorum}'";
const READY: &str = "kubectl pvecm status | grep ': Ready'";

#[test]
fn a_survivor_without_quorum_replaces_the_server_and_recovers() -> Result<()> {
    let lab = adopted(Options::scenario("replace"), &HOSTS)?;
    let n1 = lab.host("n1")?;
    let n3 = lab.host("n3")?;
    // A stand-in for a mail server.
    n3.write_file("/usr/sbin/sendmail", b"#!/bin/sh\ncat >> /var/mail/sent\n", 0o755)?;
    let delay =
        r#"{"spec": {"notifications": {"delaySeconds": 77}, "acceptedUses": ["/etc/fstab"]}}"#;
    n1.sh(&format!("kubectl patch pvecluster {CLUSTER} --type merge --patch '{delay}'"))?;
    n3.sh(&format!("pvecmctl accept SingleLink {CLUSTER}"))?;
    wait_for(&lab, "n3", "grep SingleLink /var/lib/pvecm-agent/cluster.json")?;
    let settings = n1.sh(SETTINGS)?;
    ensure!(settings.contains("77") && settings.contains("SingleLink"), "{settings}");

    n1.crash()?;
    lab.host("n2")?.crash()?;
    wait_for(&lab, "n3", "grep 'pvecmctl adopt' /var/mail/sent")?;
    println!("{}", n3.sh("cat /var/mail/sent")?);
    refuses(&n3, "pvecmctl doctor", "pvecmctl adopt")?;
    refuses(&n3, "pvecmctl status", "replace the server")?;
    refuses(&n3, "pvecmctl status --check", "PVECM UNKNOWN - the server on n1 at 10.49.0.1")?;
    n3.sh("pvecmctl files log")?;
    let install = documented("apt install /var/lib/pvecm-agent/pvecm-server.deb")?;
    n3.sh(&format!("grep -F '{install}' /var/mail/sent; {install} --yes"))?;
    expect_on(&n3, "adopt --yes", 1, &["the server at https://10.49.0.1:6443", "Other clusters"])?;
    let nodes = "--survivors n3 --dead n1,n2 --because fire --yes-they-are-off n1,n2";
    expect_on(&n3, &format!("recover {CLUSTER} {nodes}"), 0, &[])?;
    wait_for(&lab, "n3", "! grep 'name: n1' /etc/pve/corosync.conf && mkdir /etc/pve/writable")?;
    judge(&lab, &["n3"])?;
    ensure!(n3.sh(SETTINGS)? == settings, "the settings differ from {settings}");
    expect_on(&n3, "notify test", 0, &[])?;

    n1.boot()?;
    stops_and_says(&lab, &n1, "the cluster has removed n1")
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn an_old_server_returns_with_an_approved_change_and_runs_nothing() -> Result<()> {
    let lab =
        adopted(Options { hosts: 4, witnesses: 1, ..Options::scenario("old-server") }, &FOUR)?;
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    let n3 = lab.host("n3")?;
    for node in [&n1, &n2, &n3] {
        allow_login(node, &lab.host("w1")?)?;
    }
    expect_on(&n1, "qdevice add root@w1 --yes", 0, &["Ready"])?;
    let settings = n1.sh(SETTINGS)?;
    let conf = n1.sh("cat /etc/pve/corosync.conf")?;
    approve_without_start(&lab, &n1)?;
    n1.crash()?;
    wait_for(&lab, "n2", "corosync-quorumtool -s | grep '^Nodes: *3$'")?;
    install_and_adopt(&n2)?;
    ensure!(n2.sh(SETTINGS)? == settings, "the settings differ from {settings}");

    n1.boot()?;
    stops_and_says(&lab, &n1, "https://10.49.0.2:6443")?;
    wait_for(&lab, "n2", "kubectl pvecm status | grep 'host enrol --ssh n1'")?;
    expect_on(&n2, "host enrol --ssh n1", 0, &["n1: connected"])?;
    wait_for(&lab, "n2", READY)?;

    // A server that still runs is replaced in the same way.
    install_and_adopt(&n3)?;
    stops_and_says(&lab, &n2, "https://10.49.0.3:6443")?;
    wait_for(&lab, "n3", READY)?;
    for host in lab.hosts() {
        host.sh("grep -x 'server: https://10.49.0.3:6443' /etc/pvecm-agent/bootstrap.yaml")?;
        let is_same = host.is_witness() || host.sh("cat /etc/corosync/corosync.conf")? == conf;
        ensure!(is_same, "the change has run on {}", host.name());
    }
    expect_on(&n3, "node remove n2 --yes", 0, &["Ready"]).map(drop)
}

fn approve_without_start(lab: &Lab, node: &Host<'_>) -> Result<()> {
    let token = r#"{"spec": {"totem": {"tokenMillis": 4000}}}"#;
    node.sh(&format!("kubectl patch pvecluster {CLUSTER} --type merge --patch '{token}'"))?;
    wait_for(lab, node.name(), "kubectl get pvecluster | grep WaitingForApproval")?;
    node.sh("systemctl stop pvecm-server-operator")?;
    expect_on(node, "approve --yes", 0, &[])?;
    let state = node.sh(&format!(
        "kubectl get pvechange {CLUSTER}-2 -o jsonpath={{.spec.approved}}{{.status.releasedStage}}"
    ))?;
    ensure!(["true", "true0"].contains(&state.as_str()), "{state}");
    Ok(())
}

fn stops_and_says(lab: &Lab, node: &Host<'_>, detail: &str) -> Result<()> {
    let is_stopped = "! pidof kube-apiserver pvecm-operator etcd";
    wait_for(lab, node.name(), &format!("pvecm-server status | grep '{detail}' && {is_stopped}"))?;
    node.sh(&format!("systemctl restart pvecm-server; {is_stopped}"))?;
    refuses(node, "kubectl pvecm status", detail)
}
