//! Manual edits of corosync.conf are reported within 15 s, with the host and the edited key, and
//! reverted if the spec says so. No host loses quorum.

use std::sync::mpsc::Receiver;
use std::time::{Duration, Instant};

use anyhow::{Result, bail, ensure};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::support::{
    CLUSTER, ForeignLock, HOSTS, apply, assert_undisturbed, changes, cmap, condition, current_conf,
    formed, get, now_ms, wait_ready, watch, with_links,
};

/// The time limit from an edit to its entry in the status.
const SHOWN: Duration = Duration::from_secs(15);
const SOON: Duration = Duration::from_secs(60);

const PVE: &str = "/etc/pve/corosync.conf";
const DISK: &str = "/etc/corosync/corosync.conf";
const LOCK: &str = "/etc/pve/priv/lock/file-corosync_conf";

#[test]
fn reports_and_reverts_manual_edits() -> Result<()> {
    let lab = formed("drift")?;
    let events = watch_drift(&lab)?;
    apply(&lab, &spec("Correct"))?;
    wait_ready(&lab, SOON)?;
    let began = now_ms();

    let edited = edit_through_pmxcfs(&lab, "token: 4000", "token: 3500")?;
    shown(&events, edited, "through /etc/pve", "totem.token", &HOSTS, Some("4000"))?;
    wait_reverted(&lab, edited)?;
    ensure!(current_conf(&lab)?.contains("token: 4000"), "the token was not reverted");

    let edited = edit_disk(&lab, "n3", "token: 4000", "token: 3500")?;
    shown(&events, edited, "on n3's disk", "totem.token", &["n3"], Some("4000"))?;
    wait_reverted(&lab, edited)?;
    current_conf(&lab)?;

    let edited = edit_runtime(&lab, "n2", &["totem.token", "u32", "3500"])?;
    shown(&events, edited, "in n2's daemon", "totem.token", &["n2"], Some("4000"))?;
    wait_reverted(&lab, edited)?;
    for host in HOSTS {
        let token = cmap(&lab, host, "runtime.config.totem.token")?;
        ensure!(token == "4125", "the token on {host} is {token}");
        let ping = cmap(&lab, host, "runtime.config.totem.interface.0.knet_ping_timeout")?;
        ensure!(ping == "2062", "the ping timeout on {host} is {ping}");
    }

    // A key that the spec does not manage is neither reverted nor reported.
    let count = changes(&lab)?.len();
    edit_through_pmxcfs(&lab, "debug: off", "debug: on")?;
    wait_until(SOON, "the edit on every disk", || {
        let text = current_conf(&lab).map_err(|error| format!("{error:#}"))?;
        if text.contains("debug: on") { Ok(()) } else { Err(text) }
    })?;
    wait_ready(&lab, SOON)?;
    ensure!(changes(&lab)?.len() == count, "an unmanaged key caused a change");
    ensure!(condition(&lab, "Drifted")?.0 == "False", "an unmanaged key counts as drift");
    assert_undisturbed(&lab, began)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn report_mode_keeps_edits_and_correction_waits_for_a_foreign_lock() -> Result<()> {
    let lab = formed("report")?;
    let events = watch_drift(&lab)?;
    apply(&lab, &spec("Report"))?;
    wait_ready(&lab, SOON)?;
    let began = now_ms();
    let count = changes(&lab)?.len();

    let edited = edit_through_pmxcfs(&lab, "token: 4000", "token: 3500")?;
    shown(&events, edited, "through /etc/pve", "totem.token", &HOSTS, Some("4000"))?;
    let edited = edit_disk(&lab, "n3", "debug: off", "debug: on")?;
    shown(&events, edited, "on n3's disk", "logging.debug", &["n3"], None)?;
    wait_until(SOON, "Ready to have the reason DriftReported", || {
        let ready = condition(&lab, "Ready").map_err(|error| format!("{error:#}"))?;
        if ready.1 == "DriftReported" { Ok(()) } else { Err(format!("{ready:?}")) }
    })?;
    ensure!(changes(&lab)?.len() == count, "a change was created although drift is only reported");
    ensure!(lab.host("n3")?.run(&["cat", DISK])?.contains("debug: on"), "the disk was touched");

    // No agent may write corosync.conf while another program holds Proxmox VE's lock.
    let lock = ForeignLock::take(&lab, LOCK)?;
    let before = lab.host("n1")?.run(&["cat", PVE])?;
    apply(&lab, &spec("Correct"))?;
    wait_until(SOON, "the change to be rolled back", || {
        let all = changes(&lab).map_err(|error| format!("{error:#}"))?;
        let last = all.last().map(|change| change["status"].clone()).unwrap_or_default();
        if all.len() > count && last["outcome"] == "RolledBack" {
            Ok(())
        } else {
            Err(last.to_string())
        }
    })?;
    println!("rolled back: {}", changes(&lab)?.pop().unwrap_or_default()["status"]["message"]);
    ensure!(
        lab.host("n1")?.run(&["cat", PVE])? == before,
        "/etc/pve was written under a foreign lock"
    );
    ensure!(lab.host("n3")?.run(&["cat", DISK])?.contains("debug: on"), "n3's disk was written");
    lock.give_back(&lab)?;
    wait_ready(&lab, SOON)?;
    ensure!(current_conf(&lab)?.contains("token: 4000"), "the token was not reverted");
    assert_undisturbed(&lab, began)
}

fn spec(drift: &str) -> Value {
    let mut spec = with_links(&json!([{"number": 0, "network": "10.50.0.0/24"}]));
    spec["spec"]["totem"] = json!({"tokenMillis": 4000});
    spec["spec"]["rollout"]["drift"] = json!(drift);
    spec
}

/// Edits /etc/pve/corosync.conf and increments its version, as an administrator would.
fn edit_through_pmxcfs(lab: &Lab, from: &str, to: &str) -> Result<Instant> {
    let script = format!(
        r#"v=$(sed -n 's/.*config_version: //p' {PVE})
           sed "s/config_version: $v/config_version: $((v + 1))/; s/{from}/{to}/" {PVE} > {PVE}.new
           mv {PVE}.new {PVE}; grep -q '{to}' {PVE}"#
    );
    let begun = Instant::now();
    lab.host("n1")?.run(&["sh", "-ec", &script])?;
    Ok(begun)
}

fn edit_disk(lab: &Lab, host: &str, from: &str, to: &str) -> Result<Instant> {
    let script = format!("sed -i 's/{from}/{to}/' {DISK}; grep -q '{to}' {DISK}");
    lab.host(host)?.run(&["sh", "-ec", &script])?;
    Ok(Instant::now())
}

fn edit_runtime(lab: &Lab, host: &str, value: &[&str]) -> Result<Instant> {
    lab.host(host)?.run(&[&["corosync-cmapctl", "-s"], value].concat())?;
    Ok(Instant::now())
}

/// The time of a watch event, `status.drift`, and the message of the `Drifted` condition.
pub(crate) type DriftEvent = (Instant, Value, String);

pub(crate) fn watch_drift(lab: &Lab) -> Result<Receiver<DriftEvent>> {
    // The separator is not a tab, which kubectl would expand into columns.
    let template =
        r#"{.status.drift}{"@"}{.status.conditions[?(@.type=="Drifted")].message}{"\n"}"#;
    watch(lab, "pveclusters", template, |line| {
        let (rows, message) = line.rsplit_once('@')?;
        Some((Instant::now(), serde_json::from_str(rows).ok()?, message.to_owned()))
    })
}

/// Waits for the `status.drift` entry with this corosync.conf key, these hosts and this spec value,
/// and for a message that names them. It reads watch events, because the edit may be reverted
/// within a second.
pub(crate) fn shown(
    events: &Receiver<DriftEvent>,
    edited: Instant,
    place: &str,
    key: &str,
    hosts: &[&str],
    spec: Option<&str>,
) -> Result<()> {
    let is_it = |row: &&Value| {
        row["key"] == key && row["hosts"] == json!(hosts) && row["spec"].as_str() == spec
    };
    let mut last = Value::Null;
    loop {
        let left = SHOWN.saturating_sub(edited.elapsed());
        let Ok((at, rows, message)) = events.recv_timeout(left) else {
            bail!("{key} edited {place} is not shown within {SHOWN:?}; last seen: {last}");
        };
        let row = rows.as_array().and_then(|rows| rows.iter().find(is_it));
        if let Some(row) = row.filter(|_| message.contains(key) && message.contains(hosts[0])) {
            let after = at.saturating_duration_since(edited).as_secs_f64();
            println!("{key} edited {place}: shown after {after:.1} s: {row}");
            return Ok(());
        }
        last = rows;
    }
}

pub(crate) fn wait_reverted(lab: &Lab, edited: Instant) -> Result<()> {
    wait_until(SOON, "the edit to be reverted", || {
        let cluster = get(lab, &["pvecluster", CLUSTER]).map_err(|error| format!("{error:#}"))?;
        let drifted = condition(lab, "Drifted").map_err(|error| format!("{error:#}"))?;
        let rows = &cluster["status"]["drift"];
        if drifted.0 == "False" && rows.is_null() { Ok(()) } else { Err(rows.to_string()) }
    })?;
    wait_ready(lab, SOON)?;
    println!("reverted and ready after {:.1} s", edited.elapsed().as_secs_f64());
    Ok(())
}
