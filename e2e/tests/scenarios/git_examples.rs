//! A cluster that is managed from the example repository, as guides/gitops.md describes.

mod ansible;
mod checkout;
mod deletions;
mod mistakes;
mod rebuild;

use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::lab::Level;
use pvecm_e2e::{Lab, Options};
use serde_json::json;

use self::checkout::Checkout;
use crate::full_restart::on_disk;
use crate::removal::wait_standalone;
use crate::support::{CLUSTER, HOSTS, get, judge, kubectl, wait_connected, wait_reason};

const FOUR: [&str; 4] = ["n1", "n2", "n3", "n4"];

/// The plugin only issues the agents' credentials.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_example_repository_and_kubectl_run_a_cluster() -> Result<()> {
    let lab = four_hosts("gitexample")?;
    let git = Checkout::of(&lab)?;
    git.install_operator(&[])?;
    forms(&git)?;
    adds_a_node(&git)?;
    adds_a_link(&git)?;
    reverts_a_setting(&git)?;
    withdraws_a_key_rotation(&git)?;
    removes_a_node_with_its_pvehost(&git)?;
    holds_a_maintenance_across_a_sync(&git)?;
    approves_a_repair(&git)
}

fn four_hosts(name: &str) -> Result<Lab> {
    Lab::up(Options { hosts: 4, level: Level::Bare, ..Options::scenario(name) }, &mut |_| ())
}

fn forms(git: &Checkout<'_>) -> Result<()> {
    git.sync()?;
    HOSTS.iter().try_for_each(|host| git.enrol(host))?;
    git.settle(&HOSTS)
}

fn adds_a_node(git: &Checkout<'_>) -> Result<()> {
    git.list_hosts(&FOUR)?;
    git.list_nodes(&FOUR)?;
    git.sync()?;
    git.enrol("n4")?;
    git.settle(&FOUR)
}

fn adds_a_link(git: &Checkout<'_>) -> Result<()> {
    let second = json!({"number": 1, "network": "10.51.0.0/24"});
    git.edit_spec(|spec| spec["links"] = json!([spec["links"][0], second]))?;
    git.sync()?;
    git.settle(&FOUR)?;
    wait_connected(git.lab, 1, Duration::from_secs(30)).map(drop)
}

fn reverts_a_setting(git: &Checkout<'_>) -> Result<()> {
    let has_token = || anyhow::Ok(on_disk(git.lab, "n1")?.contains("token: "));
    git.edit_spec(|spec| spec["totem"] = json!({"tokenMillis": 5000}))?;
    git.sync()?;
    git.settle(&FOUR)?;
    ensure!(has_token()?, "the setting was not applied");
    revert_totem(git)?;
    ensure!(!has_token()?, "the reverted setting is still in corosync.conf");
    Ok(())
}

fn withdraws_a_key_rotation(git: &Checkout<'_>) -> Result<()> {
    let key = || git.lab.host("n1")?.run(&["sha256sum", "/etc/corosync/authkey"]);
    let before = key()?;
    git.edit_spec(|spec| spec["totem"] = json!({"keyGeneration": 1}))?;
    git.sync()?;
    let rotation = git.waiting_change("authkey")?;
    revert_totem(git)?;
    let status = get(git.lab, &["pvechange", &rotation])?["status"].take();
    ensure!(status["outcome"] == "Superseded" && key()? == before, "it went on: {status}");
    Ok(())
}

fn revert_totem(git: &Checkout<'_>) -> Result<()> {
    git.edit_spec(|spec| drop(spec.as_object_mut().and_then(|spec| spec.remove("totem"))))?;
    git.sync()?;
    git.settle(&FOUR)
}

fn removes_a_node_with_its_pvehost(git: &Checkout<'_>) -> Result<()> {
    git.list_hosts(&HOSTS)?;
    git.list_nodes(&HOSTS)?;
    git.sync()?;
    git.waiting_change("Remove n4")?;
    ensure!(is_being_deleted(git.lab, "n4")?, "Flux has not pruned the PveHost");
    git.approve("Remove n4")?;
    wait_removed(git.lab, "n4")?;
    git.settle(&HOSTS)?;
    judge(git.lab, &["n4"])
}

fn is_being_deleted(lab: &Lab, host: &str) -> Result<bool> {
    Ok(get(lab, &["pvehost", host])?["metadata"]["deletionTimestamp"].is_string())
}

/// Waits until a host has given up the cluster's files, and has lost its `PveHost` and its access.
fn wait_removed(lab: &Lab, host: &str) -> Result<()> {
    wait_standalone(lab, host)?;
    wait_revoked(lab, host)
}

fn wait_revoked(lab: &Lab, host: &str) -> Result<()> {
    let objects = [format!("pvehost/{host}"), format!("serviceaccount/pvecm-host-{host}")];
    kubectl(lab, &["wait", "--for=delete", &objects[0], &objects[1], "--timeout=60s"]).map(drop)
}

fn holds_a_maintenance_across_a_sync(git: &Checkout<'_>) -> Result<()> {
    let has_priority = || anyhow::Ok(on_disk(git.lab, "n1")?.contains("knet_link_priority: 20"));
    git.follow_guide("pvecm.io/maintenance=n1")?;
    git.follow_guide("maintenance.node")?;
    git.follow_guide("maintenance.state")?;
    git.edit_spec(|spec| spec["links"][1]["priority"] = json!(20))?;
    git.sync()?;
    wait_reason(git.lab, "Ready", "NodeInMaintenance")?;
    git.sync()?;
    judge(git.lab, &HOSTS)?;
    let maintenance = get(git.lab, &["pvecluster", CLUSTER])?["status"]["maintenance"].take();
    ensure!(maintenance["state"] == "Granted", "the sync has ended it: {maintenance}");
    ensure!(!has_priority()?, "a change ran during the maintenance");
    git.follow_guide("pvecm.io/maintenance-")?;
    git.settle(&HOSTS)?;
    ensure!(has_priority()?, "the held change did not run");
    Ok(())
}

fn approves_a_repair(git: &Checkout<'_>) -> Result<()> {
    git.lab.host("n2")?.run(&["systemctl", "stop", "pve-cluster"])?;
    git.approve("Restart pve-cluster on n2")?;
    git.sync()?;
    git.settle(&HOSTS)
}
