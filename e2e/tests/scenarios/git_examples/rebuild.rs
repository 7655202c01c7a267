//! What Git cannot hold outlasts the loss of Kubernetes, and the renaming and moving of the objects.

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::lab::Level;
use pvecm_e2e::{Lab, Options};
use serde_json::{Value, json};

use super::checkout::Checkout;
use crate::full_restart::on_disk;
use crate::ssh::workstation::{allow_login, expect, install_plugin};
use crate::support::{
    CLUSTER, HOSTS, judge, kubectl, now_ms, undisturbed, wait_for, wait_reason, wait_stalled,
};

const MEMORY: &str = "/var/lib/pvecm-agent/memory.json";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_pause_and_the_earlier_values_outlast_kubernetes_a_rename_and_a_move() -> Result<()> {
    let options = Options { witnesses: 1, level: Level::Bare, ..Options::scenario("gitrebuild") };
    let lab = Lab::up(options, &mut |_| ())?;
    let git = Checkout::of(&lab)?;
    git.install_operator(&[])?;
    git.sync()?;
    HOSTS.iter().try_for_each(|host| git.enrol(host))?;
    git.settle(&HOSTS)?;
    allow_login(&lab, &HOSTS)?;
    a_viewer_plans_a_pull_request(&git)?;
    let began = now_ms();

    changes_a_setting_and_holds_a_commit(&git)?;
    replaces_kubernetes(&git)?;
    the_held_commit_waits(&git)?;
    reverts_the_setting(&git, "pve", CLUSTER)?;

    set_migration(&git, insecure())?;
    wait_migration(&lab, true)?;
    rename(&git, "renamed")?;
    reverts_the_setting(&git, "pve", "renamed")?;

    set_migration(&git, insecure())?;
    wait_migration(&lab, true)?;
    moves_to_another_namespace(&git)?;
    reverts_the_setting(&git, "moved", "renamed")?;
    undisturbed(&lab, &HOSTS, began)?;
    judge(&lab, &HOSTS)
}

fn insecure() -> Value {
    json!({"type": "Insecure", "unencryptedTraffic": "Accepted"})
}

/// Commits this value. Null reverts the commit.
fn set_migration(git: &Checkout<'_>, value: Value) -> Result<()> {
    git.edit_spec(|spec| {
        spec["migration"] = value;
        spec.as_object_mut().into_iter().for_each(|spec| spec.retain(|_, it| !it.is_null()));
    })?;
    git.sync()
}

fn wait_migration(lab: &Lab, is_insecure: bool) -> Result<()> {
    let not = if is_insecure { "" } else { "! " };
    wait_for(lab, "n1", &format!("{not}grep insecure /etc/pve/datacenter.cfg"))
}

fn a_viewer_plans_a_pull_request(git: &Checkout<'_>) -> Result<()> {
    git.add_viewer()?;
    for (network, passes) in [("10.99.0.0/24", false), ("10.50.0.0/24", true)] {
        git.edit_spec(|spec| spec["links"][0]["network"] = json!(network))?;
        ensure!(git.passes_check()? == passes, "with {network}");
    }
    Ok(())
}

fn changes_a_setting_and_holds_a_commit(git: &Checkout<'_>) -> Result<()> {
    set_migration(git, insecure())?;
    wait_migration(git.lab, true)?;
    git.settle(&HOSTS)?;
    git.follow_guide(r#""paused": true"#)?;
    git.edit_spec(|spec| spec["links"][0]["priority"] = json!(20))?;
    git.sync()?;
    wait_reason(git.lab, "Ready", "Paused")?;
    let is_kept = format!(r#"grep '"paused":true' {MEMORY}"#);
    HOSTS.iter().try_for_each(|host| wait_for(git.lab, host, &is_kept))
}

fn replaces_kubernetes(git: &Checkout<'_>) -> Result<()> {
    let lab = git.lab;
    lab.operator()?.kill()?;
    lab.control_plane()?.replace()?;
    git.install_operator(&[])?;
    git.forget_inventory()?;
    git.sync()?;
    install_plugin(lab)?;
    let message = wait_stalled(lab, "HostNotEnrolled")?;
    let status = expect(lab, "status", 0, &["ONLINE", "n1 - - ?"])?;
    let explained = expect(lab, "explain", 0, &["host enrol --ssh"])?;
    ensure!(!(status + &explained).contains("host dead"), "running nodes are to be declared dead");
    run_printed_command(lab, &message)
}

fn run_printed_command(lab: &Lab, message: &str) -> Result<()> {
    let command = message.split('`').find_map(|span| span.strip_prefix("kubectl pvecm "));
    let output =
        expect(lab, command.with_context(|| format!("no command in: {message}"))?, 0, &[])?;
    ensure!(!output.contains("node add"), "Git lists these hosts already");
    Ok(())
}

fn the_held_commit_waits(git: &Checkout<'_>) -> Result<()> {
    let has_priority = || anyhow::Ok(on_disk(git.lab, "n1")?.contains("knet_link_priority: 20"));
    let why = "the cluster was paused";
    git.waiting_change(why)?;
    ensure!(!has_priority()?, "the held change has run");
    git.approve(why)?;
    ensure!(has_priority()?, "the approved change has not run");
    git.edit_spec(|spec| spec["links"][0]["priority"] = json!(21))?;
    git.sync()?;
    git.waiting_change(why)?;
    expect(git.lab, "resume", 0, &["no longer paused"])?;
    wait_for(git.lab, "n1", "grep 'knet_link_priority: 21' /etc/corosync/corosync.conf")?;
    git.settle(&HOSTS)
}

/// The revert needs no approval.
fn reverts_the_setting(git: &Checkout<'_>, namespace: &str, name: &str) -> Result<()> {
    let cluster = format!("pvecluster/{name}");
    let wait = ["wait", &cluster, "-n", namespace, "--for=condition=Ready", "--timeout=90s"];
    kubectl(git.lab, &wait)?;
    let uid = kubectl(git.lab, &["get", &cluster, "-n", namespace, "-o=jsonpath={.metadata.uid}"])?;
    wait_for(git.lab, "n1", &format!("grep {uid} {MEMORY}"))?;
    wait_migration(git.lab, true)?;
    set_migration(git, Value::Null)?;
    wait_migration(git.lab, false)?;
    kubectl(git.lab, &wait).map(drop)
}

fn rename(git: &Checkout<'_>, name: &str) -> Result<()> {
    git.edit("cluster.yaml", |objects| {
        objects[0]["metadata"]["name"] = json!(name);
        objects[0]["spec"]["clusterName"] = json!(CLUSTER);
    })?;
    git.sync()
}

fn moves_to_another_namespace(git: &Checkout<'_>) -> Result<()> {
    let lab = git.lab;
    git.edit("namespace.yaml", |objects| objects[0]["metadata"]["name"] = json!("moved"))?;
    for file in ["cluster.yaml", "hosts.yaml"] {
        git.edit(file, |objects| {
            for object in objects {
                object["metadata"]["namespace"] = json!("moved");
            }
        })?;
    }
    git.sync()?;
    let phase = kubectl(lab, &["get", "namespace", "pve", "-o=jsonpath={.status.phase}"])?;
    ensure!(phase == "Active", "Flux has pruned the namespace");
    HOSTS.iter().try_for_each(|host| wait_for(lab, host, "! pvecm-agent enrol --check"))?;
    let stalled = r#"{.status.conditions[?(@.type=="Stalled")]"#;
    let is_stalled = format!("--for=jsonpath={stalled}.reason}}=HostNotEnrolled");
    kubectl(lab, &["wait", "pvecluster/renamed", "-n", "moved", &is_stalled, "--timeout=60s"])?;
    let message = format!("-o=jsonpath={stalled}.message}}");
    run_printed_command(
        lab,
        &kubectl(lab, &["get", "pvecluster/renamed", "-n", "moved", &message])?,
    )
}
