//! Debian's Ansible runs the example play from the workstation, with the enroller's role alone.

use std::fs;

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::controlplane::tools::{self, Tool};
use pvecm_e2e::operator::repository;
use pvecm_e2e::{Lab, agents, binaries};

use crate::ssh::workstation::{PACKAGE, allow_login, expect, hosts_with_chart};
use crate::support::{get, kubectl, wait_for};

const GUIDE: &str = include_str!("../../../../operator/docs/guides/gitops.md");
const NODES: [&str; 2] = ["n1", "n2"];

#[test]
fn the_play_enrols_once_and_repairs_a_revoked_host() -> Result<()> {
    let lab = hosts_with_chart("ansible", 2)?;
    prepare(&lab)?;
    log_in_as(&lab, "admin")?;
    expect(&lab, "host enrol n1", 2, &["may not enrol hosts", "pvecm-operator-enroller"])?;
    ensure!(kubectl(&lab, &["get", "pvehosts", "-o=name"])?.is_empty(), "a PveHost was left");

    log_in_as(&lab, "pvecm-operator-enroller")?;
    a_newer_file_revokes_an_unused_one(&lab)?;
    play(&lab, "--check")?;
    play(&lab, "")?;
    let first = NODES.map(|name| agent_state(&lab, name).ok());
    let second = play(&lab, "")?;
    ensure!(
        second.matches("changed=0 ").count() == NODES.len(),
        "the second run has changed a host"
    );
    ensure!(first[0].is_some() && first == NODES.map(|name| agent_state(&lab, name).ok()));
    let secrets = get(&lab, &["secrets"])?["items"].take();
    ensure!(secrets == serde_json::json!([]), "a bootstrap token is valid: {secrets}");

    expect(&lab, "host revoke n2", 0, &["are revoked"])?;
    wait_for(&lab, "n2", "! pvecm-agent enrol --check")?;
    for flags in ["--check", ""] {
        ensure!(
            play(&lab, flags)?.matches("changed=0 ").count() == 1,
            "only n2 needs the enrolment"
        );
    }
    expect(&lab, "host enrol n1 --output spare.yaml", 0, &["expires in an hour"]).map(drop)
}

fn prepare(lab: &Lab) -> Result<()> {
    // Proxmox VE has Python.
    lab.on_every_host(|host| {
        let package = if host.is_witness() { "ansible-core" } else { "python3-apt" };
        host.apt_install(&["--no-install-recommends", package])
    })?;
    allow_login(lab, &NODES)?;
    let desk = lab.host("w1")?;
    desk.write_file("/usr/local/bin/kubectl", &fs::read(tools::path(Tool::Kubectl)?)?, 0o755)?;
    for name in ["enrol.yaml", "inventory.ini"] {
        let text = fs::read_to_string(repository().join("manifests/examples/ansible").join(name))?;
        desk.write_file(&format!("/root/{name}"), text.replace("n3\n", "").as_bytes(), 0o644)?;
    }
    Ok(())
}

/// Gives the workstation an account that has this role in the hosts' namespace.
fn log_in_as(lab: &Lab, role: &str) -> Result<()> {
    let name = format!("user-{role}");
    kubectl(lab, &["create", "serviceaccount", &name])?;
    let subject = format!("--serviceaccount=pve:{name}");
    kubectl(lab, &["create", "rolebinding", &name, "--clusterrole", role, &subject])?;
    let token = kubectl(lab, &["create", "token", &name])?;
    let file = lab.control_plane()?.write_kubeconfig(&name, token.trim())?;
    let flag = format!("--kubeconfig={}", file.display());
    let kubeconfig = kubectl(lab, &["config", "view", "--raw", "--flatten", &flag])?;
    lab.host("w1")?.write_file("/root/.kube/config", kubeconfig.as_bytes(), 0o600)?;
    wait_for(lab, "w1", "kubectl auth can-i create pvehosts")
}

/// Also enrols n1 with its output in a pipe that nobody reads.
fn a_newer_file_revokes_an_unused_one(lab: &Lab) -> Result<()> {
    let desk = lab.host("w1")?;
    let node = lab.host("n1")?;
    agents::put(&node, &binaries::package()?)?;
    for file in ["/root/older", "/root/newer"] {
        node.write_file(file, desk.sh("kubectl pvecm host enrol n1")?.as_bytes(), 0o600)?;
    }
    let refused = node.exec(&["pvecm-agent", "enrol", "/root/older"])?;
    ensure!(refused.stderr.contains("does not accept this host's token"), "{refused:?}");
    node.run(&["bash", "-o", "pipefail", "-c", "pvecm-agent enrol /root/newer | true"])?;
    wait_for(lab, "n1", "pvecm-agent enrol --check && systemctl is-active pvecm-agent")
}

/// Runs the guide's command, and returns Ansible's summary.
fn play(lab: &Lab, flags: &str) -> Result<String> {
    let line = GUIDE.lines().find(|line| line.starts_with("ansible-playbook "));
    let line = line.context("the guide has no command")?.replace("./pvecm-agent.deb", PACKAGE);
    let output = lab
        .host("w1")?
        .sh(&format!("cd /root; LC_ALL=C.UTF-8 {line} {flags} </dev/null 2>&1 | cat"))?;
    println!("{output}");
    let (_, summary) = output.split_once("PLAY RECAP").context("Ansible has not finished")?;
    ensure!(
        summary.matches("unreachable=0    failed=0").count() == NODES.len(),
        "the play has failed"
    );
    Ok(summary.to_owned())
}

/// These change when the agent restarts or gets another token.
fn agent_state(lab: &Lab, name: &str) -> Result<String> {
    wait_for(lab, name, "test -e /var/lib/pvecm-agent/revoked-bootstrap")?;
    lab.host(name)?.sh("systemctl show --property=InvocationID pvecm-agent; \
         sha256sum /etc/pvecm-agent/bootstrap.yaml /var/lib/pvecm-agent/token")
}
