//! Removal of dead nodes from a cluster that has quorum only through its `QDevice`.

use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;
use serde_json::json;

use super::{LONG, all_vote, apply_and_wait, kept_quorum, lab_of, quorumtool, with_qdevice};
use crate::support::{changes, kubectl, now_ms, record};

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn removes_a_dead_node_of_two_together_with_the_qdevice() -> Result<()> {
    let lab = lab_of("widow", 2, 1)?;
    let nodes = ["n1", "n2"];
    let n1 = lab.host("n1")?;
    let mut spec = with_qdevice(&lab, &nodes, "w1", "Auto")?;
    spec["spec"]["rollout"]["maxRisk"] = json!("Outage");
    apply_and_wait(&lab, &spec, "formed with a QDevice")?;
    all_vote(&lab, &nodes, 3)?;
    let began = now_ms();
    lab.host("n2")?.crash()?;
    let absence = json!({"spec": {"absence": {"kind": "Dead", "because": "PDU port 7 off"}}});
    kubectl(&lab, &["patch", "pvehost", "n2", "--type=merge", "-p", &absence.to_string()])?;
    wait_until(LONG, "n1 alone", || {
        let conf = n1.run(&["cat", "/etc/corosync/corosync.conf"]);
        let conf = conf.map_err(|error| format!("{error:#}"))?;
        let is_alone = conf.matches("nodeid:").count() == 1 && !conf.contains("device");
        if is_alone { Ok(()) } else { Err(explain_changes(&lab)) }
    })?;
    println!(
        "removed {:.1} s after the power loss",
        Duration::from_millis(now_ms() - began).as_secs_f64()
    );
    // If corosync-qdevice stops after the QDevice was removed from corosync.conf, the QDevice stays
    // registered without votes until corosync restarts.
    wait_until(LONG, "corosync-qdevice to be off", || {
        let unit = n1.exec(&["systemctl", "is-active", "corosync-qdevice"]);
        let runs = unit.map_err(|error| format!("{error:#}"))?.success();
        let output = quorumtool(&n1).map_err(|error| format!("{error:#}"))?;
        let counts =
            output.contains("Expected votes:   1") && output.contains("Total votes:      1");
        if counts && !runs { Ok(()) } else { Err(output) }
    })?;
    // As the plan warns, quorum is lost briefly: corosync drops the QDevice's vote before it stops
    // expecting it.
    let gaps = record(&lab, "n1")?.quorum_gaps(began, now_ms());
    println!("without quorum: {gaps:?}");
    let long = gaps.iter().any(|gap| gap.to_ms - gap.from_ms > 50);
    ensure!(gaps.len() <= 1 && !long, "n1 lost quorum: {gaps:?}");
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn removes_a_dead_node_of_three_and_restores_the_lms_votes() -> Result<()> {
    remove_dead("lastman", &["n1", "n2"], &["n3"], "LMS", 5, 3)
}

/// One of two sites fails, with half of the nodes.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn removes_two_dead_nodes_of_four_and_restores_the_qdevice() -> Result<()> {
    remove_dead("rooms", &["n1", "n2"], &["n3", "n4"], "Auto", 5, 3)
}

/// The survivors have quorum through the `QDevice` and remove the lost nodes. `before` and `after`
/// are the total votes.
fn remove_dead(
    name: &str,
    left: &[&str],
    dead: &[&str],
    algorithm: &str,
    before: usize,
    after: usize,
) -> Result<()> {
    let all = [left, dead].concat();
    let lab = lab_of(name, u8::try_from(all.len())?, 1)?;
    let mut spec = with_qdevice(&lab, &all, "w1", algorithm)?;
    spec["spec"]["rollout"]["maxRisk"] = json!("Outage");
    apply_and_wait(&lab, &spec, "formed with a QDevice")?;
    all_vote(&lab, &all, before)?;
    let lost = now_ms();
    dead.iter().try_for_each(|node| lab.host(node)?.crash())?;
    let first = lab.host(left[0])?;
    wait_until(LONG, "the survivors to form a quorate membership", || {
        let output = quorumtool(&first).map_err(|error| format!("{error:#}"))?;
        let alone = format!("Nodes:            {}", left.len());
        if output.contains(&alone) && output.contains("Quorate:          Yes") {
            Ok(())
        } else {
            Err(output)
        }
    })?;
    kept_quorum(&lab, left, lost)?;
    let began = now_ms();
    let absence = json!({"spec": {"absence": {"kind": "Dead", "because": "PDU port 7 off"}}});
    for node in dead {
        kubectl(&lab, &["patch", "pvehost", node, "--type=merge", "-p", &absence.to_string()])?;
    }
    wait_until(LONG, "the lost nodes to be removed and the QDevice to be restored", || {
        let conf = first.run(&["cat", "/etc/corosync/corosync.conf"]);
        let conf = conf.map_err(|error| format!("{error:#}"))?;
        let is_so = conf.matches("nodeid:").count() == left.len() && conf.contains("device");
        if is_so { Ok(()) } else { Err(explain_changes(&lab)) }
    })?;
    all_vote(&lab, left, after)?;
    println!(
        "{:.1} s after they were declared dead",
        Duration::from_millis(now_ms() - began).as_secs_f64()
    );
    for node in left {
        let gaps = record(&lab, node)?.quorum_gaps(began, now_ms());
        println!("{node} without quorum: {gaps:?}");
        let long = gaps.iter().any(|gap| gap.to_ms - gap.from_ms > 50);
        ensure!(gaps.len() <= 1 && !long, "{node} lost quorum: {gaps:?}");
    }
    Ok(())
}

/// Returns the summary and outcome of every change, for a failure message.
fn explain_changes(lab: &Lab) -> String {
    let all = changes(lab).unwrap_or_default();
    let ends = all.iter().map(|change| {
        format!("{}: {}", change["spec"]["plan"]["summary"], change["status"]["outcome"])
    });
    ends.collect::<Vec<_>>().join("; ")
}
