//! The steps that the scripted runs share.

use pvecm_sim::model::{Shared, World, runtime};
use pvecm_sim::run::{converge, keep_all_running, pause};
use pvecm_sim::trace::Trace;
use pvecm_sim::workload::faults::Rates;
use pvecm_sim::workload::features::Features;
use pvecm_sim::workload::spec_edits::DesiredSpec;

const STEP_MS: u64 = 50;
const TIMEOUT_MS: u64 = 400_000;

/// A running cluster and its spec.
pub struct Script {
    pub shared: Shared,
    pub desired: DesiredSpec,
}

impl Script {
    /// Plays the steps on a healthy cluster. With HA, each node has an HA guest, and changes may disarm it.
    pub fn play(features: &str, nodes: usize, steps: impl AsyncFnOnce(&mut Self)) {
        fastrand::seed(1);
        runtime().block_on(async {
            let shared = Shared::new(1, Rates::default(), Trace::new(true));
            let desired = shared.with(|world| {
                world.features = Features::named(features).expect("known features");
                world.operators = vec![None];
                world.set_up(nodes, nodes)
            });
            let mut script = Self { shared, desired };
            if features.contains("ha") {
                script.edit(arm_ha);
            }
            let _tasks = keep_all_running(&script.shared);
            script.converge().await;
            steps(&mut script).await;
            script.assert_invariants();
        });
    }

    /// Changes the world or the spec, and applies the spec.
    pub fn edit(&mut self, edit: impl FnOnce(&mut World, &mut DesiredSpec)) {
        self.shared.with(|world| {
            edit(world, &mut self.desired);
            world.apply_spec(&self.desired);
        });
    }

    /// Approves every change until the condition holds.
    pub async fn until(&self, what: &str, condition: impl Fn(&mut World) -> bool) {
        for _ in 0..TIMEOUT_MS / STEP_MS {
            if self.shared.with(&condition) {
                return;
            }
            self.shared.with(World::approve_waiting_change);
            pause(&self.shared, STEP_MS).await;
        }
        self.shared.with(|world| world.broken(format!("timed out waiting for {what}")));
        self.assert_invariants();
    }

    /// Approves and retries changes until the cluster matches its spec.
    pub async fn converge(&mut self) {
        converge(&self.shared, &mut self.desired).await;
        self.assert_invariants();
    }

    fn assert_invariants(&self) {
        self.shared.with(|world| {
            assert_eq!(
                world.checks.broken,
                None,
                "{}\n{}",
                world.ready_summary(),
                world.trace.log().join("\n")
            );
        });
    }
}

fn arm_ha(world: &mut World, desired: &mut DesiredSpec) {
    desired.options.disarm = true;
    world.start_ha();
    desired.nodes.keys().for_each(|at| world.create_guest(*at));
    for guest in world.hosts[0].db.guests.clone().into_keys() {
        world.add_ha_resource(0, guest);
    }
    world.warm_up_ha();
}
