//! The ways in which databases that were written apart meet again.

use anyhow::{Result, ensure};
use pvecm_e2e::network::Network::Net0;
use pvecm_e2e::{Lab, Options};
use serde_json::json;

use super::{cluster, create_guest, expect, repair, spec, wait_reported, write_status};
use crate::bad_edits::approve;
use crate::support::{CLUSTER, apply, get, kubectl, wait_for, wait_reason, wait_stalled_with};

/// What `pvecm expected 1` does.
fn force_quorum(lab: &Lab, name: &str) -> Result<()> {
    wait_for(lab, name, "! corosync-quorumtool -s")?;
    lab.host(name)?.sh("corosync-quorumtool -e 1").map(drop)
}

/// n3 is cut off. Each side creates a guest, and n3 makes more writes.
pub fn diverge_with_forced_quorum(lab: &Lab) -> Result<()> {
    force_quorum(lab, "n3")?;
    create_guest(lab, "n1", 100)?;
    create_guest(lab, "n3", 300)?;
    write_status(lab, "n3", 20)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_node_with_forced_quorum_is_powered_off_and_booted() -> Result<()> {
    let lab = cluster(Options::scenario("history-boot"))?;
    let n3 = lab.host("n3")?;
    n3.cut(Net0)?;
    force_quorum(&lab, "n3")?;
    create_guest(&lab, "n1", 100)?;
    // These writes leave no trace in the database, so only the agent of n3 can prove the loss.
    write_status(&lab, "n3", 20)?;
    n3.power_off()?;
    n3.heal(Net0)?;
    n3.boot()?;
    wait_reported(&lab, "GuestChangesLost", "guest 100")?;
    repair(&lab, &[("n1", 100)]).map(drop)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_pmxcfs_keeps_running_in_local_mode() -> Result<()> {
    let lab = cluster(Options::scenario("history-local"))?;
    let local = "systemctl stop pve-cluster; systemd-run --service-type=forking pmxcfs -l; rm /run/pve-cluster.pid";
    lab.host("n3")?.sh(local)?;
    create_guest(&lab, "n1", 100)?;
    create_guest(&lab, "n3", 300)?;
    write_status(&lab, "n3", 20)?;
    wait_reported(&lab, "PmxcfsLocal", "pmxcfs on n3 runs in local mode")?;
    let printed = repair(&lab, &[("n1", 100), ("n3", 300)])?;
    ensure!(printed.contains("restore guest 100"));
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_rescue_link_waits_until_the_loss_is_accepted_and_the_guest_still_comes_back() -> Result<()> {
    let lab = cluster(Options { hosts: 2, ..Options::scenario("history-rescue") })?;
    lab.host("n2")?.cut(Net0)?;
    ["n1", "n2"].into_iter().try_for_each(|name| force_quorum(&lab, name))?;
    create_guest(&lab, "n1", 100)?;
    write_status(&lab, "n2", 20)?;
    for host in lab.hosts() {
        host.sh("systemctl restart corosync")?;
    }
    wait_reason(&lab, "Quorate", "NotQuorate")?;
    let mut spec = spec(&lab);
    spec["spec"]["links"] =
        json!([{"number": 0, "network": "10.50.0.0/24"}, {"number": 1, "network": "10.51.0.0/24"}]);
    apply(&lab, &spec)?;
    println!("{}", wait_stalled_with(&lab, "MergeLosesGuests", &["guest 100"])?);
    let accept = r#"{"spec":{"acceptedLosses":["guest/100"]}}"#;
    kubectl(&lab, &["patch", "pvehost", "n1", "--type=merge", "-p", accept])?;
    approve(&lab)?;
    wait_for(&lab, "n1", "corosync-quorumtool -s")?;
    lab.host("n2")?.heal(Net0)?;
    wait_reported(&lab, "GuestChangesLost", "guest 100")?;
    repair(&lab, &[("n1", 100)]).map(drop)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_only_current_database_of_two_is_damaged() -> Result<()> {
    let lab = cluster(Options { hosts: 2, ..Options::scenario("history-damage") })?;
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    crate::health::crash(&lab, "n2")?;
    wait_reported(&lab, "NodeOffline", "run `pvecm expected 1` on n1")?;
    force_quorum(&lab, "n1")?;
    wait_reported(&lab, "QuorumForced", "Quorum is forced on n1")?;
    expect(&lab, &["status", CLUSTER], "forced with `pvecm expected`")?;
    create_guest(&lab, "n1", 100)?;
    n1.sh("systemctl stop pve-cluster; head -c 8192 /dev/zero | tr '\\0' '\\377' > /var/lib/pve-cluster/config.db
           systemctl start pve-cluster || true")?;
    crate::health::boot(&lab, n2.name())?;
    wait_reported(&lab, "DatabaseDamaged", "on n1")?;
    let printed = repair(&lab, &[("n1", 100)])?;
    ensure!(printed.contains("which may lack the changes to guest 100"));
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_spec_decides_a_conflict() -> Result<()> {
    let lab = cluster(Options::scenario("history-conflict"))?;
    let n1 = lab.host("n1")?;
    let n3 = lab.host("n3")?;
    create_guest(&lab, "n1", 101)?;
    n3.cut(Net0)?;
    force_quorum(&lab, "n3")?;
    for host in [&n1, &n3] {
        wait_for(
            &lab,
            host.name(),
            "cd /etc/pve; echo \"tags: $(hostname)\" >> nodes/n1/qemu-server/101.conf",
        )?;
        create_guest(&lab, host.name(), 100)?;
    }
    write_status(&lab, "n3", 20)?;
    n3.heal(Net0)?;
    wait_reported(
        &lab,
        "GuestChangesLost",
        "You have to choose a version of guest 100 and guest 101",
    )?;
    expect(
        &lab,
        &["repair", CLUSTER, "--yes", "--timeout", "20s"],
        "Both sides have changed guest 101",
    )?;
    let lost = &get(&lab, &["pvehost", "n1"])?["status"]["health"]["lostWrites"];
    let patch =
        json!({"spec": {"repairs": {"keepCurrent": [lost[0]["id"]], "keepLost": [lost[1]["id"]]}}});
    kubectl(&lab, &["patch", "pvecluster", CLUSTER, "--type=merge", "-p", &patch.to_string()])?;
    repair(&lab, &[("n3", 100)])?;
    n3.sh("grep -x 'tags: n1' /etc/pve/nodes/n1/qemu-server/101.conf").map(drop)
}
