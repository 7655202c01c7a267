//! Proxmox VE's own procedures, done by hand beside the operator.

use super::case::{is_dropped, open_change, state};
use crate::change::{Action, Departure, Plan, Proposed, Tombstone};
use crate::guard::Refusal;
use crate::plan::tests::dead_nodes::dead;
use crate::plan::tests::goldens::{blocks, proven, round, settles};
use crate::plan::tests::inventory::removed_manually;
use crate::plan::tests::world::{World, host, id};
use crate::pve::ha::HaState;
use crate::pve::references::{Reference, ReferenceKind};
use crate::reason::Cause;
use crate::rollout::{Effect, ManagedCluster, OpenChange};
use crate::situation::join_requirements::Feature;

fn reference(kind: ReferenceKind, name: &str) -> Reference {
    Reference { kind, name: name.to_owned(), names_others: kind == ReferenceKind::Storage }
}

fn is_released(state: &ManagedCluster, number: u32) -> bool {
    state.decide().effect == Some(Effect::ReleaseHosts(vec![host(number)]))
}

/// The record that a plan gives to the members, if it also archives that node's files.
fn cleaned_up(plan: &Plan<Proposed>) -> Option<Tombstone> {
    let recorded = plan.stages.iter().find_map(|stage| stage.removals().next())?;
    let archives = Action::Sweep(recorded.clone());
    plan.stages.iter().any(|stage| stage.has_action(&archives)).then(|| recorded.clone())
}

/// The members report this many guests in the directory of n4.
fn leave_guests(world: &mut World, count: usize) {
    for number in 1..4 {
        world.host(number).node_directories.leftover = [("n4".parse().unwrap(), count)].into();
    }
}

/// n4 of four is powered off and deleted from the nodelist and the spec.
fn deleted_while_off() -> World {
    let mut world = World::running(4, &[0]).without(&[4]);
    world.host(4).absence = None;
    world.delnode(4);
    world.unlist(4);
    world
}

/// n4 of four has deleted its corosync.conf with `pmxcfs -l`. It is still in the nodelist.
pub(super) fn separated_manually() -> World {
    let mut world = World::running(4, &[0]).unstarted(4);
    world.host(4).fitness.features.insert(Feature::FormerMember);
    world
}

/// The CRM fails in every round if it does not find the file of a guest that it recovers.
#[test]
fn the_ha_guests_of_a_dead_node_are_listed_apart_and_left_to_ha() {
    for ha in [HaState::Idle, HaState::Active] {
        let mut world = dead();
        world.host(1).ha = ha;
        world.host(4).guests = [100, 101].into();
        world.host(4).references = [reference(ReferenceKind::HaResource, "vm:100")].into();
        let message = blocks(&world, Cause::StillReferenced);
        assert!(message.contains("until HA has recovered vm:100"), "{message}");
        assert!(message.contains("guests without HA: 101"), "{message}");
        assert!(message.contains("do not move"), "{message}");
        assert!(!message.contains("move the files of its guests"), "{message}");
    }
}

/// The standalone host may still run a guest whose configuration it has lost.
#[test]
fn only_the_guests_of_a_dead_node_may_be_moved_without_a_condition() {
    let mut world = dead();
    world.host(4).guests = [100].into();
    let message = blocks(&world, Cause::StillReferenced);
    assert!(message.contains("guests 100; move the files of its guests"), "{message}");
    let mut world = separated_manually();
    world.unlist(4);
    world.host(4).guests = [100].into();
    let message = blocks(&world, Cause::StillReferenced);
    assert!(message.contains("only if n4 is off permanently, or has neither"), "{message}");
}

#[test]
fn a_node_that_is_deleted_while_off_is_forgotten() {
    let world = deleted_while_off();
    settles(&world);
    assert!(is_released(&state(&world), 4));
    let just_started = ManagedCluster { awaits_heartbeats: true, ..state(&world) };
    assert!(!is_released(&just_started, 4));
}

#[test]
fn a_disconnected_node_is_not_forgotten_while_it_is_listed_or_the_operator_removes_it() {
    let mut listed = World::running(4, &[0]).without(&[4]);
    listed.host(4).absence = None;
    listed.unlist(4);
    assert!(!is_released(&state(&listed), 4));
    let mut removed = deleted_while_off();
    let record = Tombstone::new("n4".parse().unwrap(), id(4), None, Departure::Removed);
    removed.host(1).tombstones.insert(record);
    assert!(!is_released(&state(&removed), 4));
}

#[test]
fn nothing_is_planned_for_a_deleted_node_that_is_off_before_its_heartbeat_expires() {
    let mut world = deleted_while_off();
    world.host(4).connected = true;
    settles(&world);
}

#[test]
fn the_cleanup_of_a_deleted_node_is_dropped_when_the_node_is_powered_off() {
    for approved in [false, true] {
        let mut world = removed_manually();
        let open = Some(OpenChange { approved, ..open_change(&proven(&world)) });
        world.host(4).connected = false;
        let decision = ManagedCluster { open, ..state(&world) }.decide();
        assert!(is_dropped(&decision), "{}", decision.status);
    }
}

#[test]
fn the_cluster_records_a_manual_removal_and_archives_the_files_of_the_node() {
    for (separates, has_new_nodelist) in [(true, true), (true, false), (false, true)] {
        let mut world = removed_manually();
        if has_new_nodelist {
            let file = world.host(1).disk_file.clone();
            (world.host(4).pmxcfs_file, world.host(4).disk_file) = (file.clone(), file);
        }
        // Its copy of storage.cfg is read-only and outdated.
        world.host(4).references = [reference(ReferenceKind::Storage, "san")].into();
        if separates {
            (world.host(4).lives_alone, world.host(4).guests) = (true, [100].into());
            leave_guests(&mut world, 1);
        }
        let record = cleaned_up(&proven(&world)).expect("the cluster's side is not cleaned up");
        assert_eq!((record.node_id, record.lives_alone), (id(4), separates));
        round(&mut world);
        settles(&world);
        assert!(world.host(4).is_empty());
        world.enrol(5);
        world.list(5);
        let output = round(&mut world);
        assert!(output.contains("Add n5 to the nodelist as node 5"), "{output}");
    }
}

#[test]
fn the_cleanup_of_a_deleted_node_does_not_wait_for_ha() {
    let mut world = removed_manually();
    world.observed.hosts.values_mut().for_each(|view| view.ha = HaState::Active);
    round(&mut world);
    settles(&world);
}

#[test]
fn the_guards_refuse_a_wrong_record_of_a_manual_removal() {
    let spoils: [fn(&mut Tombstone); 4] = [
        |record| record.node_id = id(2),
        |record| record.name = "n2".parse().unwrap(),
        |record| record.lives_alone = true,
        |record| record.machine_id = None,
    ];
    for spoil in spoils {
        let world = removed_manually();
        let mut plan = proven(&world);
        for action in plan.stages.iter_mut().flat_map(|stage| stage.actions.values_mut().flatten())
        {
            if let Action::Bury(record) | Action::Sweep(record) = action {
                spoil(record);
            }
        }
        let verdict = world.prove(plan).map(drop);
        assert_eq!(verdict, Err(Refusal::NotBuried { stage: 1 }));
    }
}

#[test]
fn a_deleted_node_does_not_keep_a_guest_that_a_member_has_taken_over() {
    let mut world = removed_manually();
    (world.host(4).lives_alone, world.host(4).guests) = (true, [100, 101].into());
    world.host(2).guests = [101].into();
    let message = blocks(&world, Cause::StillReferenced);
    assert!(message.contains("101 on n2") && !message.contains("100"), "{message}");
}

#[test]
fn guests_that_only_the_cluster_has_block_the_cleanup_of_a_deleted_node() {
    let mut standalone = separated_manually();
    standalone.delnode(4);
    standalone.unlist(4);
    for mut world in [removed_manually(), standalone] {
        leave_guests(&mut world, 1);
        let message = blocks(&world, Cause::StillReferenced);
        assert!(message.contains("/etc/pve/nodes/n4") && message.contains("HA"), "{message}");
    }
}

#[test]
fn the_survivor_of_a_recovery_is_dissolved() {
    let mut world = World::running(2, &[0]).without(&[2]);
    round(&mut world);
    world.repair_links();
    world.desired.dissolves = true;
    let output = round(&mut world);
    assert!(output.contains("make n1 standalone, in one stage"), "{output}");
    assert!(world.host(1).is_empty());
    settles(&world);
}

/// `recover` declares the nodes dead for an hour only.
#[test]
fn a_dissolution_forgets_a_removed_dead_node_whose_declaration_has_expired() {
    let mut world = World::running(2, &[0]).without(&[2]);
    round(&mut world);
    world.unlist(2);
    world.host(2).absence = None;
    world.desired.dissolves = true;
    let mut deleted = state(&world);
    let deletion = &mut deleted.cluster.as_mut().unwrap().deletion;
    (deletion.is_requested, deletion.dissolves, deletion.has_finalizer) = (true, true, true);
    assert!(is_released(&deleted, 2), "{:?}", deleted.decide().effect);
}

#[test]
fn a_manually_separated_member_is_not_joined_again() {
    let mut deleted = separated_manually();
    deleted.delnode(4);
    for world in [separated_manually(), deleted] {
        let message = blocks(&world, Cause::SeparatedManually);
        assert!(message.contains("n4 was made standalone manually"), "{message}");
    }
}

#[test]
fn the_cluster_cleans_up_after_a_manually_separated_member() {
    for is_deleted in [false, true] {
        let mut world = separated_manually();
        world.unlist(4);
        if is_deleted {
            world.delnode(4);
            world.host(4).guests = [100].into();
            leave_guests(&mut world, 1);
        }
        assert!(!is_released(&state(&world), 4));
        let plan = proven(&world);
        assert!(!plan.concerns(&host(4)), "{plan:?}");
        assert_eq!(cleaned_up(&plan).map(|it| it.departure()), Some(Departure::Separated));
        round(&mut world);
        if is_deleted {
            // The guests are still in the cluster, so the files are archived again.
            assert_eq!(proven(&world).stages.len(), 1);
            leave_guests(&mut world, 0);
        }
        world.repair_links();
        settles(&world);
        assert!(is_released(&state(&world), 4));
    }
}

#[test]
fn a_founder_is_told_to_stop_its_ha_daemons_and_keeps_its_resources() {
    let mut world = World::new(2);
    world.host(1).ha = HaState::Active;
    let message = blocks(&world, Cause::HaNotIdle);
    assert!(
        message.contains("systemctl stop pve-ha-lrm") && !message.contains("remove"),
        "{message}"
    );
}
