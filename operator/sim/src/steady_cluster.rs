//! A cluster at rest, as the production operator and agents leave its objects: for whoever needs many like it.

use std::time::Duration;

use serde_json::Value;
use tokio::task::JoinHandle;

use crate::api::Kind;
use crate::faults::Rates;
use crate::run::{keep_all_running, pause};
use crate::spec_edits::{DesiredSpec, LinkSpec};
use crate::trace::Trace;
use crate::world::{Shared, World, runtime};

/// Any will do: nothing goes wrong.
const SEED: u64 = 1;

/// How long the simulated hosts may take for a change, in milliseconds of their clock.
const PATIENCE: u64 = 600_000;

/// Without a write for so long everybody has said everything.
const SILENCE: Duration = Duration::from_secs(30);

/// The objects of one cluster.
#[derive(Debug, Clone)]
pub struct SteadyCluster {
    /// Its `PveCluster`.
    pub cluster: Value,
    /// The `PveHost` of each member.
    pub hosts: Vec<Value>,
    /// Its `PveChange`s, all ended.
    pub changes: Vec<Value>,
}

/// Lets so many hosts form a cluster with two links and go through so many changes, one after the other.
pub fn settled(hosts: usize, changes: u8) -> Result<SteadyCluster, String> {
    let runtime = runtime();
    runtime.block_on(live(hosts, changes))
}

async fn live(hosts: usize, changes: u8) -> Result<SteadyCluster, String> {
    let shared = Shared::new(SEED, Rates::default(), Trace::new(false));
    let mut wish = shared.with(|world| {
        world.operators = vec![None];
        world.set_up(hosts, hosts)
    });
    let tasks = keep_all_running(&shared);
    wait(&shared, &wish).await?;
    for priority in 1..=changes {
        let link = LinkSpec { network: 1, priority: Some(priority), port: None };
        wish.links.insert(1, link);
        shared.with(|world| world.want(&wish));
        wait(&shared, &wish).await?;
    }
    tasks.iter().for_each(JoinHandle::abort);
    Ok(shared.with(|world| SteadyCluster {
        cluster: objects(world, Kind::Cluster).remove(0),
        hosts: objects(world, Kind::Host),
        changes: objects(world, Kind::Change),
    }))
}

/// Until all is as wanted and nobody has anything more to say.
async fn wait(shared: &Shared, wish: &DesiredSpec) -> Result<(), String> {
    let end = shared.with(|world| world.now()) + PATIENCE;
    loop {
        let before = shared.with(|world| world.api.writes);
        pause(shared, u64::try_from(SILENCE.as_millis()).unwrap_or(u64::MAX)).await;
        if let Some(why) = shared.with(|world| world.checks.broken.clone()) {
            return Err(why);
        }
        let (stands, writes, now) =
            shared.with(|world| (world.stands(wish), world.api.writes, world.now()));
        match stands {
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
    fn a_settled_cluster_has_what_it_wants_and_the_changes_that_led_there() {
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
