//! The maintenance of a node, in a cluster that matches its spec. The administrator asks at the wrong
//! moments too, and powers a node off as soon as that is permitted.

use pvecm_crds::maintenance::{ALLOW_SHUTDOWN_ANNOTATION, HA_ANNOTATION, NODE_ANNOTATION};
use serde_json::json;

use crate::model::api::{Kind, Write};
use crate::model::{Shared, World};
use crate::run::{converge, pause};
use crate::setup::CLUSTER;
use crate::workload::features::Feature;
use crate::workload::spec_edits::DesiredSpec;

/// The operator and the QDevice have noticed a node's failure after this time.
const NOTICED_MS: u64 = 60_000;
/// HA may take minutes to settle after a node has returned.
const MOST_WAIT_SECS: u64 = 300;

/// Asks for the maintenance of one node, and then for that of another.
pub async fn play(shared: &Shared, desired: &mut DesiredSpec) {
    let members: Vec<usize> = desired.nodes.keys().copied().collect();
    let Some((first, second)) = shared.with(|world| world.draw_maintained(&members)) else {
        return;
    };
    if shared.with(|world| world.feature_rng.chance(400)) {
        shared.with(|world| world.power_off(second));
        pause(shared, NOTICED_MS).await;
        expect_refusal(shared, first, second).await;
        shared.with(|world| world.power_on(second));
    }
    shared.with(|world| world.request_maintenance(Some(first)));
    if wait_for(shared, |world| world.is_permitted(first)).await {
        shared.with(|world| world.record("maintenance granted", first));
        edit_spec(shared, desired).await;
        shared.with(|world| world.power_off(first));
        pause(shared, NOTICED_MS).await;
        shared.with(|world| world.check_quorum_without(first, &members));
        expect_refusal(shared, second, first).await;
        shared.with(|world| world.power_on(first));
    } else {
        shared.with(|world| world.record("maintenance refused", first));
    }
    end_maintenance(shared, desired).await;
}

/// Invariant: the maintenance ends once its request is withdrawn and the guests can start.
async fn end_maintenance(shared: &Shared, desired: &mut DesiredSpec) {
    shared.with(|world| world.request_maintenance(None));
    converge(shared, desired).await;
    // A disarmed HA starts none of the node's guests, and the maintenance waits for them.
    if shared.with(World::arm_ha_again) {
        pause(shared, NOTICED_MS).await;
        converge(shared, desired).await;
    }
    if !wait_for(shared, |world| world.permission().is_none()).await {
        shared.with(|world| {
            world.broken(format!("a maintenance never ends: {:?}", world.permission()));
        });
    }
}

/// Invariant: no node may go down while another one is off.
async fn expect_refusal(shared: &Shared, node: usize, off: usize) {
    shared.with(|world| world.request_maintenance(Some(node)));
    pause(shared, NOTICED_MS).await;
    shared.with(|world| {
        if world.is_permitted(node) {
            world.broken(format!("n{} may go down while n{} is off", node + 1, off + 1));
        }
        world.record("second node held back", node);
    });
}

/// Invariant: no change is created while a node may go down.
async fn edit_spec(shared: &Shared, desired: &mut DesiredSpec) {
    desired.key += 1;
    shared.with(|world| world.apply_spec(desired));
    let last_change =
        |world: &mut World| world.api.changes().values().map(|it| it.spec.number).max();
    let before = shared.with(last_change);
    pause(shared, 15_000).await;
    if shared.with(last_change) != before {
        shared.with(|world| world.broken("a change was created during a maintenance".to_owned()));
    }
}

async fn wait_for(shared: &Shared, is_so: impl Fn(&World) -> bool) -> bool {
    for _ in 0..MOST_WAIT_SECS {
        pause(shared, 1_000).await;
        if shared.with(|world| is_so(world)) {
            return true;
        }
    }
    false
}

impl World {
    fn draw_maintained(&mut self, members: &[usize]) -> Option<(usize, usize)> {
        let is_due = self.features.has(Feature::Maintenance);
        if !is_due || self.ends || self.checks.broken.is_some() || members.len() < 2 {
            return None;
        }
        let at = self.feature_rng.index(members.len());
        self.disturb("a maintenance", members[at]);
        Some((members[at], members[(at + 1) % members.len()]))
    }

    fn request_maintenance(&mut self, node: Option<usize>) {
        let mut body = json!({"metadata": {"annotations": {}}});
        if let Some(at) = node {
            // The model of HA has no maintenance mode.
            body["metadata"]["annotations"] = json!({
                NODE_ANNOTATION: self.hosts[at].name,
                ALLOW_SHUTDOWN_ANNOTATION: "true",
                HA_ANNOTATION: "false",
            });
        }
        let key = (Kind::Cluster, CLUSTER);
        if self.api.apply(Write { key, manager: "maintenance", status: false, body }).is_err() {
            self.broken("the request for a maintenance cannot be written".to_owned());
        }
    }

    /// The node, the state and the message of the permission in the status.
    fn permission(&self) -> Option<[&str; 3]> {
        let stored = &self.api.get(Kind::Cluster, CLUSTER)?.value["status"]["maintenance"];
        let message = stored["message"].as_str().unwrap_or_default();
        Some([stored["node"].as_str()?, stored["state"].as_str()?, message])
    }

    fn is_permitted(&self, at: usize) -> bool {
        self.permission()
            .is_some_and(|[node, state, _]| node == self.hosts[at].name && state == "Granted")
    }

    /// Invariant: a node that was permitted to go down costs no other member its quorum.
    fn check_quorum_without(&mut self, off: usize, members: &[usize]) {
        if let Some(at) = members.iter().find(|at| **at != off && !self.hosts[**at].quorate()) {
            self.broken(format!("the maintenance of n{} has cost n{} its quorum", off + 1, at + 1));
        }
    }
}
