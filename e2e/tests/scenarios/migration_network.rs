//! The migration and replication settings in datacenter.cfg. All other bytes of the file are
//! preserved, and corosync is not affected.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::network::Network;
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::drift::{shown, wait_reverted, watch_drift};
use crate::full_restart::ask;
use crate::support::{
    CLUSTER, ForeignLock, HOSTS, apply, assert_no_alarm, assert_undisturbed, changes, condition,
    current_conf, formed, get, now_ms, wait_ready, wait_stalled, wait_stalled_with, with_links,
};

const SOON: Duration = Duration::from_secs(60);
const FILE: &str = "/etc/pve/datacenter.cfg";
const LOCK: &str = "/etc/pve/priv/lock/file-datacenter_cfg";

/// A manually edited file with comments, mixed line endings, an invalid line and a non-UTF-8 byte.
const BY_HAND: &[u8] =
    b"# our datacenter\r\n#\nkeyboard: de\r\n  # aside\nodd line\nfuture-key:  \xfc \n\
mac_prefix: BC:24:11\n\n# the end\n";

#[test]
#[ignore = "CI runs it in shared_cluster"]
fn sets_changes_and_removes_the_migration_network() -> Result<()> {
    set_change_and_remove(&formed("migration")?)
}

pub fn set_change_and_remove(lab: &Lab) -> Result<()> {
    let reported = watch_drift(lab)?;
    let began = now_ms();
    let corosync = current_conf(lab)?;
    lab.host("n1")?.write_file("/root/datacenter.cfg", BY_HAND, 0o644)?;
    lab.host("n1")?.run(&["cp", "/root/datacenter.cfg", FILE])?;

    let set = json!({"migration": {"type": "Secure", "network": "10.52.0.0/24"}});
    want(lab, &set)?;
    reads(lab, &with("migration: secure,network=10.52.0.0/24\n"))?;

    let insecure =
        json!({"type": "Insecure", "network": "10.51.0.0/24", "unencryptedTraffic": "Accepted"});
    let changed = json!({"migration": insecure, "replication": {"type": "Secure"}});
    the_plan_shows_the_lines(lab, &changed)?;
    want(lab, &changed)?;
    let text = "migration: insecure,network=10.51.0.0/24\nreplication: secure\n";
    reads(lab, &with(text))?;

    let before = with(text);
    unusable_networks_are_refused(lab, &before)?;
    reads(lab, &with("migration: secure,network=10.52.0.0/24\nreplication: secure\n"))?;

    // A manual edit of a line that the spec manages is reverted. An edit of any other line stays.
    let edit = format!(
        "sed 's/secure,network/insecure,network/; s/keyboard: de/keyboard: fr/' {FILE} > \
         {FILE}.new && mv {FILE}.new {FILE}"
    );
    lab.host("n2")?.sh(&edit)?;
    let edited = Instant::now();
    let expected = Some("secure,network=10.52.0.0/24");
    shown(&reported, edited, "in datacenter.cfg", "datacenter.migration", &HOSTS, expected)?;
    wait_reverted(lab, edited)?;
    let keyboard = |bytes: Vec<u8>| replaced(&bytes, b"keyboard: de", b"keyboard: fr");
    let text = "migration: secure,network=10.52.0.0/24\nreplication: secure\n";
    reads(lab, &keyboard(with(text)))?;

    want(lab, &json!({"migration": {"type": "Default"}, "replication": {"type": "Default"}}))?;
    reads(lab, &keyboard(BY_HAND.to_vec()))?;
    ensure!(current_conf(lab)? == corosync, "corosync.conf was touched");
    let all = changes(lab)?;
    println!("{} changes", all.len());
    assert_undisturbed(lab, began)?;
    assert_no_alarm(lab)
}

/// A host with two addresses in the network, or none, blocks the change until that is fixed.
fn unusable_networks_are_refused(lab: &Lab, before: &[u8]) -> Result<()> {
    lab.host("n2")?.sh("ip address add 10.52.0.33/24 dev net2")?;
    wait_until(SOON, "the second address to be reported", || {
        let reported = get(lab, &["pvehost", "n2"]).map_err(|error| format!("{error:#}"))?;
        let reported = reported["status"]["addresses"].to_string();
        if reported.contains("10.52.0.33/24") { Ok(()) } else { Err(reported) }
    })?;
    let count = changes(lab)?.len();
    let desired = json!({"migration": {"type": "Secure", "network": "10.52.0.0/24"},
        "replication": {"type": "Secure"}});
    apply(lab, &spec(&desired))?;
    let message = wait_stalled_with(
        lab,
        "TransferNetworkUnfit",
        &["n2 has 10.52.0.2 and 10.52.0.33 in 10.52.0.0/24"],
    )?;
    println!("{message}");
    println!("{}", ask(lab, &["explain", CLUSTER])?);

    lab.host("n3")?.sh("ip address del 10.52.0.3/24 dev net2")?;
    wait_until(SOON, "the host without an address to be named as well", || {
        let seen = condition(lab, "Stalled").map_err(|error| format!("{error:#}"))?;
        let both =
            seen.2.contains("n3 has no address in 10.52.0.0/24") && seen.2.contains("n2 has");
        if both { Ok(()) } else { Err(format!("{seen:?}")) }
    })?;
    ensure!(changes(lab)?.len() == count, "a change was made");
    reads(lab, before)?;
    lab.host("n3")?.sh("ip address add 10.52.0.3/24 dev net2")?;
    lab.host("n2")?.sh("ip address del 10.52.0.33/24 dev net2")?;
    wait_ready(lab, SOON).map(drop)
}

/// Pauses the rollout, so that the plan can be inspected.
fn the_plan_shows_the_lines(lab: &Lab, desired: &Value) -> Result<()> {
    let mut paused = spec(desired);
    paused["spec"]["rollout"]["paused"] = json!(true);
    apply(lab, &paused)?;
    let plan = ask(lab, &["plan", CLUSTER, "--diff"])?;
    println!("{plan}");
    for line in [
        "-migration: secure,network=10.52.0.0/24\n",
        "+migration: insecure,network=10.51.0.0/24\n",
        "+replication: secure\n",
    ] {
        ensure!(plan.contains(line), "{line} is not in the plan");
    }
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn waits_for_a_writable_etc_pve_and_for_the_lock() -> Result<()> {
    let lab = formed("migwait")?;
    lab.host("n1")?.write_file("/root/datacenter.cfg", BY_HAND, 0o644)?;
    lab.host("n1")?.run(&["cp", "/root/datacenter.cfg", FILE])?;
    let set = json!({"migration": {"type": "Secure", "network": "10.52.0.0/24"}});

    // Without quorum, /etc/pve is read-only on every host.
    for host in ["n2", "n3"] {
        lab.host(host)?.cut(Network::Net0)?;
    }
    wait_until(SOON, "a read-only /etc/pve", || {
        let tried = lab.host("n1").and_then(|host| host.exec(&["touch", "/etc/pve/try"]));
        let tried = tried.map_err(|error| format!("{error:#}"))?;
        if tried.success() { Err("it is writable".to_owned()) } else { Ok(()) }
    })?;
    let count = changes(&lab)?.len();
    apply(&lab, &spec(&set))?;
    println!("{}", wait_stalled(&lab, "NotQuorate")?);
    reads(&lab, BY_HAND)?;
    ensure!(changes(&lab)?.len() == count, "a change was made");
    for host in ["n2", "n3"] {
        lab.host(host)?.heal(Network::Net0)?;
    }
    wait_ready(&lab, SOON)?;
    let text = "migration: secure,network=10.52.0.0/24\n";
    reads(&lab, &with(text))?;

    // No agent may write the file while another program holds Proxmox VE's lock.
    let lock = ForeignLock::take(&lab, LOCK)?;
    apply(&lab, &spec(&json!({"migration": {"type": "Default"}})))?;
    wait_until(SOON, "the writer to give up on the lock", || {
        let reported = get(&lab, &["pvehost", "n1"]).map_err(|error| format!("{error:#}"))?;
        let message = reported["status"]["applied"]["message"].to_string();
        if message.contains("cannot lock datacenter.cfg") { Ok(()) } else { Err(message) }
    })?;
    reads(&lab, &with(text))?;
    lock.give_back(&lab)?;
    // The failed write is rolled back under the same lock, and then retried.
    wait_ready(&lab, SOON)?;
    let rolled_back = changes(&lab)?;
    let rolled_back = rolled_back.iter().find(|change| change["status"]["outcome"] == "RolledBack");
    println!(
        "rolled back: {}",
        rolled_back.context("no change was rolled back")?["status"]["message"]
    );
    reads(&lab, BY_HAND)
}

fn spec(desired: &Value) -> Value {
    let mut spec = with_links(&json!([{"number": 0, "network": "10.50.0.0/24"}]));
    for (field, value) in desired.as_object().into_iter().flatten() {
        spec["spec"][field] = value.clone();
    }
    spec
}

fn want(lab: &Lab, desired: &Value) -> Result<()> {
    apply(lab, &spec(desired))?;
    let took = wait_ready(lab, SOON)?;
    println!("ready after {:.1} s", took.as_secs_f64());
    Ok(())
}

/// Returns the file with these lines after its last key.
fn with(lines: &str) -> Vec<u8> {
    let last = b"mac_prefix: BC:24:11\n";
    replaced(BY_HAND, last, &[last, lines.as_bytes()].concat())
}

fn replaced(bytes: &[u8], from: &[u8], to: &[u8]) -> Vec<u8> {
    let at = bytes.windows(from.len()).position(|part| part == from);
    at.map_or_else(|| bytes.to_vec(), |at| [&bytes[..at], to, &bytes[at + from.len()..]].concat())
}

/// Fails unless every host reads these bytes.
fn reads(lab: &Lab, desired: &[u8]) -> Result<()> {
    for name in HOSTS {
        let read = lab.host(name)?.command(&["cat", FILE])?.output().context("cat")?;
        let shown = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        ensure!(
            read.stdout == desired,
            "{name} reads:\n{}\nand not:\n{}",
            shown(&read.stdout),
            shown(desired)
        );
    }
    Ok(())
}
