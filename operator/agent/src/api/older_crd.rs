//! The status of a host under the CRD of the previous release, as after `helm rollback`.
//!
//! Server-side apply rejects a whole status for one unknown field, and the host would count as
//! disconnected. Without the newer fields the status equals that of the previous agent.

use pvecm_crds::host::PveHostStatus;

/// Whether the API server rejected a field that its CRD lacks. It has no reason code for that.
pub(super) fn rejects_unknown_field(error: &anyhow::Error) -> bool {
    format!("{error:#}").contains("field not declared in schema")
}

/// The status without the fields that were added since the previous release.
pub(super) fn without_new_fields(mut status: PveHostStatus) -> PveHostStatus {
    tracing::warn!("the PveHost CRD is older than this agent, so some fields are not reported");
    status.features.clear();
    status.corosync_features = None;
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
    status
}
