//! Timers and changes that would let the HA watchdog expire.

use super::goldens::proven;
use super::world::{World, host};
use crate::guard::Refusal;
use crate::pve::ha::HaState;
use crate::rollout::approval::{Need, need_of_away};

/// Three nodes whose token timeout changes, with this HA state on n2.
pub(super) fn setting_token(millis: u32, ha: HaState) -> World {
    let mut world = World::running(3, &[0]);
    world.desired.totem.token_millis = Some(millis);
    world.host(2).ha = ha;
    world
}

fn verdict(world: &World) -> Result<(), Refusal> {
    let proposed = world.propose().plan.unwrap();
    world.prove(proposed).map(drop)
}

#[test]
fn a_token_timeout_that_outlasts_the_watchdog_is_refused_while_ha_is_in_use() {
    for ha in [HaState::Active, HaState::Disarmed] {
        let refusal = verdict(&setting_token(60_000, ha)).unwrap_err();
        assert!(matches!(refusal, Refusal::TokenOutlastsWatchdog { stage: 1, .. }), "{refusal}");
        assert!(refusal.sentence().contains("n2"), "{refusal}");
    }
    assert_eq!(verdict(&setting_token(60_000, HaState::Idle)), Ok(()));
    assert_eq!(verdict(&setting_token(20_000, HaState::Active)), Ok(()));
}

#[test]
fn a_long_consensus_timeout_counts_as_well() {
    let mut world = setting_token(5_000, HaState::Active);
    world.desired.totem.consensus_millis = Some(48_000);
    assert!(matches!(verdict(&world), Err(Refusal::TokenOutlastsWatchdog { .. })));
}

#[test]
fn a_token_timeout_that_is_already_too_long_can_be_lowered() {
    let mut world = setting_token(60_000, HaState::Idle);
    world.apply(&proven(&world));
    world.host(2).ha = HaState::Active;
    world.desired.totem.token_millis = Some(40_000);
    assert_eq!(verdict(&world), Ok(()));
}

#[test]
fn a_reload_must_be_rolled_back_before_the_watchdog_expires() {
    let with_timeout = |seconds, ha| {
        let mut world = setting_token(5_000, ha);
        world.desired.rollout.confirm_timeout_secs = seconds;
        verdict(&world)
    };
    let refusal = Refusal::RollbackOutlastsWatchdog { stage: 1, host: host(2), seconds: 41 };
    assert_eq!(with_timeout(41, HaState::Active), Err(refusal));
    assert_eq!(with_timeout(40, HaState::Active), Ok(()));
    assert_eq!(with_timeout(600, HaState::Idle), Ok(()));
    assert_eq!(with_timeout(600, HaState::Disarmed), Ok(()));
}

#[test]
fn a_change_without_an_away_member_needs_approval_with_ha_and_an_affected_corosync() {
    let need = |mut world: World, version: &str| {
        for view in world.observed.hosts.values_mut() {
            view.fitness.corosync_version = Some(version.to_owned());
        }
        need_of_away(&proven(&world).stages, &world.observed)
    };
    let active = || setting_token(5_000, HaState::Active);
    assert_eq!(need(active().away(3), "3.1.10-pve2"), Some(Need::AwayMember));
    assert_eq!(need(active().away(3), "3.1.10-pve3"), None);
    assert_eq!(need(active(), "3.1.10-pve2"), None);
    assert_eq!(need(active().away(2), "3.1.10-pve2"), None, "its last report is outdated");
}
