//! Restores the running configuration after a manual edit that corosync has not loaded (ADR 22).

pub(crate) mod guard;
pub(crate) mod plan;
pub(crate) mod unmanaged;

use super::definition::{Definition, Rollback, guards};
use super::{remove, restart};
use crate::change::Risk;
use crate::guarding::{actions, away_nodes, config, hosts};

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::Live,
    guards: guards![guard::check_restore],
    waives: guards![
        // The hosts' files differ, and local stages replace them.
        config::check_versions_increase,
        hosts::check_host_states,
        actions::check_actions_allowed,
        // The nodelist stays as it is, whichever nodes are away, dead or missing from the spec.
        hosts::check_node_names,
        hosts::check_stage_groups,
        remove::guard::check_single_removal,
        remove::guard::check_dead_nodes_offline,
        away_nodes::check_away_nodes_not_needed,
        // No setting changes that udp or udpu could not verify.
        restart::guard::check_legacy_transport,
    ],
    rollback: Rollback::NO_FILE,
};
