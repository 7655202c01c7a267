//! With an active watchdog, HA is disarmed around stages that may stall the cluster.

use super::world::{World, host, wanted_link};
use crate::change::{Action, Plan, Proposed, Risk, Stage};
use crate::kinds::common::plan::baseline::{StartingState, establish};
use crate::kinds::ha;
use crate::pve::ha::HaState;
use crate::reason::Cause;
use crate::reason::Obstacle;
use crate::situation::desired::HighAvailability;

/// Three nodes whose links are swapped in two stages; high availability is active on n2.
fn active(rollout: HighAvailability) -> World {
    let mut world = World::running(3, &[0, 1]);
    world.desired.links = vec![wanted_link(0, None), wanted_link(2, None)];
    world.desired.rollout.high_availability = rollout;
    for (number, state) in [(1, HaState::Idle), (2, HaState::Active), (3, HaState::Idle)] {
        (world.host(number).ha, world.host(number).can_disarm) = (state, true);
    }
    world
}

/// Gives the plan's stages these risks, and adds the HA stages.
fn with_ha_stages(world: &World, risks: [Risk; 2]) -> Result<Plan<Proposed>, Obstacle> {
    let mut plain = world.propose().plan.unwrap();
    assert_eq!(plain.stages.len(), 2);
    for (stage, risk) in plain.stages.iter_mut().zip(risks) {
        stage.risk = risk;
    }
    let Ok(StartingState::Cluster(baseline)) = establish(world.situation(), &[]) else {
        panic!("no cluster")
    };
    ha::plan::with_ha_stages(plain, &world.desired, &baseline)
}

fn shape(plan: &Plan<Proposed>) -> String {
    let one = |stage: &Stage| match stage.actions.get(&host(1)).and_then(|all| all.first()) {
        Some(Action::DisarmHa {}) => "disarm",
        Some(Action::ArmHa {}) => "arm",
        Some(_) | None if stage.risk == Risk::Live => "live",
        Some(_) | None => "risky",
    };
    plan.stages.iter().map(one).collect::<Vec<_>>().join(" ")
}

#[test]
fn only_risky_stages_run_with_ha_disarmed() {
    let world = active(HighAvailability::Disarm);
    let shape_of = |risks| shape(&with_ha_stages(&world, risks).unwrap());
    assert_eq!(shape_of([Risk::Live, Risk::NodeRestart]), "live disarm risky arm");
    assert_eq!(shape_of([Risk::Outage, Risk::Live]), "disarm risky arm live");
    assert_eq!(shape_of([Risk::NodeRestart; 2]), "disarm risky risky arm");
    assert_eq!(shape_of([Risk::Live; 2]), "live live");
}

#[test]
fn a_plan_with_ha_stages_passes_the_guards_and_reaches_the_same_state() {
    for risks in [[Risk::Live, Risk::NodeRestart], [Risk::Outage, Risk::Live]] {
        let mut world = active(HighAvailability::Disarm);
        let plan = with_ha_stages(&world, risks).unwrap();
        let proven = world.prove(plan).unwrap();
        assert_eq!(proven.stages.iter().filter(|stage| stage.actions.len() == 3).count(), 2);
        world.apply(&proven);
        assert_eq!(world.text().links().len(), 2);
        assert!(plan_is_none(&world));
    }
}

#[test]
fn the_authkey_is_staged_before_disarming_and_switched_after_it() {
    let mut world = World::running(3, &[0]);
    world.desired.key_generation = 1;
    world.desired.rollout.high_availability = HighAvailability::Disarm;
    for number in 1..=3 {
        (world.host(number).ha, world.host(number).can_disarm) = (HaState::Active, true);
    }
    let plan = world.propose().plan.unwrap();
    assert_eq!(shape(&plan), "live disarm risky arm live");
    assert!(world.prove(plan).is_ok());
}

fn plan_is_none(world: &World) -> bool {
    world.propose().plan.is_none()
}

#[test]
fn does_not_disarm_if_ha_is_idle_or_disarmed_or_the_spec_forbids_it() {
    let risks = [Risk::Live, Risk::NodeRestart];
    for state in [HaState::Absent, HaState::Idle, HaState::Disarmed] {
        let mut world = active(HighAvailability::Disarm);
        world.host(2).ha = state;
        assert_eq!(shape(&with_ha_stages(&world, risks).unwrap()), "live risky");
    }
    let world = active(HighAvailability::RequireIdle);
    assert_eq!(shape(&with_ha_stages(&world, risks).unwrap()), "live risky");
}

#[test]
fn reports_a_host_that_cannot_disarm_with_the_required_version() {
    let mut world = active(HighAvailability::Disarm);
    world.host(3).can_disarm = false;
    let obstacle = with_ha_stages(&world, [Risk::Live, Risk::NodeRestart]).unwrap_err();
    assert_eq!(obstacle.cause, Cause::HaCannotDisarm);
    assert!(obstacle.message.contains("n3") && obstacle.message.contains("5.1.3"));
}
