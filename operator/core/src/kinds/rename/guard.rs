//! The guard on renaming a node.

use super::host::obstacles;
use crate::change::{HostEdit, Risk};
use crate::guarding::input::GuardInput;
use crate::guarding::refusal::Refusal;
use crate::ids::NodeName;

/// Prevents a node whose host name differs from its name in corosync.conf, and guests that HA, Ceph or
/// a replication job look for under the old name.
pub(crate) fn check_renames(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        for (host, action) in step.stage.host_actions().filter(|(_, action)| !action.only_checks) {
            let HostEdit::Rename { from, to } = &action.edit else { continue };
            let (stage, nodes) = (step.number, &step.config.config.nodes);
            let own = case.node(to).filter(|node| step.stage.concerns(&node.host));
            let Some(view) = own.and_then(|node| case.view(node)) else {
                return Err(Refusal::ActionMisplaced { stage, host: host.clone() });
            };
            // A member may have the old name of a host that has yet to join.
            let lists = |name: &NodeName| nodes.iter().any(|node| node.name == *name);
            let fits = if view.is_empty() {
                !lists(to) && step.stage.actions.len() == 1
            } else {
                lists(to) && !lists(from)
            };
            if !fits
                || view
                    .inventory()
                    .is_none_or(|it| !obstacles(it.references, it.node_settings).is_empty())
            {
                return Err(Refusal::WrongName { stage, name: to.to_string() });
            }
            if step.stage.risk < Risk::NodeRestart {
                return Err(Refusal::RiskHidden { stage });
            }
        }
    }
    Ok(())
}
