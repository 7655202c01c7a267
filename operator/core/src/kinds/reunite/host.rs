//! The decisions of a host that restarts corosync with the cluster's chosen file.

use crate::change::Stage;
use crate::conf::Document;
use crate::kinds::rescue::host::nodes;
use crate::node::failure::CheckFailure;
use crate::node::state::HostState;
use crate::node::verify::runs;

/// Whether the stage's file may replace one with these contents. A newer one is a later edit.
pub fn may_replace(stage: &Stage, bytes: Option<&[u8]>) -> bool {
    bytes.and_then(|bytes| Document::parse(bytes).version()) < Some(stage.config.version)
}

/// Whether quorum has returned by itself since the check, as when a node has finished booting. A ring
/// with a member that runs the new file does not count, because the restart has begun there. If
/// corosync does not answer, a writable /etc/pve is the evidence of quorum. If neither answers,
/// quorum is unknown, and the approved restart goes ahead.
pub fn has_regained_quorum(stage: &Stage, observed: &HostState, corosync_is_silent: bool) -> bool {
    let Some(corosync) = &observed.corosync else { return corosync_is_silent && observed.writable };
    let has_restarted = |node: &_| corosync.member_runs(*node, stage.config.version);
    corosync.quorate && !corosync.members.iter().any(has_restarted)
}

/// Checks that corosync runs the stage's file, with quorum and all nodes of the stage.
pub fn is_reunited(stage: &Stage, observed: &HostState) -> Result<(), CheckFailure> {
    runs(observed, stage.config.version)?;
    let is_missing = |id: &_| observed.corosync.as_ref().is_none_or(|it| !it.members.contains(id));
    if let Some(node) = nodes(stage).into_iter().find(is_missing) {
        return Err(CheckFailure::MemberNotJoined(node));
    }
    if observed.quorate() { Ok(()) } else { Err(CheckFailure::NoQuorumYet) }
}
