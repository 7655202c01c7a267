//! The stages of a repair. Each host acts alone in them, and confirms through the API server.

use super::builder::empty_stage;
use crate::change::{Action, ConfText, Stage};
use crate::desired::DesiredCluster;
use crate::ids::HostName;

/// A stage in which each of these hosts runs one action.
pub(crate) fn local<'a>(
    desired: &DesiredCluster,
    summary: String,
    config: &ConfText,
    hosts: impl IntoIterator<Item = &'a HostName>,
    action: &Action,
) -> Stage {
    Stage {
        actions: hosts.into_iter().map(|host| (host.clone(), vec![action.clone()])).collect(),
        ..empty_stage(desired, summary, config.clone())
    }
}
