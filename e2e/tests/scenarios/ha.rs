//! High availability is never active while something stalls the cluster, and never stays disarmed.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use pvecm_e2e::ha;
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;
use serde_json::json;

use crate::rolling_restart::one_at_a_time;
use crate::support::{
    apply, changes, file_in_force, formed, get, now_ms, wait_ready, wait_stalled, with_links,
};

const SOON: Duration = Duration::from_secs(60);
/// What the lab's agents wait after the last stage, and what asking and the stand-in take.
const ARMED_AGAIN: Duration = Duration::from_secs(20 + 40);

#[test]
fn a_change_that_stalls_hosts_waits_for_their_watchdogs_or_disarms_them_and_arms_them_again()
-> Result<()> {
    let lab = formed("ha")?;
    ha::install(&lab)?;
    wait_ha(&lab, "n2", "Idle")?;
    ha::add_guest(&lab.host("n2")?, 100)?;
    // The CRM master has a watchdog too, and the refusal names only one host.
    ha::make_master(&lab, "n2")?;
    wait_ha(&lab, "n2", "Active")?;
    let (before, began) = (file_in_force(&lab)?, now_ms());

    want_link_mode(&lab, "RoundRobin", "RequireIdle")?;
    let sentence = wait_stalled(&lab, "HaActive")?;
    println!("{sentence}");
    ensure!(sentence.contains("n2"), "the host is not named: {sentence}");
    ensure!(file_in_force(&lab)? == before, "it was carried out");

    want_link_mode(&lab, "RoundRobin", "Disarm")?;
    wait_ready(&lab, 2 * SOON)?;
    ensure!(file_in_force(&lab)?.contains("link_mode: rr"), "nothing was changed");
    ensure!(changes(&lab)?.last().is_some_and(|c| c["status"]["outcome"] == "Succeeded"));
    one_at_a_time(&lab, began)?;
    wait_ha(&lab, "n2", "Active")?;
    ensure!(ha::commands(&lab)? == ["disarm-ha", "arm-ha"], "asked for: {:?}", ha::commands(&lab)?);

    want_link_mode(&lab, "Passive", "Disarm")?;
    wait_ha(&lab, "n2", "Disarmed")?;
    lab.operator()?.kill()?;
    let clock = Instant::now();
    wait_until(ARMED_AGAIN, "the hosts to arm it alone", || {
        let asked = ha::commands(&lab).map_err(|error| format!("{error:#}"))?;
        if asked.last().is_some_and(|last| last == "arm-ha") && asked.len() > 2 {
            Ok(())
        } else {
            Err(format!("{asked:?}"))
        }
    })?;
    println!("armed by the hosts {:.1} s after the operator", clock.elapsed().as_secs_f64());
    wait_ha(&lab, "n2", "Active")
}

/// Asks for a link mode, which each daemon takes at its start alone.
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
