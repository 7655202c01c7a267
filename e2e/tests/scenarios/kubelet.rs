//! The operator's image and chart under a real kubelet.

use std::net::IpAddr;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_e2e::chart::{self, RELEASE};
use pvecm_e2e::controlplane::OPERATOR_NAMESPACE as NAMESPACE;
use pvecm_e2e::kubernetes_node::{Family, KubernetesNode};
use pvecm_e2e::{Lab, Level, Options, binaries};
use serde_json::{Value, json};

use crate::install::helm;
use crate::support::{
    CLUSTER, apply_sample, assert_undisturbed, changes, current_conf, get, kubectl, now_ms,
    wait_ready, watch,
};

const LONG: Duration = Duration::from_secs(180);

/// With `--use-cluster`, this runs on that cluster, whose nodes must already have the image.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_image_manages_a_cluster_over_ipv4() -> Result<()> {
    let options = Options::scenario("kubelet4");
    if options.use_cluster.is_none() {
        return on_own_node(options, Family::V4);
    }
    let lab = Lab::up(Options { level: Level::Bare, ..options }, &mut |_| ())?;
    manages_a_cluster(&lab, Family::V4)
}

/// The pod, its services and the API server have only IPv6. The hosts use the lab's IPv4 relay.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_image_manages_a_cluster_over_ipv6() -> Result<()> {
    on_own_node(Options::scenario("kubelet6"), Family::V6)
}

fn on_own_node(options: Options, family: Family) -> Result<()> {
    let node =
        KubernetesNode::start(&format!("{}-k8s", options.name), family, &binaries::image()?)?;
    let lab = node.lab(Options { level: Level::Bare, ..options })?;
    manages_a_cluster(&lab, family).inspect_err(|_| eprintln!("{}", node.logs()))
}

fn manages_a_cluster(lab: &Lab, family: Family) -> Result<()> {
    install(lab).with_context(|| describe_pods(lab))?;
    let (first, address) = running_pod(lab)?;
    ensure!(address.is_ipv6() == (family == Family::V6), "the pod has the address {address}");
    lab.install_agents()?;
    apply_sample(lab, "three-nodes.yaml")?;
    wait_ready(lab, LONG)?;
    ensure!(running_pod(lab)?.0 == first, "the pod was replaced while the cluster was formed");

    let began = now_ms();
    delete_during_a_change(lab, &first)?;
    wait_ready(lab, LONG).with_context(|| describe_pods(lab))?;
    let conf = current_conf(lab)?;
    ensure!(conf.matches("_addr: 10.52.0.").count() == 3, "the cluster has not moved:\n{conf}");
    for change in changes(lab)? {
        ensure!(change["status"]["outcome"] == "Succeeded", "not succeeded: {change}");
    }
    let (second, _) = running_pod(lab)?;
    let lease = get(lab, &["lease", RELEASE, "--namespace", NAMESPACE])?;
    let leader = lease["spec"]["holderIdentity"].as_str().unwrap_or_default();
    ensure!(second != first && leader.starts_with(&second), "{leader} leads, not {second}");
    let log = kubectl(lab, &["logs", &second, "--namespace", NAMESPACE])?;
    let is_json = |line| serde_json::from_str::<Value>(line).is_ok();
    ensure!(!log.is_empty() && log.lines().all(is_json), "the log is not JSON:\n{log}");
    assert_undisturbed(lab, began)
}

/// Installs the chart under the strictest Pod Security level.
fn install(lab: &Lab) -> Result<()> {
    lab.control_plane()?.make_namespace(NAMESPACE)?;
    let restricted = "pod-security.kubernetes.io/enforce=restricted";
    kubectl(lab, &["label", "namespace", NAMESPACE, restricted])?;
    let chart = chart::folder().display().to_string();
    let never_pull = "--set=image.pullPolicy=Never";
    helm(lab, &["install", RELEASE, &chart, never_pull, "--wait", "--timeout=3m"]).map(drop)
}

/// Starts a move to another subnet, and deletes the pod once it has released the first stage.
fn delete_during_a_change(lab: &Lab, pod: &str) -> Result<()> {
    let earlier = changes(lab)?.len();
    let template = r#"{.spec.number} {.status.releasedStage}{"\n"}"#;
    let released = watch(lab, "pvechanges", template, move |line| {
        let (number, stage) = line.split_once(' ')?;
        (number.parse::<usize>().ok()? > earlier && stage.parse::<u32>().ok()? > 0).then_some(())
    })?;
    // kubectl's first server-side apply after a client-side one edits the spec twice. The second edit
    // would supersede a change that has not started.
    let moved = json!({"spec": {"links": [{"number": 0, "network": "10.52.0.0/24"}]}}).to_string();
    kubectl(lab, &["patch", "pvecluster", CLUSTER, "--type=merge", "--patch", &moved])?;
    released.recv_timeout(LONG).context("the operator released no stage")?;
    let pod = format!("pod/{pod}");
    kubectl(
        lab,
        &["delete", &pod, "--namespace", NAMESPACE, "--wait=false", "--grace-period=600"],
    )?;
    let change = changes(lab)?.pop().context("there is no change")?;
    ensure!(change["status"]["outcome"].is_null(), "the change ended before the pod: {change}");
    // The operator is PID 1, which ignores SIGTERM unless it handles it. The long grace period
    // rules out that the kubelet killed it.
    kubectl(lab, &["wait", &pod, "--namespace", NAMESPACE, "--for=delete", "--timeout=2m"])
        .map(drop)
}

/// Returns the name and address of the operator's only pod, whose container must not have failed.
pub fn running_pod(lab: &Lab) -> Result<(String, IpAddr)> {
    let pods = get(lab, &["pods", "--namespace", NAMESPACE])?;
    let pod = &pods["items"][0];
    ensure!(pods["items"][1].is_null(), "there is more than one pod: {pods}");
    let container = &pod["status"]["containerStatuses"][0];
    let is_healthy = container["state"]["running"].is_object() && container["restartCount"] == 0;
    ensure!(is_healthy, "the container has failed: {container}");
    let name = pod["metadata"]["name"].as_str().context("the pod has no name")?;
    let address = pod["status"]["podIP"].as_str().context("the pod has no address")?;
    Ok((name.to_owned(), address.parse()?))
}

pub fn describe_pods(lab: &Lab) -> String {
    let ask = |arguments: &[&str]| {
        let output = kubectl(lab, &[arguments, &["--namespace", NAMESPACE]].concat());
        output.unwrap_or_else(|error| format!("{error:#}\n"))
    };
    ask(&["describe", "replicasets,pods"]) + &ask(&["logs", &format!("deployment/{RELEASE}")])
}
