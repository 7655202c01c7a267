//! Objects that were stored under the CRDs of earlier releases are preserved under the current ones.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_compat::{VERSIONS, stored};
use pvecm_crds::cases;
use pvecm_e2e::chart;
use pvecm_e2e::command;
use pvecm_e2e::lab::{Lab, Level, Options};
use pvecm_e2e::previous_release::Previous;
use pvecm_e2e::wait_until;
use serde_json::{Value, json};

use crate::support::{get, kubectl};

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn objects_of_earlier_releases_survive_a_crd_upgrade() -> Result<()> {
    let options = Options { hosts: 1, level: Level::Bare, ..Options::scenario("stored") };
    let lab = Lab::up(options, &mut |_| ())?;
    install_crds(&lab, &chart::objects_of(&Previous::chart(), &[])?)?;
    for version in VERSIONS {
        make_all(&lab, version, version)?;
    }
    install_crds(&lab, &chart::objects(&[])?)?;
    for version in VERSIONS {
        for object in &objects(version)? {
            is_whole(&lab, version, object)?;
            let name = of(object);
            kubectl(&lab, &["label", &name, "written=again", "-n", version])?;
            is_whole(&lab, version, object).with_context(|| format!("{name}, written again"))?;
        }
        // Also create them again, because validation is stricter for new objects than for existing
        // ones.
        make_all(&lab, &format!("{version}-new"), version)?;
    }
    Ok(())
}

const OVERLAP: &str = "the networks of two links overlap";

/// Removes the rule against two links in one network, which the CRDs of 0.1.0 did not have.
fn allow_overlap(schema: &mut Value) {
    match schema {
        Value::Array(items) => {
            items.retain(|rule| !rule["message"].as_str().is_some_and(|it| it.contains(OVERLAP)));
            items.iter_mut().for_each(allow_overlap);
        }
        Value::Object(fields) => fields.values_mut().for_each(allow_overlap),
        _ => {}
    }
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_stored_cluster_with_overlapping_links_can_be_updated() -> Result<()> {
    let options = Options { hosts: 1, level: Level::Bare, ..Options::scenario("overlap") };
    let lab = Lab::up(options, &mut |_| ())?;
    let mut lenient = chart::objects(&[])?;
    lenient.iter_mut().for_each(allow_overlap);
    install_crds(&lab, &lenient)?;
    let link = |number: u8| json!({"number": number, "network": "10.0.0.0/24"});
    let cluster = |name: &str| {
        json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveCluster",
            "metadata": {"name": name, "namespace": "pve"},
            "spec": {"nodes": [{"name": "n1"}], "links": [link(0), link(1)]}})
    };
    lab.control_plane()?.apply(&cluster("stored"))?;
    install_crds(&lab, &chart::objects(&[])?)?;
    wait_until(Duration::from_secs(30), "the refusal of a new cluster", || {
        let create = ["create", "--dry-run=server", "-f", "-"];
        let create = lab.control_plane().and_then(|it| it.kubectl_command(&create));
        let input = cluster("new").to_string();
        let sent = create.and_then(|mut it| command::run_with_input(&mut it, input.as_bytes()));
        let answer = sent.unwrap_or_else(|error| format!("{error:#}"));
        if answer.contains(OVERLAP) { Ok(()) } else { Err(answer) }
    })?;
    lab.control_plane()?.apply(&cluster("stored"))?;
    for (patch, options) in [
        (json!({"metadata": {"finalizers": ["pvecm.io/dissolve"]}}), &[][..]),
        (json!({"status": {"observedGeneration": 1}}), &["--subresource=status"]),
        (json!({"spec": {"rollout": {"paused": true}}}), &[]),
        (json!({"spec": {"links": [link(0)]}}), &[]),
    ] {
        let patch = patch.to_string();
        let arguments = ["patch", "pvecluster/stored", "--type=merge", "-p", &patch];
        kubectl(&lab, &[&arguments, options].concat())?;
    }
    Ok(())
}

fn objects(version: &str) -> Result<Vec<Value>> {
    Ok(cases::listed(&stored(version, "objects.yaml"))?)
}

/// Creates a namespace with the objects that an earlier release stored.
fn make_all(lab: &Lab, namespace: &str, version: &str) -> Result<()> {
    kubectl(lab, &["create", "namespace", namespace])?;
    objects(version)?.iter().try_for_each(|object| make(lab, namespace, object))
}

fn of(object: &Value) -> String {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    format!("{}/{}", text(&object["kind"]), text(&object["metadata"]["name"]))
}

/// Installs the CRDs among these objects.
fn install_crds(lab: &Lab, objects: &[Value]) -> Result<()> {
    let crds = objects.iter().filter(|o| o["kind"] == "CustomResourceDefinition");
    for crd in crds {
        lab.control_plane()?.apply(crd)?;
    }
    kubectl(lab, &["wait", "--for=condition=Established", "crd", "--all", "--timeout=30s"])?;
    Ok(())
}

/// Creates an object with its status, and checks that no field is rejected or pruned.
fn make(lab: &Lab, namespace: &str, object: &Value) -> Result<()> {
    let name = of(object);
    let create = ["create", "--validate=strict", "-n", namespace, "-f", "-"];
    let mut create = lab.control_plane()?.kubectl_command(&create)?;
    let mut spec = object.clone();
    let status = json!({"status": spec["status"].take()}).to_string();
    spec.as_object_mut().context("no object")?.remove("status");
    command::run_with_input(&mut create, spec.to_string().as_bytes()).context(name.clone())?;
    let patch = ["patch", &name, "-n", namespace, "--subresource=status", "--type=merge", "-p"];
    kubectl(lab, &[&patch[..], &[&status]].concat())?;
    is_whole(lab, namespace, object)
}

fn is_whole(lab: &Lab, namespace: &str, object: &Value) -> Result<()> {
    let found = get(lab, &[&of(object), "-n", namespace])?;
    let lost = ["spec", "status"].map(|part| cases::lost(&object[part], &found[part])).concat();
    ensure!(
        lost.is_empty(),
        "{} in {namespace} lost these fields: {}",
        of(object),
        lost.join(", ")
    );
    Ok(())
}
