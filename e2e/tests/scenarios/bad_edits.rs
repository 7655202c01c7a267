//! Manual edits that corosync does not load, and members that are locked out, are repaired. No host
//! that has quorum loses it, and afterwards every node survives a restart of corosync.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::support::{
    HOSTS, WRITES, apply, assert_undisturbed, changes, cmap, condition, current_conf, formed,
    kubectl, now_ms, record, wait_ready, wait_reason, with_links,
};

const SOON: Duration = Duration::from_secs(90);
const PVE: &str = "/etc/pve/corosync.conf";
const DISK: &str = "/etc/corosync/corosync.conf";
const KEY: &str = "/etc/corosync/authkey";

/// `sed` commands. `$v` is the current `config_version`.
const NEXT: &str = "s/config_version: $v/config_version: $((v + 1))/";
const ADDRESS: &str = "s/addr: 10.50.0.3$/addr: 10.50.0.33/";
const BRACE: &str = "0,/^}/{/^}/d}";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_running_configuration_is_restored() -> Result<()> {
    let lab = formed("badedit")?;
    let began = now_ms();
    let good = settings(&lab)?;
    let edits = [
        ("an address changed in place", through_pmxcfs(&[NEXT, ADDRESS])),
        ("a dropped brace", through_pmxcfs(&[NEXT, BRACE])),
        ("an empty file", through_pmxcfs(&["d"])),
        ("a deleted file", format!("rm {PVE}")),
        ("a lower version", through_pmxcfs(&["s/config_version: $v/config_version: 1/"])),
        ("a refused edit under the same version", through_pmxcfs(&[ADDRESS])),
        ("one disk ahead", on_disk(&["s/config_version: $v/config_version: 900/"])),
        ("one damaged disk", on_disk(&[BRACE])),
    ];
    for (what, script) in edits {
        let rejected = repaired(&lab, what, &script, false)?;
        ensure!(settings(&lab)? == good, "{what}: the configuration changed");
        if let Some(digest) = rejected {
            let kept = lab.host("n3")?.sh("sha256sum /var/lib/pve-cluster/backup/*.rejected-*")?;
            ensure!(kept.contains(&digest), "{what}: {digest} is not in {kept}");
        }
    }

    // `Report` changes nothing, and an edit of an unmanaged key is reverted only with approval.
    apply(&lab, &spec("Report"))?;
    wait_ready(&lab, SOON)?;
    let count = changes(&lab)?.len();
    run(&lab, &through_pmxcfs(&[NEXT, ADDRESS, "s/debug: off/debug: on/"]))?;
    wait_reason(&lab, "Ready", "DriftReported")?;
    ensure!(changes(&lab)?.len() == count, "a change was created although drift is only reported");
    apply(&lab, &spec("Correct"))?;
    approve(&lab)?;
    wait_ready(&lab, SOON)?;
    ensure!(settings(&lab)? == good, "the configuration changed");

    // The spec asks for the address that the edit tried.
    lab.host("n3")?
        .sh("ip addr add 10.50.0.33/24 dev $(ip -o -4 addr show to 10.50.0.3 | cut -d' ' -f2)")?;
    run(&lab, &through_pmxcfs(&[NEXT, ADDRESS]))?;
    let mut moved = spec("Correct");
    moved["spec"]["nodes"][2]["addresses"] = json!([{"link": 0, "address": "10.50.0.33"}]);
    apply(&lab, &moved)?;
    wait_ready(&lab, SOON)?;
    ensure!(current_conf(&lab)?.contains("10.50.0.33"), "the address was not moved");
    assert_undisturbed(&lab, began)?;
    restart_each(&lab)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_member_that_is_locked_out_is_brought_back() -> Result<()> {
    let lab = formed("lockout")?;
    let began = now_ms();
    let good = settings(&lab)?;
    let key = lab.host("n1")?.sh(&format!("base64 -w0 {KEY}"))?;
    let faults = [
        ("a syntax error on its disk", on_disk(&[BRACE])),
        ("a wrong address on its disk", on_disk(&[ADDRESS])),
        ("another authkey", format!("head -c 256 /dev/urandom > {KEY}")),
        ("a syntax error in /etc/pve", through_pmxcfs(&[NEXT, BRACE])),
    ];
    for (what, script) in faults {
        // corosync does not start with a syntax error.
        repaired(&lab, what, &format!("{script}; systemctl restart corosync || true"), true)?;
        ensure!(settings(&lab)? == good, "{what}: the configuration changed");
    }
    ensure!(lab.host("n3")?.sh(&format!("base64 -w0 {KEY}"))? == key, "n3 has another authkey");
    let objects = kubectl(&lab, &["get", "pve", "-o", "json"])?;
    ensure!(!objects.contains(&key[..40]), "the authkey is readable in an object");
    for host in ["n1", "n2"] {
        let lost = record(&lab, host)?.quorum_gaps(began, now_ms());
        ensure!(lost.is_empty(), "{host} lost quorum: {lost:?}");
    }
    restart_each(&lab)
}

fn spec(drift: &str) -> Value {
    let mut spec = with_links(&json!([{"number": 0, "network": "10.50.0.0/24"}]));
    spec["spec"]["rollout"]["drift"] = json!(drift);
    spec
}

/// A script that edits /etc/pve/corosync.conf and prints the digest of the result.
fn through_pmxcfs(commands: &[&str]) -> String {
    let commands = commands.join("; ");
    format!(r#"sed "{commands}" {PVE} > {PVE}.new; sha256sum {PVE}.new; mv {PVE}.new {PVE}"#)
}

/// The same for the local file.
fn on_disk(commands: &[&str]) -> String {
    format!(r#"sed -i "{}" {DISK}; sha256sum {DISK}"#, commands.join("; "))
}

/// Runs a script on n3.
fn run(lab: &Lab, script: &str) -> Result<String> {
    let script = format!("v=$(sed -n 's/.*config_version: //p' {PVE}); {script}");
    lab.host("n3")?.run(&["sh", "-ec", &script])
}

/// Runs a script and waits for the repair. Returns the digest that the script printed.
fn repaired(lab: &Lab, what: &str, script: &str, approves: bool) -> Result<Option<String>> {
    let began = Instant::now();
    let count = changes(lab)?.len();
    let printed = run(lab, script)?;
    if approves {
        approve(lab).context(what.to_owned())?;
    }
    wait_until(SOON, &format!("the repair of {what}"), || {
        let seen = || Ok((changes(lab)?.len(), condition(lab, "Ready")?, current_conf(lab)));
        match seen().map_err(|error: anyhow::Error| format!("{error:#}"))? {
            (now, ready, Ok(_)) if now > count && ready.0 == "True" => Ok(()),
            (_, ready, _) => Err(format!("{ready:?}")),
        }
    })?;
    for change in &changes(lab)?[count..] {
        let summary = &change["spec"]["plan"]["summary"];
        let outcome = &change["status"]["outcome"];
        println!("{what}: {summary}: {outcome} within {:.0} s", began.elapsed().as_secs_f64());
    }
    Ok(printed.split_whitespace().next().map(str::to_owned))
}

/// Waits until a change asks for approval, and approves it.
pub fn approve(lab: &Lab) -> Result<()> {
    wait_reason(lab, "Ready", "WaitingForApproval")?;
    println!("{}", condition(lab, "Ready")?.2);
    let change = changes(lab)?.pop().unwrap_or_default();
    let name = change["metadata"]["name"].as_str().unwrap_or_default();
    let patch = r#"{"spec":{"approved":true}}"#;
    kubectl(lab, &["patch", "pvechange", name, "--type=merge", "-p", patch]).map(drop)
}

/// The lines of corosync.conf apart from its version. Every file and daemon must have it.
fn settings(lab: &Lab) -> Result<Vec<String>> {
    let text = current_conf(lab)?;
    for host in HOSTS {
        let line = format!("config_version: {}\n", cmap(lab, host, "totem.config_version")?);
        ensure!(text.contains(&line), "{host} runs {line}");
    }
    Ok(text.lines().filter(|line| !line.contains("config_version")).map(str::to_owned).collect())
}

/// Restarts corosync on one host after the other, and waits for its return.
pub fn restart_each(lab: &Lab) -> Result<()> {
    for host in HOSTS {
        lab.host(host)?.run(&["systemctl", "restart", "corosync"])?;
        wait_until(SOON, &format!("{host} to be back"), || {
            let script = format!("corosync-quorumtool -s | grep -q 'Total votes: *3' && {WRITES}");
            let back = lab.host(host).and_then(|host| host.sh(&script));
            back.map(drop).map_err(|error| format!("{error:#}"))
        })?;
    }
    wait_ready(lab, SOON).map(drop)
}
