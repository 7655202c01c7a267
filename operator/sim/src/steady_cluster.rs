//! Generates the API objects of a cluster in the steady state, as the production operator and
//! agents leave them. The fleet benchmark copies them.

use std::time::Duration;

use serde_json::Value;
use tokio::task::JoinHandle;

use crate::api::Kind;
use crate::faults::Rates;
use crate::run::{keep_all_running, pause};
use crate::spec_edits::{DesiredSpec, LinkSpec};
use crate::trace::Trace;
use crate::world::{Shared, World, runtime};

/// Any seed works, because no faults are injected.
const SEED: u64 = 1;

/// The timeout for a change, in virtual milliseconds.
const TIMEOUT_MS: u64 = 600_000;

/// The cluster is in the steady state after this long without a write.
const QUIET_PERIOD: Duration = Duration::from_secs(30);

/// The objects of one cluster.
#[derive(Debug, Clone)]
pub struct SteadyCluster {
    /// Its `PveCluster`.
    pub cluster: Value,
    /// The `PveHost` of each member.
    pub hosts: Vec<Value>,
    /// Its `PveChange`s, all finished.
    pub changes: Vec<Value>,
}

/// Runs a cluster of `hosts` nodes through `changes` consecutive changes. The first change gives it
/// two links.
pub fn settled(hosts: usize, changes: u8) -> Result<SteadyCluster, String> {
    let runtime = runtime();
    runtime.block_on(live(hosts, changes))
}

async fn live(hosts: usize, changes: u8) -> Result<SteadyCluster, String> {
    let shared = Shared::new(SEED, Rates::default(), Trace::new(false));
    let mut desired = shared.with(|world| {
        world.operators = vec![None];
        world.set_up(hosts, hosts)
    });
    let tasks = keep_all_running(&shared);
    wait(&shared, &desired).await?;
    for priority in 1..=changes {
        let link = LinkSpec { network: 1, priority: Some(priority), port: None };
        desired.links.insert(1, link);
        shared.with(|world| world.apply_spec(&desired));
        wait(&shared, &desired).await?;
    }
    tasks.iter().for_each(JoinHandle::abort);
    Ok(shared.with(|world| SteadyCluster {
        cluster: objects(world, Kind::Cluster).remove(0),
        hosts: objects(world, Kind::Host),
        changes: objects(world, Kind::Change),
    }))
}

/// Waits until the cluster has converged and the writes have stopped.
async fn wait(shared: &Shared, desired: &DesiredSpec) -> Result<(), String> {
    let end = shared.with(|world| world.now()) + TIMEOUT_MS;
    loop {
        let before = shared.with(|world| world.api.writes);
        pause(shared, u64::try_from(QUIET_PERIOD.as_millis()).unwrap_or(u64::MAX)).await;
        if let Some(why) = shared.with(|world| world.checks.broken.clone()) {
            return Err(why);
        }
        let (check_converged, writes, now) =
            shared.with(|world| (world.check_converged(desired), world.api.writes, world.now()));
        match check_converged {
            Ok(()) if writes == before => return Ok(()),
            Err(why) if now > end => return Err(why),
            Ok(()) | Err(_) => {}
        }
    }
}

fn objects(world: &World, kind: Kind) -> Vec<Value> {
    world.api.all(kind).map(|(_, object)| (*object.value).clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_steady_cluster_is_ready_and_keeps_its_changes() {
        let SteadyCluster { cluster, hosts, changes } = settled(3, 2).unwrap();
        assert_eq!(cluster["status"]["nodesReady"], "3/3");
        assert_eq!((hosts.len(), changes.len()), (3, 2));
        for change in &changes {
            assert_eq!(change["status"]["outcome"], "Succeeded");
        }
        for host in &hosts {
            assert_eq!(host["status"]["applied"]["change"], changes[1]["spec"]["number"]);
        }
    }
}
