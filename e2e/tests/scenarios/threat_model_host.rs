//! The guarantees of the threat model that need a real agent to test.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use nix::sys::signal::Signal;
use pvecm_core::ids::Digest;
use pvecm_e2e::lab::{Lab, Options};
use pvecm_e2e::operator::repository;
use serde_json::{Value, json};

use crate::approval::{plugin, wait_approval_request};
use crate::removal::of;
use crate::support::{CLUSTER, apply, cluster_of, formed_of, get, kubectl, wait_ready};
use crate::threat_model::{Account, change, eventually, stage, succeeded};

const BOOTSTRAP: &str = "/etc/pvecm-agent/bootstrap.yaml";
const STATE: &str = "/var/lib/pvecm-agent";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn plan_shows_the_fingerprint_that_the_joining_host_prints() -> Result<()> {
    let lab = Lab::up(Options { hosts: 2, ..Options::scenario("fingerprint") }, &mut |_| ())?;
    apply(&lab, &of(&["n1"]))?;
    wait_ready(&lab, Duration::from_secs(60))?;
    let mut cluster = cluster_of(&lab, &json!([{"number": 0, "network": "10.50.0.0/24"}]));
    cluster["spec"]["rollout"]["approval"] = json!("Manual");
    apply(&lab, &cluster)?;
    let admin = lab.control_plane()?.kubeconfig();
    wait_approval_request(&lab)?;

    let doctor = lab.host("n2")?.exec(&["pvecm-agent", "doctor"])?.stdout;
    let key = doctor.lines().find_map(|line| Some(line.split_once("sealing key")?.1.trim()));
    let line = format!("sealing key of n2: {}", key.context("doctor shows no sealing key")?);
    eventually("the join to wait for approval", || {
        let plan = plugin(&lab, &admin, &["plan", CLUSTER])?.stdout;
        ensure!(plan.contains(&line) && plan.contains("kubectl pvecm approve"), "{plan}");
        Ok(())
    })?;
    succeeded(&plugin(&lab, &admin, &["approve", CLUSTER])?)?;
    wait_ready(&lab, Duration::from_secs(60)).map(drop)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_bootstrap_token_is_revoked_and_the_agent_keeps_its_access() -> Result<()> {
    let lab = formed_of("bootstrap", 1)?;
    let host = lab.host("n1")?;
    let file: Value = serde_yaml::from_str(&host.run(&["cat", BOOTSTRAP])?)?;
    let token = file["token"].as_str().context("the file has no token")?;
    Account::with_token(&lab, "copy", token)?.wait_until_revoked()?;

    host.run(&["cp", BOOTSTRAP, "/root/same.yaml"])?;
    host.run(&["pvecm-agent", "enrol", "/root/same.yaml"])?;
    renews_its_token(&lab)?;
    // Configuration management writes the same file again.
    host.run(&["touch", BOOTSTRAP])?;
    renews_its_token(&lab)?;

    wait_ready(&lab, Duration::from_secs(30)).map(drop)
}

/// Imitates an API server behind a proxy: the CA that Kubernetes publishes has not signed the
/// certificate that the host sees.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_host_works_with_an_endpoint_that_the_published_ca_has_not_signed() -> Result<()> {
    let lab = formed_of("authority", 1)?;
    // Suspend the controller manager, which would publish the real CA again.
    lab.supervisor().signal("kube-controller-manager", Signal::SIGSTOP)?;
    let other = repository().join("operator/agent/src/base/certificate/authority.crt");
    let patch = json!({"data": {"ca.crt": std::fs::read_to_string(&other)?}}).to_string();
    kubectl(&lab, &["patch", "configmap", "kube-root-ca.crt", "--type=merge", "-p", &patch])?;
    let host = lab.host("n1")?;
    host.sh(&lab.enrol("n1", &["--renew"])?)?;
    renews_its_token(&lab)?;

    let flag = |path: &std::path::Path| format!("--certificate-authority={}", path.display());
    let wrong = lab.enrol("n1", &["--one-line", &flag(&other)])?;
    let refused = host.exec(&["sh", "-c", &wrong])?;
    ensure!(
        !refused.success() && refused.stderr.contains("--certificate-authority"),
        "{refused:?}"
    );
    let real = lab.control_plane()?.pki().path("ca.crt");
    host.sh(&lab.enrol("n1", &["--one-line", &flag(&real)])?)?;
    renews_its_token(&lab)?;
    lab.supervisor().signal("kube-controller-manager", Signal::SIGCONT)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_agent_refuses_stages_that_the_api_server_cannot_judge() -> Result<()> {
    let lab = formed_of("mislabelled", 1)?;
    lab.operator()?.kill()?;
    let host = lab.host("n1")?;
    let snapshot = || host.sh("cat /etc/corosync/corosync.conf; pidof corosync");
    let before = snapshot()?;
    let conf = host.run(&["cat", "/etc/pve/corosync.conf"])?;
    let mut status = get(&lab, &["pvehost", "n1"])?["status"].take();
    let version = status["running"]["configVersion"].as_u64().context("corosync is stopped")?;
    let parent = json!({"configVersion": version, "digest": Digest::of(conf.as_bytes())});

    let local = |conf: &str, action: Value| {
        let mut stage = stage("Live", conf);
        stage["config"]["version"] = json!(version);
        stage["actions"] = json!([{"host": "n1", "actions": [action]}]);
        stage
    };
    let next = conf
        .replace(&format!("config_version: {version}"), &format!("config_version: {}", version + 1))
        .replace("logging {", "logging {\n  logfile: /var/log/corosync/test.log");
    let mut write = stage("Live", &next);
    write["config"]["version"] = json!(version + 1);
    (write["course"], write["group"]) = (json!("Write"), json!([{"nodeId": 1, "host": "n1"}]));
    let cases = [
        (local(&conf, json!({"restartCorosync": {}})), "its risk is at least NodeRestart"),
        (local(&conf.replace(CLUSTER, "other"), json!({"reload": {}})), "not for this host's"),
        (write, "sets `logging.logfile`"),
    ];
    let uid = status["cluster"]["uid"].take();
    let operator = Account::operator(&lab);
    for (number, (stage, reason)) in (10..).zip(cases) {
        let mut change = change(CLUSTER, number, &stage);
        change["spec"]["clusterRef"]["uid"] = uid.clone();
        change["spec"]["plan"]["parent"] = parent.clone();
        let name = operator.create(&change)?;
        succeeded(&operator.patch_status(&name, &json!({"releasedStage": 1}))?)?;
        eventually(reason, || is_refused(&lab, number, reason))?;
    }
    ensure!(snapshot()? == before, "corosync or its file has changed");
    Ok(())
}

fn is_refused(lab: &Lab, change: u32, reason: &str) -> Result<()> {
    let applied = get(lab, &["pvehost", "n1"])?["status"]["applied"].take();
    let has_reason = applied["message"].as_str().is_some_and(|message| message.contains(reason));
    ensure!(applied["change"] == change && applied["result"] == "Refused", "{applied}");
    ensure!(has_reason, "{applied}");
    Ok(())
}

/// Restarts the agent and waits for the token that it requests at every start.
fn renews_its_token(lab: &Lab) -> Result<()> {
    let host = lab.host("n1")?;
    host.run(&["systemctl", "stop", "pvecm-agent"])?;
    let token = || host.run(&["cat", &format!("{STATE}/token")]);
    let before = token()?;
    let file = host.run(&["cat", BOOTSTRAP])?;
    host.sh("systemctl reset-failed pvecm-agent; systemctl start pvecm-agent")?;
    eventually("a new token", || {
        let now = token()?;
        ensure!(now != before && !file.contains(now.trim()), "the token was not renewed");
        Ok(())
    })
}
