//! A corosync cluster is created with a single `kubectl apply`.

mod power_cuts;

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_e2e::Host;
use pvecm_e2e::judge::remember_guests;
use pvecm_e2e::lab::Lab;

use crate::removal::authorizes;
use crate::support::{
    HOSTS, apply_sample, assert_no_alarm, changes, current_conf, get, kubectl, lab, now_ms, record,
    wait_ready,
};

const GUEST: &str = "/etc/pve/nodes/n1/qemu-server/100.conf";

#[test]
#[ignore = "CI runs it in shared_cluster"]
fn one_apply_forms_a_quorate_cluster() -> Result<()> {
    form_with_one_apply(&lab("forms")?)
}

pub fn form_with_one_apply(lab: &Lab) -> Result<()> {
    create_guest(lab)?;
    apply_sample(lab, "three-nodes.yaml")?;
    let took = wait_ready(lab, Duration::from_secs(60))?;
    println!("apply to Ready, three hosts: {:.1} s", took.as_secs_f64());
    print!("{}", kubectl(lab, &["get", "pve"])?);

    let conf = current_conf(lab)?;
    for host in HOSTS {
        ensure!(conf.contains(&format!("name: {host}")), "{host} is not listed in\n{conf}");
        let votes = lab.host(host)?.run(&["corosync-quorumtool", "-s"])?;
        ensure!(votes.contains("Expected votes:   3"), "{host}: {votes}");
        ensure!(votes.contains("Total votes:      3"), "{host}: {votes}");
    }
    let all = changes(lab)?;
    ensure!(all.len() == 1, "the cluster needed several changes: {all:?}");
    for host in lab.hosts() {
        assert_guest(&host)?;
        assert_quorum_kept(lab, host.name())?;
    }
    authorizes(lab, "n1", &HOSTS)?;
    assert_second_apply_changes_nothing(lab)?;
    assert_no_alarm(lab)
}

fn create_guest(lab: &Lab) -> Result<()> {
    let script = format!("mkdir -p $(dirname {GUEST}) && echo 'memory: 512' >{GUEST}");
    lab.host("n1")?.sh(&script)?;
    remember_guests(lab.state(), &lab.host("n1")?)
}

/// Checks that a host has the first node's guest.
fn assert_guest(host: &Host<'_>) -> Result<()> {
    let found = host.run(&["cat", GUEST])?;
    ensure!(found.trim() == "memory: 512", "{GUEST} on {} is `{found}`", host.name());
    Ok(())
}

fn assert_quorum_kept(lab: &Lab, host: &str) -> Result<()> {
    let record = record(lab, host)?;
    let quorate = record.first_quorate_after(0).context("the recorder never saw quorum")?;
    let lost = record.quorum_gaps(quorate, now_ms());
    ensure!(lost.is_empty(), "{host} lost quorum after its start: {lost:?}");
    Ok(())
}

/// The operator may still be updating the status. So the apply is repeated until no write coincides.
fn assert_second_apply_changes_nothing(lab: &Lab) -> Result<()> {
    let version = || {
        anyhow::Ok(get(lab, &["pvecluster", "three-nodes"])?["metadata"]["resourceVersion"].take())
    };
    let count = changes(lab)?.len();
    let mut is_quiet = false;
    for _ in 0..10 {
        let before = version()?;
        let output = apply_sample(lab, "three-nodes.yaml")?;
        ensure!(output.contains("unchanged"), "the second apply changed the object: {output}");
        is_quiet = version()? == before;
        if is_quiet {
            break;
        }
    }
    ensure!(is_quiet, "the cluster's object was written during each of ten applies");
    ensure!(changes(lab)?.len() == count, "the second apply caused a change");
    Ok(())
}
