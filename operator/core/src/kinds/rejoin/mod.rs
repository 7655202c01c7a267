//! Brings back a member that its own corosync.conf or authkey locks out (ADR 22).

pub(crate) mod guard;
pub mod host;
pub(crate) mod plan;

use super::definition::{Definition, Rollback, guards};
use super::{authkey, ha, remove, restart};
use crate::change::Risk;
use crate::guarding::{actions, away_nodes, hosts, votes};

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::NodeRestart,
    guards: guards![guard::check_rejoin],
    waives: guards![
        // That member has a different file or key. It gets the key although it does not join.
        hosts::check_host_states,
        actions::check_actions_allowed,
        authkey::guard::check_key_recipients,
        // The nodelist stays as it is, whichever nodes are away, dead or missing from the spec.
        hosts::check_node_names,
        hosts::check_stage_groups,
        remove::guard::check_single_removal,
        remove::guard::check_dead_nodes_offline,
        away_nodes::check_away_nodes_not_needed,
        // The other members neither reload nor restart.
        votes::check_quorum_kept,
        restart::guard::check_legacy_transport,
        // The member's watchdog resets it unless it gets quorum back.
        ha::guard::check_no_host_fenced,
    ],
    rollback: Rollback::NO_FILE,
};
