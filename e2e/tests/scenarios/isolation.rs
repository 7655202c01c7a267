//! One bad object stops neither the operator nor another cluster. No agent takes part.

use std::fs;
use std::net::TcpStream;
use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_crds::{PveHostStatus, bounds};
use pvecm_e2e::lab::{Lab, Level, Options};
use pvecm_e2e::wait::wait_until;
use pvecm_e2e::{binaries, command};
use serde_json::{Value, json};

use crate::support::{apply, get, kubectl};

const DEADLINE: Duration = Duration::from_secs(60);

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_operator_starts_beside_unreadable_objects_and_serves_other_clusters() -> Result<()> {
    let options = Options { hosts: 1, level: Level::Bare, ..Options::scenario("isolation") };
    let lab = Lab::up(options, &mut |_| ())?;
    let operator = lab.operator()?;
    operator.install()?;
    apply(&lab, &objects())?;
    operator.start()?;
    wait_until(DEADLINE, "the operator to be ready", || {
        operator.ask(0, "/ready").map_err(|error| format!("{error:#}"))
    })?;
    lab.supervisor().within_network(|| Ok(TcpStream::connect("[::1]:8080")?))?;

    wait_for(&lab, "pvehost/good", "/status/cluster/name", "healthy")?;
    wait_for(&lab, "pvecluster/affected", "/status/plan/sentence", "spec.absence.until")?;
    let log = fs::read_to_string(lab.state().log("operator"))?;
    for name in ["PveHost pve/bad", "Lease default/foreign"] {
        ensure!(log.contains(name), "the log does not name {name}:\n{log}");
    }

    let hosts = plugin(&lab, &["pvecm", "hosts"])?;
    ensure!(hosts.contains("good") && hosts.contains("spec.absence.until"), "{hosts}");
    plugin(&lab, &["pvecm", "host", "back", "bad"])?;
    wait_for(&lab, "pvehost/bad", "/status/cluster/name", "affected")?;

    status_of_an_odd_host_is_accepted(&lab)?;
    only_the_operator_is_kept_from_specs(&lab)
}

fn plugin(lab: &Lab, arguments: &[&str]) -> Result<String> {
    let mut kubectl = lab.control_plane()?.kubectl_command(arguments)?;
    command::run(kubectl.env("PATH", binaries::path_with_own()?))
}

fn objects() -> Value {
    let object = |kind: &str, name: &str, spec: Value| {
        json!({"apiVersion": "pvecm.io/v1alpha1", "kind": kind,
               "metadata": {"name": name, "namespace": "pve"}, "spec": spec})
    };
    let cluster = |name: &str, node: &str| {
        let links = json!([{"number": 0, "network": "10.0.0.0/24"}]);
        object("PveCluster", name, json!({"nodes": [{"name": node}], "links": links}))
    };
    let lease = |namespace: &str, name: &str| {
        json!({"apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
               "metadata": {"name": name, "namespace": namespace},
               "spec": {"renewTime": "9999-12-31T23:59:59.000000Z", "leaseTransitions": i32::MAX}})
    };
    let absence = json!({"kind": "Away", "because": "repair", "until": "9999-12-31T23:59:59Z"});
    json!({"apiVersion": "v1", "kind": "List", "items": [
        object("PveHost", "bad", json!({"absence": absence})),
        object("PveHost", "good", json!({})),
        cluster("affected", "bad"),
        cluster("healthy", "good"),
        lease("default", "foreign"),
        lease("pvecm-system", pvecm_crds::LEADER_LEASE),
    ]})
}

fn wait_for(lab: &Lab, object: &str, pointer: &str, part: &str) -> Result<()> {
    wait_until(DEADLINE, &format!("`{part}` in {pointer} of {object}"), || {
        let found = get(lab, &[object]).map_err(|error| format!("{error:#}"))?;
        let value = found.pointer(pointer).and_then(Value::as_str).unwrap_or_default();
        if value.contains(part) { Ok(()) } else { Err(found["status"].to_string()) }
    })
}

fn status_of_an_odd_host_is_accepted(lab: &Lab) -> Result<()> {
    let odd: PveHostStatus = serde_json::from_value(json!({
        "guests": [50, i32::MAX], "sharedStorages": [""], "corosyncVersion": "3".repeat(65),
        "running": {"configVersion": i64::MAX},
    }))?;
    let patch = |status: Value| {
        let patch = format!("--patch={}", json!({"status": status}));
        kubectl(lab, &["patch", "pvehost/good", "--subresource=status", "--type=merge", &patch])
    };
    ensure!(patch(json!(odd)).is_err(), "the status is within the schema's bounds");
    patch(bounds::host_status(&odd).json)?;
    wait_for(
        lab,
        "pvecluster/healthy",
        "/status/plan/sentence",
        "config_version is 9007199254740991",
    )
}

/// Only the operator's own `ServiceAccount` is barred from editing specs. A deployment tool may use
/// one with the same name in another namespace.
fn only_the_operator_is_kept_from_specs(lab: &Lab) -> Result<()> {
    let run = |line: &str| kubectl(lab, &line.split(' ').collect::<Vec<_>>());
    run("create role editor --verb=get,patch --resource=pveclusters.pvecm.io")?;
    run("create rolebinding editor --role=editor --serviceaccount=gitops:pvecm-operator")?;
    let pause = |namespace: &str| {
        run(&format!(
            "patch pvecluster/healthy --dry-run=server --type=merge --patch={} --as={}",
            json!({"spec": {"rollout": {"paused": true}}}),
            format_args!("system:serviceaccount:{namespace}:pvecm-operator"),
        ))
    };
    wait_until(DEADLINE, "the policy to refuse the operator only", || {
        match (pause("pvecm-system"), pause("gitops")) {
            (Err(error), Ok(_)) if error.to_string().contains("pvecm-operator-finalizer") => Ok(()),
            results => Err(format!("{results:?}")),
        }
    })
}
