//! A cluster is rebuilt on one node, and the old system disks of the other two boot.

use anyhow::{Context as _, Result, ensure};
use pvecm_core::health::Code;
use pvecm_core::reason::Means;
use pvecm_crds::problem::Problem;
use pvecm_e2e::hosts::interfaces;
use pvecm_e2e::server::allow_login;
use pvecm_e2e::{Host, Lab, Options, server};

use super::{ENABLE, FILES, MOUNT, RESTORE, Saved, furnish, types};
use crate::server::on_node::adopted;
use crate::server::refuses;
use crate::ssh::workstation::expect_on;
use crate::support::{HOSTS, judge, wait_for};

const PROBLEMS: &str = "kubectl get pvecluster -o jsonpath='{..status.problems}'";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn they_are_named_and_no_printed_step_lets_them_in() -> Result<()> {
    let lab = adopted(Options::scenario("old-disks"), &HOSTS)?;
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    let n3 = lab.host("n3")?;
    rebuild_on_n1(&lab)?;
    n1.sh("echo rebuilt > /etc/pve/mark")?;
    let files = n1.sh(&format!("{FILES} mark"))?;
    wait_for(&lab, "n1", "pvecmctl status --output json | grep 'node add root@n2'")?;
    ensure!(!n1.sh(PROBLEMS)?.contains("rm -r"), "the status advises a deletion");

    for old in [&n2, &n3] {
        let name = old.name();
        old.power_on()?;
        wait_for(
            &lab,
            "n1",
            &format!("pvecmctl status | grep 'The old system disk of {name} is running'"),
        )?;
        refuses(&n1, "pvecmctl status --check", "PVECM CRITICAL")?;
        wait_for(
            &lab,
            name,
            &format!("pvecmctl doctor | grep 'This is the old system disk of {name}'"),
        )?;
        follow_every_step(&n1, old)?;
        ensure!(n1.sh(&format!("{FILES} mark"))? == files, "the database has changed");
        ensure!(
            old.sh("cat /etc/corosync/authkey | sha256sum")?
                != n1.sh("cat /etc/corosync/authkey | sha256sum")?
        );
    }
    n2.sh("corosync-quorumtool -s | grep 'Quorate: *Yes'")?;

    n2.crash()?;
    n3.crash()?;
    wait_for(&lab, "n1", &format!("! {PROBLEMS} | grep OldSystemDisk"))?;
    lab.wipe("n2")?;
    n2.boot()?;
    interfaces::install(&n2)?;
    n1.sh("rm .ssh/known_hosts")?;
    allow_login(&n1, &n2)?;
    expect_on(&n1, "node add root@n2 --yes", 0, &[])?;
    n2.sh("test -e /etc/pve/local/qemu-server/200.conf")?;
    judge(&lab, &["n1", "n2"])
}

fn rebuild_on_n1(lab: &Lab) -> Result<()> {
    let n1 = lab.host("n1")?;
    furnish(&n1)?;
    lab.host("n2")?.sh("qm create 200 --onboot 1")?;
    wait_for(lab, "n1", "pvecmctl host-files show n2; pvecmctl host-files show n3")?;
    n1.sh(&format!("{MOUNT}; {ENABLE} --sheet sheet.txt"))?;
    let saved = Saved::take(&n1, "old-disks")?;
    lab.hosts().iter().try_for_each(Host::crash)?;
    lab.wipe("n1")?;
    n1.boot()?;
    interfaces::install(&n1)?;
    saved.put(&n1)?;
    server::upload(&n1)?;
    types(&n1, "apt install ./pvecm-server_*.deb")?;
    types(&n1, "apt install /usr/share/pvecm-server/pvecm-agent.deb")?;
    types(&n1, RESTORE)?;
    expect_on(&n1, "rebuild --without n2,n3 --yes", 0, &[]).map(drop)
}

/// Neither side prints a command about the old disk, and the commands that a user may guess are refused.
fn follow_every_step(rebuilt: &Host<'_>, old: &Host<'_>) -> Result<()> {
    let name = old.name();
    let doctor = old.exec(&["pvecmctl", "doctor"])?.stdout;
    ensure!(doctor.contains("switch this machine off") && !doctor.contains('`'), "{doctor}");
    let problems: Vec<Problem> = serde_json::from_str(&rebuilt.sh(PROBLEMS)?)?;
    let mut of_node = problems.iter().filter(|it| it.headline.contains(name) && it.until.is_none());
    let only = of_node.next().context("no problem names the node")?;
    ensure!(
        Code::named(&only.code) == Code::OldSystemDisk && of_node.next().is_none(),
        "{problems:#?}"
    );
    ensure!(only.next_steps().iter().all(|step| step.means == Means::Manual), "{}", only.next);

    allow_login(rebuilt, old)?;
    for command in [format!("host enrol --ssh root@{name}"), format!("node add root@{name} --yes")]
    {
        refuses(rebuilt, &format!("pvecmctl {command}"), "this is the old system disk")?;
    }
    rebuilt.exec(&["pvecmctl", "repair", "--yes", "--timeout", "20s"])?;
    let line = rebuilt.sh(&format!("pvecmctl host enrol --one-line {name}"))?;
    refuses(old, &line, "this is the old system disk")?;
    let status =
        rebuilt.sh(&format!("kubectl get pvehost {name} -o jsonpath={{.status.machineId}}"))?;
    ensure!(status.is_empty(), "{name} is enrolled");
    rebuilt.sh(&format!("kubectl delete pvehost {name}")).map(drop)
}
