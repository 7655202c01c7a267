//! Asks the operator to make nodes standalone, each with its own guests.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use kube::api::DeleteParams;
use kube::{Api, ResourceExt as _};
use pvecm_crds::{CLUSTER_FINALIZER, PveCluster};
use serde_json::json;
use tokio::time::{Instant, sleep};

use crate::commands::editor::Editor;
use crate::commands::spec::nodes::{host_of, keep_guests, without};
use crate::exit::Verdict;
use crate::prompt;
use crate::source::live;

/// What the administrator has asked for.
pub struct Request<'a> {
    pub nodes: &'a [String],
    /// The storages that they may keep sharing.
    pub storages: &'a [String],
    pub yes: bool,
}

/// Takes the nodes out of the spec, or dissolves the cluster if they are all. Each separation still
/// waits for approval. Returns the command's verdict if it cannot go on.
pub async fn request(editor: &Editor, request: &Request<'_>) -> anyhow::Result<Option<Verdict>> {
    let snapshot = editor.snapshot().await?;
    let spec = &snapshot.cluster.spec;
    // A second run finds the nodes out of the spec already.
    let is_leaving = |node: &String| snapshot.hosts.keys().any(|host| host.as_str() == node);
    let mut hosts = Vec::new();
    for node in request.nodes {
        hosts.push(
            host_of(spec, node)
                .or_else(|error| is_leaving(node).then(|| node.clone()).ok_or(error))?,
        );
    }
    let are_all = spec.nodes.iter().all(|node| hosts.contains(&node.host()));
    let nodes = request.nodes.join(", ");
    let question = if are_all {
        format!("Dissolve the cluster {}?", editor.name)
    } else {
        format!("Take {nodes} out of the cluster?")
    };
    if !request.yes
        && let Some(refusal) = prompt::require_consent(&question)?
    {
        return Ok(Some(refusal));
    }
    for host in &hosts {
        keep_guests(editor, host, request.storages).await?;
    }
    let refusal = editor.store(&snapshot, |spec| {
        spec["repairs"]["enabled"] = json!(true);
        if are_all {
            spec["deletionPolicy"] = json!("Dissolve");
        } else {
            for node in request.nodes {
                without(spec, node);
            }
        }
    });
    match refusal.await? {
        None if are_all => delete(editor).await.map(|()| None),
        refusal => Ok(refusal),
    }
}

/// Without the operator's finalizer, the object would be gone at once and the cluster would stay.
async fn delete(Editor { client, namespace, name }: &Editor) -> anyhow::Result<()> {
    let deadline = Instant::now() + Duration::from_secs(30);
    while !live::cluster(client, namespace, name)
        .await?
        .finalizers()
        .iter()
        .any(|it| it == CLUSTER_FINALIZER)
    {
        ensure!(
            Instant::now() < deadline,
            "the operator does not respond; run `kubectl pvecm check`"
        );
        sleep(Duration::from_millis(200)).await;
    }
    let api: Api<PveCluster> = Api::namespaced(client.clone(), namespace);
    api.delete(name, &DeleteParams::default())
        .await
        .context("cannot delete the PveCluster")
        .map(drop)
}
