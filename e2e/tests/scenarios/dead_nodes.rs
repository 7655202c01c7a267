//! Removal of a host that an administrator declares dead.

use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::judge::remember_guests;
use pvecm_e2e::lab::{Lab, Options};
use pvecm_e2e::wait::wait_until;
use serde_json::json;

use crate::approval::plugin;
use crate::boot_check::{assert_start_blocked, trust_each_other};
use crate::removal::{of, votes, wait_standalone};
use crate::support::{
    apply, changes, condition, get, kubectl, now_ms, undisturbed_but_for, wait_ready,
};

const LONG: Duration = Duration::from_secs(60);
const NODES: &str = "/etc/pve/nodes";
const GUEST: &str = "qemu-server/100.conf";

#[test]
fn removes_a_dead_host_once_it_is_unreachable_and_rotates_the_authkey() -> Result<()> {
    let lab = Lab::up(Options { hosts: 3, ..Options::scenario("dead") }, &mut |_| ())?;
    apply(&lab, &of(&["n1", "n2", "n3"]))?;
    wait_ready(&lab, LONG)?;
    trust_each_other(&lab)?;
    let began = now_ms();
    let known = changes(&lab)?.len();
    let n3 = lab.host("n3")?;
    n3.sh(&format!("mkdir -p {NODES}/n3/qemu-server && echo 'name: web' >{NODES}/n3/{GUEST}"))?;
    declare(&lab)?;
    reason(&lab, "DeadIsSeen", "n3 is declared dead (PDU port 7 off), but its agent is connected")?;
    // The host's corosync still counts towards quorum after its agent has stopped.
    n3.run(&["systemctl", "stop", "pvecm-agent"])?;
    reason(&lab, "DeadIsSeen", "in the membership")?;
    ensure!(changes(&lab)?.len() == known, "a change was created for a running host");

    n3.crash()?;
    reason(&lab, "StillReferenced", "guests 100; move the files of its guests")?;
    ensure!(changes(&lab)?.len() == known, "a change was created for a host with guests");
    let dir = format!("{NODES}/n1/qemu-server");
    lab.host("n1")?.sh(&format!("mkdir -p {dir} && mv {NODES}/n3/{GUEST} {dir}/"))?;
    let moved = now_ms();
    remember_guests(lab.state(), &lab.host("n1")?)?;
    wait_until(2 * LONG, "n3 to be removed and the authkey to be rotated", || {
        authkey_is_rotated(&lab).map_err(|error| format!("{error:#}"))
    })?;
    println!(
        "removed and authkey rotated {:.1} s after its guest was moved",
        seconds(now_ms() - moved)
    );
    for host in ["n1", "n2"] {
        let tombstones = &get(&lab, &["pvehost", host])?["status"]["tombstones"];
        ensure!(
            tombstones[0]["nodeId"] == 3 && tombstones[0]["keepsKey"] == 0,
            "{host}: {tombstones}"
        );
        undisturbed_but_for(&lab, host, began, &[&[1, 2]])?;
    }
    ensure!(votes(&lab.host("n1")?) == Some((2, 2)), "{:?}", votes(&lab.host("n1")?));

    // With its old disk, n3 learns of its removal from its peers. It archives its cluster files
    // once it reaches the API server.
    let back = now_ms();
    lab.control_plane()?.stop_api_server()?;
    assert_start_blocked(&[&n3], "without the API server")?;
    let answer = n3
        .sh("ssh -o BatchMode=yes -o HostKeyAlias=n1 -o GlobalKnownHostsFile=none -o \
             UserKnownHostsFile=/etc/pve/nodes/n1/ssh_known_hosts root@10.50.0.1 hostname")?;
    ensure!(
        answer.contains("cluster_name: "),
        "its SSH key allows more than the boot check's query: {answer}"
    );
    lab.control_plane()?.start_api_server()?;
    wait_standalone(&lab, "n3")?;
    for host in ["n1", "n2"] {
        undisturbed_but_for(&lab, host, back, &[])?;
    }
    Ok(())
}

/// The kubectl plugin refuses to declare a host dead while its agent is connected, so this patches
/// the spec directly.
fn declare(lab: &Lab) -> Result<()> {
    let words = ["host", "dead", "n3", "--because", "PDU port 7 off", "--namespace", "pve"];
    let output = plugin(lab, &lab.control_plane()?.kubeconfig(), &words)?;
    ensure!(
        !output.success() && output.stderr.contains("n3 is not dead"),
        "not refused: {output:?}"
    );
    let absence = json!({"spec": {"absence": {"kind": "Dead", "because": "PDU port 7 off"}}});
    kubectl(lab, &["patch", "pvehost", "n3", "--type=merge", "-p", &absence.to_string()])?;
    Ok(())
}

/// Checks that the remaining members have rotated the authkey once.
fn authkey_is_rotated(lab: &Lab) -> Result<()> {
    for host in ["n1", "n2"] {
        let status = &get(lab, &["pvehost", host])?["status"];
        let key = &status["authkey"]["generation"];
        let of_changes = || {
            let all = changes(lab).unwrap_or_default();
            all.iter().map(|change| change["status"].to_string()).collect::<Vec<_>>().join("\n")
        };
        ensure!(
            *key == 1,
            "{host} has the key of generation {key}; the changes:\n{}",
            of_changes()
        );
    }
    Ok(())
}

fn reason(lab: &Lab, reason: &str, words: &str) -> Result<()> {
    wait_until(LONG, reason, || {
        let (_, found, message) = condition(lab, "Ready").map_err(|error| format!("{error:#}"))?;
        let matches = found == reason && message.contains(words);
        if matches { Ok(()) } else { Err(format!("{found}: {message}")) }
    })
}

fn seconds(millis: u64) -> f64 {
    Duration::from_millis(millis).as_secs_f64()
}
