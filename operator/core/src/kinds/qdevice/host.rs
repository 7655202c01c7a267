//! The checks around starting and stopping corosync-qdevice.
//!
//! Success is judged by the votes that corosync counts. Neither an exit status nor the QDevice's
//! registration proves it, because a daemon that exits at once has registered too.

use crate::change::Parent;
use crate::node::failure::CheckFailure;
use crate::node::precheck::{parent_is_active, parent_is_on_disk};
use crate::node::state::{DeviceState, HostState, QDEVICE_MODEL, Votes};

/// Checks that the configuration from before the stage is active. Quorum is required only on a host
/// without peers, because a host in a ring may need the daemon's votes to become quorate.
pub fn check_before_start(
    parent: Option<&Parent>,
    observed: &HostState,
) -> Result<(), CheckFailure> {
    if observed.corosync.as_ref().is_some_and(|corosync| corosync.members.len() > 1) {
        parent_is_on_disk(parent, observed)
    } else {
        parent_is_active(parent, observed)
    }
}

/// Checks that the daemon can start. Returns `false` if it already votes with the newest
/// certificate.
pub fn needs_start(observed: &HostState) -> Result<bool, CheckFailure> {
    if !is_configured(observed) {
        return Err(CheckFailure::QdeviceNotConfigured);
    }
    if !observed.certificates.has_one() {
        return Err(CheckFailure::NoQdeviceCertificate);
    }
    Ok(observed.certificates.is_taken() || !observed.device_enabled || !device(observed).casts)
}

/// Checks that corosync counts the daemon's votes.
pub fn check_votes(observed: &HostState) -> Result<(), CheckFailure> {
    match device(observed) {
        DeviceState { alive: true, casts: true, .. } => Ok(()),
        DeviceState { alive: true, .. } => Err(CheckFailure::NoQdeviceVote),
        DeviceState { .. } => Err(CheckFailure::NoQdeviceHeartbeat),
    }
}

/// Checks that this host keeps quorum without the daemon's votes. The plan may come from outdated
/// reports, as after a restore of the API server.
pub fn check_may_stop(observed: &HostState) -> Result<(), CheckFailure> {
    let DeviceState { casts, votes: of_device, .. } = device(observed);
    let votes = observed.corosync.as_ref().and_then(|corosync| corosync.votes);
    let is_short = |votes: Votes| votes.total.saturating_sub(of_device) < votes.needed;
    let is_needed = casts && observed.quorate() && votes.is_some_and(is_short);
    if is_needed { Err(CheckFailure::QdeviceVoteNeeded) } else { Ok(()) }
}

/// Checks that corosync no longer counts the daemon's votes.
pub fn check_no_votes(observed: &HostState) -> Result<(), CheckFailure> {
    if device(observed).casts { Err(CheckFailure::QdeviceStillVotes) } else { Ok(()) }
}

/// Checks that the QDevice is gone from the running configuration.
pub fn check_not_configured(observed: &HostState) -> Result<(), CheckFailure> {
    if is_configured(observed) { Err(CheckFailure::QdeviceStillConfigured) } else { Ok(()) }
}

fn is_configured(observed: &HostState) -> bool {
    observed.corosync.as_ref().is_some_and(|corosync| corosync.values.contains_key(QDEVICE_MODEL))
}

fn device(observed: &HostState) -> DeviceState {
    observed.corosync.as_ref().map(|corosync| corosync.device).unwrap_or_default()
}
