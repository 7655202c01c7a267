//! Checks that an operator is running. Without one, every status keeps its last values.
//!
//! An idle operator writes nothing but its leader Lease, so the age of a status alone proves nothing.

use anyhow::ensure;
use jiff::fmt::rfc2822::DateTimeParser;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::coordination::v1::Lease;
use kube::api::{ListParams, ObjectList};
use kube::client::Body;
use kube::core::Request;
use kube::{Client, Resource as _, ResourceExt as _};
use pvecm_crds::decode::Decoded;
use pvecm_crds::{LEADER_LEASE, PveCluster};

use super::live::{self, ClusterSnapshot};
use crate::exit::failure::describe;
use crate::output::{Format, age, note, say, terms};

/// The warning to print first if no operator is running. It gives the age of the status.
pub async fn outage(
    client: &Client,
    cluster: Option<&PveCluster>,
) -> anyhow::Result<Option<String>> {
    let (leases, now) = leader_leases(client).await?;
    Ok(warning(&leases, cluster, now))
}

/// Like [`outage`], but a failed check is only a note, because the user may lack the permission.
pub async fn outage_if_known(client: &Client, cluster: Option<&PveCluster>) -> Option<String> {
    outage(client, cluster).await.unwrap_or_else(|error| {
        note(format!("note: cannot check that pvecm-operator is running: {}", describe(&error)));
        None
    })
}

/// Prints the warning of [`outage`]. With JSON or YAML it goes to standard error.
pub fn warn(outage: Option<&str>, is_text: bool) -> anyhow::Result<()> {
    match outage {
        Some(warning) if is_text => say(warning)?,
        Some(warning) => note(warning),
        None => {}
    }
    Ok(())
}

/// Reads a cluster with its hosts and changes, and warns if no operator is running.
pub async fn checked_snapshot(
    client: &Client,
    namespace: &str,
    name: &str,
    format: Format,
) -> anyhow::Result<ClusterSnapshot> {
    let snapshot = live::snapshot(client, namespace, name).await?;
    let outage = outage_if_known(client, Some(&snapshot.cluster)).await;
    warn(outage.as_deref(), format == Format::Text)?;
    Ok(snapshot)
}

/// The Leases of the running operators, and the API server's time.
pub async fn leaders(client: &Client) -> anyhow::Result<(Vec<Lease>, Timestamp)> {
    let (mut leases, now) = leader_leases(client).await?;
    leases.retain(|lease| is_held(lease, now));
    Ok((leases, now))
}

/// The leader Leases of all namespaces, and the API server's time. The local clock may be wrong.
async fn leader_leases(client: &Client) -> anyhow::Result<(Vec<Lease>, Timestamp)> {
    let by_name = ListParams::default().fields(&format!("metadata.name={LEADER_LEASE}"));
    let request = Request::new(Lease::url_path(&(), None)).list(&by_name)?;
    let (head, body) = client.send(request.map(Body::from)).await?.into_parts();
    ensure!(
        head.status.is_success(),
        "listing the Leases named {LEADER_LEASE} in all namespaces failed with {}",
        head.status
    );
    let date = head.headers.get("date");
    let date = date.and_then(|date| DateTimeParser::new().parse_timestamp(date.as_bytes()).ok());
    let leases: ObjectList<Decoded<Lease>> = serde_json::from_slice(&body.collect_bytes().await?)?;
    let leases = live::readable(leases.items.into_iter().map(Decoded::or_partial).collect());
    Ok((leases, date.unwrap_or_else(Timestamp::now)))
}

fn warning(leases: &[Lease], cluster: Option<&PveCluster>, now: Timestamp) -> Option<String> {
    if leases.iter().any(|lease| is_held(lease, now)) {
        return None;
    }
    let ago = |time: Timestamp| age(now.duration_since(time).as_secs());
    let last = leases.iter().filter_map(renewed).max();
    Some(match (last, cluster.and_then(status_written)) {
        (Some(renewed), _) => format!(
            "{} (status {} old); run `kubectl pvecm check`",
            terms::no_operator(),
            ago(renewed)
        ),
        (None, Some(written)) => format!(
            "no operator is running (status {} old); install the operator again",
            ago(written)
        ),
        (None, None) => {
            "no operator is running (no status); install the operator, or check its pod".to_owned()
        }
    })
}

fn renewed(lease: &Lease) -> Option<Timestamp> {
    Some(lease.spec.as_ref()?.renew_time.as_ref()?.0)
}

/// An operator that shuts down clears the holder. One that crashes lets the Lease expire.
fn is_held(lease: &Lease, now: Timestamp) -> bool {
    let Some((spec, renewed)) = lease.spec.as_ref().zip(renewed(lease)) else { return false };
    let duration = SignedDuration::from_secs(spec.lease_duration_seconds.unwrap_or(0).into());
    spec.holder_identity.as_ref().is_some_and(|holder| !holder.is_empty())
        && now.duration_since(renewed) <= duration
}

/// When the status last changed.
fn status_written(cluster: &PveCluster) -> Option<Timestamp> {
    let flips = cluster.reported()?.conditions.iter().map(|c| c.last_transition_time.0);
    let writes = cluster.managed_fields().iter();
    let writes = writes.filter(|entry| entry.subresource.as_deref() == Some("status"));
    writes.filter_map(|entry| Some(entry.time.as_ref()?.0)).chain(flips).max()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::fake;

    fn lease(holder: &str, renewed: &str) -> Lease {
        let lease = json!({"metadata": {"name": LEADER_LEASE, "namespace": "pvecm-system"},
                           "spec": {"holderIdentity": holder, "leaseDurationSeconds": 15,
                                    "renewTime": format!("2026-01-01T{renewed}.000000Z")}});
        serde_json::from_value(lease).unwrap()
    }

    fn at_noon(leases: &[Lease], cluster: Option<&PveCluster>) -> Option<String> {
        warning(leases, cluster, "2026-01-01T12:00:00Z".parse().unwrap())
    }

    #[test]
    fn an_expired_or_released_lease_means_that_no_operator_is_running() {
        let held = lease("pod-1", "11:59:50");
        let expired = lease("pod-0", "11:48:00");
        assert_eq!(at_noon(&[expired.clone(), held], None), None);
        assert_eq!(
            at_noon(&[expired], None).unwrap(),
            "no operator is running (status 12m old); run `kubectl pvecm check`"
        );
        assert!(at_noon(&[lease("", "11:59:59")], None).unwrap().contains("status 1s old"));
    }

    #[test]
    fn without_a_lease_the_age_comes_from_the_status() {
        let warning =
            |cluster| at_noon(&[], Some(&serde_json::from_value(cluster).unwrap())).unwrap();
        let mut cluster = fake::cluster();
        assert!(warning(cluster.clone()).contains("(no status)"));
        cluster["status"] = json!({"observedGeneration": 1, "conditions": [{
            "type": "Ready", "status": "True", "reason": "AsWanted", "message": "",
            "lastTransitionTime": "2026-01-01T09:00:00Z"}]});
        assert!(warning(cluster).starts_with("no operator is running (status 3h old)"));
    }
}
