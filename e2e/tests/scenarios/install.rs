//! The installation methods, with the real tools on a real API server.

use std::fs;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use pvecm_e2e::chart::{self, RELEASE};
use pvecm_e2e::lab::{Lab, Level, Options};
use pvecm_e2e::operator::repository;
use pvecm_e2e::previous_release::Previous;
use pvecm_e2e::{command, wait_until};
use serde_json::{Value, json};

use crate::support::{
    apply, apply_sample, assert_undisturbed, changes, current_conf, formed, get, kubectl, now_ms,
    wait_ready, with_links,
};

#[test]
fn the_install_manifest_is_complete_and_idempotent() -> Result<()> {
    let options = Options { hosts: 1, level: Level::Bare, ..Options::scenario("install") };
    let lab = Lab::up(options, &mut |_| ())?;
    let file = repository().join("manifests/install.yaml");
    let file = file.to_str().context("the path is not UTF-8")?;
    let install = ["apply", "--server-side", "-f", file];
    kubectl(&lab, &install)?;
    kubectl(&lab, &["wait", "--for=condition=Established", "crd", "--all", "--timeout=30s"])?;
    let first = wait_until(Duration::from_secs(30), "controllers to fill in statuses", || {
        let objects = stored(&lab, file).map_err(|error| format!("{error:#}"))?;
        match objects.iter().find(|object| !is_filled_in(object)) {
            Some(open) => Err(open.to_string()),
            None => Ok(objects),
        }
    })?;
    ensure!(first.len() == chart::read(&fs::read_to_string(file)?)?.len(), "{first:#?}");
    kubectl(&lab, &install)?;
    ensure!(stored(&lab, file)? == first, "a second apply changed something");
    assert_permissions(&lab)?;
    for overlay in ["production", "single-namespace"] {
        let text = without_foreign_kinds(&chart::kustomized(&format!("overlays/{overlay}"))?)?;
        let dry = ["apply", "--server-side", "--dry-run=server", "-f", "-"];
        let mut dry = lab.control_plane()?.kubectl_command(&dry)?;
        command::run_with_input(&mut dry, text.as_bytes()).context(overlay)?;
    }
    Ok(())
}

/// Returns the stored objects of a file without `resourceVersion`. A second apply can increment it
/// without any difference, because the API server reorders field managers that wrote within the
/// same second.
fn stored(lab: &Lab, file: &str) -> Result<Vec<Value>> {
    let mut objects = get(lab, &["-f", file])?["items"].as_array().cloned().unwrap_or_default();
    for object in &mut objects {
        object["metadata"]["resourceVersion"].take();
    }
    Ok(objects)
}

/// Whether the controllers have finished writing an object's status. The lab never starts a pod.
fn is_filled_in(object: &Value) -> bool {
    let status = &object["status"];
    match object["kind"].as_str() {
        Some("Deployment") => status["updatedReplicas"] == object["spec"]["replicas"],
        Some("ValidatingAdmissionPolicy") => {
            status["observedGeneration"] == object["metadata"]["generation"]
        }
        _ => true,
    }
}

/// Checks the permissions of the operator and of the built-in roles.
fn assert_permissions(lab: &Lab) -> Result<()> {
    let may = |who: &str, what: &[&str]| {
        let asked = [&["auth", "can-i"], what, &["--namespace=pve", "--as", who]].concat();
        Ok::<_, anyhow::Error>(lab.control_plane()?.kubectl(&asked)?.stdout.trim() == "yes")
    };
    let operator = "system:serviceaccount:pvecm-system:pvecm-operator";
    ensure!(
        may(operator, &["create", "pvechanges.pvecm.io"])?,
        "the operator cannot create changes"
    );
    ensure!(!may(operator, &["approve", "pvechanges.pvecm.io"])?, "the operator approves");
    for (role, allowed, denied) in [
        ("view", ["get", "pvechanges.pvecm.io"], ["patch", "pveclusters.pvecm.io"]),
        ("edit", ["create", "pveclusters.pvecm.io"], ["approve", "pvechanges.pvecm.io"]),
        ("admin", ["approve", "pvechanges.pvecm.io"], ["create", "pvechanges.pvecm.io"]),
    ] {
        let binding = format!("--clusterrole={role}");
        kubectl(lab, &["create", "rolebinding", role, &binding, "--user", role, "-n", "pve"])?;
        // Role aggregation is asynchronous.
        wait_until(Duration::from_secs(30), &format!("role {role} to be aggregated"), || {
            let may = may(role, &allowed).map_err(|error| format!("{error:#}"))?;
            if may { Ok(()) } else { Err(format!("{role} may not {allowed:?}")) }
        })?;
        ensure!(!may(role, &denied)?, "{role} may {denied:?}");
        let status = ["patch", "pvehosts.pvecm.io", "--subresource=status"];
        ensure!(!may(role, &status)?, "{role} writes a status");
    }
    Ok(())
}

/// The lab lacks the CRDs of the Prometheus operator.
fn without_foreign_kinds(text: &str) -> Result<String> {
    let mut objects = chart::read(text)?;
    objects.retain(|object| object["apiVersion"] != "monitoring.coreos.com/v1");
    Ok(json!({"apiVersion": "v1", "kind": "List", "items": objects}).to_string())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn helm_installs_upgrades_and_leaves_clusters_alone() -> Result<()> {
    let lab = Lab::up(Options { level: Level::Bare, ..Options::scenario("helm") }, &mut |_| ())?;
    let operator = lab.operator()?;
    let chart = chart::folder().display().to_string();
    helm(&lab, &["install", RELEASE, &Previous::chart().display().to_string()])?;
    operator.start_installed()?;
    operator.kill()?;
    helm(&lab, &["upgrade", RELEASE, &chart])?;
    operator.start_installed()?;
    // The CRDs are upgraded first, because the previous ones may lack fields that the current
    // agents report.
    lab.install_agents()?;
    apply_sample(&lab, "three-nodes.yaml")?;
    wait_ready(&lab, Duration::from_secs(120))?;
    let began = now_ms();
    let formed = changes(&lab)?.len();

    operator.kill()?;
    helm(&lab, &["upgrade", RELEASE, &chart, "--set=log.level=debug"])?;
    operator.start_installed()?;
    wait_until(Duration::from_secs(60), "the new operator to lead", || {
        let output = operator.ask(0, "/metrics").map_err(|error| format!("{error:#}"))?;
        if output.contains("\npvecm_operator_leader 1\n") { Ok(()) } else { Err(output) }
    })?;
    wait_ready(&lab, Duration::from_secs(30))?;
    ensure!(changes(&lab)?.len() == formed, "the upgrade changed the cluster");
    apply(&lab, &with_links(&json!([{"number": 0, "network": "10.50.0.0/24", "priority": 7}])))?;
    wait_ready(&lab, Duration::from_secs(60))?;
    let text = current_conf(&lab)?;
    ensure!(text.contains("knet_link_priority: 7"), "the new operator changes nothing:\n{text}");

    operator.kill()?;
    helm(&lab, &["uninstall", RELEASE, "--wait"])?;
    let left = kubectl(&lab, &["get", "pveclusters,pvehosts", "-o", "name"])?;
    ensure!(left.lines().count() == 4, "the uninstall deleted clusters or hosts: {left}");
    let left = kubectl(&lab, &["get", "deploy,clusterroles,svc,sa,role", "-A", "-o", "name"])?;
    ensure!(!left.contains(RELEASE), "the chart left something: {left}");
    ensure!(current_conf(&lab)? == text, "the file changed with the chart");
    assert_undisturbed(&lab, began)?;

    // The next installation takes over the remaining objects.
    helm(&lab, &["install", RELEASE, &chart])?;
    operator.start_installed()?;
    wait_ready(&lab, Duration::from_secs(60))?;
    ensure!(current_conf(&lab)? == text, "the next operator began with a change");
    Ok(())
}

/// To run it with Helm 4, put that `helm` into the directory in `KUBEBUILDER_ASSETS`.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_documented_repair_after_a_rollback_leaves_the_crds_to_helm() -> Result<()> {
    let options = Options { hosts: 1, level: Level::Bare, ..Options::scenario("helm-repair") };
    let lab = Lab::up(options, &mut |_| ())?;
    let chart = chart::folder().display().to_string();
    // The CRDs of the previous release lack `protocolLevel`.
    helm(&lab, &["install", RELEASE, &Previous::chart().display().to_string()])?;
    helm(&lab, &["upgrade", RELEASE, &chart])?;
    helm(&lab, &["rollback", RELEASE, "1"])?;
    let mut spans = include_str!("../../../operator/docs/kubernetes.md").split('`');
    let repair = spans.find(|span| span.ends_with("image.tag=OLD"));
    let repair =
        repair.and_then(|repair| repair.strip_prefix("helm ")).context("no helm command")?;
    let path = |word| if word == "charts/pvecm-operator" { chart.as_str() } else { word };
    helm(&lab, &repair.split(' ').map(path).collect::<Vec<_>>())?;
    let crd = ["get", "crd/pvehosts.pvecm.io", "--show-managed-fields", "--output=json"];
    let crd = kubectl(&lab, &crd)?;
    ensure!(crd.contains("protocolLevel"), "the CRD is still the old one");
    // A second field manager of the CRD's versions makes the next upgrade with Helm 4 fail.
    ensure!(crd.matches(r#""f:versions""#).count() == 1, "the CRD has several owners");
    Ok(())
}

/// Runs helm and expects it to succeed.
pub fn helm(lab: &Lab, arguments: &[&str]) -> Result<String> {
    command::run(&mut lab.control_plane()?.helm_command(arguments)?)
}

/// Runs the commands of the trial installation in lab.md verbatim.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_documented_rehearsal_forms_a_cluster() -> Result<()> {
    let page = fs::read_to_string(repository().join("operator/docs/lab.md"))?;
    let steps = page.split_once("## Rehearse").and_then(|(_, rest)| rest.split_once("```sh\n"));
    let (steps, _) = steps.and_then(|(_, rest)| rest.split_once("```")).context("no steps")?;
    let name = Options::scenario("book").name;
    let shell = |script: &str| {
        let mut shell = Command::new("bash");
        shell.args(["-euo", "pipefail", "-c", script]).env("PVECM_LAB", &name);
        command::run(shell.current_dir(repository()))
    };
    let began = Instant::now();
    let gone_through = shell(steps);
    let took = began.elapsed().as_secs_f64();
    let gone = shell("cargo xtask lab down");
    gone_through?;
    println!("bare hosts became a cluster within {took:.0} s");
    gone.map(drop)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_standby_operator_takes_over_from_the_leader() -> Result<()> {
    let lab = formed("replicas")?;
    let operator = lab.operator()?;
    let two = chart::objects(&["--set=replicas=2"])?;
    operator.start_pod(1, &two)?;
    wait_until(Duration::from_secs(30), "the second operator to be ready", || {
        operator.ask(1, "/ready").map_err(|error| format!("{error:#}"))
    })?;
    let leads = |pod: u16| {
        let output = operator.ask(pod, "/metrics")?;
        Ok::<_, anyhow::Error>(output.contains("\npvecm_operator_leader 1\n"))
    };
    ensure!(leads(0)? && !leads(1)?, "both lead, or neither");
    operator.kill()?;
    let wait = Duration::from_secs(60);
    wait_until(wait, "the second operator to take over", || match leads(1) {
        Ok(true) => Ok(()),
        other => Err(format!("{other:?}")),
    })?;
    apply(&lab, &with_links(&json!([{"number": 0, "network": "10.50.0.0/24", "priority": 9}])))?;
    wait_ready(&lab, wait)?;
    ensure!(current_conf(&lab)?.contains("knet_link_priority: 9"), "nothing was changed");
    operator.start_pod(0, &two)?;
    wait_until(Duration::from_secs(30), "the first operator to be ready", || {
        operator.ask(0, "/ready").map_err(|error| format!("{error:#}"))
    })?;
    ensure!(!leads(0)? && leads(1)?, "the first operator took the lease from a running leader");
    Ok(())
}
