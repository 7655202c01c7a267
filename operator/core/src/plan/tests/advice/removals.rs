//! The blockers for a member that is to leave. n4 of four leaves in most cases.

use super::case::{Case, blocked};
use crate::plan::tests::dead_nodes::dead;
use crate::plan::tests::removal::{referred_to, shrinking};
use crate::plan::tests::separation::separating;
use crate::plan::tests::world::World;
use crate::pve::ha::{DisarmObstacle, HaState};
use crate::pve::inventory::InventoryState;
use crate::reason::Cause;
use crate::situation::desired::{HighAvailability, Removal};

pub(super) fn cases() -> Vec<Case> {
    [hosts(), high_availability()].into_iter().flatten().collect()
}

fn hosts() -> Vec<Case> {
    vec![
        blocked(Cause::HostNotConnected, shrinking(4, 3), |w| w.host(4).connected = false)
            .fix("when the heartbeat returns", |w| w.host(4).connected = true)
            .fix("declare it dead", |w| w.update(|w| w.without(&[4]))),
        blocked(Cause::NotQuorate, shrinking(5, 3).without(&[4, 5]), |w| {
            for number in [4, 5] {
                (w.host(number).absence, w.host(number).connected) = (None, true);
                w.host(number).stop();
            }
        })
        .fix("Bring back the member", |w| w.heal(5))
        .fix("declare it dead", |w| w.update(|w| w.without(&[4, 5]))),
        blocked(Cause::GuestsUnknown, shrinking(4, 3), |w| {
            w.host(4).inventory_state = InventoryState::Unreadable;
        })
        .fix("`systemctl restart pve-cluster`", |w| w.heal(4)),
        blocked(Cause::NobodyStays, shrinking(3, 0), |w| {
            w.enrol(4);
            w.list(4);
        })
        .fix("Keep one member", |w| w.list(1)),
        blocked(Cause::StillReferenced, shrinking(4, 3), |w| w.host(4).guests = [100].into())
            .fix("Migrate the guests", |w| w.host(4).guests.clear()),
        blocked(Cause::StillReferenced, dead(), |w| w.host(4).guests = [100].into())
            .fix("move the files of its guests", |w| w.host(4).guests.clear()),
        blocked(Cause::StillReferenced, referred_to(), |w| {
            w.desired.rollout.removal = Removal::RefuseIfReferenced;
        })
        .fix("remove the node from the rules", |w| w.host(4).references.clear())
        .fix("`rollout.removal: CleanReferences`", |w| {
            w.desired.rollout.removal = Removal::CleanReferences;
        }),
        blocked(Cause::StorageShared, separating(), |w| w.host(4).may_share.clear())
            .fix("remove the node from `nodes`", |w| w.host(4).shared_storages.clear())
            .fix("list it in `spec.sharedStorages`", accept_shared_storages),
        blocked(Cause::DeadIsSeen, World::running(4, &[0]), |w| {
            w.host(4).absence = dead().host(4).absence.clone();
        })
        .fix("Power the machine off", |w| w.update(|w| w.without(&[4])))
        .fix("withdraw the declaration", |w| w.host(4).absence = None),
    ]
}

pub(super) fn accept_shared_storages(world: &mut World) {
    let view = world.host(4);
    view.may_share.clone_from(&view.shared_storages);
}

/// n4 leaves while HA is active on Proxmox VE 9, and the spec allows disarming it.
pub(super) fn disarming() -> World {
    let mut world = shrinking(4, 3);
    world.desired.rollout.high_availability = HighAvailability::Disarm;
    for view in world.observed.hosts.values_mut() {
        (view.ha, view.can_disarm) = (HaState::Active, true);
    }
    world
}

/// Stops the LRM and the CRM on all nodes.
pub(super) fn stop_ha(world: &mut World) {
    for view in world.observed.hosts.values_mut() {
        (view.ha, view.fitness.disarm_obstacle) = (HaState::Idle, Some(DisarmObstacle::LrmStopped));
    }
}

pub(super) fn set_ha_policy(world: &mut World, policy: HighAvailability) {
    world.desired.rollout.high_availability = policy;
}

fn high_availability() -> Vec<Case> {
    vec![
        blocked(Cause::HaNotIdle, disarming(), |w| {
            set_ha_policy(w, HighAvailability::RequireIdle);
        })
        .fix("highAvailability: Disarm`", |w| set_ha_policy(w, HighAvailability::Disarm))
        .fix("`systemctl stop pve-ha-lrm`", stop_ha),
        blocked(Cause::HaNotIdle, disarming(), |w| w.desired.dissolves = true)
            .fix("to dissolve a cluster, run `systemctl stop pve-ha-lrm`", stop_ha),
        blocked(Cause::HaCannotDisarm, disarming(), |w| w.host(2).can_disarm = false)
            .fix("On Proxmox VE 8, run `systemctl stop pve-ha-lrm`", stop_ha),
        blocked(Cause::HaCannotDisarm, disarming(), |w| {
            w.host(2).fitness.disarm_obstacle = Some(DisarmObstacle::LrmStopped);
        })
        .fix("Start the stopped daemon", |w| w.host(2).fitness.disarm_obstacle = None),
    ]
}
