//! HA as the agent sees it: the files in /etc/pve and `ha-manager`.

use std::io;

use futures::FutureExt;
use futures::future::{BoxFuture, ready};
use pvecm_agent::ports::{HighAvailability, HostError};
use pvecm_core::ids::NodeName;
use pvecm_core::pve::ha::HaFiles;

use super::failure::failure;
use super::{Port, wait_ms};
use crate::model::{HaCommand, Shared};
use crate::workload::features::Feature;

/// How long the agent waits for `systemctl stop`.
const STOP_TIMEOUT_MS: u64 = 45_000;
const POLL_MS: u64 = 500;

/// Stops the LRM, which first needs the CRM to freeze its services, and then the CRM.
async fn stop_daemons(shared: Shared, at: usize) -> Result<(), HostError> {
    let boot = shared.with(|world| {
        world.stop_lrm(at, false);
        world.hosts[at].boot
    });
    for _ in 0..STOP_TIMEOUT_MS / POLL_MS {
        wait_ms(POLL_MS).await;
        let is_done = shared.with(|world| {
            let host = &world.hosts[at];
            if host.boot == boot && !host.ha.has_lrm() {
                world.stop_crm(at);
                return true;
            }
            host.boot != boot
        });
        if is_done {
            return Ok(());
        }
    }
    Err(failure("systemctl stop pve-ha-lrm timed out"))
}

impl Port {
    fn crm_command(&self, command: HaCommand) -> BoxFuture<'_, Result<(), HostError>> {
        let shared = self.shared.clone();
        let at = self.at;
        self.detached(async move {
            wait_ms(shared.with(|world| world.feature_rng.between(300, 1_500))).await;
            let queued = shared.with(|world| world.queue_ha_command(at, command));
            queued.map_err(|error| failure(format!("ha-manager crm-command failed: {error}")))
        })
    }
}

impl HighAvailability for Port {
    fn files(&self) -> HaFiles {
        self.inspect(|world| world.ha_files(self.at))
    }
    fn disarm(&self) -> BoxFuture<'_, Result<(), HostError>> {
        self.crm_command(HaCommand::Disarm)
    }
    fn arm(&self) -> BoxFuture<'_, Result<(), HostError>> {
        self.crm_command(HaCommand::Arm)
    }
    fn set_maintenance(&self, _: &str, _: bool) -> Result<(), HostError> {
        Err(failure("the maintenance mode of HA is not simulated"))
    }
    fn stop_daemons(&self) -> BoxFuture<'_, Result<(), HostError>> {
        if !self.inspect(|world| world.features.has(Feature::Ha)) {
            return ready(Ok(())).boxed();
        }
        self.detached(stop_daemons(self.shared.clone(), self.at))
    }
    fn start_daemons(&self) -> BoxFuture<'_, Result<(), HostError>> {
        self.shared.with(|world| world.start_ha_daemons(self.at));
        ready(Ok(())).boxed()
    }
    fn keep_lrm_status(&self, node: &NodeName) -> io::Result<()> {
        self.effect(|world| world.set_lrm_placeholder(self.at, node, true))
    }
    fn drop_lrm_status(&self, node: &NodeName) -> io::Result<()> {
        self.shared.with(|world| world.set_lrm_placeholder(self.at, node, false))
    }
}
