//! A host joins with its guests and a local storage. The lab runs no guests, so the scenarios check
//! their files.

mod empty_database;
mod interruptions;
mod merge;

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_e2e::Host;
use pvecm_e2e::judge::remember_guests;
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::bad_edits::restart_each;
use crate::full_restart::ask;
use crate::removal::of;
use crate::support::{
    CLUSTER, HOSTS, apply, changes, get, kubectl, lab, now_ms, undisturbed_but_for, wait_ready,
    wait_stalled_with,
};

const LONG: Duration = Duration::from_secs(180);
const STAGED: &str = "/var/lib/pvecm-agent/import";
const DEFAULTS: &str = "dir: local\n\tpath /var/lib/vz\n\tcontent iso,vztmpl,backup\n\n\
    lvmthin: local-lvm\n\tthinpool data\n\tvgname pve\n\tcontent rootdir,images\n\n";
const TANK: &str = "zfspool: tank\n\tpool tank\n\tcontent images,rootdir\n";

/// The files of n3's guests, below /etc/pve.
const FILES: [(&str, &str); 4] = [
    (
        "nodes/n3/qemu-server/100.conf",
        "#Gr\u{fc}\u{df}e\nparent: a\nscsi0: tank:vm-100-disk-0\n\n[a]\nscsi0: tank:vm-100-disk-0\n",
    ),
    ("nodes/n3/lxc/101.conf", "rootfs: local-lvm:vm-101-disk-0"),
    ("firewall/100.fw", "[OPTIONS]\nenable: 1\n\n[RULES]\nIN SSH(ACCEPT)\n"),
    ("nodes/n3/host.fw", "[OPTIONS]\nnftables: 1\n"),
];

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_host_joins_with_its_guests_once_the_conflicts_are_gone() -> Result<()> {
    let lab = pair_and_joiner("import")?;
    let n2 = lab.host("n2")?;
    let n3 = lab.host("n3")?;
    let began = now_ms();
    let taken = "/etc/pve/nodes/n2/qemu-server/101.conf";
    write(&n2, taken, "name: theirs\n")?;
    write(&n2, "/etc/pve/storage.cfg", &format!("{DEFAULTS}dir: tank\n\tpath /tank\n"))?;
    wait_reported(&lab, "n2", "guests", &json!([101]))?;
    let count = changes(&lab)?.len();
    apply(&lab, &of(&HOSTS))?;
    wait_stalled_with(&lab, "GuestsOnJoiner", &["100, 101", "importGuests"])?;
    patch_host(&lab, "n3", &json!({"importGuests": true}))?;
    let message = wait_stalled_with(
        &lab,
        "ImportConflict",
        &["n2 has the same guest IDs: 101; storage tank is"],
    )?;
    println!("{message}");
    ensure!(changes(&lab)?.len() == count, "a change was made");

    // No report shows a guest in the directory of a removed node. The first stage finds it.
    let orphan = "/etc/pve/nodes/gone/qemu-server";
    n2.sh(&format!("mkdir -p {orphan} && mv {taken} {orphan}"))?;
    write(&n2, "/etc/pve/storage.cfg", DEFAULTS)?;
    let conf = n2.run(&["cat", "/etc/pve/corosync.conf"])?;
    let refused = wait_ended(&lab, &approve_next(&lab)?)?;
    println!("{}", refused["message"]);
    let message = refused["message"].as_str().unwrap_or_default();
    ensure!(message.contains("guest ID 101 is in use in /etc/pve/nodes/gone"), "{refused}");
    ensure!(n2.run(&["cat", "/etc/pve/corosync.conf"])? == conf, "corosync.conf was written");
    assert_not_joined(&lab)?;

    n2.sh(&format!("rm {orphan}/101.conf && rmdir {orphan} /etc/pve/nodes/gone"))?;
    let change = wait_asked(&lab)?;
    let plan = ask(&lab, &["plan", CLUSTER])?;
    println!("{plan}");
    let plan = plan.split_whitespace().collect::<Vec<_>>().join(" ");
    for part in ["needs approval", "(100, 101)", "this node only (tank)", "its other files (own)"] {
        ensure!(plan.contains(part), "the plan lacks `{part}`");
    }
    ensure!(ask(&lab, &["approve", &change]).is_err(), "a loss was approved without its option");
    ask(&lab, &["approve", &change, "--allow-lost-settings"])?;
    wait_ended(&lab, &change)?;
    wait_ready(&lab, LONG)?;
    assert_imported(&lab)?;
    n3.sh("test ! -e /etc/pve/own")?;
    for host in ["n1", "n2"] {
        undisturbed_but_for(&lab, host, began, &[&[1, 2, 3]])?;
    }
    restart_each(&lab)?;
    assert_imported(&lab)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_lost_reference_stops_the_join_until_it_is_accepted() -> Result<()> {
    let lab = pair_and_joiner("references")?;
    let n3 = lab.host("n3")?;
    n3.sh("mkdir -p /etc/pve/priv/storage && printf hunter2 > /etc/pve/priv/storage/vault.enc")?;
    write(&n3, "/etc/pve/jobs.cfg", "vzdump: daily\n\tvmid 100\n")?;
    write(&n3, "/etc/pve/firewall/cluster.fw", "[OPTIONS]\nenable: 1\n")?;
    let reported = || get(&lab, &["pvehost", "n3"]).map(|host| host.to_string());
    wait_until(LONG, "n3 to report its firewall", || {
        let host = reported().map_err(|error| format!("{error:#}"))?;
        if host.contains("enable=1") { Ok(()) } else { Err(host) }
    })?;
    ensure!(!reported()?.contains("hunter2"), "the status has the key");
    patch_host(&lab, "n3", &json!({"importGuests": true}))?;
    apply(&lab, &of(&HOSTS))?;
    wait_stalled_with(&lab, "ImportConflict", &["guest 100 would be unfiltered"])?;

    patch_host(&lab, "n3", &json!({"acceptedLosses": ["firewall/enable"]}))?;
    let change = wait_asked(&lab)?;
    for command in [&["merge-check", "n3", CLUSTER][..], &["plan", CLUSTER]] {
        let shown = ask(&lab, command)?;
        println!("{shown}");
        ensure!(shown.contains("firewall/enable") && shown.contains("vault.enc"), "{shown}");
    }
    ask(&lab, &["approve", &change, "--allow-lost-settings"])?;
    wait_ended(&lab, &change)?;
    wait_ready(&lab, LONG)?;
    assert_imported(&lab)?;
    let n1 = lab.host("n1")?;
    n1.sh("grep -qx hunter2 /etc/pve/priv/pvecm-imported/n3-*-vault.enc")?;
    let jobs = n1.run(&["cat", "/etc/pve/jobs.cfg"])?;
    ensure!(jobs == "\nvzdump: daily\n\tvmid 100\n\tnode n3\n", "{jobs}");
    n3.sh("grep -qx hunter2 /var/lib/pve-cluster/backup/before-change-*.vault.enc").map(drop)
}

/// A cluster of n1 and n2, and n3 as a standalone host with its guests.
fn pair_and_joiner(name: &str) -> Result<Lab> {
    let lab = lab(name)?;
    apply(&lab, &of(&["n1", "n2"]))?;
    wait_ready(&lab, LONG)?;
    write(&lab.host("n1")?, "/etc/pve/storage.cfg", DEFAULTS)?;
    equip(&lab)?;
    Ok(lab)
}

/// Gives the standalone n3 its guests, its storages, and a file that marks its own database.
fn equip(lab: &Lab) -> Result<()> {
    let n3 = lab.host("n3")?;
    write(&n3, "/etc/pve/own", "n3")?;
    write(&n3, "/etc/pve/storage.cfg", &format!("{DEFAULTS}{TANK}"))?;
    FILES.iter().try_for_each(|(path, text)| write(&n3, &format!("/etc/pve/{path}"), text))?;
    remember_guests(lab.state(), &n3)?;
    wait_reported(lab, "n3", "guests", &json!([100, 101]))
}

fn write(host: &Host<'_>, path: &str, text: &str) -> Result<()> {
    host.write_file(path, text.as_bytes(), 0o640)
}

fn patch_host(lab: &Lab, host: &str, spec: &Value) -> Result<()> {
    let patch = json!({"spec": spec}).to_string();
    kubectl(lab, &["patch", "pvehost", host, "--type=merge", "-p", &patch]).map(drop)
}

fn wait_reported(lab: &Lab, host: &str, field: &str, expected: &Value) -> Result<()> {
    wait_until(LONG, &format!("{host} to report {field}: {expected}"), || {
        let host = get(lab, &["pvehost", host]).map_err(|error| format!("{error:#}"))?;
        let found = &host["status"][field];
        if found == expected { Ok(()) } else { Err(found.to_string()) }
    })
}

/// Waits until a change of any cluster waits for approval, and returns its name.
fn wait_asked(lab: &Lab) -> Result<String> {
    wait_until(LONG, "a change to wait for approval", || {
        let fetch = |kind| get(lab, &[kind]).map_err(|error| format!("{error:#}"));
        let clusters = fetch("pveclusters")?;
        let changes = fetch("pvechanges")?;
        let clusters = clusters["items"].as_array().into_iter().flatten();
        let plans: String =
            clusters.map(|it| it["status"]["plan"]["sentence"].to_string()).collect();
        let changes = changes["items"].as_array().into_iter().flatten();
        let open = changes
            .filter(|it| it["status"]["outcome"].is_null() && it["spec"]["approved"] != true);
        let mut names = open.filter_map(|change| change["metadata"]["name"].as_str());
        let asked = names.find(|name| plans.contains(&format!("{name} waits for approval")));
        asked.map(str::to_owned).ok_or(plans)
    })
}

/// Approves the next change that waits for approval, and returns its name.
pub fn approve_next(lab: &Lab) -> Result<String> {
    let change = wait_asked(lab)?;
    ask(lab, &["approve", &change, "--allow-lost-settings"])?;
    Ok(change)
}

/// Returns the status of a change once it has an outcome.
fn wait_ended(lab: &Lab, change: &str) -> Result<Value> {
    wait_until(LONG, &format!("{change} to end"), || {
        let change = get(lab, &["pvechange", change]).map_err(|error| format!("{error:#}"))?;
        let status = &change["status"];
        if status["outcome"].is_null() { Err(status.to_string()) } else { Ok(status.clone()) }
    })
}

fn assert_has_files(host: &Host<'_>, storages: &str) -> Result<()> {
    for (path, text) in FILES.into_iter().chain([("storage.cfg", storages)]) {
        let found = host.run(&["cat", &format!("/etc/pve/{path}")])?;
        ensure!(found == text, "{path} differs on {}: {found:?}", host.name());
    }
    Ok(())
}

/// Checks that every member has n3's files byte for byte, and that nothing is staged.
fn assert_imported(lab: &Lab) -> Result<()> {
    let storages = format!("{DEFAULTS}{TANK}\tnodes n3\n");
    lab.hosts().iter().try_for_each(|host| assert_has_files(host, &storages))?;
    let left =
        format!("find {STAGED} -type f 2>/dev/null || true; find /etc/pve -name '*pvecm-n3'");
    let left = lab.host("n3")?.sh(&left)?;
    ensure!(left.is_empty(), "files are left over: {left}");
    Ok(())
}

/// Checks that n3 has its own database with its guests, and that the cluster has none of its files.
fn assert_not_joined(lab: &Lab) -> Result<()> {
    let n1 = lab.host("n1")?;
    let n3 = lab.host("n3")?;
    let script = format!(
        "grep -qx n3 /etc/pve/own && touch /etc/pve/own && ! test -e /etc/corosync/corosync.conf \
         && ! test -e {STAGED}"
    );
    n3.sh(&script).context("n3 is not standalone")?;
    assert_has_files(&n3, &format!("{DEFAULTS}{TANK}"))?;
    for (path, _) in FILES {
        n1.run(&["test", "!", "-e", &format!("/etc/pve/{path}")]).context(path)?;
    }
    let storages = n1.run(&["cat", "/etc/pve/storage.cfg"])?;
    ensure!(storages == DEFAULTS, "the cluster's storage.cfg has changed: {storages}");
    Ok(())
}
