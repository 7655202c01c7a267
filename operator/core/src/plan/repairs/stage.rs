//! The stages of a repair. Each host acts alone in them, and confirms through the API server.

use std::collections::BTreeMap;

use crate::change::{Action, ConfText, Course, Risk, Stage};
use crate::desired::DesiredCluster;
use crate::ids::HostName;

/// A stage in which each of these hosts runs one action.
pub(super) fn local<'a>(
    desired: &DesiredCluster,
    summary: String,
    config: &ConfText,
    hosts: impl IntoIterator<Item = &'a HostName>,
    action: &Action,
) -> Stage {
    Stage {
        summary,
        risk: Risk::Live,
        course: Course::Local,
        group: BTreeMap::new(),
        joining: BTreeMap::new(),
        config: config.clone(),
        back: None,
        actions: hosts.into_iter().map(|host| (host.clone(), vec![action.clone()])).collect(),
        probes: Vec::new(),
        limits: BTreeMap::new(),
        confirm_timeout_secs: desired.rollout.confirm_timeout_secs,
    }
}
