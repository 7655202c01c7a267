//! Recognises another attempt at the same change.

use super::kind::Kind;
use super::repair_action::RepairAction;
use super::stage::Stage;
use crate::ids::{Digest, HostName};

/// What a plan achieves. Two attempts have the same identity, although their versions, their writer,
/// their wording or the stages that are left may differ.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlanIdentity {
    /// The kind of the last stage.
    kind: Option<Kind>,
    /// The resulting corosync.conf, without its version.
    config: Digest,
    /// The hosts that act on their own in the last stage.
    hosts: Vec<HostName>,
    repairs: Vec<(HostName, RepairAction)>,
    /// Failures from before a host was declared dead must not delay its removal.
    removes_dead_node: bool,
}

impl PlanIdentity {
    /// The identity of the plan with these stages. Those that disarm and arm HA do not count.
    pub fn of(stages: &[Stage]) -> Self {
        let last = stages.iter().rfind(|stage| stage.change_kind() != Kind::Ha);
        let lines = last.iter().flat_map(|stage| stage.config.text.lines());
        let config: String =
            lines.filter(|line| !line.trim_start().starts_with("config_version")).collect();
        let local = last.filter(|stage| stage.is_local());
        let repairs = stages.iter().flat_map(Stage::repair_actions);
        let mut removals = stages.iter().flat_map(Stage::removals);
        Self {
            kind: last.map(Stage::change_kind),
            config: Digest::of(config.as_bytes()),
            hosts: local.iter().flat_map(|stage| stage.actions.keys()).cloned().collect(),
            repairs: repairs.map(|(host, action)| (host.clone(), action.clone())).collect(),
            removes_dead_node: removals.any(|removed| removed.departure().is_dead()),
        }
    }
}
