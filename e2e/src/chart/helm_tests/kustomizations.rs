//! Builds everything in `manifests` as its user would include it.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};

use super::{all, find, path_to_root};
use crate::operator::repository;
use crate::{chart, command};

/// The directories with a kustomization, relative to `manifests`.
fn kustomizations() -> Result<Vec<PathBuf>> {
    let mut find = Command::new("find");
    find.current_dir(repository().join("manifests"));
    let found = command::run(find.args(["-name", "kustomization.yaml", "-printf", "%h\\n"]))?;
    Ok(found.lines().map(|line| line.trim_start_matches("./").into()).collect())
}

/// What a component is added to: the namespace that its parent sets, and a stand-in for another
/// project's objects. Argo CD's manifest gives its `ConfigMap` no namespace.
fn parent_of(component: &str) -> Option<(&'static str, Value)> {
    let object = |api: &str, kind: &str, name: &str, rest: (&str, Value)| json!({"apiVersion": api, "kind": kind, "metadata": {"name": name}, rest.0: rest.1});
    let pod = json!({"template": {"spec": {"containers": [{"name": "manager", "args": ["-v"]}]}}});
    let flux = "kustomize.toolkit.fluxcd.io/v1";
    match component {
        "argocd-health" => {
            let data = json!({"resource.exclusions": "kept"});
            Some(("argocd", object("v1", "ConfigMap", "argocd-cm", ("data", data))))
        }
        "flux-controller" => Some((
            "flux-system",
            object("apps/v1", "Deployment", "kustomize-controller", ("spec", pod)),
        )),
        "flux-health" => Some((
            "flux-system",
            object(flux, "Kustomization", "pve", ("spec", json!({"wait": true}))),
        )),
        _of_the_operator => None,
    }
}

/// Builds a component's parent, with or without the component.
fn build_parent(component: &str, includes_it: bool) -> Result<Vec<Value>> {
    let folder = tempfile::tempdir_in(crate::binaries::directory()?)?;
    let manifests = format!("{}/manifests", path_to_root(folder.path())?);
    let mut parent = json!({"resources": [format!("{manifests}/base")]});
    if let Some((namespace, object)) = parent_of(component) {
        fs::write(folder.path().join("install.yaml"), object.to_string())?;
        parent = json!({"namespace": namespace, "resources": ["install.yaml"]});
    }
    if includes_it {
        parent["components"] = json!([format!("{manifests}/components/{component}")]);
    }
    fs::write(folder.path().join("kustomization.yaml"), parent.to_string())?;
    chart::read(&chart::kustomize(folder.path())?)
}

fn example(name: &str) -> Result<Vec<Value>> {
    chart::read(&chart::kustomized(&format!("examples/{name}"))?)
}

#[test]
fn every_kustomization_builds_and_every_component_changes_its_parent() -> Result<()> {
    let directories = kustomizations()?;
    ensure!(directories.len() >= 13, "too few were found: {directories:?}");
    for directory in directories {
        let name = directory.to_string_lossy();
        if let Some(component) = name.strip_prefix("components/") {
            let with = build_parent(component, true).context(name.to_string())?;
            ensure!(with != build_parent(component, false)?, "{name} changes nothing");
        } else if !name.contains("/components/") && !name.ends_with("/flux-system") {
            ensure!(!chart::read(&chart::kustomized(&name)?)?.is_empty(), "{name} is empty");
        }
    }
    Ok(())
}

#[test]
fn argo_cd_gets_the_same_checks_from_kustomize_and_from_its_chart() -> Result<()> {
    let mut map = build_parent("argocd-health", true)?.remove(0);
    ensure!(map["metadata"]["name"] == "argocd-cm", "{}", map["metadata"]);
    let data = map["data"].as_object_mut().context("no data")?;
    ensure!(data.remove("resource.exclusions").is_some(), "Argo CD's own setting is lost");
    let values = repository().join("manifests/components/argocd-health/values.yaml");
    let values = chart::read(&fs::read_to_string(values)?)?.remove(0);
    ensure!(values["configs"]["cm"] == map["data"], "the checks differ");
    Ok(())
}

#[test]
fn the_examples_let_a_revert_through_and_keep_their_namespace() -> Result<()> {
    let controller = build_parent("flux-controller", true)?.remove(0).to_string();
    ensure!(controller.contains("CancelHealthCheckOnNewRevision=true"), "{controller}");
    let applications = example("argocd/apps")?;
    let pve = applications.iter().find(|it| it["metadata"]["name"] == "pve").context("no pve")?;
    ensure!(pve["spec"]["syncPolicy"]["retry"]["refresh"] == true, "{pve}");

    ensure!(
        find(&example("flux/clusters/prod/pvecm")?, "Kustomization")?["spec"]["deletionPolicy"]
            == "Orphan"
    );
    let objects = example("flux/pve")?;
    let marks = &find(&objects, "Namespace")?["metadata"]["annotations"];
    ensure!(marks["kustomize.toolkit.fluxcd.io/prune"] == "disabled", "{marks}");
    ensure!(marks["argocd.argoproj.io/sync-options"] == "Prune=false,Delete=false", "{marks}");
    Ok(())
}

#[test]
fn the_examples_values_install_the_alerts_where_prometheus_can_read_them() -> Result<()> {
    let flux = example("flux/clusters/prod/pvecm")?;
    let values = tempfile::NamedTempFile::new()?;
    fs::write(&values, find(&flux, "HelmRelease")?["spec"]["values"].to_string())?;
    let values = format!("--values={}", values.path().display());
    let prometheus = "--api-versions=monitoring.coreos.com/v1";
    for (flags, expected) in [(vec![values.as_str()], 0), (vec![&values, prometheus], 1)] {
        let objects = chart::objects(&flags)?;
        let found = ["PrometheusRule", "ServiceMonitor"].map(|kind| all(&objects, kind).count());
        ensure!(found == [expected; 2], "{flags:?} renders {found:?}");
    }
    Ok(())
}

/// `flux bootstrap` writes two files, and its directory has no kustomization. Flux then takes each
/// subdirectory as a resource.
#[test]
fn the_example_for_flux_builds_as_it_is_copied() -> Result<()> {
    let copy = tempfile::tempdir()?;
    let example = repository().join("manifests/examples/flux/.");
    command::run(Command::new("cp").arg("-r").arg(example).arg(copy.path()))?;
    let root = copy.path().join("clusters/prod");
    let (_, controller) = parent_of("flux-controller").context("no controller")?;
    fs::write(root.join("flux-system/gotk-components.yaml"), controller.to_string())?;
    fs::write(root.join("flux-system/gotk-sync.yaml"), "")?;
    let entries = fs::read_dir(&root)?.map(|entry| Ok(entry?.file_name().display().to_string()));
    let resources = json!({"resources": entries.collect::<Result<Vec<_>>>()?});
    fs::write(root.join("kustomization.yaml"), resources.to_string())?;
    let built = chart::kustomize(&root)?;
    for part in ["CancelHealthCheckOnNewRevision", "healthCheckExprs", "HelmRelease"] {
        ensure!(built.contains(part), "{part} is missing in:\n{built}");
    }
    Ok(())
}
