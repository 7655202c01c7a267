//! Removals from a cluster with HA guests, and removals that are interrupted.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_e2e::ha;
use pvecm_e2e::judge::remember_guests;
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::full_restart::ask;
use crate::removal::{of, votes, wait_standalone};
use crate::support::{HOSTS, apply, changes, formed, get, kubectl, wait_ready};

const LONG: Duration = Duration::from_secs(120);
/// The locks of the lab's HA stand-in expire after 30 s.
const BEFORE_THE_LOCK_EXPIRES: Duration = Duration::from_secs(20);

/// The beginnings of the summaries of a removal's stages. The last stage ends the change.
const DISARM: &str = "Disarm high availability";
const STOP: &str = "Stop corosync and pmxcfs on n3";
const TAKE_OFF: &str = "Remove n3";
const CLEAN_UP: &str = "Archive the files of n3 in /etc/pve on n1";
const ARM: &str = "Re-arm high availability";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_node_that_crashed_with_an_ha_guest_is_replaced_while_the_survivors_use_ha() -> Result<()> {
    let lab = formed("ha-replace")?;
    apply(&lab, &spec(&HOSTS, "Automatic"))?;
    ha::install(&lab)?;
    let n1 = lab.host("n1")?;
    let n3 = lab.host("n3")?;
    ha::add_guest(&n1, 100)?;
    ha::add_guest(&n3, 300)?;
    n3.sh("echo 'cores: 1' >/etc/pve/nodes/n3/qemu-server/301.conf")?;
    ha::make_master(&lab, "n3")?;
    wait_ha(&lab, "n3", "Active")?;

    n3.crash()?;
    let dead = ["host", "dead", "n3", "--because", "disk died, unplugged"];
    eventually("n3 to be declared dead", || ask(&lab, &dead))?;
    // HA recovers guest 300 by itself. Moving guest 301 is the only manual step.
    n1.sh("mv /etc/pve/nodes/n3/qemu-server/301.conf /etc/pve/nodes/n1/qemu-server/")?;
    remember_guests(lab.state(), &n1)?;
    eventually("n3 to be removed and the authkey to be rotated", || {
        let status = get(&lab, &["pvehost", "n1"])?["status"].take();
        ensure!(status["authkey"]["generation"] == 1, "{}", outcomes(&lab)?);
        Ok(())
    })?;
    ensure!(votes(&n1) == Some((2, 2)), "{:?}", votes(&n1));

    lab.reinstall("n3")?;
    ha::install_on(&n3)?;
    eventually("the new machine to be accepted as n3", || {
        ask(&lab, &["host", "replace", "n3"])?;
        let spec = get(&lab, &["pvehost", "n3"])?["spec"].take();
        ensure!(spec["absence"].is_null(), "{spec}");
        Ok(())
    })?;
    eventually("the new machine to be a member", || {
        ensure!(votes(&n1) == Some((3, 3)), "{}", outcomes(&lab)?);
        Ok(())
    })?;
    wait_ready(&lab, LONG)?;
    for guest in [100, 300, 301] {
        n1.sh(&format!("ls /etc/pve/nodes/n[12]/qemu-server/{guest}.conf"))?;
    }
    ensure!(ha::commands(&lab)?.contains(&"disarm-ha".to_owned()), "HA was never disarmed");
    let succeeded = |change: &Value| change["status"]["outcome"] == "Succeeded";
    ensure!(changes(&lab)?.iter().all(succeeded), "{}", outcomes(&lab)?);
    is_armed_and_fenced_no_host(&lab)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_leaving_crm_master_hands_over_and_its_status_stays_until_the_crm_forgets_it() -> Result<()> {
    let lab = formed("ha-master")?;
    ha::install(&lab)?;
    let n1 = lab.host("n1")?;
    let n3 = lab.host("n3")?;
    ha::add_guest(&n1, 100)?;
    ha::make_master(&lab, "n3")?;
    wait_ha(&lab, "n3", "Active")?;

    apply(&lab, &spec(&["n1", "n2"], "Automatic"))?;
    eventually("corosync on n3 to stop", || n3.sh("! systemctl is-active corosync"))?;
    wait_until(BEFORE_THE_LOCK_EXPIRES, "another node to be CRM master", || {
        let manager = ha::manager_status(&n1).map_err(|error| format!("{error:#}"))?;
        if manager["master_node"] == "n3" { Err(manager.to_string()) } else { Ok(()) }
    })?;
    wait_ready(&lab, LONG)?;
    n3.run(&["systemctl", "is-active", "pve-ha-lrm"])?;
    eventually("the CRM to forget n3 and its directory to be deleted", || {
        n1.sh("! test -e /etc/pve/nodes/n3")
    })?;
    let manager = ha::manager_status(&n1)?;
    ensure!(manager["node_status"]["n3"].is_null(), "deleted too early: {manager}");
    // The CRM may miss n3's `lrm_status` once, after the agent has archived n3's directory and
    // before it writes a placeholder file.
    let log = ha::crm_log(&lab.host(&ha::master(&n1)?)?)?;
    ensure!(log.matches("n3/lrm_status").count() <= 1, "{log}");
    is_armed_and_fenced_no_host(&lab)
}

/// Without resources, no other CRM takes over, so nothing reads `arm-ha` until a resource is added.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_crm_master_leaves_a_cluster_whose_last_ha_resource_was_removed() -> Result<()> {
    let lab = formed("ha-dormant")?;
    ha::install(&lab)?;
    let n1 = lab.host("n1")?;
    ha::add_guest(&n1, 100)?;
    ha::make_master(&lab, "n3")?;
    wait_ha(&lab, "n3", "Active")?;
    n1.sh("ha-manager remove vm:100")?;

    apply(&lab, &spec(&["n1", "n2"], "Automatic"))?;
    wait_ready(&lab, LONG)?;
    let manager = ha::manager_status(&n1)?;
    ensure!(manager["master_node"] == "n3" && manager["disarm"].is_object(), "{manager}");

    n1.sh("ha-manager add vm:100")?;
    wait_ha(&lab, "n1", "Active")?;
    is_armed_and_fenced_no_host(&lab)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_removal_that_is_interrupted_after_each_of_its_stages_resumes() -> Result<()> {
    let lab = formed("resume")?;
    remove_with_interruptions(&lab, &[STOP, TAKE_OFF])?;
    ha::install(&lab)?;
    ha::add_guest(&lab.host("n1")?, 100)?;
    for interruptions in [&[DISARM, STOP, TAKE_OFF][..], &[CLEAN_UP], &[ARM]] {
        apply(&lab, &spec(&HOSTS, "Automatic"))?;
        wait_ready(&lab, LONG)?;
        remove_with_interruptions(&lab, interruptions)?;
        is_armed_and_fenced_no_host(&lab)?;
    }
    Ok(())
}

/// Removes n3. Each interruption ends the open change, so that the operator has to plan the rest.
fn remove_with_interruptions(lab: &Lab, after: &[&str]) -> Result<()> {
    let n1 = lab.host("n1")?;
    let marker = "/etc/pve/nodes/n3/marker";
    n1.sh(&format!("mkdir -p /etc/pve/nodes/n3 && touch {marker}"))?;
    apply(lab, &spec(&["n1", "n2"], "Manual"))?;
    for summary in after {
        interrupt_after(lab, summary).with_context(|| format!("after `{summary}`"))?;
    }
    apply(lab, &spec(&["n1", "n2"], "Automatic"))?;
    wait_ready(lab, LONG)?;
    wait_standalone(lab, "n3")?;
    ensure!(votes(&n1) == Some((2, 2)), "{:?}", votes(&n1));
    n1.sh(&format!("! test -e {marker}")).context("the files of n3 were not cleaned up")?;
    println!("resumed after {after:?}");
    Ok(())
}

/// Acts as the operator for one change: releases its stages to the hosts up to this one, and ends
/// the change there. A running operator would release the next stage before the test could stop it.
fn interrupt_after(lab: &Lab, summary: &str) -> Result<()> {
    let (change, last) = eventually("a change with that stage to wait for approval", || {
        let open = changes(lab)?.into_iter().rfind(|change| change["status"]["outcome"].is_null());
        let open = open.with_context(|| outcomes(lab).unwrap_or_default())?;
        let is_it =
            |stage: &Value| stage["summary"].as_str().is_some_and(|s| s.starts_with(summary));
        let last = items(&open["spec"]["plan"]["stages"]).position(is_it);
        Ok((open.clone(), last.with_context(|| open["spec"]["plan"]["summary"].to_string())?))
    })?;
    lab.operator()?.kill()?;
    let name = change["metadata"]["name"].as_str().context("a change without a name")?;
    let patch = |arguments: &[&str], body: Value| {
        let body = body.to_string();
        kubectl(
            lab,
            &[&["patch", "pvechange", name, "--type=merge", "-p", &body], arguments].concat(),
        )
    };
    patch(&[], json!({"spec": {"approved": true}}))?;
    for (number, stage) in (1..).zip(items(&change["spec"]["plan"]["stages"]).take(last + 1)) {
        patch(&["--subresource=status"], json!({"status": {"releasedStage": number}}))?;
        for member in items(&stage["group"]).chain(items(&stage["actions"])) {
            let host = member["host"].as_str().context("a member without a host")?;
            eventually(&format!("{host} to confirm stage {number} of {name}"), || {
                let applied = get(lab, &["pvehost", host])?["status"]["applied"].take();
                let is_it =
                    applied["change"] == change["spec"]["number"] && applied["stage"] == number;
                ensure!(is_it && applied["result"] == "Confirmed", "{applied}");
                Ok(())
            })?;
        }
    }
    patch(&["--subresource=status"], json!({"status": {"outcome": "Superseded"}}))?;
    lab.operator()?.start()
}

fn spec(nodes: &[&str], approval: &str) -> Value {
    let mut cluster = of(nodes);
    cluster["spec"]["rollout"]["highAvailability"] = json!("Disarm");
    cluster["spec"]["rollout"]["approval"] = json!(approval);
    cluster
}

fn is_armed_and_fenced_no_host(lab: &Lab) -> Result<()> {
    eventually("HA to be armed and guest 100 to be managed again", || {
        let manager = ha::manager_status(&lab.host("n1")?)?;
        let is_started = manager["service_status"]["vm:100"]["state"] == "started";
        ensure!(manager["disarm"].is_null() && is_started, "{manager}");
        Ok(())
    })?;
    let expired = ha::expired_watchdogs(lab)?;
    ensure!(expired.is_empty(), "the watchdog would have reset {expired:?}");
    Ok(())
}

fn wait_ha(lab: &Lab, host: &str, state: &str) -> Result<()> {
    eventually(&format!("{host} to report HA as {state}"), || {
        let reported = get(lab, &["pvehost", host])?["status"]["ha"].take();
        ensure!(reported["state"] == state, "{reported}");
        Ok(())
    })
}

/// The cluster's conditions and the status of every change, for a failure message.
fn outcomes(lab: &Lab) -> Result<String> {
    let line =
        |change: &Value| format!("{}: {}", change["spec"]["plan"]["summary"], change["status"]);
    let lines: Vec<String> = changes(lab)?.iter().map(line).collect();
    Ok(format!("{:?}\n{}", crate::support::condition(lab, "Ready")?, lines.join("\n")))
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn eventually<T>(what: &str, mut check: impl FnMut() -> Result<T>) -> Result<T> {
    wait_until(LONG, what, || check().map_err(|error| format!("{error:#}")))
}
