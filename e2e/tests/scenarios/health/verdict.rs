//! Healthy means that the trials have passed, and nothing is hidden permanently.

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::{Lab, wait_until};
use serde_json::{Value, json};

use super::faults::verdict::{ALL, run};
use super::{SLOW, boot, check_all, crash, wait_healthy};
use crate::support::{CLUSTER, apply_editable, get, kubectl, lab, two_links, wait_for};

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn every_screen_shows_a_failed_trial_and_a_broken_node_stays_listed() -> Result<()> {
    check_all(|| editable_cluster("health-table"), ALL)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_dismissed_crash_hides_no_other_and_a_shutdown_without_a_journal_is_none() -> Result<()> {
    let lab = editable_cluster("health-dismiss")?;
    let first = crash_n3(&lab)?;
    let (is_fine, printed) = run(&lab, &["accept", "NodeCrashed", "--node", "n3"])?;
    ensure!(is_fine, "{printed}");
    wait_for_crash(&lab, |crash| crash.is_none())?;
    let way_back = "accept NodeCrashed --node n3 --withdraw --in three-nodes";
    for command in ["status", "check"] {
        ensure!(run(&lab, &[command])?.1.contains(way_back), "{command} lacks `{way_back}`");
    }
    wait_for(&lab, "n3", &format!("pvecm-agent doctor | grep -e '{way_back}'"))?;

    let second = crash_n3(&lab)?;
    ensure!(second["since"] != first["since"], "{second}");
    let evidence = second["evidence"].as_str().unwrap_or_default();
    ensure!(evidence.contains("last sign of life") && !evidence.contains("quorum"), "{evidence}");
    accept_in_spec(&lab, &json!([{"code": "NodeCrashed", "node": "n3", "at": second["since"]}]))?;
    wait_for_crash(&lab, |crash| crash.is_none())?;
    run(&lab, &["accept", "NodeCrashed", "--node", "n3", "--withdraw"])?;
    wait_for_crash(&lab, |crash| crash.is_some())?;

    // systemd does this before it unmounts a /var/log that is a file system of its own.
    let n3 = lab.host("n3")?;
    n3.sh("journalctl --sync; journalctl --relinquish-var")?;
    n3.power_off()?;
    n3.boot()?;
    n3.sh(
        "journalctl -q -b -1 | grep -q . && ! journalctl -q -b -1 UNIT=shutdown.target | grep .",
    )?;
    wait_for(&lab, "n3", "pvecm-agent doctor | grep 'after a clean shutdown'")?;
    wait_healthy(&lab)
}

pub fn editable_cluster(name: &str) -> Result<Lab> {
    let lab = lab(name)?;
    let mut spec = two_links();
    spec["spec"]["repairs"] = json!({"enabled": true});
    apply_editable(&lab, &spec)?;
    wait_healthy(&lab)?;
    Ok(lab)
}

/// Sets the list as a commit would, and waits until the operator has read it.
pub fn accept_in_spec(lab: &Lab, entries: &Value) -> Result<()> {
    let patch = json!({"spec": {"acceptedProblems": entries}}).to_string();
    kubectl(lab, &["patch", "pvecluster", CLUSTER, "--type=merge", "--patch", &patch])?;
    wait_until(SLOW, "the operator to read the spec", || {
        let cluster = get(lab, &["pvecluster", CLUSTER]).map_err(|error| format!("{error:#}"))?;
        let is_read = cluster["status"]["observedGeneration"] == cluster["metadata"]["generation"];
        if is_read { Ok(()) } else { Err(cluster["status"].to_string()) }
    })
}

/// Returns the problem that the crash has caused.
fn crash_n3(lab: &Lab) -> Result<Value> {
    lab.host("n3")?.sh("journalctl --sync")?;
    crash(lab, "n3")?;
    boot(lab, "n3")?;
    let problem = wait_for_crash(lab, |crash| crash.is_some())?;
    wait_healthy(lab)?;
    problem.context("the crash is listed")
}

fn wait_for_crash(lab: &Lab, is_awaited: fn(Option<&Value>) -> bool) -> Result<Option<Value>> {
    wait_until(SLOW, "the crash to be listed or dismissed", || {
        let cluster = get(lab, &["pvecluster", CLUSTER]).map_err(|error| format!("{error:#}"))?;
        let problems = &cluster["status"]["problems"];
        let crash =
            problems.as_array().into_iter().flatten().find(|it| it["code"] == "NodeCrashed");
        if is_awaited(crash) { Ok(crash.cloned()) } else { Err(problems.to_string()) }
    })
}
