//! The commands that edit the spec, from three bare hosts on. No file is edited.

use std::time::Duration;

use anyhow::{Result, anyhow, ensure};
use pvecm_core::conf::edit::same_apart_from_version;
use pvecm_e2e::network::Network;
use pvecm_e2e::{Lab, wait_until};

use super::workstation::{allow_login, expect, hosts_with_chart};
use crate::qdevice::kept_quorum;
use crate::support::{CLUSTER, HOSTS, changes, kubectl, now_ms};

const PACKAGE: &str = "--package pvecm-agent.deb";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn each_task_is_one_command() -> Result<()> {
    let lab = hosts_with_chart("everyday", 4)?;
    allow_login(&lab, &["n1", "n2", "n3", "n4"])?;
    run(&lab, &format!("create {CLUSTER} root@n1 root@n2 root@n3 {PACKAGE}"))?;
    let began = now_ms();
    run(&lab, "link add 10.51.0.0/24")?;
    run(&lab, &format!("node add root@n4 {PACKAGE}"))?;
    let join = changes(&lab)?.len();
    expect(
        &lab,
        &format!("undo {join} --yes"),
        1,
        &["n4 has joined", "kubectl pvecm node remove n4"],
    )?;
    run(
        &lab,
        &format!(
            "qdevice add localhost --address {} {PACKAGE}",
            lab.host("w1")?.address(Network::Mgmt)
        ),
    )?;
    is_undone(&lab, || run(&lab, "link move 1 10.52.0.0/24"))?;
    run(&lab, "node remove n4")?;
    expect(&lab, "undo --dry-run", 0, &["undoing `kubectl pvecm node remove n4", "Join n4"])?;
    kept_quorum(&lab, &HOSTS, began)?;
    reboot_each(&lab)?;
    expect(
        &lab,
        &format!("history {CLUSTER}-2"),
        0,
        &["Approved by root", "+ ring1_addr: 10.51.0.1"],
    )
    .map(drop)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn edits_are_undone_and_none_is_lost() -> Result<()> {
    let lab = hosts_with_chart("undo", 2)?;
    allow_login(&lab, &["n1", "n2"])?;
    // The first node keeps its /etc/pve, so a host that is enrolled already must not take its place.
    expect(&lab, &format!("host enrol --ssh root@n2 {PACKAGE}"), 0, &[])?;
    run(&lab, &format!("create {CLUSTER} root@n1 n2 {PACKAGE}"))?;
    let nodes =
        kubectl(&lab, &["get", "pvecluster", CLUSTER, "-o=jsonpath={.spec.nodes[*].name}"])?;
    ensure!(nodes.trim() == "n1 n2", "the spec lists {nodes}");
    let desk = lab.host("w1")?;
    for command in [
        "link add 10.51.0.0/24",
        "link move 0 10.52.0.0/24",
        "migration set --network 10.51.0.0/24",
    ] {
        desk.sh(&format!("kubectl-pvecm {command} --dry-run -o yaml > edited.yaml"))?;
        let of_command = expect(&lab, &format!("{command} --dry-run --verbose"), 0, &[])?;
        let of_file = expect(&lab, &format!("plan {CLUSTER} -f edited.yaml"), 0, &[])?;
        ensure!(of_command.starts_with(of_file.trim_end()), "the plans differ");
    }
    is_undone(&lab, || run(&lab, "link add 10.51.0.0/24"))?;
    let editor = "EDITOR=\"sed -i 's/^spec:/&\\n  totem: {tokenCoefficientMillis: 300}/'\"";
    is_undone(&lab, || desk.sh(&format!("{editor} kubectl-pvecm edit --yes")).map(drop))?;
    is_undone(&lab, || {
        run(
            &lab,
            &format!("qdevice add localhost --address {} {PACKAGE}", desk.address(Network::Mgmt)),
        )
    })?;

    lab.host("n2")?.cut(Network::Net2)?;
    expect(&lab, "link add 10.52.0.0/24 --yes --timeout 2m", 1, &["The edit is taken back"])?;
    lab.host("n2")?.heal(Network::Net2)?;
    expect(&lab, &format!("import {CLUSTER}"), 0, &["approval: Manual"])?;
    ensure!(
        kubectl(&lab, &["apply", "view-last-applied", "pvecluster", CLUSTER])?
            .contains("10.50.0.0/24")
    );

    desk.sh("kubectl-pvecm export > old.yaml")?;
    edit_at_once(&lab)?;
    expect(&lab, "export", 0, &["10.51.0.0/24", "10.52.0.0/24"])?;
    expect(
        &lab,
        "apply -f old.yaml",
        1,
        &["a command has edited the spec since this file was written"],
    )?;

    let patch = r#"{"spec": {"rollout": {"confirmTimeoutSeconds": 31}}}"#;
    kubectl(
        &lab,
        &[
            "patch",
            "pvecluster",
            CLUSTER,
            "--type=merge",
            "--field-manager=kustomize-controller",
            "-p",
            patch,
        ],
    )?;
    let before = expect(&lab, "export", 0, &[])?;
    expect(
        &lab,
        "link prefer 1 --yes",
        1,
        &["priority: 11", "kustomize-controller manages the spec"],
    )?;
    ensure!(expect(&lab, "export", 0, &[])? == before, "an object of Flux was edited");
    Ok(())
}

/// A command does not approve the other's change. It stores its edit, or it refuses and works afterwards.
fn edit_at_once(lab: &Lab) -> Result<()> {
    let desk = lab.host("w1")?;
    let commands = ["link add 10.51.0.0/24", "migration set --network 10.52.0.0/24"];
    let start = |(at, it)| format!("kubectl-pvecm {it} --yes --timeout 1m > {at}.out 2>&1 & ");
    desk.sh(&(commands.iter().enumerate().map(start).collect::<String>() + "wait"))?;
    for (at, command) in commands.iter().enumerate() {
        if desk.sh(&format!("cat {at}.out"))?.contains("not applied: this would also approve") {
            run(lab, command)?;
        }
    }
    Ok(())
}

/// Runs the manual's rolling reboot. A lab host that reboots stays off, so the test switches it on.
fn reboot_each(lab: &Lab) -> Result<()> {
    let command = "maintenance each --yes --timeout 2m -- ssh root@{address} reboot";
    std::thread::scope(|scope| {
        let each = scope.spawn(|| expect(lab, command, 0, &["all nodes are done"]));
        for name in HOSTS {
            let host = lab.host(name)?;
            wait_until(Duration::from_mins(2), &format!("the reboot of {name}"), || {
                matches!(host.is_on(), Ok(false)).then_some(()).ok_or(String::new())
            })?;
            for other in HOSTS.into_iter().filter(|other| *other != name) {
                lab.host(other)?.sh("corosync-quorumtool -s | grep '^Nodes: *2$'")?;
            }
            host.boot()?;
        }
        each.join().map_err(|_| anyhow!("`{command}` panicked"))?.map(drop)
    })
}

fn run(lab: &Lab, command: &str) -> Result<()> {
    expect(lab, &format!("{command} --yes --timeout 4m"), 0, &[&format!("{CLUSTER}: Ready")])
        .map(drop)
}

/// `undo` must restore corosync.conf after an edit that changes it.
fn is_undone(lab: &Lab, edit: impl FnOnce() -> Result<()>) -> Result<()> {
    let before = current_conf(lab)?;
    let is_same =
        || anyhow::Ok(same_apart_from_version(before.as_bytes(), current_conf(lab)?.as_bytes()));
    edit()?;
    ensure!(!is_same()?, "the edit has changed nothing");
    run(lab, "undo")?;
    ensure!(is_same()?, "corosync.conf was\n{before}\nand is\n{}", current_conf(lab)?);
    Ok(())
}

fn current_conf(lab: &Lab) -> Result<String> {
    lab.host("n1")?.run(&["cat", "/etc/pve/corosync.conf"])
}
