//! The API server's store is restored from an older backup: the hosts keep their cluster, and nobody takes them back
//! to what was wanted then without being told to.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::support::{
    CLUSTER, HOSTS, apply, assert_undisturbed, changes, condition, file_in_force, formed, get,
    kubectl, now_ms, wait_ready, with_links,
};

const SOON: Duration = Duration::from_secs(60);

/// More than is written until everything here is over: by its revision the store is not what it was for hours.
const HOURS: u32 = 20_000;

/// The sample cluster with this priority of its link.
fn wanted(priority: u8, approval: &str) -> Value {
    let links = json!([{"number": 0, "network": "10.50.0.0/24", "priority": priority}]);
    let mut cluster = with_links(&links);
    cluster["spec"]["rollout"]["approval"] = json!(approval);
    cluster
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn an_api_server_from_last_night_takes_no_host_back_to_what_was_wanted_then() -> Result<()> {
    let lab = formed("restored")?;
    let began = now_ms();
    apply(&lab, &wanted(11, "Manual"))?;
    let old = waits(&lab, "`rollout.approval` is Manual")?;
    lab.control_plane()?.back_up()?;
    kubectl(
        &lab,
        &["patch", "pvechange", &old, "--type=merge", "-p", r#"{"spec":{"approved":true}}"#],
    )?;
    wait_ready(&lab, SOON)?;
    apply(&lab, &wanted(12, "Automatic"))?;
    wait_ready(&lab, SOON)?;
    let (text, newest) = (file_in_force(&lab)?, number(changes(&lab)?.last())?);
    ensure!(text.contains("knet_link_priority: 12"), "{text}");
    lab.etcd()?.grow_older(HOURS)?;

    // An operator that stands still meanwhile has read everything before, and knows of no restore.
    lab.operator()?.hold(true)?;
    lab.control_plane()?.restore()?;
    let restored = Instant::now();
    agents_refuse_what_is_past(&lab, &old)?;
    println!("refused {:.1} s after the restore", restored.elapsed().as_secs_f64());
    lab.operator()?.hold(false)?;
    let asks = waits(&lab, "the API server was restored from a backup")?;
    println!("{:.1} s after it: {}", restored.elapsed().as_secs_f64(), condition(&lab, "Ready")?.2);
    let next = number(changes(&lab)?.iter().find(|change| change["metadata"]["name"] == asks))?;
    ensure!(next > newest, "number {next} was given away before the restore, up to {newest}");
    ensure!(file_in_force(&lab)? == text, "the hosts were taken back");

    // The spec as it is kept elsewhere is all that it takes.
    apply(&lab, &wanted(12, "Automatic"))?;
    wait_ready(&lab, SOON)?;
    ensure!(file_in_force(&lab)? == text, "the hosts were changed");
    apply(&lab, &wanted(13, "Automatic"))?;
    wait_ready(&lab, SOON)?;
    ensure!(file_in_force(&lab)?.contains("knet_link_priority: 13"), "nothing is changed any more");
    assert_undisturbed(&lab, began)
}

fn number(change: Option<&Value>) -> Result<i64> {
    change.and_then(|change| change["spec"]["number"].as_i64()).context("there is no change")
}

/// Waits until a change waits for approval for this reason, and returns its name.
fn waits(lab: &Lab, why: &str) -> Result<String> {
    wait_until(SOON, &format!("a change to wait: {why}"), || {
        let (_, reason, said) = condition(lab, "Ready").map_err(|error| format!("{error:#}"))?;
        let name = said.split(' ').next().filter(|name| name.starts_with(CLUSTER));
        match name {
            Some(name) if reason == "WaitingForApproval" && said.contains(why) => {
                Ok(name.to_owned())
            }
            _ => Err(format!("{reason}: {said}")),
        }
    })
}

/// The store has a change again that the hosts have long obeyed; an operator that believes it releases its stage.
fn agents_refuse_what_is_past(lab: &Lab, change: &str) -> Result<()> {
    let release = ["patch", "pvechange", change, "--subresource=status", "--type=merge", "-p"];
    kubectl(lab, &[&release[..], &[r#"{"status":{"releasedStage":1}}"#]].concat())?;
    for host in HOSTS {
        wait_until(SOON, &format!("{host} to refuse {change}"), || {
            let found = get(lab, &["pvehost", host]).map_err(|error| format!("{error:#}"))?;
            let conditions = found["status"]["conditions"].as_array().cloned().unwrap_or_default();
            let applied = conditions.iter().find(|condition| condition["type"] == "Applied");
            let said =
                applied.map_or("", |applied| applied["message"].as_str().unwrap_or_default());
            if said.contains("is older than") { Ok(()) } else { Err(format!("{applied:?}")) }
        })?;
    }
    Ok(())
}
