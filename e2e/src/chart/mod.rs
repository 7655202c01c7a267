//! Renders the Helm chart, and generates files in `manifests/` from it.

#[cfg(test)]
mod helm_tests;

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use serde::Deserialize as _;
use serde_json::Value;

use crate::command::{self, Output};
use crate::controlplane::OPERATOR_NAMESPACE as NAMESPACE;
use crate::controlplane::tools::{self, Tool};
use crate::operator::repository;

/// The chart's release name, which is also the name of the ServiceAccount.
pub const RELEASE: &str = "pvecm-operator";

const OLDEST_KUBERNETES: &str = "1.33.0";

/// The generated files in `manifests/`, each with its helm arguments. All omit the CRDs, which the
/// base includes from the directory where they are generated.
const GENERATED: [(&str, &[&str]); 5] = [
    ("base/operator.yaml", &[]),
    (
        "components/network-policy/networkpolicy.yaml",
        &["--set=networkPolicy.enabled=true", "--show-only=templates/networkpolicy.yaml"],
    ),
    (
        "components/monitoring/monitoring.yaml",
        &[
            "--set=monitoring.serviceMonitor.enabled=true",
            "--set=monitoring.rules.enabled=true",
            "--set=monitoring.dashboard.enabled=true",
            "--show-only=templates/monitoring.yaml",
        ],
    ),
    (
        "components/high-availability/pdb.yaml",
        &["--set=replicas=2", "--show-only=templates/pdb.yaml"],
    ),
    (
        "overlays/single-namespace/namespace-deletion.yaml",
        &["--set=watchNamespaces={pve}", "--show-only=templates/namespace-deletion.yaml"],
    ),
];

/// Returns the chart's directory.
pub fn folder() -> PathBuf {
    repository().join("charts/pvecm-operator")
}

/// Renders the chart with its default values.
pub fn rendered() -> Result<String> {
    let output = template(&[])?;
    if output.success() { Ok(output.stdout) } else { Err(render_error(&output)) }
}

/// Runs `helm template` with these arguments. A failure is returned in the [`Output`].
pub fn template(extra_args: &[&str]) -> Result<Output> {
    template_of(RELEASE, &folder(), extra_args)
}

fn template_of(release: &str, chart: &Path, extra_args: &[&str]) -> Result<Output> {
    let mut helm = Command::new(tools::path(Tool::Helm)?);
    helm.args(["template", release]).arg(chart).args(["--namespace", NAMESPACE]);
    // A helm built from its Go module has no Kubernetes version compiled in, and assumes 1.20.
    helm.args(["--kube-version", OLDEST_KUBERNETES]).args(extra_args);
    command::output(&mut helm)
}

/// Returns the objects that helm renders with these arguments.
pub fn objects(extra_args: &[&str]) -> Result<Vec<Value>> {
    objects_of(&folder(), extra_args)
}

/// Like [`objects`], for another chart.
pub fn objects_of(chart: &Path, extra_args: &[&str]) -> Result<Vec<Value>> {
    let output = template_of(RELEASE, chart, extra_args)?;
    if output.success() { read(&output.stdout) } else { Err(render_error(&output)) }
}

/// Parses a YAML stream into objects.
pub fn read(text: &str) -> Result<Vec<Value>> {
    let documents = serde_yaml::Deserializer::from_str(text).map(Value::deserialize);
    let documents = documents.filter(|document| !matches!(document, Ok(Value::Null)));
    documents.collect::<Result<_, _>>().context("invalid YAML")
}

/// Returns the path and content of each generated file in `manifests/`, apart from `install.yaml`.
pub fn made() -> Result<Vec<(PathBuf, String)>> {
    let file = |(path, arguments): &(&str, &[&str])| {
        let output = template(&[&["--set=crds.enabled=false"], *arguments].concat())?;
        let text =
            if output.success() { output.stdout } else { return Err(render_error(&output)) };
        // Helm does not install these files, so the label must not name it.
        let text = text.replace("managed-by: Helm", "managed-by: kustomize");
        Ok((manifests().join(path), text))
    };
    let mut files: Vec<_> =
        GENERATED.iter().map(file).chain([argo_cd_values()]).collect::<Result<_>>()?;
    files.extend(components_of_examples()?);
    Ok(files)
}

/// Each example repository has its own copy of the components that it needs.
fn components_of_examples() -> Result<Vec<(PathBuf, String)>> {
    let mut files = Vec::new();
    for component in ["flux-controller", "flux-health", "argocd-health"] {
        let (tool, _) = component.split_once('-').unwrap_or_default();
        let copy = manifests().join(format!("examples/{tool}/components/{component}"));
        for entry in std::fs::read_dir(manifests().join("components").join(component))? {
            let entry = entry?;
            files.push((copy.join(entry.file_name()), std::fs::read_to_string(entry.path())?));
        }
    }
    Ok(files)
}

/// The health checks as values for Argo CD's own chart.
fn argo_cd_values() -> Result<(PathBuf, String)> {
    let component = manifests().join("components/argocd-health");
    let mut scripts = serde_json::Map::new();
    for kind in ["PveChange", "PveCluster", "PveHost"] {
        let script = std::fs::read_to_string(component.join(format!("{kind}.lua")))?;
        scripts.insert(format!("resource.customizations.health.pvecm.io_{kind}"), script.into());
    }
    let values = serde_yaml::to_string(&serde_json::json!({"configs": {"cm": scripts}}))?;
    let note =
        "# Values for the Helm chart argo-cd. Generated from the scripts: cargo xtask crds.\n";
    Ok((component.join("values.yaml"), note.to_owned() + &values))
}

/// Returns the path and content of `install.yaml`, which is the kustomize base in one file.
pub fn install() -> Result<(PathBuf, String)> {
    let note = "# The operator in namespace pvecm-system, all in one file. Generated from \
                manifests/base: cargo xtask crds.\n";
    Ok((manifests().join("install.yaml"), note.to_owned() + &kustomized("base")?))
}

/// Runs kustomize on a subdirectory of `manifests/`.
pub fn kustomized(folder: &str) -> Result<String> {
    kustomize(&manifests().join(folder))
}

/// Runs kustomize on a directory.
pub fn kustomize(folder: &Path) -> Result<String> {
    let mut kubectl = Command::new(tools::path(Tool::Kubectl)?);
    command::run(kubectl.arg("kustomize").arg(folder))
}

fn manifests() -> PathBuf {
    repository().join("manifests")
}

fn render_error(output: &Output) -> anyhow::Error {
    anyhow::anyhow!("helm failed to render the chart: {}", output.stderr.trim())
}
