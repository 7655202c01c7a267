//! Reports new members whose certificate and SSH keys are not set up yet. A join is complete only
//! when they are.

use pvecm_core::ids::HostName;
use pvecm_core::rollout::{StallReason, Status, WaitReason};
use pvecm_crds::cluster::{NodeStatus, PveClusterSpec};
use pvecm_crds::condition::{kind, reason};
use pvecm_crds::limited;

use crate::cluster_controller::read::Observation;
use crate::metrics::Unshared;

/// The affected nodes of the spec. Hosts without a current report are left out.
pub fn unshared(spec: &PveClusterSpec, seen: &Observation) -> Vec<Unshared> {
    let found = spec.nodes.iter().filter_map(|node| {
        let name: HostName = node.host().parse().ok()?;
        seen.state.observed.current().find(|(current, _)| **current == name)?;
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
pub fn incomplete_join(decided: &Status, unshared: &[Unshared]) -> Option<Status> {
    let worst = unshared.iter().min_by_key(|unshared| !unshared.has_failed);
    let Unshared { node, has_failed, message } = worst.filter(|_| decided.is_settled())?;
    let message = limited(&format!("{node}: {message}"));
    Some(if *has_failed {
        Status::Stalled(StallReason::KeySharingFailed(message))
    } else {
        Status::Waiting(WaitReason::KeysNotShared(message))
    })
}
