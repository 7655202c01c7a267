//! Makes this host standalone while it has no quorum.

use std::collections::BTreeSet;

use pvecm_core::change::Stage;
use pvecm_core::kinds::detach::host::ha_guests;
use pvecm_core::kinds::remove::host::{nodelist, refuse_shared};
use pvecm_core::node::failure::CheckFailure;

use super::{ha, remove};
use crate::host::inventory::read_inventory;
use crate::host::observe::observe;
use crate::ports::Host;
use crate::stage::error::{ActionError, StageError, not_started};
use crate::stage::guests;
use crate::stage::task::Task;

/// Checks the host, and then takes the steps of an ordinary separation, with its rollback.
pub async fn detach(
    host: &Host,
    task: &Task<'_>,
    shared: &BTreeSet<String>,
) -> Result<(), ActionError> {
    // After a crash, corosync or pmxcfs may be stopped by this stage. Only a corosync that still runs
    // can have found quorum since the plan.
    let observed = observe(host);
    if observed.quorate() {
        return Err(not_started(CheckFailure::NotLockedOut));
    }
    if observed.pmxcfs_conf.is_some() {
        check(host, &task.pending.stage, shared).map_err(not_started)?;
        host.ha.stop_daemons().await.map_err(not_started)?;
    }
    remove::become_standalone(host, task, shared).await
}

fn check(host: &Host, stage: &Stage, shared: &BTreeSet<String>) -> Result<(), StageError> {
    ha::check_watchdog(host, stage)?;
    let inventory = read_inventory(host, &host.machine.hostname())?;
    refuse_shared(&inventory, shared)?;
    guests::check_staying(host)?;
    let others_stay = nodelist(stage.config.text.as_bytes())?.len() > stage.actions.len();
    match ha_guests(&inventory.references).next().filter(|_| others_stay) {
        Some(guest) => Err(StageError::GuestUnderHa(guest.to_owned())),
        None => Ok(()),
    }
}
