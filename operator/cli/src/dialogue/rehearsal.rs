//! Has the nodes search for the obstacles of a move or a rename before its spec is stored (ADR 31).

use std::time::Duration;

use kube::api::Patch;
use kube::{Api, Client, ResourceExt as _};
use pvecm_crds::PveHost;
use pvecm_crds::host::{EditIntent, PveHostStatus};
use serde_json::{Value, json};

use super::measure::{self, Requests};
use crate::connection::field_owner::own_patch;
use crate::output;
use crate::source::live::ClusterSnapshot;

const ANSWERED_WITHIN: Duration = Duration::from_secs(60);

fn answered(status: &PveHostStatus) -> Option<i64> {
    Some(status.health.as_ref()?.rehearsals.as_ref()?.request)
}

/// Asks each member about the snapshot's spec, and waits for the answers. Returns whether it has asked.
/// A user who may only read gets a plan without them.
pub async fn run(client: &Client, snapshot: &ClusterSnapshot) -> anyhow::Result<bool> {
    let Some((intent, hosts)) = question(snapshot) else { return Ok(false) };
    let api: Api<PveHost> =
        Api::namespaced(client.clone(), &snapshot.cluster.namespace().unwrap_or_default());
    let mut asked = Requests::new();
    for host in hosts {
        let known = host.spec.rehearsal.as_ref().map(|it| it.request);
        let request = known.max(host.status.as_ref().and_then(answered)).unwrap_or(0) + 1;
        let value = json!({"request": request, "intent": intent});
        let patch = json!([{"op": "add", "path": "/spec/rehearsal", "value": value}]);
        let patch = Patch::<Value>::Json(serde_json::from_value(patch)?);
        match api.patch(&host.name_any(), &own_patch(), &patch).await {
            Err(kube::Error::Api(status)) if status.is_forbidden() => return Ok(false),
            result => result?,
        };
        asked.insert(host.name_any(), request);
    }
    output::note("the nodes search for other users of the former addresses and names");
    measure::wait(client, snapshot, &asked, ANSWERED_WITHIN, answered).await?;
    Ok(true)
}

fn question(snapshot: &ClusterSnapshot) -> Option<(EditIntent, Vec<&PveHost>)> {
    let state = snapshot.state().ok()?;
    let situation = state.situation()?;
    let intent = situation.intent()?;
    let members = situation.rehearsals(&intent).into_iter();
    let hosts: Vec<_> = members.filter_map(|(name, _)| snapshot.hosts.get(name)).collect();
    (!hosts.is_empty()).then(|| ((&intent).into(), hosts))
}
