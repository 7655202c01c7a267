//! Ends a scenario: the [`crate::judge`] examines each cluster that the product calls Ready.

use anyhow::{Context, Result};
use serde_json::Value;

use crate::hosts::Host;
use crate::judge;
use crate::lab::Lab;

/// The kubectl in a host's PATH may belong to other software.
const SERVER_KUBECTL: &str = "/usr/lib/pvecm-server/bin/kubectl";
const LIST_CLUSTERS: [&str; 5] =
    ["get", "pveclusters", "--all-namespaces", "--output=json", "--request-timeout=20s"];

/// Fails if a cluster is Ready and does not work.
pub(crate) fn check_ready_clusters(lab: &Lab) -> Result<()> {
    for cluster in ready_clusters(lab)? {
        let Some(hosts) = running_hosts(lab, &cluster) else { continue };
        let (name, uid) = (&cluster["metadata"]["name"], &cluster["metadata"]["uid"]);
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

/// Asks the lab's API server, and a standalone server on any host. One that is stopped, or has no
/// CRDs, calls no cluster Ready.
fn ready_clusters(lab: &Lab) -> Result<Vec<Value>> {
    let mut answers = Vec::new();
    if let Ok(control_plane) = lab.control_plane() {
        answers.push(control_plane.kubectl(&LIST_CLUSTERS));
    }
    let has_own = lab.control_plane().is_ok();
    for host in lab.hosts().iter().filter(|host| host.is_witness() || !has_own) {
        answers.push(host.exec(&[&[SERVER_KUBECTL][..], &LIST_CLUSTERS].concat()));
    }
    let mut ready = Vec::new();
    for answer in answers.into_iter().flatten().filter(crate::command::Output::success) {
        let list: Value = serde_json::from_str(&answer.stdout)?;
        ready.extend(items(&list["items"]).filter(|cluster| is_ready(cluster)).cloned());
    }
    Ok(ready)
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

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}
