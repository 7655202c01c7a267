//! The `QDevice`, with a real corosync-qnetd on a separate host (the witness) and corosync-qdevice
//! on every node.

mod dead_nodes;
pub(crate) mod external;
mod lost_quorum;
pub mod takeover;

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use pvecm_e2e::Host;
use pvecm_e2e::lab::{Lab, Options};
use pvecm_e2e::network::Network;
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::removal::of;
use crate::support::{
    CLUSTER, apply, changes, condition, get, kubectl, now_ms, record, wait_ready,
};

const LONG: Duration = Duration::from_secs(120);

fn lab_of(name: &str, hosts: u8, witnesses: u8) -> Result<Lab> {
    Lab::up(Options { hosts, witnesses, ..Options::scenario(name) }, &mut |_| ())
}

/// Returns a cluster of these nodes with a managed `QDevice`.
pub(crate) fn with_qdevice(
    lab: &Lab,
    nodes: &[&str],
    witness: &str,
    algorithm: &str,
) -> Result<Value> {
    let mut spec = of(nodes);
    let address = lab.host(witness)?.address(Network::Mgmt);
    spec["spec"]["quorum"] = json!({"device": {"type": "Managed", "hostRef": {"name": witness},
        "address": address, "algorithm": algorithm}});
    Ok(spec)
}

/// Checks that the agent's installation has brought no corosync to a witness, and that `doctor`
/// does not ask for it.
pub(crate) fn runs_no_corosync(witness: &Host<'_>) -> Result<()> {
    let found = witness.sh("pgrep -ax corosync || true; find /usr/sbin -name corosync")?;
    ensure!(found.is_empty(), "the witness {} has corosync:\n{found}", witness.name());
    let report = witness.exec(&["pvecm-agent", "doctor"])?.stdout;
    ensure!(report.contains("qnetd") && !report.contains("apt install"), "{report}");
    Ok(())
}

/// Applies a spec, waits until the cluster is ready, and returns how long that took.
fn apply_and_wait(lab: &Lab, spec: &Value, what: &str) -> Result<Duration> {
    let began = Instant::now();
    apply(lab, spec)?;
    wait_ready(lab, LONG)?;
    println!("{what}: {:.1} s", began.elapsed().as_secs_f64());
    Ok(began.elapsed())
}

/// Returns the output of `corosync-quorumtool -s`.
fn quorumtool(host: &Host<'_>) -> Result<String> {
    host.exec(&["corosync-quorumtool", "-s"]).map(|output| output.stdout)
}

/// Waits until every node has the `QDevice` vote (`A,V,NMW` in each row) and this total.
fn all_vote(lab: &Lab, nodes: &[&str], votes: usize) -> Result<()> {
    for node in nodes {
        let host = lab.host(node)?;
        wait_until(Duration::from_secs(10), &format!("the QDevice's vote on {node}"), || {
            let output = quorumtool(&host).map_err(|error| format!("{error:#}"))?;
            let rows = output.matches("A,V,NMW").count();
            let total = format!("Total votes:      {votes}");
            let counts = output.contains(&total) && output.contains("Quorate Qdevice");
            if rows == nodes.len() && counts { Ok(()) } else { Err(output) }
        })?;
    }
    Ok(())
}

/// Checks that no node has a `QDevice` configured, running or enabled. With `forgotten`, the
/// certificates must be deleted too.
fn none_votes(lab: &Lab, nodes: &[&str], forgotten: bool) -> Result<()> {
    for node in nodes {
        let host = lab.host(node)?;
        let output = quorumtool(&host)?;
        let total = format!("Total votes:      {}", nodes.len());
        ensure!(!output.contains("Qdevice") && output.contains(&total), "{node}: {output}");
        let unit = host.exec(&["systemctl", "is-active", "corosync-qdevice"])?;
        ensure!(!unit.success(), "corosync-qdevice runs on {node}");
        let unit = host.exec(&["systemctl", "is-enabled", "corosync-qdevice"])?;
        ensure!(!unit.success(), "corosync-qdevice is enabled on {node}");
        let there = host.exec(&["test", "-e", "/etc/corosync/qdevice/net/nssdb"])?.success();
        ensure!(!(there && forgotten), "{node} has certificates");
        let conf = host.run(&["cat", "/etc/pve/corosync.conf"])?;
        ensure!(!conf.contains("device"), "{conf}");
    }
    Ok(())
}

/// Counts the nodes of a cluster that are connected to `QNetd`.
fn known_to(witness: &Host<'_>, cluster: &str) -> Result<usize> {
    let output = witness.run(&["corosync-qnetd-tool", "-l", "-c", cluster])?;
    Ok(output.matches("Node ID ").count())
}

/// Removes the `QDevice`, and checks that all nodes disconnect from the witness and keep quorum.
fn goes_off(lab: &Lab, nodes: &[&str], witness: &Host<'_>) -> Result<()> {
    let began = now_ms();
    let mut none = of(nodes);
    none["spec"]["quorum"] = json!({"device": {"type": "None"}});
    apply_and_wait(lab, &none, "QDevice removed")?;
    none_votes(lab, nodes, true)?;
    ensure!(known_to(witness, CLUSTER)? == 0);
    kept_quorum(lab, nodes, began)
}

/// Waits until the witness reports two connected nodes. Its agent only polls periodically.
fn reports_voters(lab: &Lab, witness: &str) -> Result<()> {
    wait_until(LONG, "the witness to report its connected nodes", || {
        let host = get(lab, &["pvehost", witness]).map_err(|error| format!("{error:#}"))?;
        let nodes = &host["status"]["witness"]["voters"][0]["addresses"];
        let are_two = nodes.as_array().is_some_and(|nodes| nodes.len() == 2);
        if are_two { Ok(()) } else { Err(nodes.to_string()) }
    })
}

/// Returns the certificate in a node's NSS database.
fn certificate(host: &Host<'_>) -> Result<String> {
    let store = "/etc/corosync/qdevice/net/nssdb";
    host.run(&["certutil", "-L", "-d", store, "-n", "Cluster Cert", "-a"])
}

pub(crate) fn kept_quorum(lab: &Lab, nodes: &[&str], from: u64) -> Result<()> {
    for node in nodes {
        let gaps = record(lab, node)?.quorum_gaps(from, now_ms());
        ensure!(gaps.is_empty(), "{node} lost quorum: {gaps:?}");
    }
    Ok(())
}

#[test]
fn two_nodes_and_a_witness_survive_one_failure() -> Result<()> {
    let lab = lab_of("witness", 2, 1)?;
    let nodes = ["n1", "n2"];
    apply(&lab, &of(&nodes))?;
    wait_ready(&lab, LONG)?;
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    let w1 = lab.host("w1")?;
    let began = now_ms();
    apply_and_wait(&lab, &with_qdevice(&lab, &nodes, "w1", "Auto")?, "QDevice added")?;
    all_vote(&lab, &nodes, 3)?;
    ensure!(known_to(&w1, "three-nodes")? == 2);
    reports_voters(&lab, "w1")?;
    runs_no_corosync(&w1)?;
    ensure!(certificate(&n1)? != certificate(&n2)?, "the nodes share a certificate");
    kept_quorum(&lab, &nodes, began)?;

    // n1 keeps quorum with the witness's vote, and n2 rejoins after it boots.
    let lost = now_ms();
    n2.crash()?;
    wait_until(LONG, "n1 alone with the witness", || {
        let output = quorumtool(&n1).map_err(|error| format!("{error:#}"))?;
        if output.contains("Total votes:      2") { Ok(()) } else { Err(output) }
    })?;
    ensure!(quorumtool(&n1)?.contains("Quorate:          Yes"));
    kept_quorum(&lab, &["n1"], lost)?;
    n2.boot()?;
    wait_ready(&lab, LONG)?;
    all_vote(&lab, &nodes, 3)?;
    let back = now_ms();

    // The agent restarts a stopped corosync-qdevice.
    n1.run(&["systemctl", "stop", "corosync-qdevice"])?;
    all_vote(&lab, &nodes, 3)?;

    // The two nodes keep quorum without the witness. Its agent would start corosync-qnetd again.
    w1.run(&["systemctl", "stop", "pvecm-agent"])?;
    w1.run(&["systemctl", "kill", "--signal=KILL", "corosync-qnetd"])?;
    w1.run(&["systemctl", "stop", "corosync-qnetd"])?;
    let output = wait_until(LONG, "the missing vote to be reported", || {
        let ready = condition(&lab, "Ready").map_err(|error| format!("{error:#}"))?;
        if ready.1 == "DeviceNotVoting" { Ok(ready.2) } else { Err(format!("{ready:?}")) }
    })?;
    println!("the witness is gone: {output}");
    kept_quorum(&lab, &nodes, back)?;
    w1.run(&["systemctl", "start", "corosync-qnetd", "pvecm-agent"])?;
    wait_ready(&lab, LONG)?;
    all_vote(&lab, &nodes, 3)?;

    goes_off(&lab, &nodes, &w1)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_qdevice_is_only_used_with_an_even_number_of_nodes() -> Result<()> {
    let lab = lab_of("parity", 4, 1)?;
    let all = ["n1", "n2", "n3", "n4"];
    apply(&lab, &of(&all[..2]))?;
    wait_ready(&lab, LONG)?;
    let began = now_ms();
    for count in [2, 3, 4, 3, 2] {
        let nodes = &all[..count];
        let mut spec = with_qdevice(&lab, nodes, "w1", "Auto")?;
        spec["spec"]["rollout"]["maxRisk"] = json!("NodeRestart");
        apply_and_wait(&lab, &spec, &format!("{count} nodes"))?;
        if count % 2 == 0 {
            all_vote(&lab, nodes, count + 1)?;
            ensure!(known_to(&lab.host("w1")?, "three-nodes")? == count);
        } else {
            none_votes(&lab, nodes, false)?;
        }
        kept_quorum(&lab, &["n1", "n2"], began)?;
    }
    let unsuccessful: Vec<_> = changes(&lab)?
        .into_iter()
        .filter(|change| change["status"]["outcome"] != "Succeeded")
        .collect();
    ensure!(unsuccessful.is_empty(), "{unsuccessful:?}");
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn changes_algorithm_certificates_and_witness_and_shares_a_witness() -> Result<()> {
    let lab = lab_of("wmove", 4, 2)?;
    let nodes = ["n1", "n2"];
    apply(&lab, &of(&nodes))?;
    wait_ready(&lab, LONG)?;
    let n1 = lab.host("n1")?;
    let began = now_ms();
    apply_and_wait(&lab, &with_qdevice(&lab, &nodes, "w1", "FFSplit")?, "ffsplit")?;
    apply_and_wait(&lab, &with_qdevice(&lab, &nodes, "w1", "LMS")?, "ffsplit -> lms")?;
    all_vote(&lab, &nodes, 3)?;
    ensure!(n1.run(&["corosync-qdevice-tool", "-s"])?.contains("LMS"));

    let before = certificate(&n1)?;
    let mut again = with_qdevice(&lab, &nodes, "w1", "LMS")?;
    again["spec"]["quorum"]["device"]["certificateGeneration"] = json!(1);
    apply_and_wait(&lab, &again, "other certificates")?;
    all_vote(&lab, &nodes, 3)?;
    ensure!(certificate(&n1)? != before, "n1 has the same certificate");

    apply_and_wait(&lab, &with_qdevice(&lab, &nodes, "w2", "FFSplit")?, "another witness")?;
    all_vote(&lab, &nodes, 3)?;
    ensure!(known_to(&lab.host("w1")?, "three-nodes")? == 0);
    ensure!(known_to(&lab.host("w2")?, "three-nodes")? == 2);
    reports_voters(&lab, "w2")?;

    // A second cluster with the same name is refused at this witness.
    let mut second = with_qdevice(&lab, &["n3", "n4"], "w2", "Auto")?;
    second["metadata"]["name"] = json!("second");
    second["spec"]["clusterName"] = json!("three-nodes");
    apply(&lab, &second)?;
    println!("the same name: {}", wait_condition(&lab, "second", "Stalled", "NameTaken")?);
    // The first cluster keeps using the witness after its `PveCluster` is deleted, so its name
    // stays reserved there. The second cluster could never get its QDevice, so it is not formed.
    kubectl(&lab, &["delete", "pvecluster", "three-nodes"])?;
    wait_condition(&lab, "second", "Stalled", "DeviceNameTaken")?;
    lab.host("n3")?.run(&["test", "!", "-e", "/etc/corosync/corosync.conf"])?;
    let holder = |lab: &Lab| {
        let w2 = get(lab, &["pvehost", "w2"])?;
        println!("w2 says: {}", w2["status"]["witness"]["voters"]);
        Ok::<_, anyhow::Error>(w2["status"]["clusters"][0]["name"].clone())
    };
    ensure!(holder(&lab)? == "three-nodes", "the name is another cluster's");
    kubectl(&lab, &["delete", "pvecluster", "second"])?;
    apply_and_wait(&lab, &with_qdevice(&lab, &nodes, "w2", "FFSplit")?, "adopted again")?;
    all_vote(&lab, &nodes, 3)?;
    second["spec"]["clusterName"] = json!("second");
    apply(&lab, &second)?;
    wait_condition(&lab, "second", "Ready", "")?;
    all_vote(&lab, &["n3", "n4"], 3)?;
    let w2 = lab.host("w2")?;
    ensure!(known_to(&w2, "three-nodes")? == 2 && known_to(&w2, "second")? == 2);
    kept_quorum(&lab, &nodes, began)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_qdevice_keeps_voting_until_its_new_address_is_reachable() -> Result<()> {
    let lab = lab_of("waddress", 2, 1)?;
    let nodes = ["n1", "n2"];
    let w1 = lab.host("w1")?;
    let mut spec = with_qdevice(&lab, &nodes, "w1", "Auto")?;
    apply_and_wait(&lab, &spec, "formed with a QDevice")?;
    let began = now_ms();
    let address = w1.address(Network::Net1);
    w1.cut(Network::Net1)?;
    spec["spec"]["quorum"]["device"]["address"] = json!(address);
    apply(&lab, &spec)?;
    let output = wait_condition(&lab, CLUSTER, "Reconciling", "RolledBack")?;
    ensure!(output.contains(&format!("cannot reach the witness at {address}")), "{output}");
    all_vote(&lab, &nodes, 3)?;

    w1.heal(Network::Net1)?;
    wait_ready(&lab, LONG)?;
    all_vote(&lab, &nodes, 3)?;
    let output = lab.host("n1")?.run(&["corosync-qdevice-tool", "-s"])?;
    ensure!(output.contains(&address), "{output}");
    kept_quorum(&lab, &nodes, began)
}

/// Waits until a cluster's condition is true, with this reason unless it is empty, and returns its
/// message.
fn wait_condition(lab: &Lab, cluster: &str, kind: &str, reason: &str) -> Result<String> {
    wait_until(LONG, &format!("{cluster}: {kind} {reason}"), || {
        let found = get(lab, &["pvecluster", cluster]).map_err(|error| format!("{error:#}"))?;
        let all = found["status"]["conditions"].as_array().cloned().unwrap_or_default();
        let is = |c: &&Value| {
            let is_so = c["type"] == kind && c["status"] == "True";
            is_so && (reason.is_empty() || c["reason"] == reason)
        };
        let message = all.iter().find(is).map(|c| c["message"].to_string());
        message.ok_or_else(|| format!("{all:?}"))
    })
}
