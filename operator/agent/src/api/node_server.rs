//! What an agent keeps from the objects of a server on a node: the node's next address, and the last
//! spec that was met (ADR 32).

use std::fs;
use std::net::IpAddr;
use std::path::Path;

use kube::api::ObjectMeta;
use pvecm_core::change::Stage;
use pvecm_core::ids::HostName;
use pvecm_core::node::succession::follow_edit;
use pvecm_crds::PveCluster;
use pvecm_crds::bootstrap::Bootstrap;
use pvecm_crds::convert::{met, plan_stages};

use super::cache::Changes;
use crate::adapters::{replace_file, server};

/// `kubectl pvecm adopt` reads this file.
const LAST_SPEC: &str = "/var/lib/pvecm-agent/cluster.json";

/// Learns the server's addresses from the running changes. Returns whether they have changed.
pub(super) fn follow_moves(bootstrap: &Bootstrap, changes: &Changes) -> bool {
    if !bootstrap.has_server_on_node() {
        return false;
    }
    let endpoints = server::endpoints(bootstrap);
    let known: Vec<IpAddr> = endpoints.iter().filter_map(|(host, _)| host.parse().ok()).collect();
    let mut addresses = known.clone();
    for change in changes.values().filter(|change| change.outcome().is_none()) {
        let has_started = change.status.as_ref().is_some_and(|status| status.released_stage > 0);
        if has_started && let Ok((_, stages)) = plan_stages(&change.spec.plan) {
            for (_, action) in stages.iter().flat_map(Stage::host_actions) {
                follow_edit(&mut addresses, &action.edit);
            }
        }
    }
    if addresses == known {
        return false;
    }
    let stored = server::store_addresses(&addresses);
    tracing::info!(?addresses, ?stored, "the server's node is moving");
    stored.is_ok()
}

/// Stores a cluster's spec if it has this host, and is met.
pub(super) fn keep_spec(host: &HostName, cluster: PveCluster) {
    let Some(bytes) = met_spec(host, cluster) else { return };
    if fs::read(LAST_SPEC).ok().as_ref() != Some(&bytes)
        && let Err(error) = replace_file(Path::new(LAST_SPEC), &bytes, 0o600)
    {
        tracing::warn!(%error, "cannot write {LAST_SPEC}");
    }
}

/// Leaves out whatever changes without an edit, so that an idle agent writes nothing.
fn met_spec(host: &HostName, cluster: PveCluster) -> Option<Vec<u8>> {
    let is_met = Some(met(&cluster)?.generation) == cluster.metadata.generation;
    if !is_met || cluster.spec.nodes.iter().all(|node| node.host() != host.as_str()) {
        return None;
    }
    let ObjectMeta { name, creation_timestamp, generation, .. } = cluster.metadata;
    let metadata = ObjectMeta { creation_timestamp, generation, name, ..ObjectMeta::default() };
    serde_json::to_vec(&PveCluster { metadata, spec: cluster.spec, status: None }).ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn kept(host: &str, met_generation: i64, version: &str) -> Option<Vec<u8>> {
        let cluster = json!({
            "metadata": {"name": "prod", "generation": 2, "resourceVersion": version},
            "spec": {"nodes": [{"name": "n1"}]},
            "status": {"met": {"generation": met_generation, "configDigest": "0".repeat(64)}},
        });
        met_spec(&host.parse().unwrap(), serde_json::from_value(cluster).unwrap())
    }

    #[test]
    fn only_the_met_spec_of_the_own_cluster_is_kept() {
        assert_eq!(kept("n1", 2, "7").unwrap(), kept("n1", 2, "8").unwrap());
        assert_eq!([kept("n1", 1, "7"), kept("n2", 2, "7")], [None, None]);
    }
}
