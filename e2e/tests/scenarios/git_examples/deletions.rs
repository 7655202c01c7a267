//! What a sync leaves alone, and deletions that arrive in other orders than in one commit.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::checkout::Checkout;
use super::{FOUR, four_hosts, is_being_deleted, wait_removed};
use crate::full_restart::{ask, on_disk};
use crate::support::{CLUSTER, HOSTS, get, judge, kubectl, wait_for, wait_reason};

/// The operator has permissions only in `pve`, so the deletion of that namespace takes its Role.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn manual_edits_survive_a_sync_and_no_deletion_hangs() -> Result<()> {
    let lab = four_hosts("gitdelete")?;
    let git = Checkout::of(&lab)?;
    git.install_operator(&["--set=watchNamespaces={pve}"])?;
    git.list_hosts(&FOUR)?;
    git.list_nodes(&FOUR)?;
    git.sync()?;
    lab.install_agents()?;
    git.settle(&FOUR)?;
    only_edits_under_the_documented_manager_survive(&git)?;
    the_plugins_edits_survive(&git)?;
    a_deletion_before_the_edit_waits_for_the_removal(&git)?;
    a_revoked_member_stays_out_until_it_is_enrolled_again(&git)?;
    a_removal_goes_on_after_a_foreground_deletion(&git)?;
    the_namespace_goes_and_the_cluster_stays(&git)
}

fn after_sync(git: &Checkout<'_>, object: &[&str], pointer: &str) -> Result<Value> {
    git.sync()?;
    Ok(get(git.lab, object)?.pointer(pointer).cloned().unwrap_or_default())
}

fn is_paused_after_sync(git: &Checkout<'_>) -> Result<bool> {
    Ok(after_sync(git, &["pvecluster", CLUSTER], "/spec/rollout/paused")? == true)
}

fn only_edits_under_the_documented_manager_survive(git: &Checkout<'_>) -> Result<()> {
    let editor = r#"KUBE_EDITOR='sed -i "/^spec:/a\\  acceptedLosses: [guest/100]"'"#;
    for (flag, kept) in [("", Value::Null), ("--field-manager=pvecm", json!(["guest/100"]))] {
        let edited = git.run(&format!("{editor} kubectl edit pvehost n1 {flag}"))?;
        ensure!(edited.contains("edited"), "{edited}");
        let losses = after_sync(git, &["pvehost", "n1"], "/spec/acceptedLosses")?;
        ensure!(losses == kept, "with `{flag}`, the sync has left {losses}");
    }
    git.follow_guide(r#""paused": true"#)?;
    ensure!(is_paused_after_sync(git)?, "the sync has ended the pause");
    git.follow_guide(r#""paused": null"#)?;
    ensure!(!is_paused_after_sync(git)?, "the pause has not ended");
    Ok(())
}

fn the_plugins_edits_survive(git: &Checkout<'_>) -> Result<()> {
    let lab = git.lab;
    ask(lab, &["maintenance", "begin", "n1"])?;
    ask(lab, &["pause", CLUSTER])?;
    ask(lab, &["host", "away", "n4", "--because", "new board"])?;
    ensure!(is_paused_after_sync(git)?, "the sync has ended the pause");
    let request = "/metadata/annotations/pvecm.io~1maintenance";
    ensure!(after_sync(git, &["pvecluster", CLUSTER], request)? == "n1", "no maintenance");
    ensure!(after_sync(git, &["pvehost", "n4"], "/spec/absence/kind")? == "Away", "n4 is back");
    ask(lab, &["host", "back", "n4"])?;
    ask(lab, &["resume", CLUSTER])?;
    ask(lab, &["maintenance", "end"])?;
    git.settle(&FOUR)
}

fn a_deletion_before_the_edit_waits_for_the_removal(git: &Checkout<'_>) -> Result<()> {
    git.list_hosts(&HOSTS)?;
    git.sync()?;
    ensure!(is_being_deleted(git.lab, "n4")?, "Flux has not pruned the PveHost");
    git.list_nodes(&HOSTS)?;
    git.sync()?;
    git.approve("Remove n4")?;
    wait_removed(git.lab, "n4")?;
    git.settle(&HOSTS)
}

fn a_revoked_member_stays_out_until_it_is_enrolled_again(git: &Checkout<'_>) -> Result<()> {
    let lab = git.lab;
    ask(lab, &["host", "revoke", "n3"])?;
    wait_for(lab, "n3", "pvecm-agent enrol --check 2>&1 | grep 'was revoked'")?;
    kubectl(lab, &["delete", "pvehost", "n3"])?;
    git.sync()?;
    wait_reason(lab, "Stalled", "HostNotEnrolled")?;
    lab.host("n3")?.sh("pvecm-agent enrol --check 2>&1 | grep 'was revoked'")?;
    lab.host("n3")?.sh(&lab.enrol("n3", &["--one-line"])?)?;
    git.settle(&HOSTS)
}

/// Argo CD prunes in this way by default.
fn a_removal_goes_on_after_a_foreground_deletion(git: &Checkout<'_>) -> Result<()> {
    let lab = git.lab;
    let staying = ["n1", "n2"];
    kubectl(lab, &["delete", "pvehost", "n3", "--cascade=foreground", "--wait=false"])?;
    git.list_hosts(&staying)?;
    git.list_nodes(&staying)?;
    git.sync()?;
    git.approve("Remove n3")?;
    wait_removed(lab, "n3")?;
    git.settle(&staying)
}

fn the_namespace_goes_and_the_cluster_stays(git: &Checkout<'_>) -> Result<()> {
    let lab = git.lab;
    let before = on_disk(lab, "n1")?;
    // The operator must not be able to win a race against the deletion of its Role.
    lab.operator()?.kill()?;
    kubectl(lab, &["delete", "namespace", "pve", "--wait=false"])?;
    let has_tried = "--for=condition=NamespaceFinalizersRemaining";
    kubectl(lab, &["wait", "namespace", "pve", has_tried, "--timeout=60s"])?;
    lab.operator()?.start_installed()?;
    kubectl(lab, &["wait", "--for=delete", "namespace/pve", "--timeout=120s"])?;
    ensure!(on_disk(lab, "n1")? == before, "the deletion has changed corosync.conf");
    judge(lab, &["n1", "n2"])
}
