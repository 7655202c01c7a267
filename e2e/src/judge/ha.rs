//! HA's status, from the files that `ha-manager status` reads.

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use super::node::Node;

/// `ha-manager status` takes a daemon for dead if its status is older.
const FRESH_SECONDS: i64 = 30;

/// The IDs of the HA resources, such as `vm:100`.
pub(super) fn resources(node: &Node<'_>) -> Result<Vec<String>> {
    let text = node.read("ha/resources.cfg")?;
    let headers = text.lines().filter(|line| line.starts_with("vm:") || line.starts_with("ct:"));
    Ok(headers.map(|header| header.replace(' ', "")).collect())
}

/// Checks that HA is armed, and that it could recover each resource on this node.
pub(super) fn check(node: &Node<'_>, nodes: &[Node<'_>]) -> Result<()> {
    let resources = resources(node)?;
    if resources.is_empty() {
        return Ok(());
    }
    let manager = node.read_json("ha/manager_status")?;
    let now: i64 = node.host.run(&["date", "+%s"])?.trim().parse()?;
    ensure!(is_fresh(&manager, now), "the master's status is old: {manager}");
    ensure!(manager["disarm"].is_null(), "HA is disarmed: {manager}");
    let state = &manager["node_status"][&node.name];
    ensure!(state == "online", "the master lists the node as {state}");
    let lrm = node.read_json("local/lrm_status")?;
    ensure!(is_fresh(&lrm, now) && lrm["mode"] == "active", "the LRM does not work: {lrm}");
    for resource in resources {
        let service = &manager["service_status"][&resource];
        ensure!(service["state"] == "started", "{resource} is not started: {service}");
        let owner = nodes.iter().find(|node| service["node"] == *node.name);
        let owner = owner.with_context(|| format!("{resource} is on no online node: {service}"))?;
        if owner.name == node.name {
            ensure!(lrm["state"] == "active", "the LRM of {resource} has no lock: {lrm}");
        }
    }
    Ok(())
}

fn is_fresh(status: &Value, now: i64) -> bool {
    status["timestamp"].as_i64().is_some_and(|written| now - written <= FRESH_SECONDS)
}
