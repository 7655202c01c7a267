//! HA is never active during a disruptive change, and is always re-armed afterwards.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use pvecm_e2e::ha;
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;
use serde_json::json;

use crate::rolling_restart::one_at_a_time;
use crate::support::{
    CLUSTER, apply, assert_no_alarm, changes, current_conf, formed, get, now_ms, script_under,
    wait_ready, wait_stalled, wait_stalled_with, with_links,
};

const GUIDE: &str = include_str!("../../../operator/docs/guides/apply.md");
const SOON: Duration = Duration::from_secs(60);
/// The time until HA must be re-armed: the agents' delay after the last stage, plus the time for
/// the command and the HA stand-in.
const ARMED_AGAIN: Duration = Duration::from_secs(20 + 40);

#[test]
fn a_disruptive_change_waits_for_idle_ha_or_disarms_and_rearms_it() -> Result<()> {
    let lab = formed("ha")?;
    ha::install(&lab)?;
    wait_ha(&lab, "n2", "Idle")?;
    ha::add_guest(&lab.host("n2")?, 100)?;
    // Make n2 the CRM master too. The master also has a watchdog, and the operator's refusal names
    // only one host.
    ha::make_master(&lab, "n2")?;
    for (host, state) in [("n1", "Idle"), ("n2", "Active"), ("n3", "Idle")] {
        wait_ha(&lab, host, state)?;
    }
    let before = current_conf(&lab)?;
    let began = now_ms();

    want_link_mode(&lab, "RoundRobin", "RequireIdle")?;
    let message = wait_stalled_with(&lab, "HaActive", &["n2"])?;
    println!("{message}");
    ensure!(current_conf(&lab)? == before, "it was carried out");

    want_link_mode(&lab, "RoundRobin", "Disarm")?;
    wait_ready(&lab, 2 * SOON)?;
    ensure!(current_conf(&lab)?.contains("link_mode: rr"), "nothing was changed");
    ensure!(changes(&lab)?.last().is_some_and(|c| c["status"]["outcome"] == "Succeeded"));
    one_at_a_time(&lab, began)?;
    wait_ha(&lab, "n2", "Active")?;
    ensure!(ha::commands(&lab)? == ["disarm-ha", "arm-ha"], "asked for: {:?}", ha::commands(&lab)?);

    want_link_mode(&lab, "Passive", "Disarm")?;
    wait_ha(&lab, "n2", "Disarmed")?;
    lab.operator()?.kill()?;
    let clock = Instant::now();
    wait_until(ARMED_AGAIN, "the agents to re-arm HA without the operator", || {
        let asked = ha::commands(&lab).map_err(|error| format!("{error:#}"))?;
        if asked.last().is_some_and(|last| last == "arm-ha") && asked.len() > 2 {
            Ok(())
        } else {
            Err(format!("{asked:?}"))
        }
    })?;
    println!(
        "re-armed by the agents {:.1} s after the operator was killed",
        clock.elapsed().as_secs_f64()
    );
    wait_ha(&lab, "n2", "Active")
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_change_starts_once_ha_is_stopped_as_the_guide_says() -> Result<()> {
    let commands: Vec<&str> = script_under(GUIDE, "## Stop HA yourself")?.lines().collect();
    let [stop_lrms, stop_managers, start] = commands[..] else {
        bail!("the guide has other commands: {commands:?}");
    };
    let lab = formed("ha-guide")?;
    let on_all_nodes = |line| lab.hosts().iter().try_for_each(|host| host.sh(line).map(drop));
    ha::install(&lab)?;
    ha::add_guest(&lab.host("n2")?, 100)?;
    wait_ha(&lab, "n2", "Active")?;
    want_link_mode(&lab, "RoundRobin", "RequireIdle")?;
    wait_stalled(&lab, "HaActive")?;

    on_all_nodes(stop_lrms)?;
    on_all_nodes(stop_managers)?;
    wait_ready(&lab, 4 * SOON)?;
    ensure!(current_conf(&lab)?.contains("link_mode: rr"), "nothing was changed");
    let problems = get(&lab, &["pvecluster", CLUSTER])?["status"]["problems"].to_string();
    ensure!(problems.contains("HA is stopped on all nodes"), "{problems}");
    assert_no_alarm(&lab)?;

    on_all_nodes(start)?;
    wait_ha(&lab, "n2", "Active")?;
    let expired = ha::expired_watchdogs(&lab)?;
    ensure!(expired.is_empty(), "the watchdog would have reset {expired:?}");
    Ok(())
}

/// Requests a link mode, which corosync only reads at startup.
fn want_link_mode(lab: &Lab, mode: &str, high_availability: &str) -> Result<()> {
    let mut cluster = with_links(&json!([{"number": 0, "network": "10.50.0.0/24"}]));
    cluster["spec"]["totem"] = json!({"linkMode": mode});
    let rollout = cluster["spec"]["rollout"].as_object_mut().context("no rollout")?;
    rollout.insert("maxRisk".to_owned(), json!("NodeRestart"));
    rollout.insert("highAvailability".to_owned(), json!(high_availability));
    rollout.insert("confirmTimeoutSeconds".to_owned(), json!(20));
    apply(lab, &cluster)
}

fn wait_ha(lab: &Lab, host: &str, state: &str) -> Result<()> {
    wait_until(SOON, &format!("high availability on {host} to be {state}"), || {
        let seen = get(lab, &["pvehost", host]).map_err(|error| format!("{error:#}"))?;
        let ha = &seen["status"]["ha"];
        if ha["state"] == state && ha["canDisarm"] == true { Ok(()) } else { Err(ha.to_string()) }
    })
}
