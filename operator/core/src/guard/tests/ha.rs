//! Tests of the HA guards: a change resets no host and does not leave HA disarmed.

use super::{swapping, verdict};
use crate::change::{Action, Course, Risk, Stage};
use crate::guard::Refusal;
use crate::ids::HostName;
use crate::plan::tests::world::{World, host};
use crate::pve::ha::HaState;
use crate::situation::desired::HighAvailability;

/// Two stages; high availability is active on n2.
fn active(rollout: HighAvailability) -> World {
    let mut world = swapping();
    world.host(2).ha = HaState::Active;
    world.desired.rollout.high_availability = rollout;
    world
}

/// Returns a local stage in which `hosts` run `action`.
fn local_stage(like: &Stage, action: &Action, hosts: &[HostName]) -> Stage {
    Stage {
        course: Course::Local,
        group: std::collections::BTreeMap::new(),
        back: None,
        actions: hosts.iter().map(|host| (host.clone(), vec![action.clone()])).collect(),
        ..like.clone()
    }
}

fn all() -> Vec<HostName> {
    (1..=3).map(host).collect()
}

/// Makes the second stage risky, and disarms HA before it and re-arms HA after it.
fn bracket(stages: &mut Vec<Stage>) {
    let before = stages[0].clone();
    let after = stages[1].clone();
    stages[1].risk = Risk::NodeRestart;
    stages.insert(1, local_stage(&before, &Action::DisarmHa {}, &all()));
    stages.push(local_stage(&after, &Action::ArmHa {}, &all()));
}

#[test]
fn refuses_a_risky_stage_and_names_the_host_with_a_watchdog() {
    for risk in [Risk::NodeRestart, Risk::Outage, Risk::Recovery] {
        for rollout in [HighAvailability::RequireIdle, HighAvailability::Disarm] {
            let refused = verdict(&active(rollout), |stages| stages[1].risk = risk);
            assert_eq!(refused, Err(Refusal::HaActive { host: host(2) }));
            let message = refused.unwrap_err().sentence();
            assert!(message.contains("n2") && message.contains("Disarm"), "{message}");
        }
    }
    let mut world = active(HighAvailability::RequireIdle);
    world.host(2).ha = HaState::Unknown;
    let refused = verdict(&world, |stages| stages[1].risk = Risk::NodeRestart);
    assert_eq!(refused, Err(Refusal::HaActive { host: host(2) }));
}

#[test]
fn accepts_live_stages_and_inactive_ha() {
    assert_eq!(verdict(&active(HighAvailability::RequireIdle), |_| ()), Ok(()));
    for state in [HaState::Absent, HaState::Idle, HaState::Disarmed] {
        let mut world = active(HighAvailability::RequireIdle);
        world.host(2).ha = state;
        assert_eq!(verdict(&world, |stages| stages[1].risk = Risk::NodeRestart), Ok(()));
    }
}

#[test]
fn accepts_a_risky_stage_only_while_ha_is_disarmed() {
    let world = active(HighAvailability::Disarm);
    assert_eq!(verdict(&world, bracket), Ok(()));
    let beside = verdict(&world, |stages| {
        bracket(stages);
        stages[0].risk = Risk::NodeRestart;
    });
    assert_eq!(beside, Err(Refusal::HaActive { host: host(2) }));
}

#[test]
fn refuses_to_disarm_unless_the_rollout_allows_it() {
    let refused = verdict(&active(HighAvailability::RequireIdle), bracket);
    assert_eq!(refused, Err(Refusal::ActionMisplaced { stage: 2, host: host(1) }));
}

#[test]
fn does_not_rearm_manually_disarmed_ha() {
    let mut world = active(HighAvailability::Disarm);
    world.host(2).ha = HaState::Disarmed;
    assert_eq!(verdict(&world, bracket), Err(Refusal::DisarmNotNeeded { stage: 2 }));
}

#[test]
fn refuses_partial_or_permanent_disarming() {
    let world = active(HighAvailability::Disarm);
    let half = verdict(&world, |stages| {
        bracket(stages);
        stages[1].actions.remove(&host(3));
    });
    assert_eq!(half, Err(Refusal::DisarmHalf { stage: 2 }));
    let open = verdict(&world, |stages| {
        bracket(stages);
        stages.pop();
    });
    assert_eq!(open, Err(Refusal::StaysDisarmed));
}
