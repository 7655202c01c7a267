//! Asks the agents of a cluster to measure and to try the other nodes now, through `spec.measure`.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, bail};
use kube::api::Patch;
use kube::{Api, Client, ResourceExt as _};
use pvecm_crds::PveHost;
use pvecm_crds::host::PveHostStatus;
use serde_json::json;

use super::wait;
use crate::connection::field_owner::{own_patch, owner};
use crate::source::live::{self, ClusterSnapshot};

/// The value of `spec.measure` that each host is to answer.
pub type Requests = BTreeMap<String, i64>;

/// The refusal if another tool manages `spec.measure` of a host.
pub fn managed_elsewhere(snapshot: &ClusterSnapshot) -> Option<String> {
    snapshot.hosts.values().find_map(|host| {
        let owner = owner(host, &["spec", "measure"])?;
        let name = host.name_any();
        Some(format!(
            "`spec.measure` of {name} is managed by {owner}, which would revert it; increment it there"
        ))
    })
}

/// The hosts whose reports are current.
pub fn current(snapshot: &ClusterSnapshot) -> Vec<&PveHost> {
    snapshot.observed().current().filter_map(|(name, _)| snapshot.hosts.get(name)).collect()
}

/// The agent ignores a request that is not above those that it has answered. The spec may have a lower
/// one after `kubectl replace`.
fn last_request(host: &PveHost) -> i64 {
    let status = host.status.as_ref();
    let measured = status.and_then(|status| Some(status.measured.as_ref()?.request));
    let tried = status.and_then(|status| Some(status.health.as_ref()?.trials?.request));
    measured.into_iter().chain(tried).fold(host.spec.measure, i64::max)
}

/// Increments `spec.measure` of these hosts.
pub async fn ask(
    client: &Client,
    snapshot: &ClusterSnapshot,
    hosts: &[&PveHost],
) -> anyhow::Result<Requests> {
    if let Some(why) = managed_elsewhere(snapshot) {
        bail!(why);
    }
    let api: Api<PveHost> =
        Api::namespaced(client.clone(), &snapshot.cluster.namespace().unwrap_or_default());
    let mut asked = Requests::new();
    for host in hosts {
        let name = host.name_any();
        let request = last_request(host) + 1;
        let patch = json!({"spec": {"measure": request}});
        let applied = api.patch(&name, &own_patch(), &Patch::Merge(&patch)).await;
        applied.with_context(|| format!("cannot set `spec.measure` of {name}"))?;
        asked.insert(name, request);
    }
    Ok(asked)
}

/// Waits until every host has answered or the timeout has passed. `answered` finds the request that a
/// status answers. Returns the last snapshot, and the hosts without an answer.
pub async fn wait(
    client: &Client,
    before: &ClusterSnapshot,
    asked: &Requests,
    timeout: Duration,
    answered: fn(&PveHostStatus) -> Option<i64>,
) -> anyhow::Result<(ClusterSnapshot, Vec<String>)> {
    let namespace = before.cluster.namespace().unwrap_or_default();
    let name = before.cluster.name_any();
    let late = |snapshot: &ClusterSnapshot| -> Vec<String> {
        let is_late = |(name, request): &(&String, &i64)| {
            let host = snapshot.hosts.values().find(|host| host.name_any() == **name);
            host.and_then(|host| answered(host.status.as_ref()?)) < Some(**request)
        };
        asked.iter().filter(is_late).map(|(name, _)| name.clone()).collect()
    };
    let read = || live::snapshot(client, &namespace, &name);
    let snapshot =
        wait::until("the nodes' measurements", timeout, read, |it| late(it).is_empty()).await?;
    let late = late(&snapshot);
    Ok((snapshot, late))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_after_a_replaced_spec_is_above_every_answer() {
        let last = |measure: i64, status| {
            let host = json!({"metadata": {}, "spec": {"measure": measure}, "status": status});
            last_request(&serde_json::from_value(host).unwrap())
        };
        assert_eq!(last(0, json!({"measured": {"request": 4}})), 4);
        assert_eq!(last(6, json!({"measured": {"request": 4}})), 6);
    }
}
