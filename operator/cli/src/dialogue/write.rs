//! Writes the file's spec by server-side apply, provided that the result is the previewed spec.

use anyhow::{Context as _, ensure};
use kube::api::{Patch, PatchParams};
use kube::{Resource as _, ResourceExt as _};
use pvecm_crds::PveCluster;
use serde_json::{Value, json};

use super::earlier::{EARLIER, Earlier};
use super::flags::Style;
use super::ownership::{self, MANAGER};
use super::preview::{Preview, Target};
use super::wait;
use crate::connection::field_owner::LAST_APPLIED;
use crate::exit::failure;
use crate::output;

/// The manager under which `kubectl apply` writes its annotation.
const CLIENT_SIDE_MANAGER: &str = "kubectl-client-side-apply";

/// Returns the stored object, or `None` if its spec was edited after the preview.
pub(super) async fn write_spec(
    target: &Target<'_>,
    preview: &Preview,
    style: Style,
) -> anyhow::Result<Option<PveCluster>> {
    let earlier =
        preview.live.as_ref().and_then(|live| Earlier::after(live, &preview.edited, style));
    let revision = |cluster: &PveCluster| (cluster.uid(), cluster.metadata.generation);
    let write = async || {
        let live = target.live().await?;
        if live.as_ref().map(revision) != preview.live.as_ref().map(revision) {
            return Ok(None);
        }
        let written = attempt(target, live, &preview.edited.cluster, earlier.as_deref()).await;
        written.map(Some).context("cannot store the spec")
    };
    Box::pin(wait::without_conflict(write)).await
}

async fn attempt(
    target: &Target<'_>,
    live: Option<PveCluster>,
    expected: &PveCluster,
    earlier: Option<&str>,
) -> anyhow::Result<PveCluster> {
    let api = target.api();
    let name = target.name();
    let mut version = live.as_ref().and_then(PveCluster::resource_version);
    if let Some(entries) = live.as_ref().and_then(ownership::transferred) {
        let patch = json!({"metadata": {"resourceVersion": version, "managedFields": entries}});
        let patched = api.patch(name, &PatchParams::default(), &Patch::Merge(patch)).await?;
        version = patched.resource_version();
    }
    let mut manifest = manifest(target, live.as_ref());
    if let Some(earlier) = earlier {
        manifest["metadata"]["annotations"][EARLIER] = earlier.into();
    }
    let patch = Patch::Apply(with_precondition(manifest.clone(), version));
    let params = PatchParams::apply(MANAGER).force().validation_strict();
    let result = api.patch(name, &params.clone().dry_run(), &patch).await?;
    ensure!(
        result.spec == expected.spec,
        "the API server would store a different spec than the one that was planned; compare them \
         with `kubectl diff --server-side -f FILE`"
    );
    let applied = api.patch(name, &params, &patch).await?;
    record_as_last_applied(target, &manifest).await;
    Ok(applied)
}

/// The object to apply. A file from `kubectl get -o yaml` has more fields, which the server owns.
fn manifest(target: &Target<'_>, live: Option<&PveCluster>) -> Value {
    let file = &target.file.json;
    let mut metadata = json!({"name": target.name(), "namespace": target.namespace});
    for section in ["labels", "annotations"] {
        for (key, value) in file["metadata"][section].as_object().into_iter().flatten() {
            let is_copied = live.is_some_and(|live| is_set_elsewhere(live, section, key, value));
            if key != LAST_APPLIED && key != EARLIER && !is_copied {
                metadata[section][key] = value.clone();
            }
        }
    }
    json!({
        "apiVersion": PveCluster::api_version(&()), "kind": PveCluster::kind(&()),
        "metadata": metadata, "spec": file["spec"],
    })
}

/// Whether the object has this label or annotation already, for example from Helm or `kubectl label`.
/// If the plugin applied it too, the next `kubectl apply` would remove it.
fn is_set_elsewhere(live: &PveCluster, section: &str, key: &str, value: &Value) -> bool {
    let stored = if section == "labels" { live.labels() } else { live.annotations() };
    let was_applied = live.managed_fields().iter().any(|entry| {
        let Some(fields) = &entry.fields_v1 else { return false };
        matches!(entry.manager.as_deref(), Some(MANAGER | CLIENT_SIDE_MANAGER))
            && fields.0["f:metadata"][format!("f:{section}")].get(format!("f:{key}")).is_some()
    });
    !was_applied && stored.get(key).is_some_and(|stored| value == stored)
}

/// The API server copies the whole request into the last-applied annotation, unless that is empty.
/// With a resource version in there, every later `kubectl apply` would fail.
fn with_precondition(mut manifest: Value, resource_version: Option<String>) -> Value {
    manifest["metadata"]["annotations"][LAST_APPLIED] = "".into();
    if let Some(version) = resource_version {
        manifest["metadata"]["resourceVersion"] = version.into();
    }
    manifest
}

/// Without the annotation, `kubectl apply` does not remove what its file lacks. A failure is only a
/// warning, because the spec is stored already.
async fn record_as_last_applied(target: &Target<'_>, manifest: &Value) {
    let patch = json!({"metadata": {"annotations": {LAST_APPLIED: manifest.to_string()}}});
    let params = PatchParams {
        field_manager: Some(CLIENT_SIDE_MANAGER.to_owned()),
        ..PatchParams::default()
    };
    if let Err(error) = target.api().patch(target.name(), &params, &Patch::Merge(patch)).await {
        let cause = failure::describe(&error.into());
        output::note(format!(
            "warning: the next `kubectl apply` may keep fields that its file lacks: {cause}"
        ));
    }
}
