//! Removal of nodes that an administrator has declared dead.

use super::goldens::{round, settles};
use super::world::{World, host, id};
use crate::change::Risk;
use crate::guard::Refusal;
use crate::plan::State;
use crate::pve::ha::HaState;
use crate::reason::Cause;
use crate::situation::observed::Absence;

/// n4 of four is declared dead and unreachable.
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
fn removes_a_dead_node_and_rotates_the_authkey() {
    let mut world = dead();
    let output = round(&mut world);
    assert!(output.contains("Remove n4 (node 4) from the nodelist"), "{output}");
    assert!(
        !output.contains("Stop corosync") && !output.contains("Remove the cluster's files from n4"),
        "{output}"
    );
    assert_eq!(world.text().nodes.len(), 3);
    let gone = world.host(1).tombstones.first().cloned().unwrap();
    assert_eq!((gone.node_id, gone.keeps_key), (id(4), Some(0)));
    world.observed.hosts.values_mut().for_each(|view| view.link_faults.clear());
    let output = round(&mut world);
    assert!(output.contains("Rotate the authkey to generation 1"), "{output}");
    settles(&world);
    world.desired.key_generation = 1;
    settles(&world);
}

/// Both votes are missing, and the reinstalled node cannot start before n4 is removed.
#[test]
fn a_reinstalled_node_starts_after_dead_nodes_are_removed() {
    let mut world = World::running(5, &[0]).without(&[4]).unstarted(5);
    let output = round(&mut world);
    assert!(output.contains("Remove n4 (node 4) from the nodelist"), "{output}");
    world.observed.hosts.values_mut().for_each(|view| view.link_faults.clear());
    let output = round(&mut world);
    assert!(output.contains("Start corosync and pmxcfs on n5"), "{output}");
}

/// Its old disk still lists the guests that it had. The cluster has moved them since.
#[test]
fn a_dead_node_that_returns_archives_its_files_despite_old_guests() {
    let mut world = dead();
    round(&mut world);
    world.observed.hosts.values_mut().for_each(|view| view.link_faults.clear());
    round(&mut world);
    let back = world.host(4);
    (back.connected, back.quorate, back.pmxcfs_writable) = (true, false, false);
    (back.running_version, back.ring) = (None, None);
    back.members.clear();
    back.guests = [100].into();
    let output = round(&mut world);
    assert!(output.contains("Remove the cluster's files from n4"), "{output}");
}

#[test]
fn the_removal_of_a_dead_node_has_the_risk_of_a_node_restart() {
    let world = dead();
    assert_eq!(world.propose().plan.unwrap().risk(), Risk::NodeRestart);
}

#[test]
fn a_reachable_node_is_not_removed_as_dead() {
    type Spoil = fn(&mut World);
    let spoils: [(Spoil, &str); 3] = [
        (|world| world.host(4).connected = true, "its agent is connected"),
        (|world| world.host(2).members.extend([id(4)]), "n2 has it in the membership"),
        (|world| world.host(3).link_faults.clear(), "link 0 from n3 to it is connected"),
    ];
    for (spoil, evidence) in spoils {
        let mut world = dead();
        let before = world.propose().plan.unwrap();
        spoil(&mut world);
        let planned = world.propose();
        assert_eq!(planned.report.state, State::Blocked(Cause::DeadIsSeen));
        let message = planned.report.sentence;
        assert!(message.contains(evidence) && message.contains("(PDU port 7 off)"), "{message}");
        let verdict = world.prove(before).unwrap_err();
        let is_expected =
            matches!(verdict, Refusal::DeadIsSeen { .. } | Refusal::ViewNotSound { .. });
        assert!(is_expected, "{verdict:?}");
    }
}

#[test]
fn the_watchdog_of_a_dead_node_is_ignored() {
    let mut world = dead();
    world.host(4).ha = HaState::Active;
    super::goldens::proven(&world);
    world.host(3).ha = HaState::Active;
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::HaNotIdle));
}

#[test]
fn a_dead_node_is_not_removed_without_quorum() {
    let mut world = dead();
    for number in 1..4 {
        world.host(number).quorate = false;
    }
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::NotQuorate));
}

#[test]
fn guests_block_the_removal_of_a_dead_node() {
    let mut world = dead();
    let before = world.propose().plan.unwrap();
    world.host(4).guests = [100].into();
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::StillReferenced));
    let message = planned.report.sentence;
    assert!(message.contains("move the files of its guests from /etc/pve/nodes/n4"), "{message}");
    let verdict = world.prove(before);
    assert_eq!(verdict, Err(Refusal::LeavesReferenced { stage: 1, host: host(4) }));
}

/// Otherwise three survivors of five could never remove the two lost machines.
#[test]
fn a_quorate_cluster_removes_dead_nodes_one_by_one() {
    let mut world = World::running(5, &[0]).without(&[4, 5]);
    for (dead, left) in [(4, 4), (5, 3)] {
        let output = round(&mut world);
        assert!(
            output.contains(&format!("Remove n{dead} (node {dead}) from the nodelist")),
            "{output}"
        );
        assert_eq!(world.text().nodes.len(), left);
    }
    let mut world = World::running(5, &[0]).without(&[4, 5]);
    world.host(5).absence = None;
    assert!(matches!(world.propose().report.state, State::Blocked(_)));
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
    let output = round(&mut world);
    assert!(output.contains("Start corosync and pmxcfs on n5"), "{output}");
}
