//! Whether a reload has brought corosync in line with its file.

use crate::change::ConfText;
use crate::conf::{Config, derived_pings};
use crate::node::failure::CheckFailure;
use crate::node::state::HostState;

/// Checks that corosync runs the configuration without drift after a reload.
pub fn check_reloaded(config: &ConfText, observed: &HostState) -> Result<(), CheckFailure> {
    match observed.drift().into_iter().next() {
        Some(drift) => Err(CheckFailure::ValueNotReloaded(drift.key)),
        None if observed.running_version() == Some(config.version) => Ok(()),
        None => Err(CheckFailure::VersionNotReloaded),
    }
}

/// Whether the running ping timers match the configuration's token timeout.
pub fn has_pings(observed: &HostState, text: &str) -> bool {
    let Ok(config) = Config::parse(text) else { return true };
    let Some(corosync) = &observed.corosync else { return false };
    derived_pings(&config).iter().all(|(key, value)| corosync.values.get(key) == Some(value))
}
