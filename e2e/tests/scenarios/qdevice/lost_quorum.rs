//! Recovery of a two-node cluster that lost one node and its witness.

use anyhow::{Result, ensure};
use pvecm_e2e::Host;
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;

use super::{LONG, all_vote, apply_and_wait, lab_of, quorumtool, with_qdevice};
use crate::approval::plugin;
use crate::full_restart::ask;
use crate::recovery::{wait_disconnected, wait_votes, writes};
use crate::support::{CLUSTER, changes, now_ms, record, wait_ready};

const LINE: [&str; 6] = ["recover", CLUSTER, "--survivors", "n1", "--because", "room 2 burnt down"];

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn recovers_without_the_witness_and_denies_the_dead_node_its_vote() -> Result<()> {
    let lab = lab_of("bereft", 2, 1)?;
    let nodes = ["n1", "n2"];
    apply_and_wait(&lab, &with_qdevice(&lab, &nodes, "w1", "Auto")?, "formed with a QDevice")?;
    all_vote(&lab, &nodes, 3)?;
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    let w1 = lab.host("w1")?;
    n2.crash()?;
    w1.crash()?;
    wait_until(LONG, "n1 to be without quorum", || {
        let output = quorumtool(&n1).map_err(|error| format!("{error:#}"))?;
        if output.contains("Quorate:          No") { Ok(()) } else { Err(output) }
    })?;
    wait_disconnected(&lab, &["n2", "w1"])?;
    // The usual `pvecm expected 1` has no effect here, because the QDevice's vote is expected on
    // top.
    n1.exec(&["corosync-quorumtool", "-e", "1"])?;
    ensure!(!writes(&n1)?, "/etc/pve is writable without quorum");
    is_named_too(&lab)?;
    let began = now_ms();
    let dead = ["--dead", "n2,w1", "--yes-they-are-off", "n2,w1"];
    println!("{}", ask(&lab, &[&LINE[..], &dead].concat())?);
    wait_votes(&n1, (1, 1))?;
    wait_until(LONG, "corosync.conf without n2 and the QDevice", || {
        let conf = n1.run(&["cat", "/etc/pve/corosync.conf"]).map_err(|e| format!("{e:#}"))?;
        let is_so = !conf.contains("name: n2") && !conf.contains("device");
        let unit = n1.exec(&["systemctl", "is-active", "corosync-qdevice"]);
        let runs = unit.map_err(|error| format!("{error:#}"))?.success();
        if is_so && !runs { Ok(()) } else { Err(format!("qdevice runs: {runs}; {conf}")) }
    })?;
    println!("alone after {} ms", now_ms() - began);
    ensure!(writes(&n1)?, "/etc/pve is read-only");
    rotates_the_authkey(&lab)?;

    let recovered = now_ms();
    witness_rejects_n2(&lab, &n2, &w1)?;
    let lost = record(&lab, "n1")?.quorum_gaps(recovered, now_ms());
    ensure!(lost.is_empty(), "n1 lost quorum again: {lost:?}");
    joins_again(&lab, &nodes)
}

/// `--dead` must name an unreachable witness too, because it may be giving its quorum vote to n2.
fn is_named_too(lab: &Lab) -> Result<()> {
    let dead = ["--dead", "n2", "--yes-they-are-off", "n2", "--namespace", "pve"];
    let admin = lab.control_plane()?.kubeconfig();
    let refused = plugin(lab, &admin, &[&LINE[..], &dead].concat())?;
    println!("{}{}", refused.stdout, refused.stderr);
    ensure!(refused.code == 1 && refused.stderr.contains("the witness w1 is disconnected"));
    Ok(())
}

/// n2 still has the old authkey. The spec's `maxRisk` lets the rotation start
/// automatically.
fn rotates_the_authkey(lab: &Lab) -> Result<()> {
    wait_until(LONG, "the authkey to be rotated", || {
        let all = changes(lab).map_err(|error| format!("{error:#}"))?;
        let ends = all.iter().map(|change| {
            let summary = change["spec"]["plan"]["summary"].as_str().unwrap_or_default();
            (summary.to_owned(), change["status"]["outcome"] == "Succeeded")
        });
        let ends: Vec<_> = ends.collect();
        let is_done = ends.iter().all(|(_, succeeded)| *succeeded)
            && ends.last().is_some_and(|(summary, _)| summary.contains("authkey"));
        if is_done { Ok(()) } else { Err(format!("{ends:?}")) }
    })
}

/// n2 starts with its old configuration and without the marker that blocks corosync's start, as if
/// it could only reach the witness. With the witness's vote it would form a second cluster.
fn witness_rejects_n2(lab: &Lab, n2: &Host<'_>, w1: &Host<'_>) -> Result<()> {
    w1.boot()?;
    let store = "/etc/corosync/qnetd/nssdb";
    wait_until(LONG, "the witness to refuse n2", || {
        let certificates =
            w1.run(&["certutil", "-L", "-d", store]).map_err(|e| format!("{e:#}"))?;
        if certificates.contains("p,p,p") { Ok(()) } else { Err(certificates) }
    })?;
    lab.control_plane()?.stop_api_server()?;
    n2.boot()?;
    // Delete the marker that blocks corosync's start. n2 wrote it at boot, after learning of its
    // removal from n1.
    n2.sh("rm -r /var/lib/pvecm-agent/held")?;
    // On a busy machine, the first start of corosync-qdevice may have failed.
    wait_until(LONG, "n2 to run with its old file", || {
        let start =
            "systemctl reset-failed corosync-qdevice; systemctl start corosync corosync-qdevice";
        n2.sh(start).map(|_| ()).map_err(|error| format!("{error:#}"))
    })?;
    wait_until(LONG, "QNetd to reject n2", || {
        let log = w1.run(&["journalctl", "-u", "corosync-qnetd"]).map_err(|e| format!("{e:#}"))?;
        if log.contains("marked as not trusted") { Ok(()) } else { Err(log) }
    })?;
    let output = quorumtool(n2)?;
    ensure!(
        output.contains("Quorate:          No") && output.contains("Total votes:      1"),
        "{output}"
    );
    n2.power_off()?;
    lab.control_plane()?.start_api_server()
}

/// n2 rejoins with a new key, and the witness votes for both nodes again.
fn joins_again(lab: &Lab, nodes: &[&str]) -> Result<()> {
    lab.host("n2")?.boot()?;
    for name in ["n2", "w1"] {
        ask(lab, &["host", "back", name])?;
    }
    wait_ready(lab, 2 * LONG)?;
    all_vote(lab, nodes, 3)
}
