//! A cluster that is managed from Git, checked with the libraries of Flux and Argo CD.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_e2e::command;
use pvecm_e2e::controlplane::tools::{self, Tool};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::network::Network;
use pvecm_e2e::operator::repository;
use serde_json::{Value, json};

use crate::approval::{inside, plugin, wait_approval_request};
use crate::recovery::wait_disconnected;
use crate::rollback::wait_written;
use crate::rolling_restart::one_at_a_time;
use crate::support::{
    CLUSTER, HOSTS, changes, get, kubectl, lab, now_ms, two_links, wait_ready, wait_reason,
    wait_stalled, with_links,
};

const SOON: Duration = Duration::from_secs(60);

/// Goes through the tables in guides/gitops.md, with Flux's default health check. The operator's tests
/// `outputs::` cover the problems and the component `flux-health`.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn flux_and_argo_cd_report_the_right_health_and_no_diff() -> Result<()> {
    let lab = lab("gitops")?;
    let git = Git { lab: &lab, program: tools::path(Tool::GitOps)? };
    let mut cluster = with_links(&json!([{"number": 0, "network": "10.50.0.0/24"}]));
    is_waited_for_from_the_start(&git, &cluster)?;
    git.leaves_alone(&cluster)?;
    gains_a_link_at_the_second_try(&git)?;
    loses_that_link(&git, &cluster)?;
    is_approved_by_a_commit(&git, &mut cluster)?;
    stalls_on_an_impossible_spec(&git, cluster.clone())?;
    is_paused(&git, cluster.clone())?;
    git.apply(&cluster)?;
    git.waits(&cluster)?;
    enrols_a_host_of_git(&git)?;
    loses_a_host(&git)
}

/// If Flux saw an unreconciled object as ready, it would apply its dependants too early.
fn is_waited_for_from_the_start(git: &Git<'_>, cluster: &Value) -> Result<()> {
    git.lab.operator()?.kill()?;
    for object in [cluster, &host_in_git()] {
        ensure!(git.apply(object)?.starts_with("created"), "not created");
        let waited = git.flux("wait", object, &["2s"])?;
        ensure!(!waited.success(), "Flux sees an unreconciled object as ready: {object}");
    }
    git.sees("InProgress", "Progressing")?;
    git.sees_host("n9", "InProgress", "Progressing")?;
    git.lab.operator()?.start()?;
    git.waits(cluster)?;
    wait_ready(git.lab, SOON)?;
    git.sees("Current", "Healthy")?;
    HOSTS.iter().try_for_each(|host| git.sees_host(host, "Current", "Healthy"))
}

/// Returns a `PveHost` for which the lab has no machine.
fn host_in_git() -> Value {
    json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
           "metadata": {"name": "n9", "namespace": "pve"}, "spec": {"role": "Witness"}})
}

fn enrols_a_host_of_git(git: &Git<'_>) -> Result<()> {
    git.sees_host("n9", "InProgress", "Progressing")?;
    let admin = git.lab.control_plane()?.kubeconfig();
    let enrolled = plugin(git.lab, &admin, &["host", "enrol", "n9", "--namespace", "pve"])?;
    ensure!(enrolled.success(), "not enrolled: {}", enrolled.stderr);
    let again = git.apply(&host_in_git())?;
    ensure!(again.starts_with("unchanged"), "Flux finds a difference: {again}");
    Ok(())
}

fn gains_a_link_at_the_second_try(git: &Git<'_>) -> Result<()> {
    let lab = git.lab;
    let cluster = two_links();
    lab.host("n3")?.block_udp(Network::Net1)?;
    git.apply(&cluster)?;
    wait_written(lab)?;
    git.sees("InProgress", "Progressing")?;
    let change = git.sees_newest_change("Progressing")?;
    let rolled_back = "--for=jsonpath={.status.outcome}=RolledBack";
    kubectl(lab, &["wait", "pvechange", &change, rolled_back, "--timeout=60s"])?;
    lab.host("n3")?.heal(Network::Net1)?;
    let mut change = get(lab, &["pvechange", &change])?;
    git.argo_says(&change, "Degraded")?;
    // Set `Failed` directly. Causing it needs a manual edit during a stage, and the object would
    // differ only in `status.outcome`.
    change["status"]["outcome"] = json!("Failed");
    git.argo_says(&change, "Degraded")?;
    git.waits(&cluster)?;
    git.sees_newest_change("Healthy").map(drop)
}

fn loses_that_link(git: &Git<'_>, without: &Value) -> Result<()> {
    git.lab.host("n3")?.cut(Network::Net1)?;
    wait_reason(git.lab, "Ready", "LinkNotConnected")?;
    git.sees("InProgress", "Degraded")?;
    git.lab.host("n3")?.heal(Network::Net1)?;
    git.apply(without)?;
    git.waits(without)
}

/// A change whose risk exceeds the spec's `maxRisk` waits for approval. With Git, a commit that
/// raises `maxRisk` approves it.
fn is_approved_by_a_commit(git: &Git<'_>, cluster: &mut Value) -> Result<()> {
    let began = now_ms();
    cluster["spec"]["totem"] = json!({"linkMode": "RoundRobin"});
    ensure!(git.apply(cluster)?.starts_with("configured"), "not configured");
    println!("{}", wait_approval_request(git.lab)?);
    git.sees("InProgress", "Suspended")?;
    let asked = git.sees_newest_change("Suspended")?;
    cluster["spec"]["rollout"]["maxRisk"] = json!("NodeRestart");
    git.apply(cluster)?;
    git.waits(cluster)?;
    git.sees("Current", "Healthy")?;
    let asked = get(git.lab, &["pvechange", &asked])?;
    ensure!(asked["status"]["outcome"] == "Superseded", "{}", asked["status"]);
    git.argo_says(&asked, "Healthy")?;
    one_at_a_time(git.lab, began)
}

fn stalls_on_an_impossible_spec(git: &Git<'_>, mut cluster: Value) -> Result<()> {
    cluster["spec"]["links"][0]["network"] = json!("10.99.0.0/24");
    git.apply(&cluster)?;
    println!("{}", wait_stalled(git.lab, "AddressMissing")?);
    git.sees("Failed", "Degraded")?;
    let waited = git.flux("wait", &cluster, &["30s"])?;
    ensure!(!waited.success(), "Flux saw a stalled cluster as ready: {waited:?}");
    Ok(())
}

fn is_paused(git: &Git<'_>, mut cluster: Value) -> Result<()> {
    let lab = git.lab;
    cluster["spec"]["rollout"]["paused"] = json!(true);
    git.apply(&cluster)?;
    kubectl(lab, &["wait", "pvecluster", CLUSTER, "--for=condition=Paused", "--timeout=30s"])?;
    git.sees("Current", "Suspended")?;
    let admin = lab.control_plane()?.kubeconfig();
    let refused = plugin(lab, &admin, &["resume", CLUSTER, "--namespace", "pve"])?;
    println!("{}", refused.stderr.trim());
    ensure!(refused.code == 1 && refused.stderr.contains("kustomize-controller"), "{refused:?}");
    cluster["spec"]["links"][0]["priority"] = json!(9);
    git.apply(&cluster)?;
    wait_reason(lab, "Ready", "Paused")?;
    git.sees("InProgress", "Suspended")
}

fn loses_a_host(git: &Git<'_>) -> Result<()> {
    let lab = git.lab;
    lab.host("n3")?.crash()?;
    wait_disconnected(lab, &["n3"])?;
    wait_stalled(lab, "HostNotConnected")?;
    git.sees("Failed", "Degraded")?;
    git.sees_host("n3", "Current", "Degraded")?;
    let away = ["host", "away", "n3", "--because", "new board", "--namespace", "pve"];
    let stated = plugin(lab, &lab.control_plane()?.kubeconfig(), &away)?;
    ensure!(stated.success(), "{stated:?}");
    git.sees_host("n3", "InProgress", "Suspended")?;
    wait_reason(lab, "Ready", "HostAway")?;
    git.sees("InProgress", "Degraded")
}

/// The binary that acts as Flux and Argo CD.
struct Git<'a> {
    lab: &'a Lab,
    program: PathBuf,
}

impl Git<'_> {
    fn flux(&self, verb: &str, object: &Value, more: &[&str]) -> Result<command::Output> {
        let file = self.lab.state().join("cluster.json");
        fs::write(&file, serde_json::to_string_pretty(object)?)?;
        let file = file.to_string_lossy();
        let account = self.lab.control_plane()?.kubeconfig();
        inside(self.lab, &self.program, &account, &[&[verb, &*file], more].concat())
    }

    /// Applies an object and returns the result that Flux prints.
    fn apply(&self, object: &Value) -> Result<String> {
        let applied = self.flux("apply", object, &[])?;
        ensure!(applied.success(), "not applied: {applied:?}");
        Ok(applied.stdout)
    }

    fn waits(&self, object: &Value) -> Result<()> {
        let waited = self.flux("wait", object, &["60s"])?;
        ensure!(waited.success(), "Flux timed out: {waited:?}");
        Ok(())
    }

    /// Returns the health of an object according to Flux (`kstatus`) or an Argo CD script
    /// (`health`).
    fn judged(&self, verb: &str, object: &Value, script: Option<&Path>) -> Result<String> {
        let file = self.lab.state().join("object.json");
        fs::write(&file, object.to_string())?;
        let mut judge = Command::new(&self.program);
        judge.arg(verb).arg(&file).args(script);
        Ok(command::run(&mut judge)?.trim().to_owned())
    }

    fn argo_says(&self, object: &Value, expected: &str) -> Result<()> {
        let kind = object["kind"].as_str().context("an object without a kind")?;
        let script = repository().join(format!("manifests/components/argocd-health/{kind}.lua"));
        let health = self.judged("health", object, Some(&script))?;
        println!("Argo CD on a {kind}: {health}");
        ensure!(health.starts_with(expected), "Argo CD says {health}, not {expected}: {object}");
        Ok(())
    }

    fn both_say(&self, object: &Value, flux: &str, argo: &str) -> Result<()> {
        let kstatus = self.judged("kstatus", object, None)?;
        ensure!(kstatus == flux, "Flux says {kstatus}, not {flux}: {object}");
        self.argo_says(object, argo)
    }

    /// Waits for the cluster's health in both tools. A problem is listed, and ends, some seconds
    /// after the other conditions have changed.
    fn sees(&self, flux: &str, argo: &str) -> Result<()> {
        pvecm_e2e::wait_until(SOON, &format!("{flux} and {argo}"), || {
            let cluster = get(self.lab, &["pvecluster", CLUSTER]);
            cluster.and_then(|it| self.both_say(&it, flux, argo)).map_err(|it| format!("{it:#}"))
        })
    }

    fn sees_host(&self, name: &str, flux: &str, argo: &str) -> Result<()> {
        self.both_say(&get(self.lab, &["pvehost", name])?, flux, argo)
    }

    /// Checks the newest change's health in Argo CD and returns its name. Flux does not check
    /// changes.
    fn sees_newest_change(&self, argo: &str) -> Result<String> {
        let change = changes(self.lab)?.pop().context("there is no change")?;
        self.argo_says(&change, argo)?;
        Ok(change["metadata"]["name"].as_str().unwrap_or_default().to_owned())
    }

    /// Checks that the operator's writes cause no diff for Flux, kubectl or a second field manager.
    fn leaves_alone(&self, object: &Value) -> Result<()> {
        let generation = || {
            let cluster = get(self.lab, &["pvecluster", CLUSTER])?;
            Ok::<_, anyhow::Error>(cluster["metadata"]["generation"].clone())
        };
        let before = generation()?;
        let again = self.apply(object)?;
        ensure!(again.starts_with("unchanged"), "Flux finds a difference: {again}");
        let file = self.lab.state().join("cluster.json").to_string_lossy().into_owned();
        kubectl(self.lab, &["diff", "-f", &file])?;
        let second = ["apply", "--server-side", "--field-manager=second", "-f", &file];
        kubectl(self.lab, &second)?;
        kubectl(self.lab, &[&second[..], &["--dry-run=server"]].concat())?;
        let after = generation()?;
        ensure!(before == after, "the generation went from {before} to {after}");
        Ok(())
    }
}
