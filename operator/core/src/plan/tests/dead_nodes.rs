//! Machines that a person has declared dead leave without their own doing.

use super::goldens::{round, settles};
use super::world::{World, host, id};
use crate::change::Risk;
use crate::guard::{Refusal, guard};
use crate::ha::HaState;
use crate::observed::Absence;
use crate::plan::{Blocker, State, plan};

/// n4 of four, declared dead by a person, and silent.
pub(super) fn dead() -> World {
    let mut world = World::running(4, &[0]);
    world.host(4).absence = Some(Absence { is_dead: true, because: "PDU port 7 off".to_owned() });
    world.host(4).connected = false;
    for number in 1..4 {
        world.host(number).members.remove(&id(4));
        world.host(number).link_faults.insert((super::world::link(0), id(4)));
    }
    world
}

#[test]
fn one_that_is_dead_is_taken_off_the_list_and_the_others_take_another_key() {
    let mut world = dead();
    let said = round(&mut world);
    assert!(said.contains("Take n4, node 4, off the list"), "{said}");
    assert!(!said.contains("Stop corosync") && !said.contains("n4 puts away"), "{said}");
    assert_eq!(world.text().nodes.len(), 3);
    let gone = world.host(1).tombstones.first().cloned().unwrap();
    assert_eq!((gone.node_id, gone.keeps_key), (id(4), Some(0)));
    world.observed.hosts.values_mut().for_each(|view| view.link_faults.clear());
    let said = round(&mut world);
    assert!(said.contains("exchange the authkey, generation 1"), "{said}");
    settles(&world);
    world.desired.key_generation = 1;
    settles(&world);
}

/// Both are missing, and the machine that was installed anew cannot start before the dead one is off the list.
#[test]
fn one_that_was_installed_anew_starts_after_the_dead_have_gone() {
    let mut world = World::running(5, &[0]).without(&[4]).unstarted(5);
    let said = round(&mut world);
    assert!(said.contains("Take n4, node 4, off the list"), "{said}");
    world.observed.hosts.values_mut().for_each(|view| view.link_faults.clear());
    let said = round(&mut world);
    assert!(said.contains("Start corosync and pmxcfs on n5"), "{said}");
}

/// Its old disk has the guests as they were when it died. The cluster's files no longer have them there.
#[test]
fn one_that_was_dead_and_is_back_puts_away_what_it_has_also_where_that_names_guests() {
    let mut world = dead();
    round(&mut world);
    world.observed.hosts.values_mut().for_each(|view| view.link_faults.clear());
    round(&mut world);
    let back = world.host(4);
    (back.connected, back.quorate, back.pmxcfs_writable) = (true, false, false);
    (back.running_version, back.ring) = (None, None);
    back.members.clear();
    back.guests = [100].into();
    let said = round(&mut world);
    assert!(said.contains("n4 puts away what it has of the cluster"), "{said}");
}

#[test]
fn a_removal_of_the_dead_waits_for_approval_as_every_removal_does() {
    let world = dead();
    assert_eq!(plan(&world.desired, &world.observed).plan.unwrap().risk(), Risk::NodeRestart);
}

#[test]
fn one_that_is_declared_dead_and_lives_is_not_removed() {
    type Spoil = fn(&mut World);
    let spoils: [(Spoil, &str); 3] = [
        (|world| world.host(4).connected = true, "its agent is heard"),
        (|world| world.host(2).members.extend([id(4)]), "n2 has it in the membership"),
        (|world| world.host(3).link_faults.clear(), "link 0 from n3 to it is connected"),
    ];
    for (spoil, seen) in spoils {
        let mut world = dead();
        let before = plan(&world.desired, &world.observed).plan.unwrap();
        spoil(&mut world);
        let planned = plan(&world.desired, &world.observed);
        assert_eq!(planned.report.state, State::Blocked(Blocker::DeadIsSeen));
        let sentence = planned.report.sentence;
        assert!(sentence.contains(seen) && sentence.contains("(PDU port 7 off)"), "{sentence}");
        let verdict = guard(before, &world.desired, &world.observed).unwrap_err();
        let sound = matches!(verdict, Refusal::DeadIsSeen { .. } | Refusal::ViewNotSound { .. });
        assert!(sound, "{verdict:?}");
    }
}

#[test]
fn the_watchdog_of_a_dead_machine_resets_nobody() {
    let mut world = dead();
    world.host(4).ha = HaState::Active;
    super::goldens::proven(&world);
    world.host(3).ha = HaState::Active;
    let planned = plan(&world.desired, &world.observed);
    assert_eq!(planned.report.state, State::Blocked(Blocker::HaNotIdle));
}

#[test]
fn the_dead_are_not_removed_from_those_who_have_no_quorum_without_them() {
    let mut world = dead();
    for number in 1..4 {
        world.host(number).quorate = false;
    }
    let planned = plan(&world.desired, &world.observed);
    assert_eq!(planned.report.state, State::Blocked(Blocker::NotQuorate));
}

#[test]
fn the_guests_of_the_dead_hold_them() {
    let mut world = dead();
    let before = plan(&world.desired, &world.observed).plan.unwrap();
    world.host(4).guests = [100].into();
    let planned = plan(&world.desired, &world.observed);
    assert_eq!(planned.report.state, State::Blocked(Blocker::StillReferenced));
    let sentence = planned.report.sentence;
    assert!(sentence.contains("move the files of its guests from /etc/pve/nodes/n4"), "{sentence}");
    let verdict = guard(before, &world.desired, &world.observed);
    assert_eq!(verdict, Err(Refusal::LeavesReferenced { stage: 1, host: host(4) }));
}

/// The outage: two machines of five burn down, and the three others can never be rid of them.
#[test]
fn of_several_dead_one_goes_after_the_other_where_the_rest_has_quorum() {
    let mut world = World::running(5, &[0]).without(&[4, 5]);
    for (dead, left) in [(4, 4), (5, 3)] {
        let said = round(&mut world);
        assert!(said.contains(&format!("Take n{dead}, node {dead}, off the list")), "{said}");
        assert_eq!(world.text().nodes.len(), left);
    }
    let mut world = World::running(5, &[0]).without(&[4, 5]);
    world.host(5).absence = None;
    assert!(matches!(plan(&world.desired, &world.observed).report.state, State::Blocked(_)));
}

#[test]
fn the_clock_and_release_of_a_removed_dead_node_do_not_block_a_join() {
    let mut world = dead();
    round(&mut world);
    world.observed.hosts.values_mut().for_each(|view| view.link_faults.clear());
    round(&mut world);
    let mut fresh = World::new(5);
    world.desired.nodes.push(fresh.node(5).clone());
    world.observed.hosts.insert(host(5), fresh.host(5).clone());
    for view in world.observed.hosts.values_mut() {
        view.fitness.clock_ahead_secs = Some(0);
        view.fitness.corosync_version = Some("3.1.9".to_owned());
    }
    world.host(4).fitness.clock_ahead_secs = Some(-8);
    world.host(4).fitness.corosync_version = Some("2.4.4".to_owned());
    let said = round(&mut world);
    assert!(said.contains("Start corosync and pmxcfs on n5"), "{said}");
}
