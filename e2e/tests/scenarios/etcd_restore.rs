//! After etcd is restored from a backup, the hosts are not reverted to the older spec without
//! approval.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::support::{
    CLUSTER, HOSTS, apply, assert_undisturbed, changes, condition, current_conf, formed, get,
    kubectl, now_ms, wait_ready, with_links,
};

/// Includes the 30 s for which a restarted API server denies status writes of changes.
const SOON: Duration = Duration::from_secs(90);

/// More etcd revisions than the rest of this test writes, so that the revision stays lower after
/// the restore.
const HOURS: u32 = 20_000;

/// Returns the sample cluster with this link priority and approval mode.
fn spec_with(priority: u8, approval: &str) -> Value {
    let links = json!([{"number": 0, "network": "10.50.0.0/24", "priority": priority}]);
    let mut cluster = with_links(&links);
    cluster["spec"]["rollout"]["approval"] = json!(approval);
    cluster
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn an_etcd_restore_does_not_revert_the_hosts() -> Result<()> {
    let lab = formed("restored")?;
    let began = now_ms();
    apply(&lab, &spec_with(11, "Manual"))?;
    let old = waits(&lab, "`rollout.approval` is Manual")?;
    lab.control_plane()?.back_up()?;
    kubectl(
        &lab,
        &["patch", "pvechange", &old, "--type=merge", "-p", r#"{"spec":{"approved":true}}"#],
    )?;
    wait_ready(&lab, SOON)?;
    apply(&lab, &spec_with(12, "Automatic"))?;
    wait_ready(&lab, SOON)?;
    let text = current_conf(&lab)?;
    let newest = number(changes(&lab)?.last())?;
    ensure!(text.contains("knet_link_priority: 12"), "{text}");
    lab.etcd()?.grow_older(HOURS)?;

    // The suspended operator keeps its caches and does not notice the restore yet.
    lab.operator()?.hold(true)?;
    lab.control_plane()?.restore()?;
    let restored = Instant::now();
    agents_refuse_old_change(&lab, &old)?;
    println!("refused {:.1} s after the restore", restored.elapsed().as_secs_f64());
    lab.operator()?.hold(false)?;
    let waiting = waits(&lab, "the spec was restored from a backup")?;
    println!("{:.1} s after it: {}", restored.elapsed().as_secs_f64(), condition(&lab, "Ready")?.2);
    let next = number(changes(&lab)?.iter().find(|change| change["metadata"]["name"] == waiting))?;
    ensure!(
        next > newest,
        "change number {next} was reused; {newest} was the highest before the restore"
    );
    ensure!(current_conf(&lab)? == text, "the hosts were reverted");

    // Reapplying the current spec is enough to recover.
    apply(&lab, &spec_with(12, "Automatic"))?;
    wait_ready(&lab, SOON)?;
    ensure!(current_conf(&lab)? == text, "the hosts were changed");
    apply(&lab, &spec_with(13, "Automatic"))?;
    wait_ready(&lab, SOON)?;
    ensure!(current_conf(&lab)?.contains("knet_link_priority: 13"), "a later edit was not applied");
    assert_undisturbed(&lab, began)
}

fn number(change: Option<&Value>) -> Result<i64> {
    change.and_then(|change| change["spec"]["number"].as_i64()).context("there is no change")
}

/// Waits until a change waits for approval for this reason, and returns its name.
fn waits(lab: &Lab, why: &str) -> Result<String> {
    wait_until(SOON, &format!("a change to wait: {why}"), || {
        let (_, reason, message) = condition(lab, "Ready").map_err(|error| format!("{error:#}"))?;
        let name = message.split(' ').next().filter(|name| name.starts_with(CLUSTER));
        match name {
            Some(name) if reason == "WaitingForApproval" && message.contains(why) => {
                Ok(name.to_owned())
            }
            _ => Err(format!("{reason}: {message}")),
        }
    })
}

/// Tells the hosts to run a restored change that they have already applied, and checks that they
/// refuse it.
fn agents_refuse_old_change(lab: &Lab, change: &str) -> Result<()> {
    let patch = ["patch", "pvechange", change, "--type=merge", "-p"];
    kubectl(lab, &[&patch[..], &[r#"{"spec":{"approved":true}}"#]].concat())?;
    let release = [&patch[..], &[r#"{"status":{"releasedStage":1}}"#, "--subresource=status"]];
    wait_until(SOON, "the API server to admit the release", || {
        kubectl(lab, &release.concat()).map_err(|error| format!("{error:#}"))
    })?;
    for host in HOSTS {
        wait_until(SOON, &format!("{host} to refuse {change}"), || {
            let found = get(lab, &["pvehost", host]).map_err(|error| format!("{error:#}"))?;
            let conditions = found["status"]["conditions"].as_array().cloned().unwrap_or_default();
            let applied = conditions.iter().find(|condition| condition["type"] == "Applied");
            let message =
                applied.map_or("", |applied| applied["message"].as_str().unwrap_or_default());
            if message.contains("is older than") { Ok(()) } else { Err(format!("{applied:?}")) }
        })?;
    }
    Ok(())
}
