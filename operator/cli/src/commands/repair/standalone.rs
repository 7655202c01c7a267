//! Asks the operator to make nodes standalone, each with its own guests.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use kube::api::DeleteParams;
use kube::{Api, ResourceExt as _};
use pvecm_crds::cluster::DeletionPolicy;
use pvecm_crds::{CLUSTER_FINALIZER, PveCluster};

use crate::commands::host_spec;
use crate::commands::members::{host_of, note_unknown_storages, without};
use crate::dialogue::editor::Editor;
use crate::dialogue::flags::HostNeed;
use crate::dialogue::{user, wait};
use crate::source::live::ClusterSnapshot;

/// Takes the nodes out of the spec, or dissolves the cluster if they are all. Each separation still
/// waits for approval. `storages` are those that they may keep sharing.
pub async fn request(
    editor: &Editor,
    snapshot: &ClusterSnapshot,
    nodes: &[String],
    storages: &[String],
    is_agreed: bool,
) -> anyhow::Result<()> {
    let spec = &snapshot.cluster.spec;
    // A second run finds the nodes out of the spec already.
    let is_leaving = |node: &String| snapshot.hosts.keys().any(|host| host.as_str() == node);
    let mut hosts = Vec::new();
    for node in nodes {
        hosts.push(
            host_of(spec, node)
                .or_else(|error| is_leaving(node).then(|| node.clone()).ok_or(error))?,
        );
    }
    let are_all = spec.nodes.iter().all(|node| hosts.contains(&node.host()));
    let question = if are_all {
        format!("Dissolve the cluster {}?", editor.name)
    } else {
        format!("Take {} out of the cluster?", nodes.join(", "))
    };
    note_unknown_storages(snapshot, storages);
    user::require_consent(is_agreed, &question)?;
    // A second run finds the dissolution requested, and a PveCluster that is being deleted takes no edit.
    let is_deleted = snapshot.cluster.metadata.deletion_timestamp.is_some();
    for host in &hosts {
        let has_begun = is_deleted || spec.nodes.iter().all(|node| node.host() != *host);
        // A second run without the option goes on with the storages of the first.
        let stored = snapshot.hosts.values().find(|it| it.name_any() == *host);
        let kept = stored.filter(|_| has_begun && storages.is_empty());
        let need =
            HostNeed::LiveAlone(kept.map_or(storages, |it| &it.spec.shared_storages).to_vec());
        host_spec::set(editor, host, |host| need.write(host)).await?;
    }
    if are_all && is_deleted && spec.deletion_policy == DeletionPolicy::Dissolve {
        return Ok(());
    }
    let stored = editor.store(snapshot, |spec| {
        spec.enable_repairs();
        if are_all {
            spec.deletion_policy = DeletionPolicy::Dissolve;
        } else {
            for node in nodes {
                without(spec, node);
            }
        }
        Ok(())
    });
    stored.await?;
    if are_all { delete(editor).await } else { Ok(()) }
}

/// Without the operator's finalizer, the object would be gone at once and the cluster would stay.
async fn delete(editor: &Editor) -> anyhow::Result<()> {
    let is_held =
        |cluster: &PveCluster| cluster.finalizers().iter().any(|it| it == CLUSTER_FINALIZER);
    let cluster =
        wait::until("pvecm-operator", Duration::from_secs(30), || editor.cluster(), is_held)
            .await?;
    ensure!(is_held(&cluster), "pvecm-operator does not respond; run `kubectl pvecm check`");
    let Editor { client, namespace, name } = editor;
    let api: Api<PveCluster> = Api::namespaced(client.clone(), namespace);
    api.delete(name, &DeleteParams::default())
        .await
        .context("cannot delete the PveCluster")
        .map(drop)
}
