//! A node of the spec together with its host's report.

use crate::ids::HostName;
use crate::reason::{Cause, Means, Obstacle, STEP};
use crate::situation::Situation;
use crate::situation::desired::DesiredNode;
use crate::situation::observed::{Claim, HostView, ObservedCluster};

/// A node of the spec with its host's report.
#[derive(Debug, Clone, Copy)]
pub struct Member<'a> {
    pub node: &'a DesiredNode,
    pub view: &'a HostView,
}

/// Returns the report of a node's host, if the host exists.
pub fn view<'a>(node: &DesiredNode, observed: &'a ObservedCluster) -> Option<&'a HostView> {
    observed.hosts.get(&node.host)
}

/// Returns a node with its report, if its host exists, is connected and matches the spec.
pub fn present<'a>(
    node: &'a DesiredNode,
    situation: Situation<'a>,
) -> Result<Member<'a>, Obstacle> {
    let host = &node.host;
    let Some(view) = view(node, situation.observed) else {
        return Obstacle::stop(
            Cause::HostMissing,
            format!("there is no PveHost {host}, which the spec names for node {}", node.name),
        );
    };
    if let Claim::Other(owner) = &view.claim {
        return Obstacle::stop(
            Cause::HostClaimed,
            format!("{host} belongs to the PveCluster {owner}"),
        );
    }
    if view.witness {
        let message = format!("{host} is a witness and cannot be a node of the cluster");
        return Obstacle::stop(Cause::HostIsWitness, message);
    }
    check_readable(host, view.unreadable.as_deref())?;
    if has_never_reported(view) {
        return Err(not_enrolled(situation, ""));
    }
    if !view.connected {
        return Obstacle::stop(
            Cause::HostNotConnected,
            format!("the agent on {host} is not connected"),
        );
    }
    if !situation.has_node_name(host, &node.name) {
        let message = format!(
            "{host} has the host name `{}`, but the spec names this node `{}`; restore the name \
             of a renamed member, or correct the spec",
            view.hostname, node.name
        );
        return Obstacle::stop(Cause::NameMismatch, message);
    }
    Ok(Member { node, view })
}

fn has_never_reported(view: &HostView) -> bool {
    !view.connected && view.hostname.is_empty() && view.absence.is_none()
}

/// Names all hosts of the spec that have never reported, as after a sync from Git into an empty
/// Kubernetes. Their machines may well be running. `namespace` is empty if it is not known.
pub fn not_enrolled(situation: Situation<'_>, namespace: &str) -> Obstacle {
    let nodes = situation.desired.nodes.iter();
    let nodes = nodes.filter(|node| view(node, situation.observed).is_some_and(has_never_reported));
    let names: Vec<&str> = nodes.map(|node| node.name.as_str()).collect();
    let scope = if namespace.is_empty() { String::new() } else { format!(" -n {namespace}") };
    let enrol = Means::command(format!("host enrol --ssh {}{scope}", names.join(" ")));
    let message = format!("no agent has reported from {} yet; {STEP}", names.join(", "));
    Obstacle::new(Cause::HostNotEnrolled, message).cured_by([enrol])
}

/// Stops planning if a host's status is invalid.
pub fn check_readable(host: &HostName, error: Option<&str>) -> Result<(), Obstacle> {
    let Some(error) = error else { return Ok(()) };
    let message = format!("PveHost {host} is invalid: {error}");
    Obstacle::stop(Cause::HostUnreadable, message)
}

/// Whether a host is declared away and its agent is disconnected.
pub fn is_away_and_disconnected(view: &HostView) -> bool {
    !view.connected && view.declared_away().is_some()
}

/// Returns the public key with which secrets for a host are encrypted.
pub fn sealing_key(host: &HostName, view: Option<&HostView>) -> Result<String, Obstacle> {
    view.and_then(|view| view.sealing_key.clone()).ok_or_else(|| {
        let message = format!(
            "{host} has not yet published the public key that is needed to send it secrets"
        );
        Obstacle::new(Cause::SealingKeyMissing, message)
    })
}

/// Lists the hosts of these nodes for a message.
pub fn host_list<'a>(nodes: impl Iterator<Item = &'a DesiredNode>) -> String {
    nodes.map(|node| node.name.to_string()).collect::<Vec<_>>().join(", ")
}
