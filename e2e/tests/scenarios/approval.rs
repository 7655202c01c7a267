//! A change that needs approval waits until an authorised user approves it.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_e2e::binaries;
use pvecm_e2e::command::{self, Output};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::support::{
    CLUSTER, apply, assert_undisturbed, changes, condition, current_conf, formed, in_lab, kubectl,
    now_ms, wait_ready, with_links,
};
use crate::threat_model::{Account, denied};

const SOON: Duration = Duration::from_secs(30);

#[test]
fn a_change_waits_for_an_authorised_approver() -> Result<()> {
    let lab = formed("approve")?;
    let before = current_conf(&lab)?;
    let began = now_ms();
    apply(&lab, &editors())?;
    let editor = account(&lab, "editor", "Role", "editor")?;
    let approver = account(&lab, "approver", "ClusterRole", "pvecm-operator-approver")?;

    apply(&lab, &manual_spec())?;
    let message = wait_approval_request(&lab)?;
    println!("{message}");
    let change = open_change(&lab)?;
    let approve = format!("kubectl pvecm approve {change}");
    ensure!(message.contains(&approve), "no `{approve}` in: {message}");

    let plan = plugin(&lab, &approver, &["plan", CLUSTER, "--diff"])?;
    println!("{}{}", plan.stdout, plan.stderr);
    ensure!(plan.stdout.contains("+    ring1_addr: 10.51.0.3"), "no difference in {plan:?}");
    let explained = plugin(&lab, &approver, &["explain", CLUSTER])?;
    println!("{}", explained.stdout);
    ensure!(explained.stdout.contains("WaitingForApproval"), "{explained:?}");

    assert_approval_denied(&plugin(&lab, &editor, &["approve", CLUSTER])?)?;
    let patch =
        ["patch", "pvechange", &change, "--type=merge", "-p", r#"{"spec":{"approved":true}}"#];
    let operator = lab.state().join("kube/operator.kubeconfig");
    assert_approval_denied(&as_account(&lab, &operator, &patch)?)?;
    let release = Account::operator(&lab).try_release(&format!("pvechange/{change}"))?;
    denied(&release, "has rollout.approval Manual")?;
    let spec = r#"{"spec":{"deletionPolicy":"Dissolve"}}"#;
    let patched =
        as_account(&lab, &operator, &["patch", "pvecluster", CLUSTER, "--type=merge", "-p", spec])?;
    let policy = patched.stderr.contains("may not write the spec of a PveCluster");
    ensure!(!patched.success() && policy, "not refused by the policy: {patched:?}");
    ensure!(current_conf(&lab)? == before, "something was written");
    ensure!(open_change(&lab)? == change, "the change was replaced");

    let agreed = plugin(&lab, &approver, &["approve", CLUSTER])?;
    ensure!(agreed.success(), "not approved: {agreed:?}");
    wait_ready(&lab, SOON)?;
    ensure!(current_conf(&lab)?.contains("ring1_addr"), "the link is still missing");
    let history = plugin(&lab, &approver, &["history", CLUSTER])?;
    println!("{}", history.stdout);
    pauses(&lab, &lab.control_plane()?.kubeconfig())?;
    assert_undisturbed(&lab, began)
}

/// The kubectl plugin is the field manager of `paused` only during a pause, and refuses to override
/// another field manager.
fn pauses(lab: &Lab, admin: &Path) -> Result<()> {
    let run = |verb: &str| plugin(lab, admin, &[verb, CLUSTER, "--namespace", "pve"]);
    let paused =
        || kubectl(lab, &["get", "pvecluster", CLUSTER, "-o", "jsonpath={.spec.rollout.paused}"]);
    let owned = || {
        kubectl(
            lab,
            &[
                "get",
                "pvecluster",
                CLUSTER,
                "-o",
                "jsonpath={.metadata.managedFields[?(@.manager==\"pvecm\")].fieldsV1}",
            ],
        )
    };
    for (verb, expected, kept) in [("pause", "true", true), ("resume", "false", false)] {
        let output = run(verb)?;
        ensure!(output.success() && paused()? == expected, "{verb}: {output:?}");
        ensure!(owned()?.contains("f:paused") == kept, "owned after {verb}: {}", owned()?);
    }
    let mut kept = manual_spec();
    kept["spec"]["rollout"]["paused"] = json!(false);
    apply(lab, &kept)?;
    let refused = run("pause")?;
    println!("{}", refused.stderr.trim());
    ensure!(refused.code == 1 && paused()? == "false", "not refused: {refused:?}");
    ensure!(refused.stderr.contains("`lab`"), "the owner is not named: {refused:?}");
    Ok(())
}

/// Returns the sample cluster with a second link and manual approval.
fn manual_spec() -> Value {
    let links = json!([
        {"number": 0, "network": "10.50.0.0/24"}, {"number": 1, "network": "10.51.0.0/24"},
    ]);
    let mut spec = with_links(&links);
    spec["spec"]["rollout"]["approval"] = json!("Manual");
    spec
}

/// Returns the name of the only unfinished change, and checks that the operator has released none
/// of its stages to the hosts.
fn open_change(lab: &Lab) -> Result<String> {
    let all = changes(lab)?;
    let open: Vec<_> = all.iter().filter(|change| change["status"]["outcome"].is_null()).collect();
    let [change] = open.as_slice() else { anyhow::bail!("{} changes are open", open.len()) };
    let released = change["status"]["releasedStage"].as_i64().unwrap_or_default();
    ensure!(released == 0 && change["spec"]["approved"] != true, "it does not wait: {change}");
    change["metadata"]["name"].as_str().map(str::to_owned).context("a change without a name")
}

pub(crate) fn wait_approval_request(lab: &Lab) -> Result<String> {
    wait_until(SOON, "a change that waits for approval", || {
        let seen = condition(lab, "Reconciling").map_err(|error| format!("{error:#}"))?;
        if seen.1 == "WaitingForApproval" { Ok(seen.2) } else { Err(format!("{seen:?}")) }
    })
}

/// Returns a Role that may write changes but lacks the `approve` verb.
fn editors() -> Value {
    json!({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "Role",
        "metadata": {"name": "editor", "namespace": "pve"},
        "rules": [{"apiGroups": ["pvecm.io"], "resources": ["pveclusters", "pvechanges"],
                   "verbs": ["get", "list", "watch", "create", "update", "patch"]}]})
}

/// Creates a `ServiceAccount` with this role and returns its kubeconfig.
pub(crate) fn account(lab: &Lab, name: &str, kind: &str, role: &str) -> Result<PathBuf> {
    let meta = json!({"name": name, "namespace": "pve"});
    apply(lab, &json!({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": meta}))?;
    apply(
        lab,
        &json!({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "RoleBinding",
        "metadata": meta,
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": kind, "name": role},
        "subjects": [{"kind": "ServiceAccount", "name": name, "namespace": "pve"}]}),
    )?;
    let token = kubectl(lab, &["create", "token", name, "--duration=1h"])?;
    lab.control_plane()?.write_kubeconfig(name, token.trim())
}

fn as_account(lab: &Lab, account: &Path, arguments: &[&str]) -> Result<Output> {
    let account = account.to_string_lossy();
    lab.control_plane()?.kubectl(&[&["--kubeconfig", &*account], arguments].concat())
}

/// Runs the plugin inside the lab's network.
pub(crate) fn plugin(lab: &Lab, account: &Path, arguments: &[&str]) -> Result<Output> {
    inside(lab, &binaries::find("kubectl-pvecm")?, account, arguments)
}

/// Runs a binary in the lab's network with this kubeconfig.
pub(crate) fn inside(
    lab: &Lab,
    program: &Path,
    account: &Path,
    arguments: &[&str],
) -> Result<Output> {
    command::output(in_lab(lab, program).args(arguments).env("KUBECONFIG", account))
}

/// Checks that the approval policy, and no other rule, denied the request.
fn assert_approval_denied(refused: &Output) -> Result<()> {
    let policy = refused.stderr.contains("may not approve");
    ensure!(!refused.success() && policy, "not refused by the policy: {refused:?}");
    Ok(())
}
