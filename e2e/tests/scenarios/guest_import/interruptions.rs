//! The joining host's agent is killed, or its power is cut, at each step of a join with guests.

use std::process::Stdio;

use anyhow::{Context, Result, ensure};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use super::{
    DEFAULTS, FILES, LONG, STAGED, assert_imported, assert_not_joined, equip, pair_and_joiner,
    patch_host, wait_asked, wait_ended, wait_reported, write,
};
use crate::bad_edits::restart_each;
use crate::full_restart::ask;
use crate::removal::of;
use crate::support::{HOSTS, apply, changes, now_ms, record, wait_ready, wait_stalled};

const DATABASE: &str = "test -e /var/lib/pve-cluster/config.db";
const NO_DATABASE: &str = "! test -e /var/lib/pve-cluster/config.db";
const IS_STAGED: &str = "test -e /var/lib/pvecm-agent/import/storage.cfg";
const HAS_CONF: &str = "test -e /etc/pve/corosync.conf";

/// A step, and the shell conditions that become true in turn on n3 until that step.
type Step = (&'static str, &'static [&'static str]);

const STEPS: [Step; 8] = [
    ("it stages its files", &["test -e /var/lib/pvecm-agent/import"]),
    ("its pmxcfs stops", &[IS_STAGED, "! test -e /etc/pve/own"]),
    ("its database is set aside", &[NO_DATABASE]),
    ("its database is empty", &[NO_DATABASE, DATABASE]),
    ("it has the cluster's database", &[HAS_CONF, "test -e /etc/pve/nodes/n1"]),
    (
        "the join is committed",
        &[HAS_CONF, "grep -q '\"pending\":null' /var/lib/pvecm-agent/ledger.json"],
    ),
    ("one file is imported", &[HAS_CONF, "test -e /etc/pve/firewall/100.fw"]),
    (
        "one guest is unstaged",
        &[HAS_CONF, "! test -e /var/lib/pvecm-agent/import/qemu-server/100.conf"],
    ),
];

#[derive(Debug, Clone, Copy)]
enum Fault {
    Kill,
    PowerCut,
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_killed_agent_or_a_power_cut_at_any_step_loses_no_file() -> Result<()> {
    let lab = pair_and_joiner("importcut")?;
    patch_host(&lab, "n3", &json!({"importGuests": true}))?;
    let began = now_ms();
    let faults = [Fault::Kill, Fault::PowerCut];
    for (step, fault) in STEPS.into_iter().flat_map(|step| faults.map(|fault| (step, fault))) {
        interrupt(&lab, step, fault).with_context(|| format!("{fault:?} when {}", step.0))?;
    }
    take_an_id_after_the_commit(&lab)?;
    for host in ["n1", "n2"] {
        let lost = record(&lab, host)?.quorum_gaps(began, now_ms());
        ensure!(lost.is_empty(), "{host} lost quorum: {lost:?}");
    }
    restart_each(&lab)?;
    assert_imported(&lab)
}

/// Interrupts a join, checks either outcome, and returns to a standalone n3 with its guests.
fn interrupt(lab: &Lab, (step, conditions): Step, fault: Fault) -> Result<()> {
    let n3 = lab.host("n3")?;
    let change = join_until(lab, conditions)?;
    let staged = n3.sh(&format!("find {STAGED} -type f 2>/dev/null | wc -l"))?;
    match fault {
        Fault::Kill => n3.sh("systemctl kill --signal=KILL pvecm-agent").map(drop)?,
        Fault::PowerCut => n3.crash().and_then(|()| n3.boot())?,
    }
    let outcome = wait_ended(lab, &change)?["outcome"].clone();
    println!("{fault:?} when {step}, with {} files staged: {outcome}", staged.trim());
    if outcome == "Succeeded" {
        wait_ready(lab, LONG)?;
        assert_imported(lab)?;
        return remove_again(lab);
    }
    ensure!(outcome == "RolledBack", "the join ended as {outcome}");
    wait_until(LONG, "n3 to have its own database", || {
        assert_not_joined(lab).map_err(|error| format!("{error:#}"))
    })?;
    // The edit also renews the retry budget.
    apply(lab, &of(&["n1", "n2"]))?;
    wait_ready(lab, LONG).map(drop)
}

/// Approves the join, and suspends n3's agent once the conditions have come true. It polls on the
/// host itself, because a step finishes before a remote check returns.
fn join_until(lab: &Lab, conditions: &[&str]) -> Result<String> {
    let n3 = lab.host("n3")?;
    apply(lab, &of(&HOSTS))?;
    let change = wait_asked(lab)?;
    let agent = n3.run(&["systemctl", "show", "--value", "--property=MainPID", "pvecm-agent"])?;
    let waits: Vec<_> = conditions.iter().map(|it| format!("until {it}; do :; done")).collect();
    let script = format!("{}; kill -STOP {}", waits.join("; "), agent.trim());
    let mut shell = n3.command(&["timeout", "90", "sh", "-c", &script])?;
    let mut watcher = shell.stdin(Stdio::null()).spawn().context("cannot watch for the step")?;
    ask(lab, &["approve", &change, "--allow-lost-settings"])?;
    let status = watcher.wait()?;
    ensure!(
        status.success(),
        "n3 did not reach the step: {}\nThe last plans were: {:#?}",
        wait_ended(lab, &change)?,
        last_plans(lab)?
    );
    Ok(change)
}

/// The stages' summaries of the two newest changes. They show why a join was planned again.
fn last_plans(lab: &Lab) -> Result<Vec<String>> {
    let summaries = |change: &Value| {
        let stages = change["spec"]["plan"]["stages"].as_array().into_iter().flatten();
        stages.map(|stage| stage["summary"].to_string()).collect()
    };
    Ok(changes(lab)?.iter().rev().take(2).map(summaries).collect())
}

fn remove_again(lab: &Lab) -> Result<()> {
    let n1 = lab.host("n1")?;
    write(&n1, "/etc/pve/storage.cfg", DEFAULTS)?;
    FILES
        .iter()
        .try_for_each(|(path, _)| n1.run(&["rm", &format!("/etc/pve/{path}")]).map(drop))?;
    wait_reported(lab, "n3", "guests", &json!(null))?;
    wait_reported(lab, "n3", "references", &json!(null))?;
    apply(lab, &of(&["n1", "n2"]))?;
    wait_reported(lab, "n3", "cluster", &json!(null))?;
    wait_ready(lab, LONG)?;
    equip(lab)
}

/// Another guest gets an ID between the commit and the import. Then follows the advice.
fn take_an_id_after_the_commit(lab: &Lab) -> Result<()> {
    let n1 = lab.host("n1")?;
    let n3 = lab.host("n3")?;
    let holder = "/etc/pve/nodes/n3/pvecm-flush";
    let change = join_until(lab, &[IS_STAGED])?;
    // The agent cannot remove a directory that has a file, which holds up the import.
    n1.sh(&format!("mkdir -p {holder} && touch {holder}/file"))?;
    n3.sh("systemctl kill --signal=CONT pvecm-agent")?;
    wait_ended(lab, &change)?;
    wait_stalled(lab, "ImportFailed")?;
    let taken = "/etc/pve/nodes/n1/qemu-server/101.conf";
    write(&n1, taken, "name: theirs\n")?;
    n1.sh(&format!("rm {holder}/file"))?;
    wait_until(LONG, "the conflict to be reported", || {
        let message = wait_stalled(lab, "ImportFailed").map_err(|error| format!("{error:#}"))?;
        let names_it = message.contains("guest ID 101 is in use in /etc/pve/nodes/n1");
        if names_it { Ok(()) } else { Err(message) }
    })?;
    n3.sh(&format!("test -e {STAGED}/lxc/101.conf && test -e /etc/pve/{}", FILES[0].0))?;
    n1.run(&["rm", taken])?;
    wait_ready(lab, LONG)?;
    assert_imported(lab)
}
