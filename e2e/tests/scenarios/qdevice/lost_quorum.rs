//! Quorum that is lost with the witness: what one of two has left to go by.

use anyhow::{Result, ensure};
use pvecm_e2e::Host;
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;

use super::{LONG, all_vote, in_force, lab_of, quorumtool, with_device};
use crate::approval::plugin;
use crate::full_restart::ask;
use crate::recovery::{silent, wait_votes, writes};
use crate::support::{CLUSTER, changes, now_ms, record, wait_ready};

const LINE: [&str; 6] = ["recover", CLUSTER, "--survivors", "n1", "--because", "room 2 burnt down"];

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_survivor_of_two_recovers_without_the_witness_and_the_dead_one_gets_no_vote() -> Result<()> {
    let lab = lab_of("bereft", 2, 1)?;
    let nodes = ["n1", "n2"];
    in_force(&lab, &with_device(&lab, &nodes, "w1", "Auto")?, "formed, with a device")?;
    all_vote(&lab, &nodes, 3)?;
    let (n1, n2, w1) = (lab.host("n1")?, lab.host("n2")?, lab.host("w1")?);
    n2.crash()?;
    w1.crash()?;
    wait_until(LONG, "n1 to be without quorum", || {
        let said = quorumtool(&n1).map_err(|error| format!("{error:#}"))?;
        if said.contains("Quorate:          No") { Ok(()) } else { Err(said) }
    })?;
    silent(&lab, &["n2", "w1"])?;
    // What the manuals say does nothing here: the device's vote is expected besides.
    n1.exec(&["corosync-quorumtool", "-e", "1"])?;
    ensure!(!writes(&n1)?, "/etc/pve takes writes without quorum");
    is_named_too(&lab)?;
    let began = now_ms();
    let dead = ["--dead", "n2,w1", "--yes-they-are-off", "n2,w1"];
    println!("{}", ask(&lab, &[&LINE[..], &dead].concat())?);
    wait_votes(&n1, (1, 1))?;
    wait_until(LONG, "the file without n2 and the device", || {
        let conf = n1.run(&["cat", "/etc/pve/corosync.conf"]).map_err(|e| format!("{e:#}"))?;
        let is_so = !conf.contains("name: n2") && !conf.contains("device");
        let unit = n1.exec(&["systemctl", "is-active", "corosync-qdevice"]);
        let runs = unit.map_err(|error| format!("{error:#}"))?.success();
        if is_so && !runs { Ok(()) } else { Err(format!("qdevice runs: {runs}; {conf}")) }
    })?;
    println!("alone after {} ms", now_ms() - began);
    ensure!(writes(&n1)?, "/etc/pve takes no writes");
    exchanges_the_key(&lab)?;

    let recovered = now_ms();
    is_let_in_no_more(&lab, &n2, &w1)?;
    let lost = record(&lab, "n1")?.quorum_gaps(recovered, now_ms());
    ensure!(lost.is_empty(), "n1 lost quorum again: {lost:?}");
    joins_again(&lab, &nodes)
}

/// A witness that is not heard may be on the other side with n2.
fn is_named_too(lab: &Lab) -> Result<()> {
    let dead = ["--dead", "n2", "--yes-they-are-off", "n2", "--namespace", "pve"];
    let admin = lab.control_plane()?.kubeconfig();
    let refused = plugin(lab, &admin, &[&LINE[..], &dead].concat())?;
    println!("{}{}", refused.stdout, refused.stderr);
    ensure!(refused.code == 1 && refused.stderr.contains("w1, the witness, is not heard"));
    Ok(())
}

/// The dead one has the old key, and the spec lets what may need restarts begin by itself.
fn exchanges_the_key(lab: &Lab) -> Result<()> {
    wait_until(LONG, "another authkey", || {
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

/// n2 is switched on with its old file, and nothing holds it, as where it reaches nobody but the witness. With that one's vote
/// it would be a second cluster.
fn is_let_in_no_more(lab: &Lab, n2: &Host<'_>, w1: &Host<'_>) -> Result<()> {
    w1.boot()?;
    let store = "/etc/corosync/qnetd/nssdb";
    wait_until(LONG, "the witness to refuse n2", || {
        let held = w1.run(&["certutil", "-L", "-d", store]).map_err(|e| format!("{e:#}"))?;
        if held.contains("p,p,p") { Ok(()) } else { Err(held) }
    })?;
    lab.control_plane()?.stop_api_server()?;
    n2.boot()?;
    // What it was told by n1 is taken from it.
    n2.sh("rm -r /var/lib/pvecm-agent/held")?;
    // On a busy machine the device's daemon has failed at its first start.
    wait_until(LONG, "n2 to run with its old file", || {
        let start =
            "systemctl reset-failed corosync-qdevice; systemctl start corosync corosync-qdevice";
        n2.sh(start).map(|_| ()).map_err(|error| format!("{error:#}"))
    })?;
    wait_until(LONG, "QNetd to turn n2 away", || {
        let log = w1.run(&["journalctl", "-u", "corosync-qnetd"]).map_err(|e| format!("{e:#}"))?;
        if log.contains("marked as not trusted") { Ok(()) } else { Err(log) }
    })?;
    let said = quorumtool(n2)?;
    ensure!(
        said.contains("Quorate:          No") && said.contains("Total votes:      1"),
        "{said}"
    );
    n2.power_off()?;
    lab.control_plane()?.start_api_server()
}

/// With another key n2 votes again, and so does the witness for both.
fn joins_again(lab: &Lab, nodes: &[&str]) -> Result<()> {
    lab.host("n2")?.boot()?;
    for name in ["n2", "w1"] {
        ask(lab, &["host", "back", name])?;
    }
    wait_ready(lab, 2 * LONG)?;
    all_vote(lab, nodes, 3)
}
