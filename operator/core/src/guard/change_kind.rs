//! The guards that apply to each kind of change.
//!
//! Every guard applies to every kind, unless that kind waives it by name. A new guard therefore
//! covers the repairs too.

use super::input::GuardInput;
use super::refusal::Refusal;
use super::{
    actions, authkey, away_nodes, config, datacenter, formation, guest_import, ha, hosts, links,
    lint, qdevice, quorum_options, recovery, removal, repairs, rescue, separation, totem,
    transport, votes,
};
use crate::change::Stage;

/// A guard. It has a name because function pointers cannot be compared reliably.
struct Guard {
    name: &'static str,
    check: fn(&GuardInput<'_>) -> Result<(), Refusal>,
}

macro_rules! guards {
    ($($check:path),* $(,)?) => { &[$(Guard { name: stringify!($check), check: $check }),*] };
}

/// The guards of all changes, in the order in which they run.
const COMMON: &[Guard] = guards![
    config::check_digests,
    config::check_cluster_name,
    config::check_versions_increase,
    config::check_rollback_configs,
    hosts::check_host_states,
    hosts::check_node_names,
    formation::check_formation,
    guest_import::check_guest_import,
    removal::check_only_leaving_nodes_removed,
    removal::check_single_removal,
    removal::check_dead_nodes_offline,
    removal::check_reference_cleanup,
    removal::check_leaving_nodes_unreferenced,
    removal::check_tombstones_recorded,
    removal::check_node_ids_not_reused,
    removal::check_joiners_get_tombstones,
    removal::check_node_file_cleanup,
    separation::check_shared_storages,
    away_nodes::check_away_nodes_not_needed,
    recovery::check_recovery_needed,
    recovery::check_witness_cannot_vote,
    recovery::check_only_dead_nodes_lose_votes,
    hosts::check_stage_groups,
    hosts::check_addresses_exist,
    hosts::check_addresses_unique,
    votes::check_quorum_options,
    quorum_options::check_option_removal,
    votes::check_quorum_kept,
    votes::check_quorum_after_reload,
    votes::check_majorities_overlap,
    qdevice::check_qdevice_can_start,
    qdevice::check_qdevice_matches_spec,
    qdevice::check_qdevice_stopped_for_change,
    qdevice::check_quorum_without_qdevice,
    qdevice::check_certificates,
    qdevice::check_imported_key_recipients,
    links::check_addresses_unchanged,
    links::check_ports_unchanged,
    links::check_sockets_distinct,
    links::check_ping_intervals,
    links::check_pairs_keep_verified_link,
    transport::check_legacy_transport,
    transport::check_transport_matches_spec,
    totem::check_encryption_kept,
    totem::check_token_timeout_kept,
    totem::check_ping_times_updated,
    actions::check_actions_allowed,
    authkey::check_key_recipients,
    authkey::check_authkeys_match,
    authkey::check_rotation_complete,
    datacenter::check_same_edit_everywhere,
    datacenter::check_file_unchanged,
    datacenter::check_lines_match_spec,
    datacenter::check_one_address_per_member,
    actions::check_changes_probed,
    ha::check_no_host_fenced,
    ha::check_disarm_needed,
    ha::check_rearmed,
    ha::check_disarm_can_finish,
    ha::check_token_fits_watchdog,
    ha::check_rollback_fits_watchdog,
    transport::check_full_restarts,
    actions::check_required_restarts,
    actions::check_declared_risks,
    lint::check_no_new_lint_errors,
];

/// `repairs::check_restore` allows only the running file under a higher version.
const WAIVED_BY_RESTORE: &[Guard] = guards![
    // The hosts' files differ, and local stages replace them.
    config::check_versions_increase,
    hosts::check_host_states,
    actions::check_actions_allowed,
    // The nodelist stays as it is, whichever nodes are away, dead or missing from the spec.
    hosts::check_node_names,
    hosts::check_stage_groups,
    removal::check_single_removal,
    removal::check_dead_nodes_offline,
    away_nodes::check_away_nodes_not_needed,
    // No setting changes that udp or udpu could not verify.
    transport::check_legacy_transport,
];

/// `repairs::check_rejoin` allows only the restart of one member that has no quorum.
const WAIVED_BY_REJOIN: &[Guard] = guards![
    // That member has a different file or key. It gets the key although it does not join.
    hosts::check_host_states,
    actions::check_actions_allowed,
    authkey::check_key_recipients,
    // The nodelist stays as it is, whichever nodes are away, dead or missing from the spec.
    hosts::check_node_names,
    hosts::check_stage_groups,
    removal::check_single_removal,
    removal::check_dead_nodes_offline,
    away_nodes::check_away_nodes_not_needed,
    // The other members neither reload nor restart.
    votes::check_quorum_kept,
    transport::check_legacy_transport,
    // The member's watchdog resets it unless it gets quorum back.
    ha::check_no_host_fenced,
];

/// `rescue::check_rescue` allows only new links, in a ring whose links fail.
const WAIVED_BY_RESCUE: &[Guard] = guards![
    // The hosts may have no quorum and different files, so each writes in a local stage.
    config::check_versions_increase,
    hosts::check_host_states,
    actions::check_actions_allowed,
    votes::check_quorum_kept,
    // The nodelist stays as it is, whichever nodes are away, dead or missing from the spec.
    hosts::check_node_names,
    hosts::check_stage_groups,
    removal::check_single_removal,
    removal::check_dead_nodes_offline,
    away_nodes::check_away_nodes_not_needed,
    // HA cannot be disarmed without a working ring, and the watchdogs expire without the link.
    ha::check_no_host_fenced,
    // A new link 0 lengthens the token timeout, which matters less than a working ring.
    ha::check_token_fits_watchdog,
    totem::check_ping_times_updated,
];

/// The kinds of change that differ in their guards.
#[derive(Debug, Clone, Copy)]
pub(super) enum ChangeKind {
    Ordinary,
    Restore,
    Rejoin,
    Rescue,
}

impl ChangeKind {
    pub fn of(stages: &[Stage]) -> Self {
        if stages.iter().any(Stage::restores_config) {
            Self::Restore
        } else if stages.iter().any(Stage::rejoins) {
            Self::Rejoin
        } else if stages.iter().any(Stage::rescues) {
            Self::Rescue
        } else {
            Self::Ordinary
        }
    }

    /// Runs this kind's own guards, and then the common ones that it does not waive.
    pub fn check(self, case: &GuardInput<'_>) -> Result<(), Refusal> {
        let (own, waived): (&[Guard], &[Guard]) = match self {
            Self::Ordinary => (&[], &[]),
            Self::Restore => (guards![repairs::check_restore], WAIVED_BY_RESTORE),
            Self::Rejoin => (guards![repairs::check_rejoin], WAIVED_BY_REJOIN),
            Self::Rescue => (guards![rescue::check_rescue], WAIVED_BY_RESCUE),
        };
        let applies = |guard: &&Guard| waived.iter().all(|other| other.name != guard.name);
        own.iter().chain(COMMON.iter().filter(applies)).try_for_each(|guard| (guard.check)(case))
    }
}
