//! Making a member standalone with its guests (separation), replacing a dead machine, and
//! dissolving a cluster.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_e2e::judge::remember_guests;
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::full_restart::ask;
use crate::guest_import::approve_next;
use crate::removal::{authorizes, of, votes, wait_standalone};
use crate::support::{
    CLUSTER, HOSTS, apply, assert_no_lost_write, changes, formed, get, kubectl, now_ms,
    undisturbed_but_for, wait_ready, wait_stalled, wait_stalled_with,
};

const LONG: Duration = Duration::from_secs(60);
const STORAGES: &str = "dir: local\n\tpath /var/lib/vz\n\nnfs: shared\n\tserver s\n\texport /e\n";
const ARCHIVE: &str = "/etc/pve/priv/pvecm-removed";

#[test]
fn a_member_becomes_standalone_with_its_guests_and_rejoins() -> Result<()> {
    let lab = formed("separate")?;
    let n1 = lab.host("n1")?;
    let n3 = lab.host("n3")?;
    add_guests_and_storage(&lab)?;
    state(&lab, "n3", &json!({"afterRemoval": "LiveAlone"}))?;
    let count = changes(&lab)?.len();
    apply(&lab, &of(&["n1", "n2"]))?;
    let message = wait_stalled_with(&lab, "StorageShared", &["n3", "shared"])?;
    println!("{message}");
    ensure!(changes(&lab)?.len() == count, "a change was made");

    let began = now_ms();
    state(&lab, "n3", &json!({"sharedStorages": ["shared"]}))?;
    wait_until(2 * LONG, "n3 to be removed and released", || {
        let claim = field(&lab, "n3", "cluster")?;
        if claim.is_null() { Ok(()) } else { Err(claim.to_string()) }
    })?;
    println!("released after {:.1} s", seconds(now_ms() - began));
    let last = changes(&lab)?.pop().context("no change")?;
    let summary = last["spec"]["plan"]["summary"].as_str().unwrap_or_default();
    ensure!(summary.contains("make it standalone") && summary.contains("shared"), "{summary}");
    ensure!(last["status"]["outcome"] == "Succeeded", "{}", last["status"]);
    both_sides_write(&lab)?;
    for host in ["n1", "n2"] {
        undisturbed_but_for(&lab, host, began, &[&[1, 2]])?;
    }
    n3.power_off()?;
    n3.boot()?;
    assert_standalone_with_guest(&lab, "n3", 103)?;

    // n3 rejoins under its name with its guest, and receives the cluster's /etc/pve.
    apply(&lab, &of(&HOSTS))?;
    wait_stalled_with(&lab, "GuestsOnJoiner", &["103"])?;
    delay_join(&lab, "n3")?;
    let began = now_ms();
    state(&lab, "n3", &json!({"importGuests": true}))?;
    approve_next(&lab)?;
    wait_until(LONG, "n3 to be a member again", || match votes(&n1) {
        Some((3, 3)) => Ok(()),
        other => Err(format!("{other:?}")),
    })?;
    wait_ready(&lab, LONG)?;
    println!("joined again after {:.1} s", seconds(now_ms() - began));
    let node = &get(&lab, &["pvecluster", CLUSTER])?["status"]["nodes"][2];
    ensure!(node["name"] == "n3" && node["nodeId"] == 4, "{node}");
    n3.sh("test ! -e /etc/pve/own-n3 && test -e /etc/pve/own-n1 && touch /etc/pve/again")?;
    n1.run(&["rm", "/etc/pve/again"])?;
    n1.run(&["grep", "-x", "name: of-n3", "/etc/pve/nodes/n3/qemu-server/103.conf"])?;
    assert_no_lost_write(&lab)?;
    undisturbed_but_for(&lab, "n1", began, &[&[1, 2, 4]])
}

/// Lets the stand-in for pmxcfs keep its empty database until the history has looked at it.
fn delay_join(lab: &Lab, host: &str) -> Result<()> {
    lab.host(host)?.run(&["systemctl", "set-environment", "PMXCFS_STANDIN_JOIN_DELAY=4"]).map(drop)
}

/// The commands that detect each step of a separation, in order.
const STEPS: [&str; 5] = [
    "! systemctl is-active --quiet corosync",
    "! test -e /etc/corosync/authkey",
    "ls /var/lib/pve-cluster/backup/before-change-*.db",
    "pgrep -f 'pmxcfs -l'",
    "mountpoint -q /etc/pve && ! test -e /etc/pve/corosync.conf",
];

#[test]
#[ignore = "slow: one more lab; the steps are tested against a host in memory"]
fn a_separation_survives_an_agent_killed_at_each_step() -> Result<()> {
    let lab = formed("separate-kill")?;
    add_guests_and_storage(&lab)?;
    let alone = json!({"afterRemoval": "LiveAlone", "sharedStorages": ["shared"]});
    state(&lab, "n3", &alone)?;
    let n3 = lab.host("n3")?;
    std::thread::scope(|scope| {
        let killing = scope.spawn(|| {
            STEPS.into_iter().try_for_each(|seen| {
                let wait = format!("until {seen}; do sleep 0.01; done");
                n3.run(&["timeout", "60", "sh", "-c", &wait])?;
                n3.run(&["systemctl", "kill", "--signal=KILL", "pvecm-agent"]).map(drop)
            })
        });
        apply(&lab, &of(&["n1", "n2"]))?;
        killing.join().map_err(|_| anyhow::anyhow!("killing panicked"))?
    })?;
    wait_until(2 * LONG, "n3 to be released", || {
        let claim = field(&lab, "n3", "cluster")?;
        if claim.is_null() { Ok(()) } else { Err(claim.to_string()) }
    })?;
    both_sides_write(&lab)
}

/// Creates a guest on each host and a shared storage, and waits for the SSH keys.
fn add_guests_and_storage(lab: &Lab) -> Result<()> {
    for (host, id) in HOSTS.into_iter().zip(101..) {
        let guest = format!("/etc/pve/nodes/{host}/qemu-server/{id}.conf");
        let text = format!("name: of-{host}\n");
        lab.host(host)?.write_file(&guest, text.as_bytes(), 0o640)?;
        remember_guests(lab.state(), &lab.host(host)?)?;
    }
    let n1 = lab.host("n1")?;
    authorizes(lab, "n1", &HOSTS)?;
    n1.write_file("/etc/pve/storage.cfg", STORAGES.as_bytes(), 0o640)?;
    wait_until(LONG, "n3 to report its guest and its storage", || {
        let guests = field(lab, "n3", "guests")?;
        let shared = field(lab, "n3", "sharedStorages")?;
        let is_reported = guests == json!([103]) && shared == json!(["shared"]);
        if is_reported { Ok(()) } else { Err(format!("{guests} {shared}")) }
    })
}

fn field(lab: &Lab, host: &str, name: &str) -> Result<Value, String> {
    let host = get(lab, &["pvehost", host]).map_err(|error| format!("{error:#}"))?;
    Ok(host["status"][name].clone())
}

/// Patches a host's spec.
fn state(lab: &Lab, host: &str, spec: &Value) -> Result<()> {
    let patch = json!({"spec": spec}).to_string();
    kubectl(lab, &["patch", "pvehost", host, "--type=merge", "-p", &patch]).map(drop)
}

/// Checks that the cluster and the separated host each have only their own guests and keys, and
/// have archived the other's.
fn both_sides_write(lab: &Lab) -> Result<()> {
    assert_standalone_with_guest(lab, "n3", 103)?;
    let n1 = lab.host("n1")?;
    let n3 = lab.host("n3")?;
    let id = "grep -xE '[a-z2-7]{20}' /etc/pve/cluster-id";
    ensure!(n1.sh(id)? != n3.sh(id)?, "n3 has kept the cluster's ID");
    let key = n1.sh("sed -n 3p /etc/pve/local/pve-ssl.key")?;
    let places = "/etc/pve /var/lib/pve-cluster/backup";
    let found = n3.sh(&format!("grep -rlF -e '{}' {places} || true", key.trim()))?;
    ensure!(found.is_empty(), "n3 has kept the TLS key of n1 in {found}");
    n3.sh("touch /etc/pve/own-n3")?;
    let kept = n3.sh(&format!("cat {ARCHIVE}/n1/node/qemu-server/101.conf"))?;
    ensure!(kept == "name: of-n1\n", "{kept}");
    n1.sh("touch /etc/pve/own-n1")?;
    n3.sh("test ! -e /etc/pve/own-n1")?;
    let nodes = n1.run(&["ls", "/etc/pve/nodes"])?;
    ensure!(nodes.split_whitespace().eq(["n1", "n2"]), "{nodes}");
    authorizes(lab, "n1", &["n1", "n2"])?;
    // The guest's ID is free again in the cluster, and its configuration is archived.
    n1.sh(&format!(
        "cat {ARCHIVE}/n3-3/node/qemu-server/103.conf && touch \
         /etc/pve/nodes/n1/qemu-server/103.conf && rm /etc/pve/nodes/n1/qemu-server/103.conf"
    ))?;
    Ok(())
}

/// Checks that a host is writable without corosync and has only its own guest.
fn assert_standalone_with_guest(lab: &Lab, name: &str, guest: u32) -> Result<()> {
    wait_standalone(lab, name)?;
    let host = lab.host(name)?;
    let guests = host.sh("cd /etc/pve/nodes && ls && cat */qemu-server/*")?;
    ensure!(guests == format!("{name}\nname: of-{name}\n"), "{guests}");
    let listed = host.run(&["cat", "/etc/pve/.vmlist"])?;
    ensure!(
        listed.matches("\"node\"").count() == 1 && listed.contains(&guest.to_string()),
        "{listed}"
    );
    authorizes(lab, name, &[name])
}

/// Installs a new machine under a dead node's name, and accepts it with `host replace`.
pub(crate) fn replace_machine(lab: &Lab, name: &str) -> Result<()> {
    lab.reinstall(name)?;
    wait_until(LONG, &format!("the new machine to connect as {name}"), || {
        ask(lab, &["host", "replace", name]).map_err(|error| format!("{error:#}"))?;
        let host = get(lab, &["pvehost", name]).map_err(|error| format!("{error:#}"))?;
        let is_withdrawn = host["spec"]["absence"].is_null();
        if is_withdrawn { Ok(()) } else { Err(host["spec"].to_string()) }
    })
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn replaces_a_dead_machine_under_the_same_name() -> Result<()> {
    let lab = formed("replace")?;
    apply(&lab, &of(&HOSTS))?;
    wait_ready(&lab, LONG)?;
    let n1 = lab.host("n1")?;
    let because = ["host", "replace", "n3", "--because", "disk died, unplugged"];
    let refused = ask(&lab, &because).err().context("a connected host was replaced")?.to_string();
    ensure!(refused.contains("power the machine off first"), "{refused}");
    let began = now_ms();
    lab.host("n3")?.crash()?;
    wait_until(LONG, "n3 to be disconnected", || {
        ask(&lab, &because).map(|output| println!("{output}")).map_err(|error| format!("{error:#}"))
    })?;
    println!("removed {:.1} s after the power loss", seconds(now_ms() - began));
    ensure!(votes(&n1) == Some((2, 2)), "{:?}", votes(&n1));

    let before = field(&lab, "n3", "machineId").map_err(anyhow::Error::msg)?;
    replace_machine(&lab, "n3")?;
    let asked = now_ms();
    wait_until(2 * LONG, "the new machine to be a member", || match votes(&n1) {
        Some((3, 3)) => Ok(()),
        other => Err(format!("{other:?}")),
    })?;
    wait_ready(&lab, LONG)?;
    println!("joined {:.1} s after the declaration was withdrawn", seconds(now_ms() - asked));
    ensure!(
        field(&lab, "n3", "machineId").map_err(anyhow::Error::msg)? != before,
        "the same machine"
    );
    for host in ["n1", "n2"] {
        undisturbed_but_for(&lab, host, began, &[&[1, 2], &[1, 2, 4]])?;
    }
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_dissolve_policy_ends_a_deleted_cluster_host_by_host() -> Result<()> {
    let lab = formed("dissolve")?;
    add_guests_and_storage(&lab)?;
    let mut spec = of(&HOSTS);
    spec["spec"]["deletionPolicy"] = json!("Dissolve");
    apply(&lab, &spec)?;
    wait_until(LONG, "the finalizer to be added", || {
        let cluster = get(&lab, &["pvecluster", CLUSTER]).map_err(|error| format!("{error:#}"))?;
        let finalizers = &cluster["metadata"]["finalizers"];
        if finalizers == &json!(["pvecm.io/dissolve"]) {
            Ok(())
        } else {
            Err(finalizers.to_string())
        }
    })?;
    let first = changes(&lab)?.len();
    kubectl(&lab, &["delete", "pvecluster", CLUSTER, "--wait=false"])?;
    wait_stalled(&lab, "StorageShared")?;
    for host in HOSTS {
        state(&lab, host, &json!({"sharedStorages": ["shared"], "afterRemoval": "LiveAlone"}))?;
    }
    let began = now_ms();
    for (number, staying) in [(first, &["n1", "n2"][..]), (first + 1, &["n1"]), (first + 2, &[])] {
        let change = wait_asked(&lab, number)?;
        ensure!(votes(&lab.host("n1")?).is_some(), "n1 stopped before the approval");
        ask(&lab, &["approve", &change])?;
        let from = now_ms();
        wait_until(2 * LONG, &format!("{change} to be over"), || {
            let all = changes(&lab).map_err(|error| format!("{error:#}"))?;
            match all.get(number) {
                Some(change) if change["status"]["outcome"] == "Succeeded" => Ok(()),
                // The last `PveChange` is deleted with its `PveCluster`.
                None if staying.is_empty() => Ok(()),
                other => Err(format!("{:?}", other.map(|change| &change["status"]))),
            }
        })?;
        for host in staying {
            let members: Vec<u32> = (1..).take(staying.len()).collect();
            undisturbed_but_for(&lab, host, from, &[&members])?;
        }
    }
    wait_until(LONG, "the object to be gone", || {
        let left = kubectl(&lab, &["get", "pvecluster", "-o", "name"]);
        let left = left.map_err(|error| format!("{error:#}"))?;
        if left.trim().is_empty() { Ok(()) } else { Err(left) }
    })?;
    println!("three hosts are standalone after {:.1} s", seconds(now_ms() - began));
    for (host, guest) in HOSTS.into_iter().zip(101..) {
        assert_standalone_with_guest(&lab, host, guest)?;
    }
    Ok(())
}

/// Waits until the change at this index waits for approval, and returns its name.
fn wait_asked(lab: &Lab, number: usize) -> Result<String> {
    wait_until(LONG, "a change to wait for approval", || {
        let all = changes(lab).map_err(|error| format!("{error:#}"))?;
        let change = all.get(number).ok_or_else(|| format!("{} changes", all.len()))?;
        let cluster = get(lab, &["pvecluster", CLUSTER]).map_err(|error| format!("{error:#}"))?;
        ensure_risk(change)?;
        let name = change["metadata"]["name"].as_str().unwrap_or_default().to_owned();
        let plan = cluster["status"]["plan"]["sentence"].as_str().unwrap_or_default();
        let asked = plan.contains("waits for approval") && plan.contains(&name);
        if asked { Ok(name) } else { Err(plan.to_owned()) }
    })
}

fn ensure_risk(change: &Value) -> Result<(), String> {
    let risk = &change["spec"]["plan"]["risk"];
    if risk == "Dissolution" { Ok(()) } else { Err(format!("its risk is {risk}")) }
}

fn seconds(millis: u64) -> f64 {
    Duration::from_millis(millis).as_secs_f64()
}
