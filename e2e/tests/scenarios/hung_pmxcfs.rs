//! Follows the troubleshooting page for an /etc/pve or a corosync that hangs.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use pvecm_e2e::Host;
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;

use crate::support::{formed, get, now_ms, undisturbed, wait_ready};

const SOON: Duration = Duration::from_secs(90);
const REPORTED_WITHIN: Duration = Duration::from_secs(15);
const BLOCKED_FILE: &str = "/etc/pve/nodes/n3/blocked";
/// Exists on n3 once pmxcfs has confirmed the creation of `BLOCKED_FILE`.
const CREATED_MARK: &str = "/root/created";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_restart_of_pmxcfs_ends_the_hang_and_the_agent_continues() -> Result<()> {
    let lab = formed("hungpmxcfs")?;
    let n3 = lab.host("n3")?;
    let began = now_ms();
    let agent = || n3.sh("systemctl show --property=MainPID pvecm-agent");
    let before = agent()?;
    freeze(&lab, "pve-cluster", "/etc/pve")?;

    n3.sh("systemctl restart pve-cluster")?;
    wait_host(&lab, "n3 to be ready", |ready| ready["status"] == "True")?;
    wait_ready(&lab, SOON)?;
    ensure!(agent()? == before, "the agent was restarted");
    undisturbed(&lab, &["n1", "n2"], began)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_corosync_that_hangs_is_reported_until_it_answers() -> Result<()> {
    let lab = formed("hungcorosync")?;
    freeze(&lab, "corosync", "corosync")?;
    lab.host("n3")?.sh("systemctl kill --signal=SIGCONT corosync")?;
    wait_host(&lab, "n3 to be ready", |ready| ready["status"] == "True")?;
    wait_ready(&lab, SOON)?;
    // n3 is alone for a moment before it rejoins. If it creates the file then, pmxcfs drops it again.
    let has = |host, path| anyhow::Ok(lab.host(host)?.exec(&["test", "-e", path])?.success());
    if has("n3", CREATED_MARK)? && !has("n1", BLOCKED_FILE)? {
        println!("n3 created {BLOCKED_FILE}, and pmxcfs dropped it");
        lab.expect_critical_problem("FileChangesLost");
    }
    Ok(())
}

/// Stops the daemon of a unit on n3, and checks that the status and `doctor` name the source.
fn freeze(lab: &Lab, unit: &str, source: &str) -> Result<()> {
    let n3 = lab.host("n3")?;
    let began = Instant::now();
    n3.sh(&format!("systemctl kill --signal=SIGSTOP {unit}"))?;
    // Like the LRM's status, this write hangs while it holds the kernel's lock of the directory.
    n3.sh(&format!("systemd-run --quiet sh -c 'true >{BLOCKED_FILE} && touch {CREATED_MARK}'"))?;
    wait_host(lab, "n3 to report the hang", |ready| ready["reason"] == "DoesNotAnswer")?;
    let reported = began.elapsed();
    let doctor = run_in_a_pipe(&n3, "doctor")?;
    let doctor_took = began.elapsed().saturating_sub(reported);
    println!("{unit}: reported after {reported:.1?}, doctor took {doctor_took:.1?}\n{doctor}");
    ensure!(doctor.trim_end().ends_with("exit code 1"), "doctor hangs");
    let names_it = |line: &str| line.contains(source) && line.contains("does not answer");
    ensure!(doctor.lines().any(names_it), "doctor does not name {source}");
    let observed = run_in_a_pipe(&n3, "observe --once")?;
    ensure!(observed.trim_end().ends_with("exit code 1"), "observe hangs: {observed}");
    let stored = run_in_a_pipe(&n3, "files log corosync.conf")?;
    ensure!(!stored.contains("exit code"), "the history cannot be read: {stored}");
    ensure!(reported <= REPORTED_WITHIN, "the hang was reported too late");
    let named = format!("{source} has not answered since 2");
    wait_host(lab, "n3 to name the source", |ready| ready["message"].to_string().contains(&named))
}

/// Returns the output and the exit code of a command of the agent. The output goes through a file,
/// because a process that cannot be killed would keep the test's own pipe open.
fn run_in_a_pipe(host: &Host<'_>, command: &str) -> Result<String> {
    host.sh(&format!(
        "timeout --signal=KILL 20 bash -o pipefail -c 'pvecm-agent {command} 2>&1 | cat' \
         >/root/output 2>&1 || echo exit code $? >>/root/output; cat /root/output"
    ))
}

/// Waits for a state of n3's `Ready` condition.
fn wait_host(lab: &Lab, what: &str, holds: impl Fn(&serde_json::Value) -> bool) -> Result<()> {
    wait_until(SOON, what, || {
        let host = get(lab, &["pvehost", "n3"]).map_err(|error| format!("{error:#}"))?;
        let conditions = &host["status"]["conditions"];
        let mut all = conditions.as_array().into_iter().flatten();
        let is_met = all.any(|condition| condition["type"] == "Ready" && holds(condition));
        if is_met { Ok(()) } else { Err(conditions.to_string()) }
    })
}
