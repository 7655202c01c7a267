//! A change completes without loss of quorum when the operator, an agent or the API server dies
//! during it.

use std::collections::BTreeSet;
use std::process::{Child, Stdio};
use std::sync::mpsc::Receiver;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use pvecm_e2e::chart;
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::support::{
    HOSTS, apply, apply_sample, assert_undisturbed, changes, condition, current_conf, formed, lab,
    now_ms, record, wait_connected, wait_ready, watch, with_links,
};

/// Includes the 30 s for which a restarted API server denies status writes of changes.
const SOON: Duration = Duration::from_secs(90);
const OUTAGE: Duration = Duration::from_secs(30);

/// A shell command that exits when the agent's state file (ledger) has a pending stage.
const UNTIL_PENDING: &str =
    r#"until grep -q '"pending":{' /var/lib/pvecm-agent/ledger.json; do :; done"#;

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn forms_a_cluster_when_the_operator_is_killed_in_every_stage() -> Result<()> {
    let lab = lab("opkill")?;
    apply_sample(&lab, "three-nodes.yaml")?;
    let mut operator = OperatorKiller::new(&lab)?;
    wait_until(Duration::from_secs(180), "the cluster to be ready", || {
        operator.kill_in_new_stages().map_err(|error| format!("{error:#}"))?;
        let ready = condition(&lab, "Ready").map_err(|error| format!("{error:#}"))?;
        let killed = &operator.killed;
        if ready.0 == "True" { Ok(()) } else { Err(format!("{ready:?}, killed in {killed:?}")) }
    })?;
    operator.kill_in_new_stages()?;
    let killed = operator.killed;
    let stages: BTreeSet<(i64, i64)> = changes(&lab)?.iter().flat_map(stages_of).collect();
    println!("operator killed in {} of {} stages", killed.len(), stages.len());
    ensure!(killed == stages, "killed only in {killed:?} of {stages:?}");
    for change in changes(&lab)? {
        ensure!(change["status"]["outcome"] == "Succeeded", "not succeeded: {change}");
    }
    current_conf(&lab)?;
    let founder = record(&lab, "n1")?;
    let since = founder.first_quorate_after(0).context("n1 was never quorate")?;
    let lost = founder.quorum_gaps(since, now_ms());
    ensure!(lost.is_empty(), "n1 lost quorum: {lost:?}");
    Ok(())
}

fn stages_of(change: &Value) -> Vec<(i64, i64)> {
    let number = change["spec"]["number"].as_i64().unwrap_or_default();
    let count = change["spec"]["plan"]["stages"].as_array().map_or(0, Vec::len);
    (1..=i64::try_from(count).unwrap_or(0)).map(|stage| (number, stage)).collect()
}

/// Kills the operator once in each stage that it releases to the hosts, and starts another
/// operator.
struct OperatorKiller<'lab> {
    lab: &'lab Lab,
    released: Receiver<(i64, i64)>,
    successor: Vec<Value>,
    killed: BTreeSet<(i64, i64)>,
}

impl<'lab> OperatorKiller<'lab> {
    fn new(lab: &'lab Lab) -> Result<Self> {
        // Use a watch, because polling would miss a short stage.
        let format = r#"{.spec.number} {.status.releasedStage}{"\n"}"#;
        let released = watch(lab, "pvechanges", format, |line| {
            let mut numbers = line.split(' ').map(str::parse);
            Some((numbers.next()?.ok()?, numbers.next()?.ok()?))
        })?;
        // Use a short leader lease, because each new operator waits for the previous one's lease to
        // expire.
        let successor = chart::objects(&[
            "--set=leaderElection.leaseDurationSeconds=4",
            "--set=leaderElection.renewDeadlineSeconds=3",
            "--set=leaderElection.retryPeriodSeconds=1",
        ])?;
        Ok(Self { lab, released, successor, killed: BTreeSet::new() })
    }

    fn kill_in_new_stages(&mut self) -> Result<()> {
        for (number, stage) in self.released.try_iter() {
            if stage > 0 && self.killed.insert((number, stage)) {
                self.lab.operator()?.kill()?;
                self.lab.operator()?.start_pod(0, &self.successor)?;
            }
        }
        Ok(())
    }
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn an_agent_killed_in_a_pending_stage_resumes_it() -> Result<()> {
    let lab = formed("agkill")?;
    let began = now_ms();
    for (round, host) in (1_u64..).zip(HOSTS) {
        let killer = kill_agent_when_pending(&lab, host)?;
        let link = json!([{"number": 0, "network": "10.50.0.0/24", "priority": 10 + round}]);
        apply(&lab, &with_links(&link))?;
        wait_ready(&lab, SOON)?;
        let status = killer.wait_with_output().context("cannot wait for the kill script")?.status;
        ensure!(status.success(), "the agent of {host} was not killed: {status}");
        let expected = format!("knet_link_priority: {}", 10 + round);
        ensure!(current_conf(&lab)?.contains(&expected), "{expected} was not applied");
        let restarts = ["systemctl", "show", "pvecm-agent", "--property=NRestarts", "--value"];
        let restarts = lab.host(host)?.run(&restarts)?;
        ensure!(restarts.trim() == "1", "{host}'s agent was restarted {} times", restarts.trim());
    }
    assert_undisturbed(&lab, began)
}

/// Polls on the host itself, because a stage can finish before a remote check returns.
fn kill_agent_when_pending(lab: &Lab, host: &str) -> Result<Child> {
    let script = format!("{UNTIL_PENDING}; systemctl kill --signal=KILL pvecm-agent");
    let mut shell = lab.host(host)?.command(&["timeout", "60", "sh", "-c", &script])?;
    shell.stdin(Stdio::null()).spawn().context("cannot watch the agent's ledger")
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_hosts_finish_a_stage_during_an_api_server_outage() -> Result<()> {
    let lab = formed("apioff")?;
    let began = now_ms();
    apply(
        &lab,
        &with_links(&json!([
            {"number": 0, "network": "10.50.0.0/24"}, {"number": 1, "network": "10.51.0.0/24"},
        ])),
    )?;
    lab.host("n1")?.run(&["timeout", "30", "sh", "-c", UNTIL_PENDING])?;
    lab.control_plane()?.stop_api_server()?;
    let stopped = Instant::now();
    wait_connected(&lab, 1, OUTAGE)?;
    let alone = ["grep", "-c", r#""pending":null"#, "/var/lib/pvecm-agent/ledger.json"];
    for host in HOSTS {
        wait_until(OUTAGE.saturating_sub(stopped.elapsed()), "the stage to be decided", || {
            let output = lab.host(host).and_then(|host| host.exec(&alone));
            match output {
                Ok(output) if output.success() => Ok(()),
                other => Err(format!("{host}: {other:?}")),
            }
        })?;
    }
    println!(
        "stage ended on every host {:.1} s after the API server",
        stopped.elapsed().as_secs_f64()
    );
    // Sleep on purpose: the agents must survive the whole outage.
    std::thread::sleep(OUTAGE.saturating_sub(stopped.elapsed()));
    lab.control_plane()?.start_api_server()?;
    wait_ready(&lab, SOON)?;
    ensure!(current_conf(&lab)?.contains("ring1_addr"), "the link is not in the file");
    assert_undisturbed(&lab, began)
}
