//! `kubectl pvecm host remove`: deletes the `PveHost` of a machine that no cluster uses.

use anyhow::Context as _;
use kube::api::DeleteParams;
use kube::{Api, Client, ResourceExt as _};
use pvecm_crds::{PveCluster, PveHost};

use crate::connection::Connection;
use crate::exit::Verdict;
use crate::output;
use crate::source::live;

pub async fn run(given: &str, connection: &Connection) -> anyhow::Result<Verdict> {
    let (client, namespace) = connection.connect().await?;
    remove(&client, &namespace, given).await
}

async fn remove(client: &Client, namespace: &str, given: &str) -> anyhow::Result<Verdict> {
    let name = live::host_name(client, namespace, given).await?;
    let clusters = live::clusters(client, namespace).await?;
    if let Some(why) = clusters.iter().find_map(|cluster| use_by(cluster, &name)) {
        return Ok(Verdict::refused(&format!("not removed: {why}")));
    }
    let api: Api<PveHost> = Api::namespaced(client.clone(), namespace);
    api.delete(&name, &DeleteParams::default())
        .await
        .with_context(|| format!("cannot delete PveHost {name}"))?;
    output::say(format!(
        "{given} is forgotten. If its machine runs again, run `apt purge pvecm-agent` there."
    ))?;
    Ok(Verdict::Fine)
}

/// A node that has left the spec still needs its agent until it has left the cluster.
fn use_by(cluster: &PveCluster, host: &str) -> Option<String> {
    let (name, namespace) = (cluster.name_any(), cluster.namespace().unwrap_or_default());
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
    use serde_json::json;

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
        assert_eq!(remove(&client, "pve", "mail").await.unwrap(), Verdict::Findings);
        assert_eq!(remove(&client, "pve", "backup").await.unwrap(), Verdict::Fine);
        let deleted = &server.lock().unwrap().deleted;
        assert!(matches!(&deleted[..], [path] if path.ends_with("/pvehosts/n4")), "{deleted:?}");
    }
}
