//! Three nodes with HA, a QDevice and the firewall are lost, together with their server.

use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::hosts::interfaces;
use pvecm_e2e::server::allow_login;
use pvecm_e2e::{Host, Lab, Options, ha, server, wait_until};

use super::{
    COPIES, ENABLE, FILES, MOUNT, NO_GUEST_HAS_RUN, RELEASE, RESTORE, SECRET, Saved, furnish,
    return_disks, types,
};
use crate::adoption::footprint;
use crate::recovery::wait_votes;
use crate::server::on_node::adopted;
use crate::server::refuses;
use crate::ssh::workstation::expect_on;
use crate::support::{CLUSTER, HOSTS, judge, now_ms, start_container, undisturbed, wait_for};

const AUTHKEY: &str = "sha256sum /etc/corosync/authkey";
const OWN_FILE: &str = "bwlimit: 4711";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn four_commands_rebuild_it_and_an_old_disk_changes_nothing() -> Result<()> {
    let lab = adopted(Options { witnesses: 1, ..Options::scenario("rebuild") }, &HOSTS)?;
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    let n3 = lab.host("n3")?;
    set_up(&lab)?;
    let saved = write_copies(&lab, &n1)?;
    let files = n1.sh(FILES)?;
    let authkey = n1.sh(AUTHKEY)?;

    // The copy goes to another node than the first, while n3 still runs.
    n1.crash()?;
    n2.crash()?;
    [&n1, &n2].into_iter().try_for_each(|host| install(&lab, host))?;
    saved.put(&n2)?;
    server::upload(&n2)?;
    types(&n2, "apt install ./pvecm-server_*.deb")?;
    types(&n2, "apt install /usr/share/pvecm-server/pvecm-agent.deb")?;
    for (stopped, running) in [("pveproxy", "ssh"), ("ssh", "pveproxy")] {
        n3.sh(&format!("systemctl start {running}; systemctl stop {stopped}"))?;
        wait_for(&lab, "n2", &format!("{RESTORE} 2>&1 | grep 'n3 of the old cluster answers'"))?;
    }
    n3.crash()?;
    install(&lab, &n3)?;
    for name in ["n1", "n3", "w1"] {
        allow_login(&n2, &lab.host(name)?)?;
    }
    types(&n2, RESTORE)?;
    types(&n2, "pvecmctl rebuild")?;

    wait_votes(&n2, (5, 5))?;
    for node in [&n1, &n2, &n3] {
        ensure!(node.sh(FILES)? == files, "the files of {} differ from\n{files}", node.name());
        ensure!(node.sh(AUTHKEY)? != authkey, "{} has the old authkey", node.name());
        node.sh(&format!("grep '{OWN_FILE}' /etc/vzdump.conf; {NO_GUEST_HAS_RUN}"))?;
    }
    expect_on(&n2, "check", 0, &[])?;
    println!("{}", n2.sh("pvecmctl status; pvecmctl export")?);
    types(&n2, "pvecmctl rebuild")?;
    judge(&lab, &HOSTS)?;
    an_old_disk_boots(&lab, &n1)?;
    ensure!(n2.sh(FILES)? == files, "the old disk has changed a file");
    n1.crash()?;
    lab.swap_disk("n1")?;
    n1.boot()?;
    wait_votes(&n2, (5, 5))?;
    [&n1, &n2, &n3].into_iter().try_for_each(return_disks)?;
    n1.sh("! ls /var/lib/vz/images/300")?;
    n3.sh("! ls /var/log/pve/replicate/300-0")?;
    wait_for(
        &lab,
        "n3",
        &format!("{RELEASE} --dry-run > list; cat list; ! grep 'stays held' list"),
    )?;
    n3.sh("grep 'HA will start vm:200' list; grep 'overwrite the disks of guest 300 on n1' list")?;
    types(&n3, RELEASE)?;
    wait_for(&lab, "n1", "qm status 100 | grep running")?;
    wait_for_replication(&lab)?;
    wait_for(&lab, "n2", "qm status 200 | grep running; ! pvecmctl status | grep -i 'old system'")
}

fn set_up(lab: &Lab) -> Result<()> {
    let n1 = lab.host("n1")?;
    lab.on_every_host(|host| host.sh(&format!("echo '{OWN_FILE}' > /etc/vzdump.conf")).map(drop))?;
    ha::install(lab)?;
    allow_login(&n1, &lab.host("w1")?)?;
    expect_on(&n1, "qdevice add root@w1 --yes", 0, &[])?;
    n1.sh(r"pvecmctl export | sed 's/^\( *\)type: Managed/&\n\1algorithm: LMS/' > lms.yaml")?;
    expect_on(&n1, "apply -f lms.yaml --yes", 0, &[])?;
    wait_votes(&n1, (5, 5))?;
    furnish(&n1)?;
    let n3 = lab.host("n3")?;
    n3.sh("pvesm alloc local 300 vm-300-disk-0.raw 1G")?;
    n3.sh(&start_container(300, r"onboot: 1\nrootfs: local:300/vm-300-disk-0.raw,size=1G"))?;
    n1.sh(r"printf 'local: 300-0\n\ttarget n1\n\tschedule */1\n' > /etc/pve/replication.cfg")?;
    wait_for_replication(lab)?;
    ha::add_guest(&lab.host("n2")?, 200)
}

/// Proxmox's scheduler replicates only on ZFS, so its attempt leaves nothing but a log.
fn wait_for_replication(lab: &Lab) -> Result<()> {
    if lab.host("n3")?.sh("grep stand-in /usr/bin/pvescheduler").is_ok() {
        wait_for(lab, "n1", "ls /var/lib/vz/images/300")
    } else {
        wait_for(lab, "n3", "ls /var/log/pve/replicate/300-0")
    }
}

/// Switches the copy on, off, and on again with the same sheet.
fn write_copies(lab: &Lab, n1: &Host<'_>) -> Result<Saved> {
    refuses(n1, ENABLE, "is not mounted")?;
    n1.sh(MOUNT)?;
    types(n1, ENABLE)?;
    n1.sh("mv pvecm-sheet-*.txt sheet.txt")?;
    n1.sh("test $(kubectl pvecm copy sheet | grep -cxFf sheet.txt) = 2")?;
    let is_kept = "grep -F $(kubectl get pvecluster -o jsonpath={..recipient}) /var/lib/pvecm-agent/cluster.json";
    wait_for(lab, "n1", is_kept)?;
    n1.sh("pvecmctl copy disable")?;
    wait_for(lab, "n1", "test ! -e /var/lib/pvecm-agent/outside-copy.json")?;
    expect_on(n1, &format!("undo --in {CLUSTER} --yes"), 0, &[])?;
    wait_for(lab, "n1", &format!("{is_kept}; pvecmctl copy write"))?;
    let copies = n1.sh(COPIES)?;
    let status = ha::manager_status(n1)?["timestamp"].to_string();
    wait_for(lab, "n1", &format!("! grep {status} /etc/pve/ha/manager_status"))?;
    n1.sh("systemctl start pvecm-agent-copy")?;
    ensure!(n1.sh(COPIES)? == copies, "the idle cluster has written a copy");
    n1.sh("pvecmctl link prefer 0 --yes")?;
    let is_copied = format!("test \"$({COPIES})\" != '{}'", copies.trim());
    wait_until(Duration::from_secs(40), "a copy with the new corosync.conf", || {
        n1.sh(&is_copied).map(drop).map_err(|error| format!("{error:#}"))
    })?;
    let visible = n1.sh(&format!(
        "{COPIES}; kubectl get pvecluster,pvehost,pvechange,event -o yaml; journalctl"
    ))?;
    ensure!(!visible.contains(SECRET) && !visible.contains("AGE-SECRET"), "a secret is readable");
    Saved::take(n1, "copy-cluster")
}

fn install(lab: &Lab, host: &Host<'_>) -> Result<()> {
    lab.swap_disk(host.name())?;
    host.boot()?;
    interfaces::install(host)?;
    ha::install_on(host)
}

/// The disk has the old server, the old database and a guest that starts at boot.
fn an_old_disk_boots(lab: &Lab, n1: &Host<'_>) -> Result<()> {
    let others = ["n2", "n3"];
    n1.power_off()?;
    for name in others {
        wait_for(lab, name, "corosync-quorumtool -s | grep '^Nodes: *2$'; touch /etc/pve/settled")?;
    }
    lab.swap_disk("n1")?;
    let before = footprint(lab, &others)?;
    let began = now_ms();
    n1.power_on()?;
    wait_for(lab, "n1", "pvecm-server status --wait 120; corosync-qdevice-tool -s")?;
    wait_for(lab, "n1", "pvecmctl status | grep 'This is the old system disk of n1'")?;
    wait_for(lab, "n2", "pvecmctl status | grep 'The old system disk of n1 is running'")?;
    for node in [n1, &lab.host("n2")?] {
        let status = node.sh("pvecmctl status")?;
        println!("{status}");
        ensure!(!status.contains("authkey") && !status.contains("host enrol"), "{status}");
        expect_on(node, "repair --yes --timeout 30s", 1, &["old system disk"])?;
    }
    let voters = lab.host("w1")?.sh("corosync-qnetd-tool -l | grep -c 'Node ID'")?;
    ensure!(voters.trim() == "2", "the witness has accepted the old disk");
    n1.sh(&format!("corosync-quorumtool -s | grep 'Quorate: *No'; {NO_GUEST_HAS_RUN}"))?;
    refuses(n1, "ssh -o BatchMode=yes -o StrictHostKeyChecking=no n2 true", "Permission denied")?;
    ensure!(footprint(lab, &others)? == before, "a file of corosync has changed");
    wait_votes(&lab.host("n2")?, (5, 4))?;
    undisturbed(lab, &others, began)
}
