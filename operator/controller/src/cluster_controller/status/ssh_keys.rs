//! Reports new members whose certificate and SSH keys are not set up yet. A join is complete only
//! when they are.

use pvecm_core::ids::HostName;
use pvecm_crds::cluster::{NodeStatus, PveClusterSpec};
use pvecm_crds::condition::{kind, reason};
use pvecm_crds::limited;

use super::{Observation, Status, Verdict};

/// A member whose agent reports `KeysShared: False`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unshared {
    /// The node's name.
    pub node: String,
    /// Whether an attempt has failed. Otherwise the first one is still running, or the agent is too
    /// old to report it.
    pub has_failed: bool,
    /// The agent's message, with the error of `pvecm updatecerts` if there is one.
    pub message: String,
}

/// The affected nodes of the spec. Hosts without a current report are left out.
pub fn unshared(spec: &PveClusterSpec, seen: &Observation) -> Vec<Unshared> {
    let found = spec.nodes.iter().filter_map(|node| {
        let name: HostName = node.host().parse().ok()?;
        seen.view.current().find(|(current, _)| **current == name)?;
        let mut conditions = seen.hosts.get(&name)?.status.as_ref()?.conditions.iter();
        let condition = conditions.find(|c| c.type_ == kind::KEYS_SHARED && c.status == "False")?;
        Some(Unshared {
            node: node.name.clone(),
            has_failed: condition.reason == reason::KEY_SHARING_FAILED,
            message: limited(&condition.message),
        })
    });
    found.collect()
}

/// Gives each affected node the agent's message, unless the node has a more basic problem.
pub fn mark(nodes: &mut [NodeStatus], unshared: &[Unshared]) {
    for node in nodes.iter_mut().filter(|node| node.message.is_none()) {
        let found = unshared.iter().find(|unshared| unshared.node == node.name);
        node.message = found.map(|unshared| unshared.message.clone());
    }
}

/// The state to report if the cluster matches its spec but a member's SSH keys are missing. It
/// stops no change.
pub fn verdict(planned: &Verdict, unshared: &[Unshared]) -> Option<Verdict> {
    let worst = unshared.iter().min_by_key(|unshared| !unshared.has_failed);
    let Unshared { node, has_failed, message } =
        worst.filter(|_| planned.stand == Status::Settled)?;
    let message = limited(&format!("{node}: {message}"));
    Some(if *has_failed {
        Verdict::new(Status::Stalled, reason::KEY_SHARING_FAILED, message)
    } else {
        Verdict::new(Status::Waiting, reason::KEYS_NOT_SHARED, message)
    })
}
