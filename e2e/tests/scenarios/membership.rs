//! Several members join or leave through one edit, and joins fail halfway.

use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use pvecm_e2e::lab::{Lab, Options};
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::removal::{edit, follows, of, votes};
use crate::support::{
    WRITES, apply, assert_no_alarm, changes, get, kubectl, now_ms, record, undisturbed_but_for,
    wait_ready,
};

const LONG: Duration = Duration::from_secs(120);
/// The time that the hosts have to confirm a stage, plus the time for its rollback.
const ROLLBACK_LIMIT: Duration = Duration::from_secs(10 + 5);
const BACKUPS: &str = "/var/lib/pve-cluster/backup";

fn lab_of(name: &str, hosts: u8) -> Result<Lab> {
    Lab::up(Options { hosts, ..Options::scenario(name) }, &mut |_| ())
}

#[test]
fn adds_two_members_and_removes_two_with_one_edit_each() -> Result<()> {
    let lab = lab_of("fivefold", 5)?;
    apply(&lab, &of(&["n1", "n2", "n3"]))?;
    wait_ready(&lab, LONG)?;
    let (began, seen) = edit(&lab, &["n1", "n2", "n3", "n4", "n5"], "n2", 2)?;
    follows(&seen, &[(3, 3), (4, 3), (4, 4), (5, 4), (5, 5)])?;
    for host in ["n1", "n2", "n3"] {
        undisturbed_but_for(&lab, host, began, &[&[1, 2, 3, 4], &[1, 2, 3, 4, 5]])?;
    }
    // This also removes n1, which has the lowest node ID and therefore writes corosync.conf.
    let (began, seen) = edit(&lab, &["n2", "n3", "n4"], "n2", 2)?;
    follows(&seen, &[(5, 5), (5, 4), (4, 4), (4, 3), (3, 3)])?;
    for host in ["n2", "n3", "n4"] {
        undisturbed_but_for(&lab, host, began, &[&[1, 2, 3, 4], &[2, 3, 4]])?;
        let tombstones = &get(&lab, &["pvehost", host])?["status"]["tombstones"];
        let ids: Vec<_> =
            tombstones.as_array().into_iter().flatten().map(|one| &one["nodeId"]).collect();
        ensure!(ids == [1, 5], "{host} has the tombstones {tombstones}");
    }
    let nodes = lab.host("n2")?.run(&["ls", "/etc/pve/nodes"])?;
    ensure!(nodes.split_whitespace().eq(["n2", "n3", "n4"]), "{nodes}");
    // A node that joins later receives the records of both removed nodes (tombstones).
    edit(&lab, &["n2", "n3", "n4", "n5"], "n2", 1)?;
    let tombstones = &get(&lab, &["pvehost", "n5"])?["status"]["tombstones"];
    ensure!(
        tombstones.as_array().is_some_and(|all| all.len() == 2),
        "n5 has the tombstones {tombstones}"
    );
    assert_no_alarm(&lab)
}

/// Detects the first step of a join, which only involves the joining host.
const KEY: &str = "test -e /etc/corosync/authkey";
/// The later steps, each with the command that detects it on the joining host.
const STEPS: [(&str, &str); 4] = [
    ("the start is prepared", r#"grep -q '"course":"Start"' /var/lib/pvecm-agent/ledger.json"#),
    ("the file is there", "test -e /etc/corosync/corosync.conf"),
    ("corosync runs", "systemctl is-active --quiet corosync"),
    ("pmxcfs has the file", "test -e /etc/pve/corosync.conf"),
];

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_join_killed_at_any_step_keeps_quorum_and_succeeds_on_retry() -> Result<()> {
    let lab = lab_of("jkill", 3)?;
    apply(&lab, &of(&["n1", "n2"]))?;
    wait_ready(&lab, LONG)?;
    let n3 = lab.host("n3")?;
    let began = now_ms();
    join_and_kill(&lab, "the key is there", KEY)?;
    apply(&lab, &paused(of(&["n1", "n2", "n3"])))?;
    n3.run(&["systemctl", "start", "pvecm-agent"])?;
    // The join waits with the authkey installed. Deleting the `PveChange` must remove the key.
    let all = changes(&lab)?;
    let open = all.iter().find(|change| change["status"]["outcome"].is_null());
    let name =
        open.and_then(|change| change["metadata"]["name"].as_str()).context("none is open")?;
    kubectl(&lab, &["delete", "pvechange", name])?;
    wait_clean(&lab)?;
    second_try(&lab)?;
    for (name, moment) in STEPS {
        join_and_kill(&lab, name, moment)?;
        // Pause, so that no retry starts during the checks.
        apply(&lab, &paused(of(&["n1", "n2", "n3"])))?;
        let took = wait_two_again(&lab)?;
        println!("killed when {name}: two members and no third {:.1} s later", took.as_secs_f64());
        n3.run(&["systemctl", "start", "pvecm-agent"])?;
        wait_clean(&lab)?;
        second_try(&lab)?;
    }
    ["n1", "n2"].iter().try_for_each(|host| {
        let lost = record(&lab, host)?.quorum_gaps(began, now_ms());
        ensure!(lost.is_empty(), "{host} lost quorum: {lost:?}");
        Ok(())
    })
}

/// Joins n3 and removes it again.
fn second_try(lab: &Lab) -> Result<()> {
    apply(lab, &of(&["n1", "n2", "n3"]))?;
    wait_ready(lab, LONG)?;
    edit(lab, &["n1", "n2"], "n1", 1).map(|_| ())
}

/// Starts the join of n3 and kills its agent at this step.
fn join_and_kill(lab: &Lab, name: &str, moment: &str) -> Result<()> {
    let killer = kill_and_stop_agent(lab, moment)?;
    apply(lab, &of(&["n1", "n2", "n3"]))?;
    let status = killer.wait_with_output().context("cannot wait for the kill script")?.status;
    ensure!(status.success(), "the agent was not killed when {name}: {status}");
    Ok(())
}

/// Polls on n3 itself, because a step finishes before a remote check or systemctl returns. The unit
/// is stopped too, or systemd would restart the agent and it would resume.
fn kill_and_stop_agent(lab: &Lab, moment: &str) -> Result<Child> {
    let script = format!(
        "agent=$(systemctl show --value --property=MainPID pvecm-agent); until {moment}; do :; \
         done; kill -KILL $agent; systemctl stop pvecm-agent"
    );
    let mut shell = lab.host("n3")?.command(&["timeout", "60", "sh", "-c", &script])?;
    shell.stdin(Stdio::null()).spawn().context("cannot watch for the moment")
}

/// Waits until the nodelist has only n1 and n2, and all expected votes are present.
fn wait_two_again(lab: &Lab) -> Result<Duration> {
    let began = Instant::now();
    wait_until(ROLLBACK_LIMIT, "the old nodelist to be restored", || {
        for name in ["n1", "n2"] {
            let host = lab.host(name).map_err(|error| format!("{error:#}"))?;
            let conf = host.run(&["cat", "/etc/corosync/corosync.conf"]);
            let conf = conf.map_err(|error| format!("{error:#}"))?;
            let listed = conf.matches("nodeid:").count();
            let counted = votes(&host);
            let whole = counted.is_some_and(|(expected, total)| expected == total);
            if listed != 2 || !whole {
                return Err(format!("{name}: {listed} are listed, votes {counted:?}"));
            }
        }
        Ok(())
    })?;
    Ok(began.elapsed())
}

/// Waits until n3 has no cluster files and a writable local /etc/pve.
fn wait_clean(lab: &Lab) -> Result<()> {
    let n3 = lab.host("n3")?;
    let script = format!(
        "! test -e /etc/corosync/corosync.conf && ! test -e /etc/corosync/authkey && ! systemctl \
         is-active --quiet corosync && ! test -e /etc/pve/corosync.conf && {WRITES}"
    );
    wait_until(LONG, "n3 to be clean", || {
        let output = n3.exec(&["sh", "-c", &script]).map_err(|error| format!("{error:#}"))?;
        if output.success() {
            return Ok(());
        }
        let left = n3.sh(&format!("ls /etc/corosync {BACKUPS}")).unwrap_or_default();
        Err(format!("{output:?}; there is {left}"))
    })
}

fn paused(mut spec: Value) -> Value {
    spec["spec"]["rollout"]["paused"] = json!(true);
    spec
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_first_node_keeps_quorum_when_a_joiner_does_not_start() -> Result<()> {
    let lab = lab_of("nostart", 2)?;
    apply(&lab, &of(&["n1"]))?;
    wait_ready(&lab, LONG)?;
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    let began = now_ms();
    n2.run(&["systemctl", "mask", "corosync"])?;
    apply(&lab, &of(&["n1", "n2"]))?;
    let rolled_back = wait_until(LONG, "the join to be rolled back", || {
        let all = changes(&lab).map_err(|error| format!("{error:#}"))?;
        let rolled_back = all.iter().find(|change| change["status"]["outcome"] == "RolledBack");
        rolled_back.map(|change| change["status"]["message"].to_string()).ok_or(format!("{all:?}"))
    })?;
    println!("RolledBack: {rolled_back}");
    ensure!(n1.run(&["cat", "/etc/pve/corosync.conf"])?.matches("nodeid:").count() == 1);
    let counted = votes(&n1).context("n1 reports no votes")?;
    ensure!(counted.0 == counted.1, "votes are missing: {counted:?}");
    undisturbed_but_for(&lab, "n1", began, &[])?;

    n2.run(&["systemctl", "unmask", "corosync"])?;
    let mut again = of(&["n1", "n2"]);
    again["spec"]["rollout"]["confirmTimeoutSeconds"] = json!(11);
    apply(&lab, &again)?;
    wait_ready(&lab, LONG)?;
    undisturbed_but_for(&lab, "n1", began, &[&[1, 2]])
}
