//! Nodes are taken out of the cluster manually, as Proxmox VE's guide describes.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_core::conf::{Document, edit};
use pvecm_e2e::Host;
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;

use crate::approval::wait_approval_request;
use crate::full_restart::ask;
use crate::recovery::wait_votes;
use crate::removal::{of, wait_standalone};
use crate::support::{
    CLUSTER, apply, changes, formed, get, kubectl, script_under, wait_ready, wait_stalled,
    wait_stalled_with,
};

const LONG: Duration = Duration::from_secs(60);
const GUEST: &str = "/etc/pve/nodes/n3/qemu-server/100.conf";
const GUIDE: &str = include_str!("../../../operator/docs/guides/file-history.md");

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_manually_removed_node_keeps_its_guest_while_pmxcfs_restarts() -> Result<()> {
    let lab = formed("delnode")?;
    let n3 = lab.host("n3")?;
    n3.sh(&format!("mkdir -p $(dirname {GUEST}) && echo 'memory: 512' > {GUEST}"))?;
    n3.sh("echo 'keyboard: de' > /etc/pve/datacenter.cfg")?;
    let count = changes(&lab)?.len();
    n3.run(&["systemctl", "stop", "corosync"])?;
    delnode(&lab)?;
    apply(&lab, &of(&["n1", "n2"]))?;
    wait_stalled(&lab, "StillReferenced")?;

    // Stop and start pmxcfs separately, so that the operator always sees the state in between.
    n3.run(&["systemctl", "stop", "pve-cluster"])?;
    println!("{}", wait_stalled(&lab, "GuestsUnknown")?);
    n3.run(&["systemctl", "start", "pve-cluster"])?;
    wait_stalled(&lab, "StillReferenced")?;
    ensure!(n3.run(&["cat", GUEST])? == "memory: 512\n", "the guest's configuration changed");
    ensure!(changes(&lab)?.len() == count, "a change was created");

    n3.sh(&commands("## Remove a guest on a node without quorum")?)?;
    // The cluster has its own copy of the guest, and keeps the directory of n3 while it is there.
    let n1 = lab.host("n1")?;
    n1.sh(&format!(
        "mkdir -p /etc/pve/nodes/n1/qemu-server && mv {GUEST} /etc/pve/nodes/n1/qemu-server/"
    ))?;
    let question = wait_approval_request(&lab)?;
    println!("{question}");
    ensure!(question.contains("did not remove") && question.contains("firewall"), "{question}");
    approve(&lab)?;
    wait_ready(&lab, LONG)?;
    wait_standalone(&lab, "n3")?;
    n1.sh("test ! -e /etc/pve/nodes/n3 && ! grep root@n3 /etc/pve/priv/authorized_keys")?;
    restore_backup(&n3)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_node_that_is_deleted_while_it_is_off_is_forgotten() -> Result<()> {
    let lab = formed("deloff")?;
    lab.host("n3")?.crash()?;
    delnode(&lab)?;
    apply(&lab, &of(&["n1", "n2"]))?;
    wait_released(&lab)?;
    wait_ready(&lab, LONG)?;
    let status = ask(&lab, &["status", CLUSTER, "--check"])?;
    ensure!(status.starts_with("PVECM OK"), "{status}");
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_cluster_cleans_up_after_a_manual_separation() -> Result<()> {
    let lab = formed("byhand")?;
    let n1 = lab.host("n1")?;
    let n3 = lab.host("n3")?;
    n3.sh(&format!("mkdir -p $(dirname {GUEST}) && echo 'memory: 512' > {GUEST}"))?;
    n3.sh("systemctl stop pve-cluster corosync
           systemd-run --quiet --unit=local-mode --service-type=forking pmxcfs -l
           rm -r /etc/pve/corosync.conf /etc/corosync/*
           systemctl stop local-mode
           systemctl start pve-cluster")?;
    wait_stalled_with(&lab, "SeparatedManually", &["n3 was made standalone manually"])?;

    apply(&lab, &of(&["n1", "n2"]))?;
    wait_released(&lab)?;
    wait_ready(&lab, LONG)?;
    wait_votes(&n1, (2, 2))?;
    n1.sh("test ! -e /etc/pve/nodes/n3 && ! grep root@n3 /etc/pve/priv/authorized_keys")?;
    ensure!(n3.run(&["cat", GUEST])? == "memory: 512\n", "the guest's configuration changed");
    Ok(())
}

/// Waits until the cluster no longer manages n3.
fn wait_released(lab: &Lab) -> Result<()> {
    wait_until(LONG, "n3 to be released", || {
        let host = get(lab, &["pvehost", "n3"]).map_err(|error| format!("{error:#}"))?;
        let explained = || ask(lab, &["explain", CLUSTER]).unwrap_or_default();
        if host["status"]["cluster"].is_null() { Ok(()) } else { Err(explained()) }
    })
}

/// Shortens the nodelist as `pvecm delnode n3` does.
fn delnode(lab: &Lab) -> Result<()> {
    let n1 = lab.host("n1")?;
    let old = Document::parse(n1.run(&["cat", "/etc/pve/corosync.conf"])?.as_bytes());
    let version = old.version().context("corosync.conf has no version")?.next();
    let new = edit::set_version(&edit::remove_node(&old, 3.try_into()?)?, version)?;
    n1.write_file("/root/shorter.conf", &new.to_bytes(), 0o640)?;
    wait_until(LONG, "n1 to write the shorter nodelist", || {
        let script = "cd /etc/pve && cat /root/shorter.conf > corosync.conf.new && mv \
                      corosync.conf.new corosync.conf";
        n1.sh(script).map(drop).map_err(|error| format!("{error:#}"))
    })
}

fn approve(lab: &Lab) -> Result<()> {
    let change = changes(lab)?.pop().context("there is no change")?;
    let name = change["metadata"]["name"].as_str().context("the change has no name")?;
    let patch = r#"{"spec":{"approved":true}}"#;
    kubectl(lab, &["patch", "pvechange", name, "--type=merge", "-p", patch]).map(drop)
}

fn restore_backup(n3: &Host<'_>) -> Result<()> {
    n3.sh(&commands("## Restore the whole database")?)?;
    wait_until(LONG, "the restored, writable database", || {
        let script = "grep -x 'keyboard: de' /etc/pve/datacenter.cfg && touch /etc/pve/own && ! \
                      test -e /etc/pve/corosync.conf && ! systemctl is-active --quiet corosync";
        n3.sh(script).map(drop).map_err(|error| format!("{error:#}"))
    })
}

fn commands(heading: &str) -> Result<String> {
    Ok(format!("set -e\n{}", script_under(GUIDE, heading)?))
}
