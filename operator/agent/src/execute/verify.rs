//! Runs the agent's own check of a stage against the state of this host.

use pvecm_core::change::Stage;
use pvecm_core::ids::HostName;
use pvecm_core::node::state::HostState;
use pvecm_core::stage_check::{CurrentState, check};

/// Checks a stage against this host's state, without trusting the operator. Returns the reason to
/// refuse a stage that does something other than it declares.
pub fn verify(stage: &Stage, host: &HostName, observed: &HostState) -> Result<(), String> {
    let conf = observed.pmxcfs_conf.as_deref().or(observed.disk_conf.as_deref());
    let quorate = observed.corosync.as_ref().filter(|corosync| corosync.quorate);
    let quorate_members = quorate.map_or(0, |corosync| corosync.members.len());
    check(stage, CurrentState { host, conf, quorate_members }).map_err(|violation| {
        format!("{violation}; if this repeats, check who else uses the operator's account")
    })
}
