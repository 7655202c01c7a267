//! Has the [`crate::judge`] examine each cluster that the product calls Ready.

use anyhow::{Context, Result};
use serde_json::Value;

use super::{items, objects};
use crate::hosts::Host;
use crate::judge;
use crate::lab::Lab;

/// Fails if a cluster is Ready and does not work.
pub(super) fn check(lab: &Lab) -> Result<()> {
    for cluster in ready_clusters(lab)? {
        let Some(hosts) = running_hosts(lab, &cluster) else { continue };
        let name = &cluster["metadata"]["name"];
        let uid = &cluster["metadata"]["uid"];
        let Err(findings) = judge::examine(lab.state(), &hosts) else {
            println!("{}: the judge finds that {name} works", lab.state().name());
            continue;
        };
        // A scenario may end with a fault that it has only just injected.
        if ready_clusters(lab)?.iter().any(|now| now["metadata"]["uid"] == *uid) {
            return Err(findings).with_context(|| format!("the cluster {name} is Ready"));
        }
        println!("{}: {name} is no longer Ready, and {findings}", lab.state().name());
    }
    Ok(())
}

fn ready_clusters(lab: &Lab) -> Result<Vec<Value>> {
    Ok(objects(lab, "pveclusters")?.into_iter().filter(is_ready).collect())
}

/// Whether `status` prints Ready, which it does not for a cluster with a problem.
fn is_ready(cluster: &Value) -> bool {
    let has = |kind: &str, status: &str| {
        items(&cluster["status"]["conditions"]).any(|condition| {
            condition["type"] == kind
                && condition["status"] == status
                && condition["observedGeneration"] == cluster["metadata"]["generation"]
        })
    };
    has("Ready", "True") && !has("Healthy", "False")
}

/// The cluster's hosts. `None` if the scenario has made one of them up, or has switched it off.
fn running_hosts<'lab>(lab: &'lab Lab, cluster: &Value) -> Option<Vec<Host<'lab>>> {
    let mut hosts = Vec::new();
    for node in items(&cluster["spec"]["nodes"]) {
        let name = node["hostRef"]["name"].as_str().or(node["name"].as_str())?;
        let host = lab.host(name).ok()?;
        hosts.push(host.is_on().ok()?.then_some(host)?);
    }
    Some(hosts)
}
