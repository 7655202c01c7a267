//! The status of a host under the CRD of an earlier release, as after `helm rollback`.
//!
//! Server-side apply rejects a whole status for one unknown field, and the host would count as
//! disconnected. Without the newer fields the status equals the one of that release's agent.

use pvecm_crds::host::{PveHostStatus, SettingKind};

/// Whether the API server rejected a field or a value that its CRD lacks. It has no reason code for that.
pub(super) fn rejects_unknown_field(error: &anyhow::Error) -> bool {
    let error = format!("{error:#}");
    error.contains("field not declared in schema") || error.contains("Unsupported value")
}

/// Each step clears the fields that the next older release lacks. They are tried in order, so that
/// the agent reports all that the CRD can hold. A release whose CRD has every field needs no step.
pub(super) const STEPS_BACK: [fn(&mut PveHostStatus); 6] =
    [to_e0d7b3d4, to_85b297fa, to_071cf263, to_d7d065f0, to_485d7cfc, to_c930d4d];

fn to_e0d7b3d4(status: &mut PveHostStatus) {
    for setting in status.memory.iter_mut().flat_map(|memory| &mut memory.changed_settings) {
        setting.reverts_by_default = false;
    }
    if let Some(health) = &mut status.health {
        health.long_tasks.clear();
    }
    if let Some(table) = status.health.as_mut().and_then(|health| health.guest_table.as_mut()) {
        table.ha = None;
    }
    let of_missing = status.missing.iter_mut().map(|node| &mut node.node_settings);
    for settings in of_missing.chain([&mut status.node_settings]) {
        settings.retain(|setting| setting.kind != SettingKind::MultipathLun);
    }
}

fn to_85b297fa(status: &mut PveHostStatus) {
    status.memory = None;
    if let Some(health) = &mut status.health {
        health.findings.iter_mut().for_each(|finding| finding.timeline.clear());
        health.known_copy = None;
        health.guest_table = None;
        health.maintenance_ceph = None;
        health.warnings.clear();
        health.old_machine_ids.clear();
        health.interfaces.clear();
    }
}

fn to_071cf263(status: &mut PveHostStatus) {
    for write in status.health.iter_mut().flat_map(|health| &mut health.lost_writes) {
        (write.deleted, write.moved_to) = (false, None);
    }
    if let Some(health) = &mut status.health {
        health.findings.iter_mut().for_each(|finding| finding.steps.clear());
        health.maintenance.iter_mut().for_each(|answer| answer.ceph_objects = None);
        health.outside_copy = None;
        health.trial_results.clear();
        health.running_guests = None;
        health.guest_changes.clear();
        (health.booted_at, health.pve_version) = (None, None);
        if let Some(trials) = &mut health.trials {
            trials.is_running = false;
        }
    }
}

fn to_d7d065f0(status: &mut PveHostStatus) {
    if let Some(settings) = &mut status.settings {
        settings.known_names.clear();
    }
    if let Some(health) = &mut status.health {
        (health.lost_writes, health.database) = (Vec::new(), None);
        (health.trials, health.rehearsals, health.runs_server) = (None, None, false);
    }
}

fn to_485d7cfc(status: &mut PveHostStatus) {
    status.corosync_features = None;
    status.catalog = None;
    status.health = None;
    status.settings = None;
}

fn to_c930d4d(status: &mut PveHostStatus) {
    status.features.clear();
    status.root_key_digest = None;
    status.leftover_directories.clear();
    status.never_joined.clear();
    status.guests_unknown = false;
    status.node_settings.clear();
    status.storages.clear();
    status.pending_import = None;
    for node in &mut status.missing {
        node.shared_storages.clear();
        node.node_settings.clear();
    }
    if let Some(files) = &mut status.files {
        files.running = None;
    }
    if let Some(ha) = &mut status.ha {
        ha.disarm_obstacle = None;
    }
    if let Some(device) = &mut status.device {
        device.unreachable = false;
    }
}
