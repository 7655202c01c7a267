//! What holds back a change that could be planned.

use std::time::Duration;

use super::world::World;
use crate::reason::{Cause, Means, Obstacle, Reason, is_hold};
use crate::rollout::maintenance::moves::GuestWork;
use crate::rollout::maintenance::{MaintenanceState, Member, Permission, Standing};
use crate::rollout::{Effect, ManagedCluster, NextStep};

#[test]
fn a_maintenance_holds_back_a_change_under_its_own_reason() {
    let mut state = ManagedCluster::for_preview(World::new(3).situation());
    "pve".clone_into(&mut state.namespace);
    assert!(matches!(state.decide().effect, Some(Effect::Create(_))));
    state.maintenance.requested = Some("n2".to_owned());
    let step = state.decide();
    assert_eq!((step.reason(), &step.effect), (Cause::NodeInMaintenance.page(), &None));
    assert_eq!(step.status.reason(), Reason::Paused);
    assert!(is_hold(step.reason().reason));
    assert_eq!(
        step.obstacle.unwrap().steps[0].means,
        Means::command("maintenance end --in prod -n pve")
    );
}

#[test]
fn a_postponed_step_names_its_cause() {
    let delay = Duration::from_secs(2);
    let step = NextStep::postponed(Obstacle::new(Cause::StatusFromBackup, "n1 is late"), delay);
    assert_eq!((step.reason().reason, step.requeue), ("StatusFromBackup", Some(delay)));
    assert_eq!(step.status.reason(), Reason::Cause(Cause::StatusFromBackup));
}

#[test]
fn the_maintenance_of_a_member_that_has_left_the_spec_ends_without_its_return() {
    let goes_on = |node: &str| {
        let mut state = ManagedCluster::for_preview(World::new(3).situation());
        state.maintenance.permission = Some(Permission {
            node: node.to_owned(),
            state: MaintenanceState::Returning,
            message: String::new(),
            moves_ha_guests: false,
            since_secs: 0,
            is_stuck: false,
            guests: GuestWork::default(),
        });
        let offline = Member { name: node.to_owned(), ..Member::default() };
        let standing = Standing { members: vec![offline], ..Standing::default() };
        state.next_permission(&standing, 0).is_some()
    };
    assert_eq!(["n3", "n4"].map(goes_on), [true, false]);
}
