//! A corosync cluster is created with a single `kubectl apply`.

use std::time::Duration;

use anyhow::{Result, ensure};

use crate::support::{
    HOSTS, apply_sample, changes, current_conf, get, kubectl, lab, now_ms, record, wait_ready,
};

#[test]
fn one_apply_forms_a_quorate_cluster() -> Result<()> {
    let lab = lab("forms")?;
    apply_sample(&lab, "three-nodes.yaml")?;
    let took = wait_ready(&lab, Duration::from_secs(60))?;
    println!("apply to Ready, three hosts: {:.1} s", took.as_secs_f64());
    print!("{}", kubectl(&lab, &["get", "pve"])?);

    let conf = current_conf(&lab)?;
    for host in HOSTS {
        ensure!(conf.contains(&format!("name: {host}")), "{host} is not listed in\n{conf}");
        let votes = lab.host(host)?.run(&["corosync-quorumtool", "-s"])?;
        ensure!(votes.contains("Expected votes:   3"), "{host}: {votes}");
        ensure!(votes.contains("Total votes:      3"), "{host}: {votes}");
    }
    assert_founder_never_waited(&lab)?;
    assert_second_apply_changes_nothing(&lab)
}

/// The first node has a temporary extra vote, so it keeps quorum while a listed node has not
/// started yet.
fn assert_founder_never_waited(lab: &pvecm_e2e::lab::Lab) -> Result<()> {
    let founder = record(lab, "n1")?;
    let until = now_ms();
    let Some(quorate) = founder.first_quorate_after(0) else {
        anyhow::bail!("n1's recorder never saw it quorate");
    };
    let lost = founder.quorum_gaps(quorate, until);
    ensure!(lost.is_empty(), "n1 lost quorum after its start: {lost:?}");
    // pmxcfs restarts once to switch from local to cluster mode. It stays writable afterwards.
    let Some(writable) = founder.first_writable_after(quorate) else {
        anyhow::bail!("n1's /etc/pve never became writable");
    };
    let settled = founder.read_only_gaps(quorate, until).into_iter().map(|gap| gap.to_ms).max();
    let writable = settled.unwrap_or(writable).max(writable);
    let second = record(lab, "n2")?.first_quorate_after(0).unwrap_or(until);
    ensure!(writable < second, "n1's /etc/pve was read-only while n2 joined");
    Ok(())
}

fn assert_second_apply_changes_nothing(lab: &pvecm_e2e::lab::Lab) -> Result<()> {
    let before = get(lab, &["pvecluster", "three-nodes"])?["metadata"]["resourceVersion"].take();
    let count = changes(lab)?.len();
    let output = apply_sample(lab, "three-nodes.yaml")?;
    ensure!(output.contains("unchanged"), "the second apply changed the object: {output}");
    let after = get(lab, &["pvecluster", "three-nodes"])?["metadata"]["resourceVersion"].take();
    ensure!(before == after, "the cluster's object was written: {before} is now {after}");
    ensure!(changes(lab)?.len() == count, "the second apply caused a change");
    Ok(())
}
