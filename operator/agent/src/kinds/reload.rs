//! The checks of a member before the members write corosync.conf and reload it.

use pvecm_core::ids::NodeId;
use pvecm_core::kinds::remove::host::check_removed_nodes_stopped;
use pvecm_core::node::ledger::Pending;
use pvecm_core::node::state::HostState;

use super::authkey;
use crate::kinds::remove::check_removed_nodes_not_needed;
use crate::ports::Host;
use crate::stage::error::StageError;
use crate::stage::path_check::check_new_paths;

/// Runs while this host can still refuse the stage.
pub fn check(
    host: &Host,
    pending: &Pending,
    me: NodeId,
    observed: &HostState,
) -> Result<(), StageError> {
    let stage = &pending.stage;
    host.corosync.check(&stage.config.text)?;
    check_removed_nodes_stopped(stage, observed.corosync.as_ref())?;
    check_removed_nodes_not_needed(host, stage)?;
    if stage.exchanges_authkey() {
        authkey::set_aside(host, pending.keys.as_ref())?;
    }
    Ok(check_new_paths(host, stage, pending.parent.as_deref(), me)?)
}
