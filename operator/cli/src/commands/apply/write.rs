//! Writes the file's spec by server-side apply, provided that the result is the previewed spec.

use anyhow::{Context as _, bail, ensure};
use kube::api::{Patch, PatchParams};
use kube::{Resource as _, ResourceExt as _};
use pvecm_crds::PveCluster;
use serde_json::{Value, json};

use super::ownership::{self, MANAGER};
use crate::source::preview::{Preview, Target};

/// `kubectl apply` keeps its last file in this annotation.
pub const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";
/// The operator's status updates also change the resource version, so a conflict is retried.
const ATTEMPTS: usize = 10;

/// Returns the stored object, or `None` if its spec was edited after the preview.
pub(super) async fn apply(
    target: &Target<'_>,
    preview: &Preview,
) -> anyhow::Result<Option<PveCluster>> {
    let revision = |cluster: &PveCluster| (cluster.uid(), cluster.metadata.generation);
    for _ in 0..ATTEMPTS {
        let live = target.live().await?;
        if live.as_ref().map(revision) != preview.live.as_ref().map(revision) {
            return Ok(None);
        }
        match attempt(target, live, &preview.edited).await {
            Err(error) if is_conflict(&error) => {}
            result => return result.map(Some).context("cannot apply the PveCluster"),
        }
    }
    bail!("cannot apply the PveCluster, because it keeps changing; run the command again")
}

fn is_conflict(error: &anyhow::Error) -> bool {
    matches!(error.downcast_ref::<kube::Error>(), Some(kube::Error::Api(status)) if status.is_conflict())
}

async fn attempt(
    target: &Target<'_>,
    live: Option<PveCluster>,
    expected: &PveCluster,
) -> anyhow::Result<PveCluster> {
    let (api, name) = (target.api(), target.name());
    let mut version = live.as_ref().and_then(PveCluster::resource_version);
    if let Some(entries) = live.as_ref().and_then(ownership::transferred) {
        let patch = json!({"metadata": {"resourceVersion": version, "managedFields": entries}});
        let patched = api.patch(&name, &PatchParams::default(), &Patch::Merge(patch)).await?;
        version = patched.resource_version();
    }
    let patch = Patch::Apply(manifest(target, version));
    let params = PatchParams::apply(MANAGER).force().validation_strict();
    let result = api.patch(&name, &params.clone().dry_run(), &patch).await?;
    ensure!(
        result.spec == expected.spec,
        "the API server would store a different spec than the one that was planned; compare them \
         with `kubectl diff --server-side -f FILE`"
    );
    Ok(api.patch(&name, &params, &patch).await?)
}

/// The object to apply. A file from `kubectl get -o yaml` has more fields, which the server owns.
fn manifest(target: &Target<'_>, resource_version: Option<String>) -> Value {
    let file = &target.file.json;
    let mut metadata = json!({"name": target.name(), "namespace": target.namespace});
    for key in ["labels", "annotations"] {
        if let Some(value) = file["metadata"].get(key) {
            metadata[key] = value.clone();
        }
    }
    let mut object = json!({
        "apiVersion": PveCluster::api_version(&()), "kind": PveCluster::kind(&()),
        "metadata": metadata, "spec": file["spec"],
    });
    // Without this annotation, `kubectl apply` warns, and does not remove what its file lacks.
    if let Some(annotations) =
        object.pointer_mut("/metadata/annotations").and_then(Value::as_object_mut)
    {
        annotations.remove(LAST_APPLIED);
    }
    object["metadata"]["annotations"][LAST_APPLIED] = object.to_string().into();
    if let Some(version) = resource_version {
        object["metadata"]["resourceVersion"] = version.into();
    }
    object
}
