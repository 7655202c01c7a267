//! Each member is removed with one spec edit. The others are not disturbed, and the removed host
//! cannot rejoin by itself.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::Host;
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::boot_check::wait_quorate_reason;
use crate::support::{
    HOSTS, WRITES, apply, changes, formed, get, kubectl, now_ms, undisturbed_but_for, wait_ready,
    wait_stalled_with, with_links,
};

/// Includes the 30 s for which a restarted API server denies status writes of changes.
const LONG: Duration = Duration::from_secs(90);
const BACKUPS: &str = "/var/lib/pve-cluster/backup";

/// Expected and total votes.
pub(crate) type Votes = (u32, u32);

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn removed_members_stay_out_after_a_reboot() -> Result<()> {
    let lab = formed("removal")?;
    a_guest_blocks_the_removal(&lab)?;
    leave_traces(&lab)?;
    plant_secrets(&lab)?;
    copy_disk(&lab)?;
    let (began, votes) = remove(&lab, &["n1", "n2"])?;
    follows(&votes, &[(3, 3), (3, 2), (2, 2)])?;
    for host in ["n1", "n2"] {
        undisturbed_but_for(&lab, host, began, &[&[1, 2]])?;
        let tombstones = &get(&lab, &["pvehost", host])?["status"]["tombstones"];
        ensure!(
            tombstones[0]["name"] == "n3" && tombstones[0]["nodeId"] == 3,
            "{host}: {tombstones}"
        );
        ensure!(tombstones[0]["machineId"].is_string(), "{host}: {tombstones}");
    }
    keeps_nothing(&lab, "n3")?;
    no_traces(&lab)?;
    has_no_secret_and_is_protected(&lab)?;

    let booted = now_ms();
    let n3 = lab.host("n3")?;
    n3.power_off()?;
    n3.boot()?;
    n3.exec(&["systemctl", "start", "corosync"])?;
    keeps_nothing(&lab, "n3")?;
    old_disk_is_blocked(&lab, &n3)?;
    unknown_it_stays_alone(&lab, &n3)?;
    for host in ["n1", "n2"] {
        undisturbed_but_for(&lab, host, booted, &[])?;
    }

    let (began, votes) = remove(&lab, &["n1"])?;
    // n1 keeps the extra quorum vote that it was given for the removal. It has no effect on a
    // single node, and the next join needs it.
    follows(&votes, &[(2, 2), (3, 3), (3, 2), (2, 2)])?;
    undisturbed_but_for(&lab, "n1", began, &[&[1]])?;
    keeps_nothing(&lab, "n2")
}

/// A guest blocks its host's removal. Restoring the spec leaves no `PveChange` behind.
fn a_guest_blocks_the_removal(lab: &Lab) -> Result<()> {
    let n3 = lab.host("n3")?;
    let count = changes(lab)?.len();
    let guest = "/etc/pve/nodes/n3/qemu-server/100.conf";
    n3.sh(&format!("mkdir -p $(dirname {guest}) && echo 'memory: 512' > {guest}"))?;
    // Without this wait, the operator may start the removal before it knows of the guest. n3's
    // agent would then refuse it.
    wait_until(LONG, "n3 to report its guest", || {
        let reported = get(lab, &["pvehost", "n3"]).map_err(|error| format!("{error:#}"))?;
        let guests = &reported["status"]["guests"];
        if guests == &json!([100]) { Ok(()) } else { Err(guests.to_string()) }
    })?;
    apply(lab, &of(&["n1", "n2"]))?;
    let message = wait_stalled_with(lab, "StillReferenced", &["n3", "100"])?;
    println!("{message}");
    apply(lab, &of(&HOSTS))?;
    wait_ready(lab, LONG)?;
    n3.run(&["rm", guest])?;
    ensure!(changes(lab)?.len() == count, "a change was made");
    Ok(())
}

const STORAGES: &str = "dir: local\n\tpath /n3\n\nnfs: shared\n\tserver n3\n\tnodes n1,n3\n";
const ARCHIVE: &str = "/etc/pve/priv/pvecm-removed/n3-3";

/// Creates what a node usually leaves in /etc/pve: a key, a certificate and a storage entry.
fn leave_traces(lab: &Lab) -> Result<()> {
    let n1 = lab.host("n1")?;
    let n3 = lab.host("n3")?;
    n3.write_file("/etc/pve/nodes/n3/pve-ssl.pem", b"certificate", 0o640)?;
    authorizes(lab, "n1", &HOSTS)?;
    n1.write_file("/etc/pve/storage.cfg", STORAGES.as_bytes(), 0o640)?;
    wait_until(LONG, "n3 to report its storage", || {
        let reported = get(lab, &["pvehost", "n3"]).map_err(|error| format!("{error:#}"))?;
        let named = &reported["status"]["references"];
        let expected = json!([{"kind": "Storage", "name": "shared", "namesOthers": true}]);
        if named == &expected { Ok(()) } else { Err(reported["status"].to_string()) }
    })
}

/// Checks that the node's key, certificate and storage entry are removed, and that its files are
/// archived.
fn no_traces(lab: &Lab) -> Result<()> {
    let n2 = lab.host("n2")?;
    let storages = n2.run(&["cat", "/etc/pve/storage.cfg"])?;
    ensure!(storages == STORAGES.replace("n1,n3", "n1"), "{storages}");
    authorizes(lab, "n2", &["n1", "n2"])?;
    let nodes = n2.run(&["ls", "/etc/pve/nodes"])?;
    ensure!(nodes.split_whitespace().eq(["n1", "n2"]), "{nodes}");
    let kept = n2.sh(&format!("cd {ARCHIVE} && cat authorized_keys node/pve-ssl.pem"))?;
    ensure!(kept == format!("{}certificate", root_key(lab, "n3")?), "{kept}");
    let left = n2.run(&["ls", "/etc/pve/priv/lock"])?;
    ensure!(left.trim().is_empty(), "locks are left: {left}");
    Ok(())
}

const SECRET: &str = "s3cret-of-the-cluster";
const FIREWALL: &str = "[OPTIONS]\nenable: 1\n";
/// It is compressed, so the search for secrets does not find it.
const OLD_DISK: &str = "/root/old-disk.tgz";

/// Gives the cluster a secret of each kind and a firewall, and waits until n3's history has them.
fn plant_secrets(lab: &Lab) -> Result<()> {
    let n1 = lab.host("n1")?;
    n1.sh("mkdir -p /etc/pve/firewall /etc/pve/priv/storage")?;
    n1.write_file("/etc/pve/firewall/cluster.fw", FIREWALL.as_bytes(), 0o640)?;
    let second_factor = json!({"users": {"root@pam": {"totp": [{"entry": SECRET}]}}});
    n1.write_file("/etc/pve/priv/tfa.cfg", second_factor.to_string().as_bytes(), 0o600)?;
    for name in ["authkey.key", "shadow.cfg", "token.cfg", "storage/pbs.enc", "storage/pbs.pw"] {
        n1.write_file(&format!("/etc/pve/priv/{name}"), SECRET.as_bytes(), 0o600)?;
    }
    wait_until(LONG, "the history of n3 to have the secrets", || {
        let found = files_with_secrets(lab).map_err(|error| format!("{error:#}"))?;
        let has_all = found.contains("history.db") && found.contains("/etc/corosync/authkey");
        if has_all { Ok(()) } else { Err(found) }
    })
}

/// Searches n3 for the planted secret, the key of the cluster's authority, and corosync's authkey.
fn files_with_secrets(lab: &Lab) -> Result<String> {
    let n1 = lab.host("n1")?;
    let authority = n1.sh("tail -n 3 /etc/pve/priv/pve-root-ca.key | head -n 1")?;
    let authkey = n1.sh("sha256sum < /etc/corosync/authkey | cut -c 1-64")?;
    lab.host("n3")?.sh(&format!(
        "places='/etc /home /root /tmp /var/backups /var/lib /var/log /var/tmp'
        grep -rlsF -D skip -e {SECRET} -e '{}' $places || true
        find $places -type f -size -5k -exec sha256sum {{}} + 2>/dev/null | grep {} || true",
        authority.trim(),
        authkey.trim()
    ))
}

/// Keeps the cluster's files of n3, as a backup of its system disk would.
fn copy_disk(lab: &Lab) -> Result<()> {
    let script = format!(
        "cd /; trap 'systemctl kill --signal=SIGCONT pve-cluster' EXIT
        systemctl kill --signal=SIGSTOP pve-cluster
        tar -czf {OLD_DISK} etc/corosync/corosync.conf etc/corosync/authkey var/lib/pve-cluster/config.db*"
    );
    lab.host("n3")?.sh(&script).map(drop)
}

fn has_no_secret_and_is_protected(lab: &Lab) -> Result<()> {
    let found = files_with_secrets(lab)?;
    ensure!(found.is_empty(), "n3 has secrets of the cluster in {found}");
    let kept =
        lab.host("n3")?.run(&["cat", "/etc/pve/firewall/cluster.fw", "/etc/pve/user.cfg"])?;
    ensure!(kept == format!("{FIREWALL}user:root@pam:0:0::::::\n"), "{kept}");
    Ok(())
}

/// Waits until a host's /etc/pve authorizes root's keys of these hosts, and no other key.
pub(crate) fn authorizes(lab: &Lab, host: &str, owners: &[&str]) -> Result<()> {
    let expected = owners.iter().map(|owner| root_key(lab, owner)).collect::<Result<String>>()?;
    let host = lab.host(host)?;
    wait_until(LONG, &format!("{} to authorize exactly {owners:?}", host.name()), || {
        // Sorted by comment, because nodes may have joined in any order.
        let keys = host.run(&["sort", "-k3", "/etc/pve/priv/authorized_keys"]);
        let keys = keys.map_err(|error| format!("{error:#}"))?;
        // Proxmox VE begins the file with an empty line.
        if keys.trim_start() == expected { Ok(()) } else { Err(keys) }
    })
}

fn root_key(lab: &Lab, host: &str) -> Result<String> {
    lab.host(host)?.run(&["cat", "/root/.ssh/id_rsa.pub"])
}

/// The sample cluster of these hosts.
pub(crate) fn of(names: &[&str]) -> Value {
    let mut spec = with_links(&json!([{"number": 0, "network": "10.50.0.0/24"}]));
    let nodes: Vec<Value> = names.iter().map(|name| json!({"name": name})).collect();
    spec["spec"]["nodes"] = json!(nodes);
    spec["spec"]["rollout"]["maxRisk"] = json!("NodeRestart");
    spec["spec"]["rollout"]["removal"] = json!("CleanReferences");
    spec
}

fn remove(lab: &Lab, staying: &[&str]) -> Result<(u64, Vec<Votes>)> {
    edit(lab, staying, "n1", 1)
}

/// Edits the spec and expects this many successful changes. Returns the start time and the quorum
/// votes that one host saw meanwhile.
pub(crate) fn edit(
    lab: &Lab,
    staying: &[&str],
    witness: &str,
    expected: usize,
) -> Result<(u64, Vec<Votes>)> {
    let count = changes(lab)?.len();
    let spec = of(staying);
    let began = now_ms();
    let over = AtomicBool::new(false);
    let witness = lab.host(witness)?;
    let votes = std::thread::scope(|scope| {
        let sampled = scope.spawn(|| sample(&witness, &over));
        let done = apply(lab, &spec).and_then(|()| wait_ready(lab, 2 * LONG));
        over.store(true, Ordering::Relaxed);
        let votes = sampled.join().unwrap_or_default();
        done.map(|took| {
            println!("{staying:?} stay: {:.1} s, votes {votes:?}", took.as_secs_f64());
            votes
        })
    })?;
    let all = changes(lab)?;
    for change in &all[count..] {
        ensure!(change["status"]["outcome"] == "Succeeded", "{}", change["status"]);
    }
    ensure!(all.len() == count + expected, "{} changes were made", all.len() - count);
    Ok((began, votes))
}

fn sample(host: &Host<'_>, over: &AtomicBool) -> Vec<Votes> {
    let mut seen = Vec::new();
    loop {
        let last = over.load(Ordering::Relaxed);
        if let Some(votes) = votes(host).filter(|votes| seen.last() != Some(votes)) {
            seen.push(votes);
        }
        if last {
            return seen;
        }
    }
}

pub(crate) fn votes(host: &Host<'_>) -> Option<Votes> {
    let output = host.exec(&["corosync-quorumtool", "-s"]).ok()?.stdout;
    let number = |name: &str| {
        let line = output.lines().find_map(|line| line.strip_prefix(name))?;
        line.trim().parse().ok()
    };
    Some((number("Expected votes:")?, number("Total votes:")?))
}

/// Checks that `seen` is a subsequence of `expected` with the same first and last element.
pub(crate) fn follows(seen: &[Votes], expected: &[Votes]) -> Result<()> {
    let mut rest = expected.iter();
    let in_order = seen.iter().all(|votes| rest.any(|expected| expected == votes));
    let whole = seen.first() == expected.first() && seen.last() == expected.last();
    ensure!(in_order && whole, "votes {seen:?}, not {expected:?}");
    Ok(())
}

/// Waits until the host has given up the cluster's files, its local /etc/pve is
/// writable, and the operator no longer assigns it to the cluster.
fn keeps_nothing(lab: &Lab, name: &str) -> Result<()> {
    wait_standalone(lab, name)?;
    wait_until(LONG, &format!("{name} to be released"), || {
        let status = get(lab, &["pvehost", name]).map_err(|error| format!("{error:#}"))?;
        let claim = &status["status"]["cluster"];
        if claim.is_null() { Ok(()) } else { Err(claim.to_string()) }
    })
}

pub(crate) fn wait_standalone(lab: &Lab, name: &str) -> Result<()> {
    let host = lab.host(name)?;
    wait_until(LONG, &format!("{name} to be standalone"), || {
        let script = format!(
            "! test -e /etc/corosync/corosync.conf && ! test -e /etc/corosync/authkey && ! \
             systemctl is-active --quiet corosync && ! test -e /etc/pve/corosync.conf && ls \
             {BACKUPS}/*.corosync.conf && ! ls {BACKUPS}/*.authkey && {WRITES}"
        );
        let output = host.exec(&["sh", "-c", &script]).map_err(|error| format!("{error:#}"))?;
        if output.success() { Ok(()) } else { Err(format!("{output:?}")) }
    })
}

/// Restores the old cluster files on a removed host. The boot check blocks corosync's start,
/// because the API server still records the removal.
fn old_disk_is_blocked(lab: &Lab, host: &Host<'_>) -> Result<()> {
    host.sh(&format!(
        "set -e; systemctl stop pve-cluster; rm -f /var/lib/pve-cluster/config.db*; tar -xf \
         {OLD_DISK} -C /"
    ))?;
    host.crash()?;
    host.boot()?;
    println!("{}", wait_quorate_reason(lab, host.name(), "Held")?);
    host.run(&["systemctl", "start", "corosync"])?;
    ensure!(votes(host).is_none(), "corosync runs with the old disk");
    Ok(())
}

/// Without its `PveHost` and the marker that blocks corosync's start, the removed host starts with
/// its old files. No member accepts it, so it has no quorum.
fn unknown_it_stays_alone(lab: &Lab, host: &Host<'_>) -> Result<()> {
    kubectl(lab, &["delete", "pvehost", host.name()])?;
    host.run(&["rm", "-r", "/var/lib/pvecm-agent/held"])?;
    host.crash()?;
    host.boot()?;
    wait_until(LONG, "the old disk to run alone", || match votes(host) {
        Some((3, 1)) => Ok(()),
        other => Err(format!("{other:?}")),
    })
}
