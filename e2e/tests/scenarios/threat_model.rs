//! The guarantees of the threat model that the API server enforces. No operator or agent runs here:
//! the test sends each request with the token of the `ServiceAccount` in question.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_core::ids::Digest;
use pvecm_e2e::command::{self, Output};
use pvecm_e2e::lab::{Lab, Level, Options};
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::support::{apply, kubectl};

/// The API server caches policies, roles and tokens, and rereads its CRDs every 30 s.
const CACHED: Duration = Duration::from_secs(45);
const DENIED_BY_RBAC: &str = "is forbidden: User";

#[test]
fn the_api_server_confines_the_operator_editors_and_revoked_tokens() -> Result<()> {
    let options = Options { hosts: 1, level: Level::Bare, ..Options::scenario("threats") };
    let lab = Lab::up(options, &mut |_| ())?;
    lab.operator()?.install()?;
    lab.enrol("n1", &[])?;
    let operator = Account::operator(&lab);
    manual_approval_holds(&operator)?;
    max_risk_holds(&operator)?;
    operator_writes_only_its_own_fields(&operator)?;
    operator_sets_only_the_owner_of_a_hosts_account(&operator)?;
    editor_cannot_approve_or_act_as_the_operator(&lab)?;
    host_tokens_can_be_revoked(&lab)?;
    println!("the changes of a deleted cluster can be finished");
    kubectl(&lab, &["delete", "pvecluster", "prod"])?;
    succeeded(&operator.patch_status("pvechange/prod-1", &json!({"outcome": "Superseded"}))?)
}

fn manual_approval_holds(operator: &Account<'_>) -> Result<()> {
    const MANUAL: &str = "PveCluster prod has rollout.approval Manual";
    set_rollout(operator.lab, "Manual", "Outage")?;
    let waiting = operator.create(&change("prod", 1, &stage("Live", "")))?;
    operator.wait_until_denied(&waiting, MANUAL)?;
    denied(&operator.patch_status(&waiting, &json!({"releasedStage": 2}))?, MANUAL)?;

    // Referring to a made-up `PveCluster` does not bypass approval, because the plan still has to
    // name the real corosync cluster.
    let own_file = stage("Live", "totem {\n cluster_name :\tpve-prod\n}\n");
    let mut form = stage("Live", "");
    form["actions"] = json!([{"host": "n1", "actions": [{"formCluster": {}}]}]);
    let mut join = stage("Live", "");
    (join["course"], join["joining"]) = (json!("Start"), json!([{"nodeId": 1, "host": "n1"}]));
    for (number, stage) in (1..).zip([own_file, form, join]) {
        let invented = operator.create(&change("invented", number, &stage))?;
        denied(&operator.try_release(&invented)?, MANUAL)?;
    }
    let unrelated = stage("Live", "totem {\n cluster_name: pve-prod-2\n}\n");
    succeeded(&operator.try_release(&operator.create(&change("other", 1, &unrelated))?)?)?;

    let mut approved = change("prod", 2, &stage("Recovery", ""));
    approved["spec"]["approved"] = json!(true);
    denied(&operator.run(&["create", "-f", "-"], &approved.to_string())?, "may not approve")?;
    denied(&operator.patch(&waiting, &json!({"spec": {"approved": true}}))?, "may not approve")?;
    apply(operator.lab, &approved)?;
    let approved = "pvechange/prod-2";
    succeeded(&operator.try_release(approved)?)?;
    let altered = json!({"spec": {"plan": {"summary": "another"}}});
    denied(&operator.patch(approved, &altered)?, "`plan` is immutable")?;
    succeeded(&operator.patch_status(approved, &json!({"outcome": "Superseded"}))?)?;
    let revived = json!({"outcome": null, "releasedStage": 1});
    denied(&operator.patch_status(approved, &revived)?, "may not remove the outcome")
}

fn max_risk_holds(operator: &Account<'_>) -> Result<()> {
    let risks = ["Live", "NodeRestart", "Outage", "Recovery", "Dissolution"];
    let create = |(number, risk)| operator.create(&change("prod", number, &stage(risk, "")));
    let changes = (10..).zip(risks).map(create).collect::<Result<Vec<_>>>()?;
    for (index, max_risk) in risks.iter().enumerate().take(3) {
        set_rollout(operator.lab, "Automatic", max_risk)?;
        operator.wait_until_denied(&changes[index + 1], &format!("rollout.maxRisk {max_risk}"))?;
        succeeded(&operator.try_release(&changes[index])?)?;
    }
    denied(&operator.try_release(&changes[4])?, "rollout.maxRisk Outage")?;

    let release_to = |number, host: &str| {
        let mut stage = stage("Live", "");
        let seal = json!({"sealAuthkey": {"to": host, "recipient": "age1"}});
        stage["actions"] = json!([{"host": "n1", "actions": [seal]}]);
        operator.try_release(&operator.create(&change("prod", number, &stage))?)
    };
    succeeded(&release_to(20, "second")?)?;
    denied(&release_to(21, "stranger")?, "does not list the receiver of the authkey")
}

fn operator_writes_only_its_own_fields(operator: &Account<'_>) -> Result<()> {
    let cluster = "pvecluster/prod";
    let host = "pvehost/n1";
    let lax = json!({"spec": {"rollout": {"maxRisk": "Live"}}});
    denied(&operator.patch(cluster, &lax)?, "may not write the spec")?;
    let owner = json!({"apiVersion": "v1", "kind": "Secret", "name": "gone", "uid": "u-0"});
    let orphaned = json!({"metadata": {"ownerReferences": [owner]}});
    denied(&operator.patch(cluster, &orphaned)?, "only the finalizers")?;
    denied(&operator.run(&["delete", cluster], "")?, DENIED_BY_RBAC)?;
    let paused = json!({"spec": {"paused": true}});
    denied(&operator.patch(host, &paused)?, "may not write the spec")?;
    denied(&operator.patch(host, &orphaned)?, "only the finalizers")?;
    denied(&operator.run(&["delete", host], "")?, DENIED_BY_RBAC)?;
    denied(&operator.run(&["get", "secrets"], "")?, DENIED_BY_RBAC)?;
    denied(&operator.run(&["create", "token", "pvecm-host-n1"], "")?, "forbidden")?;

    let condition = |kind: &str| {
        json!({"conditions": [{"type": kind, "status": "True", "reason": "Test", "message": "",
            "lastTransitionTime": "2026-01-01T00:00:00Z"}]})
    };
    for status in [json!({"sealingKey": "age1"}), condition("Ready")] {
        denied(&operator.patch_status(host, &status)?, "in a host's status")?;
    }
    for status in [json!({"cluster": {"name": "prod", "uid": "u-1"}}), condition("Connected")] {
        succeeded(&operator.patch_status(host, &status)?)?;
    }
    Ok(())
}

fn operator_sets_only_the_owner_of_a_hosts_account(operator: &Account<'_>) -> Result<()> {
    const DENIAL: &str = "only whether a PveHost owns its account";
    let lab = operator.lab;
    // kubectl reads an object before it patches it.
    kubectl(lab, &["create", "role", "reader", "--verb=get", "--resource=sa,roles"])?;
    let account = "--serviceaccount=pvecm-system:pvecm-operator";
    kubectl(lab, &["create", "rolebinding", "reader", "--role=reader", account])?;
    let owners = |owners: Value| json!({"metadata": {"ownerReferences": owners}});
    let foreign = json!([{"apiVersion": "v1", "kind": "Secret", "name": "gone", "uid": "u-0"}]);
    eventually("the policy to refuse a foreign owner", || {
        denied(&operator.patch("role/reader", &owners(json!([])))?, DENIAL)
    })?;
    denied(&operator.patch("serviceaccount/pvecm-host-n1", &owners(foreign))?, DENIAL)?;
    denied(&operator.patch("role/pvecm-host-n1", &json!({"rules": []}))?, DENIAL)?;
    succeeded(&operator.patch("role/pvecm-host-n1", &owners(json!([])))?)
}

fn editor_cannot_approve_or_act_as_the_operator(lab: &Lab) -> Result<()> {
    kubectl(lab, &["create", "serviceaccount", "editor"])?;
    let binding = ["create", "rolebinding", "editor", "--clusterrole=edit"];
    kubectl(lab, &[&binding[..], &["--serviceaccount=pve:editor"]].concat())?;
    let editor =
        Account::with_token(lab, "editor", &kubectl(lab, &["create", "token", "editor"])?)?;
    let lax = json!({"spec": {"rollout": {"maxRisk": "NodeRestart"}}});
    eventually("the editor to change the rollout", || {
        succeeded(&editor.patch("pvecluster/prod", &lax)?)
    })?;
    succeeded(&editor.run(&["create", "token", "pvecm-host-n1"], "")?)?;
    let token = ["create", "token", "pvecm-operator", "--namespace=pvecm-system"];
    denied(&editor.run(&token, "")?, "forbidden")?;
    let own = change("prod", 30, &stage("Live", "")).to_string();
    denied(&editor.run(&["create", "-f", "-"], &own)?, DENIED_BY_RBAC)?;
    let waiting = "pvechange/prod-1";
    denied(&editor.patch(waiting, &json!({"spec": {"approved": true}}))?, DENIED_BY_RBAC)?;
    denied(&editor.try_release(waiting)?, DENIED_BY_RBAC)
}

/// The API server accepts a token that it has seen for ten more seconds, so each revocation is
/// checked with a token that was never used.
fn host_tokens_can_be_revoked(lab: &Lab) -> Result<()> {
    let enrolled = |name, flags: &[&str]| {
        let file: Value = serde_yaml::from_str(&lab.enrol("n1", flags)?)?;
        Account::with_token(lab, name, file["token"].as_str().context("the file has no token")?)
    };
    let host = enrolled("host", &[])?;
    let create_token = ["create", "token", "pvecm-host-n1"];
    let token = |name| Account::with_token(lab, name, &host.run(&create_token, "")?.stdout);
    let renewed = token("renewed")?;
    let stolen = token("stolen")?;
    let copy = enrolled("copy", &[])?;
    denied(&renewed.run(&["delete", "secret", "other"], "")?, DENIED_BY_RBAC)?;
    succeeded(&renewed.run(&["delete", "secret", "pvecm-host-n1", "--wait=false"], "")?)?;
    copy.wait_until_revoked()?;
    lab.enrol("n1", &["--renew"])?;
    stolen.wait_until_revoked()?;
    // A cluster claims this host, so its account outlives the object.
    let of_member = kubectl(lab, &create_token)?;
    kubectl(lab, &["delete", "pvehost", "n1"])?;
    kubectl(lab, &["wait", "--for=delete", "lease/n1", "--timeout=60s"])?;
    crate::full_restart::ask(lab, &["host", "revoke", "n1"])?;
    Account::with_token(lab, "member", &of_member)?.wait_until_revoked()?;
    lab.enrol("n1", &[])?;
    let last = kubectl(lab, &create_token)?;
    kubectl(lab, &["delete", "pvehost", "n1"])?;
    kubectl(lab, &["wait", "--for=delete", "serviceaccount/pvecm-host-n1", "--timeout=60s"])?;
    Account::with_token(lab, "last", &last)?.wait_until_revoked()
}

fn set_rollout(lab: &Lab, approval: &str, max_risk: &str) -> Result<()> {
    let nodes = json!([{"name": "N1"}, {"name": "n2", "hostRef": {"name": "second"}}]);
    apply(
        lab,
        &json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveCluster",
            "metadata": {"name": "prod", "namespace": "pve"},
            "spec": {"clusterName": "pve-prod", "nodes": nodes,
                "links": [{"number": 0, "network": "10.50.0.0/24"}],
                "rollout": {"approval": approval, "maxRisk": max_risk}}}),
    )
}

/// A local stage without actions.
pub(crate) fn stage(risk: &str, conf: &str) -> Value {
    json!({"summary": "test", "risk": risk, "course": "Local", "confirmTimeoutSeconds": 5,
        "config": {"version": 1, "digest": Digest::of(conf.as_bytes()), "text": conf}})
}

/// A `PveChange` with one stage. Its plan states the risk `Live`, whatever the stage's own risk is.
pub(crate) fn change(cluster: &str, number: u32, stage: &Value) -> Value {
    json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange",
        "metadata": {"name": format!("{cluster}-{number}"), "namespace": "pve"},
        "spec": {"clusterRef": {"name": cluster, "uid": "u-1"}, "number": number,
            "plan": {"generation": 1, "summary": "test", "risk": "Live", "stages": [stage]}}})
}

/// Expects that a request was allowed.
pub(crate) fn succeeded(output: &Output) -> Result<()> {
    ensure!(output.success(), "the request was denied: {}", output.stderr);
    Ok(())
}

/// Expects that a request was denied for this reason.
pub(crate) fn denied(output: &Output, reason: &str) -> Result<()> {
    let is_denied = !output.success() && output.stderr.contains(reason);
    ensure!(is_denied, "expected `{reason}`, got: {}{}", output.stdout, output.stderr);
    Ok(())
}

/// Repeats a check until the API server's caches have caught up.
pub(crate) fn eventually(what: &str, check: impl Fn() -> Result<()>) -> Result<()> {
    wait_until(CACHED, what, || check().map_err(|error| format!("{error:#}")))
}

/// kubectl with the token of one account.
pub(crate) struct Account<'lab> {
    lab: &'lab Lab,
    kubeconfig: PathBuf,
}

impl<'lab> Account<'lab> {
    pub(crate) fn operator(lab: &'lab Lab) -> Self {
        Self { lab, kubeconfig: lab.state().join("kube/operator.kubeconfig") }
    }

    pub(crate) fn with_token(lab: &'lab Lab, name: &str, token: &str) -> Result<Self> {
        ensure!(!token.trim().is_empty(), "{name} got no token");
        Ok(Self { lab, kubeconfig: lab.control_plane()?.write_kubeconfig(name, token.trim())? })
    }

    fn run(&self, arguments: &[&str], input: &str) -> Result<Output> {
        let mut kubectl = self.lab.control_plane()?.kubectl_command(arguments)?;
        command::output_with_input(kubectl.env("KUBECONFIG", &self.kubeconfig), input.as_bytes())
    }

    /// Creates an object and returns its kind and name.
    pub(crate) fn create(&self, object: &Value) -> Result<String> {
        let create = ["create", "--validate=false", "-o", "name", "-f", "-"];
        let created = self.run(&create, &object.to_string())?;
        succeeded(&created).map(|()| created.stdout.trim().to_owned())
    }

    fn patch(&self, object: &str, patch: &Value) -> Result<Output> {
        self.run(&["patch", object, "--type=merge", "-p", &patch.to_string()], "")
    }

    pub(crate) fn patch_status(&self, object: &str, status: &Value) -> Result<Output> {
        let patch = json!({"status": status}).to_string();
        self.run(&["patch", object, "--subresource=status", "--type=merge", "-p", &patch], "")
    }

    /// Sets `releasedStage` to 1 as a dry run. A real write would tell the hosts to run the first
    /// stage.
    pub(crate) fn try_release(&self, change: &str) -> Result<Output> {
        let patch = ["patch", change, "--subresource=status", "--type=merge", "--dry-run=server"];
        self.run(&[&patch[..], &["-p", r#"{"status":{"releasedStage":1}}"#]].concat(), "")
    }

    fn wait_until_denied(&self, change: &str, reason: &str) -> Result<()> {
        eventually("the release to be denied", || denied(&self.try_release(change)?, reason))
    }

    pub(crate) fn wait_until_revoked(&self) -> Result<()> {
        let read = ["get", "--raw", "/apis/pvecm.io/v1alpha1/namespaces/pve/pvechanges"];
        eventually("the token to be rejected", || denied(&self.run(&read, "")?, "Unauthorized"))
    }
}
