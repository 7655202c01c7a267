//! Removals from a cluster that uses high availability, and removals that are interrupted.

use super::goldens::{blocks, proven, round, settles};
use super::world::{World, host};
use crate::change::{Action, Plan, Proposed, Stage};
use crate::guard::Refusal;
use crate::pve::ha::{DisarmObstacle, HaState};
use crate::reason::Cause;
use crate::situation::desired::HighAvailability;

/// Activates HA on every host, with `highAvailability: Disarm`.
fn with_ha(mut world: World) -> World {
    world.desired.rollout.high_availability = HighAvailability::Disarm;
    for view in world.observed.hosts.values_mut() {
        (view.ha, view.can_disarm) = (HaState::Active, true);
    }
    world
}

/// A cluster whose last node has been removed from the spec.
fn shrinking(nodes: u32) -> World {
    let mut world = World::running(nodes, &[0]);
    world.desired.nodes.pop();
    world
}

/// The hosts that run an action.
fn hosts_with(plan: &Plan<Proposed>, action: &Action) -> Vec<String> {
    let all = plan.stages.iter().flat_map(|stage| &stage.actions);
    all.filter(|(_, own)| own.contains(action)).map(|(host, _)| host.to_string()).collect()
}

#[test]
fn the_last_ha_report_of_a_dead_host_is_ignored() {
    for rollout in [HighAvailability::RequireIdle, HighAvailability::Disarm] {
        for last_report in [HaState::Active, HaState::Unknown] {
            let mut world = World::running(3, &[0]).without(&[3]);
            world.desired.rollout.high_availability = rollout;
            world.host(3).ha = last_report;
            assert!(hosts_with(&proven(&world), &Action::DisarmHa {}).is_empty());
        }
    }
}

#[test]
fn a_dead_node_is_removed_while_the_survivors_disarm() {
    let mut world = with_ha(World::running(3, &[0])).without(&[3]);
    world.host(3).can_disarm = false;
    world.host(3).fitness.disarm_obstacle = Some(DisarmObstacle::LrmStopped);
    let removal = proven(&world);
    assert_eq!(hosts_with(&removal, &Action::DisarmHa {}), ["n1", "n2"]);
    assert_eq!(hosts_with(&removal, &Action::ArmHa {}), ["n1", "n2"]);
}

#[test]
fn a_leaving_node_disarms_and_only_the_remaining_nodes_arm_again() {
    let removal = proven(&with_ha(shrinking(3)));
    assert_eq!(hosts_with(&removal, &Action::DisarmHa {}), ["n1", "n2", "n3"]);
    assert_eq!(hosts_with(&removal, &Action::ArmHa {}), ["n1", "n2"]);
    assert!(removal.stages[1].has_action(&Action::StopCorosync {}));
    assert!(!Stage::disarmed_by(&removal.stages));
}

#[test]
fn a_blocked_removal_names_a_remedy_that_the_installed_version_supports() {
    let mut world = with_ha(shrinking(3));
    world.desired.rollout.high_availability = HighAvailability::RequireIdle;
    let message = blocks(&world, Cause::HaNotIdle);
    assert!(message.contains("`spec.rollout.highAvailability: Disarm`"), "{message}");
    world.host(2).can_disarm = false;
    let message = blocks(&world, Cause::HaNotIdle);
    assert!(message.contains("stop pve-ha-lrm") && !message.contains("Disarm"), "{message}");
    world.desired.rollout.high_availability = HighAvailability::Disarm;
    assert!(blocks(&world, Cause::HaCannotDisarm).contains("stop pve-ha-lrm"));
}

#[test]
fn a_dissolution_does_not_disarm_because_no_node_would_remain_to_arm() {
    let mut world = with_ha(World::running(2, &[0]));
    world.desired.dissolves = true;
    let message = blocks(&world, Cause::HaNotIdle);
    assert!(message.contains("stop pve-ha-lrm") && !message.contains("Disarm"), "{message}");
}

#[test]
fn disarming_that_cannot_finish_is_refused_by_the_planner_and_by_the_guards() {
    for (obstacle, cause) in [
        (DisarmObstacle::LrmStopped, "pve-ha-lrm is not running on n2"),
        (DisarmObstacle::CrmStopped, "no CRM master"),
        (DisarmObstacle::ResourcesBusy, "migrating"),
    ] {
        let mut world = with_ha(shrinking(3));
        let approved_earlier = proven(&world);
        world.host(2).fitness.disarm_obstacle = Some(obstacle);
        let message = blocks(&world, Cause::HaCannotDisarm);
        assert!(message.contains(cause), "{message}");
        let refusal = world.prove(approved_earlier).unwrap_err();
        assert_eq!(refusal, Refusal::HaCannotDisarm { host: host(2), obstacle });
        assert!(refusal.cause().is_temporary());
    }
}

/// Ends the removal after each stage in turn, and plans again from what the hosts then report.
fn resumes_after_every_stage(start: &World) {
    let whole = proven(start);
    let remaining = start.desired.nodes.len();
    for done in 1..=whole.stages.len() {
        let mut world = start.clone();
        let stages = whole.stages[..done].to_vec();
        let mut carried_out = format!("{stages:?}");
        world.apply(&Plan::proposed(whole.parent, whole.generation, String::new(), stages));
        // The simulated cluster keeps HA active on the running hosts, as it is once they have
        // re-armed it.
        for _ in 0..4 {
            carried_out += &round(&mut world);
        }
        let report = world.propose().report;
        assert_eq!(world.text().nodes.len(), remaining, "after stage {done}: {}", report.sentence);
        assert!(world.observed.hosts.values().next_back().unwrap().is_empty(), "stage {done}");
        assert!(carried_out.contains("Sweep("), "its keys stay valid after stage {done}");
        settles(&world);
    }
}

#[test]
fn a_removal_without_ha_resumes_after_every_stage() {
    for nodes in 2..=5 {
        resumes_after_every_stage(&shrinking(nodes));
    }
}

#[test]
fn a_removal_with_ha_resumes_after_every_stage() {
    for nodes in 2..=5 {
        resumes_after_every_stage(&with_ha(shrinking(nodes)));
    }
}

#[test]
fn a_separation_resumes_after_every_stage() {
    let mut world = shrinking(3);
    world.host(3).lives_alone = true;
    resumes_after_every_stage(&world);
    resumes_after_every_stage(&with_ha(world));
}

#[test]
fn a_stopped_lrm_does_not_block_a_live_change_that_precedes_a_disarming_one() {
    let mut world = with_ha(World::running(3, &[0]));
    world.host(2).fitness.disarm_obstacle = Some(DisarmObstacle::LrmStopped);
    world.desired.totem.token_millis = Some(5_000);
    world.desired.key_generation = 1;
    round(&mut world);
    assert_eq!(world.text().totem.token_millis, Some(5_000));
    blocks(&world, Cause::HaCannotDisarm);
}
