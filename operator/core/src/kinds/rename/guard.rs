//! The guard on renaming a node.

use super::host::obstacles;
use crate::change::{HostEdit, Risk};
use crate::conf::Config;
use crate::ids::NodeName;
use crate::kinds::common::guard::input::{GuardInput, Step};
use crate::reason::Cause;
use crate::reason::refusal::Refusal;

/// Prevents a node whose host name differs from its name in corosync.conf, and guests that HA, Ceph or
/// a replication job look for under the old name.
pub(crate) fn check_renames(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        for (host, action) in step.stage.host_actions().filter(|(_, action)| !action.only_checks) {
            let HostEdit::Rename { from, to } = &action.edit else { continue };
            let stage = step.number;
            let Some((node, view)) = case.node(to).and_then(|node| Some((node, case.view(node)?)))
            else {
                return Err(Refusal::ActionMisplaced { stage, host: host.clone() });
            };
            let config = &step.config.config;
            let takes_part = step.stage.concerns(&node.host);
            // Other members may correct /etc/hosts alone, but only for a name that is in use already.
            let was_listed = case.parent.as_ref().is_some_and(|parent| lists(&parent.config, to));
            if !takes_part && !was_listed {
                return Err(Refusal::ActionMisplaced { stage, host: host.clone() });
            }
            // A member may have the old name of a host that has yet to join.
            let fits = if view.is_empty() {
                !lists(config, to) && step.stage.actions.len() == 1
            } else {
                lists(config, to) && !lists(config, from)
            };
            let is_used = view
                .inventory()
                .is_none_or(|it| !obstacles(it.references, it.node_settings).is_empty());
            if !fits {
                return Err(Refusal::WrongName { stage, name: to.to_string() });
            }
            if takes_part && is_used {
                let why = "may still be needed under its old name";
                return Err(Refusal::of_host(Cause::NameInUse, &node.host, why));
            }
            // HA cannot be disarmed between the two stages, so the guards on HA must see both.
            let mut both = case.steps.iter().filter(|other| adds_name(other, to)).chain([step]);
            if let Some(hidden) = both.find(|step| step.stage.risk < Risk::NodeRestart) {
                return Err(Refusal::RiskHidden { stage: hidden.number });
            }
        }
    }
    Ok(())
}

fn lists(config: &Config, name: &NodeName) -> bool {
    config.nodes.iter().any(|node| node.name == *name)
}

fn adds_name(step: &Step<'_>, name: &NodeName) -> bool {
    lists(&step.config.config, name)
        && step.before.as_ref().is_some_and(|before| !lists(&before.config, name))
}
