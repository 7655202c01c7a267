//! `kubectl pvecm host remove`: deletes the `PveHost` of a machine that no cluster uses.

use std::time::Duration;

use anyhow::{Context as _, bail};
use kube::api::{DeleteParams, Patch, PatchParams};
use kube::{Api, Client, ResourceExt as _};
use pvecm_crds::{HOST_FINALIZER, PveCluster, PveHost};
use serde_json::json;

use crate::connection::Connection;
use crate::dialogue::wait;
use crate::exit::{Verdict, refuse};
use crate::output;
use crate::provision::enrolment::revoke;
use crate::source::live;

const DELETED_WITHIN: Duration = Duration::from_secs(60);

pub async fn run(given: &str, connection: &Connection) -> anyhow::Result<Verdict> {
    let (client, namespace) = connection.connect().await?;
    remove(&client, &namespace, given).await
}

async fn remove(client: &Client, namespace: &str, given: &str) -> anyhow::Result<Verdict> {
    let name = live::host_name(client, namespace, given).await?;
    let clusters = live::clusters(client, namespace).await?;
    if let Some(why) = clusters.iter().find_map(|cluster| use_by(cluster, &name)) {
        refuse!("not removed: {why}");
    }
    delete_host(client, namespace, &name).await?;
    output::say(format!(
        "{given} is forgotten. If its machine runs again, run `apt purge pvecm-agent` there."
    ))?;
    Ok(Verdict::Fine)
}

/// Deletes clusters, and then hosts. The operator needs the hosts until it has released the clusters.
pub async fn delete_objects(
    client: &Client,
    namespace: &str,
    clusters: &[PveCluster],
    hosts: &[PveHost],
) -> anyhow::Result<()> {
    let api = Api::<PveCluster>::namespaced(client.clone(), namespace);
    for name in clusters.iter().map(PveCluster::name_any) {
        let deleted = api.delete(&name, &DeleteParams::default()).await;
        deleted.with_context(|| format!("cannot delete PveCluster {name}"))?;
        let awaited = format!("pvecm-operator to release {name}");
        let read = || api.get_metadata_opt(&name);
        if wait::until(&awaited, DELETED_WITHIN, read, Option::is_none).await?.is_some() {
            bail!("{name} is still there; run `kubectl pvecm check`");
        }
    }
    for name in hosts.iter().map(PveHost::name_any) {
        delete_host(client, namespace, &name).await?;
    }
    Ok(())
}

/// Deletes a `PveHost` and its account at once. The operator, which would remove its finalizer, may be gone already.
async fn delete_host(client: &Client, namespace: &str, name: &str) -> anyhow::Result<()> {
    let api: Api<PveHost> = Api::namespaced(client.clone(), namespace);
    let deleted = api.delete(name, &DeleteParams::default()).await;
    let deleted = deleted.with_context(|| format!("cannot remove the host {name}"))?;
    revoke(client, namespace, &name.parse()?).await?;
    let Some(host) = deleted.left() else { return Ok(()) };
    let mut finalizers = host.finalizers().to_vec();
    finalizers.retain(|finalizer| finalizer != HOST_FINALIZER);
    if finalizers == host.finalizers() {
        return Ok(());
    }
    let patch = Patch::Merge(json!({"metadata": {"finalizers": finalizers}}));
    match api.patch(name, &PatchParams::default(), &patch).await {
        Err(kube::Error::Api(status)) if status.is_not_found() => Ok(()),
        patched => patched.map(drop).with_context(|| format!("cannot release PveHost {name}")),
    }
}

/// A node that has left the spec still needs its agent until it has left the cluster.
fn use_by(cluster: &PveCluster, host: &str) -> Option<String> {
    let name = cluster.name_any();
    let namespace = cluster.namespace().unwrap_or_default();
    if let Some(node) = cluster.spec.nodes.iter().find(|node| node.host() == host) {
        let node = &node.name;
        return Some(format!(
            "{node} is a node of {name}; run `kubectl pvecm node remove {node} --in {name} -n {namespace}`"
        ));
    }
    if cluster.spec.witness() == Some(host) {
        return Some(format!(
            "{host} is the witness of {name}; run `kubectl pvecm qdevice remove --in {name} -n {namespace}`"
        ));
    }
    let is_listed =
        cluster.reported()?.nodes.iter().any(|node| node.name.eq_ignore_ascii_case(host));
    is_listed.then(|| {
        format!("{host} has not left {name} yet; see `kubectl pvecm status {name} -n {namespace}`")
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake;

    #[tokio::test]
    async fn only_a_host_outside_every_cluster_is_forgotten() {
        let host = |name: &str, node: &str| {
            json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost", "metadata": {"name": name},
                "spec": {}, "status": {"hostname": node}})
        };
        let server = fake::server(&[fake::cluster(), host("n3", "mail"), host("n4", "backup")]);
        let client = fake::client(&server);
        assert_eq!(
            crate::exit::settle(remove(&client, "pve", "mail").await).unwrap(),
            Verdict::Findings
        );
        assert_eq!(remove(&client, "pve", "backup").await.unwrap(), Verdict::Fine);
        let deleted = &server.lock().unwrap().deleted;
        assert!(deleted[0].ends_with("/pvehosts/n4"), "{deleted:?}");
        assert!(deleted[1].ends_with("/serviceaccounts/pvecm-host-n4"), "{deleted:?}");
    }

    #[tokio::test]
    async fn a_deletion_does_not_wait_for_the_operator_and_keeps_other_finalizers() {
        let metadata = json!({"name": "n4", "finalizers": [HOST_FINALIZER, "example.net/backup"]});
        let host = json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
            "metadata": metadata, "spec": {}});
        let server = fake::server(&[host]);
        delete_host(&fake::client(&server), "pve", "n4").await.unwrap();
        let patch = server.lock().unwrap().writes.pop().unwrap().1;
        assert_eq!(patch, json!({"metadata": {"finalizers": ["example.net/backup"]}}));
    }
}
