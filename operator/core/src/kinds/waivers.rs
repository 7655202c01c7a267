//! The guards that several repairs waive for the same reason.

use super::definition::{Guard, guards};
use super::{remove, restart};
use crate::kinds::common::guard::{actions, away_nodes, hosts, votes};

/// The nodelist stays as it is, whichever nodes are away, dead or missing from the spec. The hosts
/// differ or lack quorum, so the repair's own guard checks their state and prescribes their actions.
pub(super) const SAME_NODELIST: &[Guard] = guards![
    hosts::check_host_states,
    actions::check_actions_allowed,
    hosts::check_node_names,
    hosts::check_stage_groups,
    remove::guard::check_single_removal,
    remove::guard::check_dead_nodes_offline,
    away_nodes::check_away_nodes_not_needed,
];

/// No corosync that has quorum reloads or restarts, so no host loses quorum.
pub(super) const SAME_QUORUM: &[Guard] =
    guards![votes::check_quorum_kept, restart::guard::check_legacy_transport,];
