//! Quorum is lost, and those whom it was lost with are dead.

use super::goldens::{proven, round, settles};
use super::world::{World, host, id};
use crate::change::{Action, Course, Risk};
use crate::conf::TRANSPORT;
use crate::ha::HaState;
use crate::observed::Absence;
use crate::plan::{Blocker, Planned, State, plan};
use crate::qdevice::AlgorithmWish;

fn planned(world: &World) -> Planned {
    plan(&world.desired, &world.observed)
}

fn blocker(world: &World) -> (Blocker, String) {
    let Planned { report, .. } = planned(world);
    match report.state {
        State::Blocked(blocker) => (blocker, report.sentence),
        other => panic!("{other:?}: {}", report.sentence),
    }
}

/// Both others of three are dead.
fn lost() -> World {
    World::running(3, &[0]).without(&[2, 3])
}

#[test]
fn the_survivor_of_three_gets_quorum_back_without_both_dead_at_once() {
    let mut world = lost();
    insta::assert_snapshot!(round(&mut world));
    assert_eq!(world.text().nodes.len(), 1);
    world.host(1).link_faults.clear();
    let said = round(&mut world);
    assert!(said.contains("exchange the authkey, generation 1"), "{said}");
    settles(&world);
}

/// A spec that was edited before the others died does not keep the rest without quorum.
#[test]
fn one_that_is_to_leave_takes_part_and_leaves_afterwards() {
    let mut world = World::running(4, &[0]).without(&[2, 3]);
    world.desired.nodes.pop();
    let said = round(&mut world);
    assert!(said.contains("Recover quorum on n1, n4 without n2, n3"), "{said}");
    assert_eq!(world.text().nodes.len(), 2);
}

#[test]
fn they_come_back_one_by_one_once_nobody_calls_them_dead_any_more() {
    let mut world = lost();
    round(&mut world);
    world.host(1).link_faults.clear();
    round(&mut world);
    for number in [2, 3] {
        let fresh = World::new(3).observed.hosts.remove(&host(number)).unwrap();
        world.observed.hosts.insert(host(number), fresh);
        // It takes the key of those whom it joins.
        world.host(number).authkey = world.host(1).authkey;
        let plan = planned(&world).plan.unwrap();
        let mut actions = plan.stages.iter().flat_map(|stage| stage.actions.values().flatten());
        let swept = actions.find_map(|action| match action {
            Action::Sweep(gone) => Some(gone.keeps_key),
            _other => None,
        });
        assert_eq!(
            swept,
            Some(None),
            "the key by which the dead one asks would stay for the new one"
        );
        let said = round(&mut world);
        assert!(said.contains(&format!("n{number} joins")), "{said}");
    }
    assert_eq!(world.text().nodes.len(), 3);
    let numbers: Vec<_> = world.text().nodes.iter().map(|node| node.id).collect();
    assert_eq!(numbers, [1, 4, 5].map(id), "the numbers of the dead are given to nobody");
}

#[test]
fn whoever_could_be_a_second_cluster_is_named_in_the_first_sentence() {
    let said = |world: &World| planned(world).report.sentence;
    let warns = "without n2, n3, whose 2 of 3 votes are enough for a second quorate cluster";
    assert!(said(&lost()).contains(warns), "{}", said(&lost()));
    let half = World::running(2, &[0]).without(&[2]);
    assert!(!said(&half).contains("second"), "{}", said(&half));
}

#[test]
fn all_survivors_act_and_none_of_them_begins_by_itself() {
    let world = World::running(5, &[0]).without(&[2, 4, 5]);
    let plan = planned(&world).plan.unwrap();
    assert_eq!(plan.risk(), Risk::Recovery);
    let lower = Action::SetExpectedVotes { votes: 2, dead: [2, 4, 5].map(id).into() };
    let wanted = [1, 3].map(|number| (host(number), vec![lower.clone()]));
    assert_eq!(plan.stages[0].actions, wanted.into());
    assert_eq!(plan.stages[1].course, Course::Write);
    assert_eq!(plan.stages[1].actions[&host(3)].len(), 3, "each buries every one");
}

#[test]
fn those_who_are_quorate_without_the_dead_recover_nothing() {
    let world = World::running(4, &[0]).without(&[4]);
    let said = planned(&world).plan.unwrap().summary;
    assert!(said.contains("n4, declared dead, leaves the cluster"), "{said}");
    // Their votes are enough: what they lack is something else, and taking votes does not mend it.
    let mut world = world;
    for number in 1..4 {
        world.host(number).quorate = false;
    }
    assert_eq!(blocker(&world).0, Blocker::NotQuorate);
}

#[test]
fn one_that_has_stopped_to_leave_is_not_dead_and_a_part_with_quorum_lacks_nothing() {
    let recovers =
        |world: &World| planned(world).plan.is_some_and(|plan| plan.risk() == Risk::Recovery);
    let mut world = lost();
    assert!(recovers(&world));
    world.host(1).quorate = true;
    assert!(!recovers(&world));
    let mut world = lost();
    let view = world.host(3);
    (view.absence, view.connected, view.running_version) = (None, true, None);
    view.members.clear();
    world.desired.nodes.remove(2);
    assert!(!recovers(&world));
}

#[test]
fn nothing_is_recovered_while_somebody_else_is_missing_than_the_dead() {
    let mut world = World::running(5, &[0]).without(&[2, 4, 5]);
    world.host(2).absence = None;
    assert_eq!(blocker(&world).0, Blocker::HostNotConnected);
    let mut world = World::running(5, &[0]).without(&[2, 4, 5]);
    world.host(3).members = [id(3)].into();
    world.host(3).ring = Some("3.d".to_owned());
    world.host(1).members = [id(1)].into();
    world.host(1).ring = Some("1.d".to_owned());
    let (found, sentence) = blocker(&world);
    assert_eq!(found, Blocker::NotQuorate);
    assert!(sentence.contains("n1 (node 1) sees the nodes 1,"), "{sentence}");
}

#[test]
fn a_dead_one_that_anybody_sees_stops_it() {
    let spoils: [fn(&mut World); 3] = [
        |world| world.host(2).connected = true,
        |world| world.host(1).members.extend([id(2)]),
        |world| world.host(1).link_faults.clear(),
    ];
    for spoil in spoils {
        let mut world = lost();
        spoil(&mut world);
        assert_eq!(blocker(&world).0, Blocker::DeadIsSeen);
    }
}

/// What without quorum nobody could move: else a guest on a dead machine would be lost with the cluster.
#[test]
fn the_guests_of_the_dead_hold_nothing_back_and_stay_where_they_are() {
    let mut world = lost();
    world.host(2).guests = [100].into();
    world.host(1).ha = HaState::Active;
    let said = round(&mut world);
    // With their keys the dead ask the survivors before they start.
    assert!(!said.contains("keeps of"), "{said}");
}

#[test]
fn without_knet_nobody_sees_who_is_switched_on() {
    let mut world = lost();
    world.host(1).started_with.insert(TRANSPORT.to_owned(), "udpu".to_owned());
    assert_eq!(blocker(&world).0, Blocker::OldTransport);
}

#[test]
fn survivors_without_a_vote_have_nothing_to_be_quorate_by() {
    let mut world = World::new(3);
    world.install(&[(1, 0), (2, 1), (3, 1)], &[0]);
    assert_eq!(blocker(&world.without(&[2, 3])).0, Blocker::NoVotes);
}

/// Of these nodes with a device some are dead, and the witness went with them.
pub(crate) fn bereft(nodes: u32, dead: &[u32], algorithm: AlgorithmWish) -> World {
    let mut world = World::running(nodes, &[0]).voting(algorithm).without(dead);
    for number in (1..=nodes).filter(|number| !dead.contains(number)) {
        let view = world.host(number);
        (view.quorate, view.pmxcfs_writable, view.device.casts) = (false, false, false);
    }
    let off = Absence { is_dead: false, because: "the same room".to_owned() };
    (world.witness().connected, world.witness().absence) = (false, Some(off));
    world
}

/// Two nodes with `two_node`, of which the second is dead. The other one was booted since then, and waits for it.
pub(crate) fn waiting() -> World {
    let mut world = World::running(2, &[0]);
    world.rewrite(|text| text.replace("quorum {", "quorum {\n  two_node: 1"));
    world.without(&[2])
}

#[test]
fn the_survivor_of_two_gets_quorum_back_without_the_witness_that_went_with_the_other() {
    let mut world = bereft(2, &[2], AlgorithmWish::Auto);
    insta::assert_snapshot!(round(&mut world));
    assert!(world.text().quorum.device.is_none());
    assert!(!world.host(1).device.enabled);
    world.host(1).link_faults.clear();
    round(&mut world);
    settles(&world);
}

#[test]
fn half_of_four_get_quorum_back_and_the_device_with_its_witness() {
    for algorithm in [AlgorithmWish::FfSplit, AlgorithmWish::Lms] {
        let mut world = bereft(4, &[3, 4], algorithm);
        round(&mut world);
        assert_eq!((world.text().nodes.len(), world.text().quorum.device.is_none()), (2, true));
        for number in [1, 2] {
            world.host(number).link_faults.clear();
        }
        round(&mut world);
        assert_eq!(blocker(&world).0, Blocker::HostNotConnected, "w1 is waited for");
        (world.witness().connected, world.witness().absence) = (true, None);
        round(&mut world);
        settles(&world);
        assert!(world.text().quorum.device.is_some());
    }
}

/// By the nodes alone two of three are a majority, and with the votes of lms expected they are none.
#[test]
fn what_an_lms_device_had_is_missing_as_well() {
    let mut world = bereft(3, &[3], AlgorithmWish::Lms);
    assert!(round(&mut world).contains("Lower the expected votes on n1, n2: 2, and none of the"));
    assert_eq!(world.text().nodes.len(), 2);
}

#[test]
fn a_witness_that_nobody_hears_may_vote_for_the_dead_unless_a_person_knows_better() {
    let mut world = bereft(2, &[2], AlgorithmWish::Auto);
    world.witness().absence = None;
    let (found, sentence) = blocker(&world);
    assert_eq!(found, Blocker::HostNotConnected);
    assert!(sentence.contains("kubectl pvecm host away w1"), "{sentence}");
    // Of a device that is none of ours nobody here can tell.
    world.desired.device = None;
    assert_eq!(proven(&world).risk(), Risk::Recovery);
    let world = bereft(2, &[2], AlgorithmWish::Auto).lent();
    assert_eq!(proven(&world).risk(), Risk::Recovery);
}

#[test]
fn where_the_witness_answers_its_vote_is_what_is_missing_if_it_is_enough() {
    let mut world = bereft(2, &[2], AlgorithmWish::Auto);
    world.witness().connected = true;
    let (found, sentence) = blocker(&world);
    assert_eq!(found, Blocker::NotQuorate);
    assert!(sentence.contains("nothing but the vote of w1, which answers"), "{sentence}");
    let mut world = bereft(4, &[2, 3, 4], AlgorithmWish::FfSplit);
    world.witness().connected = true;
    assert_eq!(proven(&world).risk(), Risk::Recovery);
}

/// What only the witness can see: a machine on the other side of a cut.
#[test]
fn a_dead_one_that_is_connected_to_the_witness_stops_it() {
    let mut world = bereft(4, &[2, 3, 4], AlgorithmWish::FfSplit);
    world.witness().connected = true;
    world.witness().voters.insert("10.0.0.3".parse().unwrap());
    let (found, sentence) = blocker(&world);
    assert_eq!(found, Blocker::DeadIsSeen);
    assert!(
        sentence.contains("n3 is declared dead") && sentence.contains("connected to the witness")
    );
    // What it said before it fell silent is old.
    world.witness().connected = false;
    assert_eq!(proven(&world).risk(), Risk::Recovery);
}

#[test]
fn one_of_two_that_waits_for_the_dead_one_gets_quorum_and_a_file_without_two_node() {
    let mut world = waiting();
    insta::assert_snapshot!(round(&mut world));
    assert!(!world.text().quorum.two_node);
    world.host(1).link_faults.clear();
    round(&mut world);
    settles(&world);
}

#[test]
fn one_of_two_that_has_quorum_by_two_node_takes_the_dead_one_off_with_it() {
    let mut world = waiting();
    (world.host(1).quorate, world.host(1).pmxcfs_writable) = (true, true);
    let said = round(&mut world);
    assert!(
        said.contains("Take n2, node 2, off the list, and `two_node` out (Write, NodeRestart)"),
        "{said}"
    );
    assert!(!said.contains("Lend"), "{said}");
    // A member that only leaves is not dead: both are quorate by themselves meanwhile.
    let mut world = waiting();
    (world.host(1).quorate, world.host(1).pmxcfs_writable) = (true, true);
    world.host(2).absence = None;
    world.host(2).stop();
    world.host(2).connected = true;
    world.desired.nodes.truncate(1);
    assert_eq!(blocker(&world).0, Blocker::QuorumOptionsNotSupported);
}

#[test]
fn whoever_could_be_a_second_cluster_by_the_witness_or_alone_is_named_too() {
    let said = |world: &World| planned(world).report.sentence;
    let of_two = said(&bereft(2, &[2], AlgorithmWish::Auto));
    assert!(of_two.contains("n2, whose 1 of 3 votes and the witness are enough"));
    assert!(said(&waiting()).contains("a second quorate cluster if it runs, by `two_node`"));
}

/// What stays in force until corosync starts anew, and what nobody here has measured.
#[test]
fn options_that_a_reload_does_not_take_back_are_for_a_person() {
    for option in ["wait_for_all: 1", "last_man_standing: 1", "expected_votes: 3", "two_node: 1"] {
        let mut world = lost();
        world.rewrite(|text| text.replace("quorum {", &format!("quorum {{\n  {option}")));
        let (found, sentence) = blocker(&world);
        assert_eq!(found, Blocker::QuorumOptionsNotSupported);
        assert!(sentence.contains("pvecm expected"), "{sentence}");
    }
}

#[test]
fn where_all_are_dead_that_is_said() {
    let (found, said) = blocker(&World::running(2, &[0]).without(&[1, 2]));
    assert_eq!(found, Blocker::NoVotes, "{said}");
    assert!(said.contains("every member is declared dead"), "{said}");
}

#[test]
fn a_stopped_corosync_is_not_evidence_that_a_dead_node_runs() {
    let mut world = lost();
    let survivor = world.host(1);
    survivor.running_version = None;
    survivor.members.clear();
    survivor.link_faults.clear();
    assert_eq!(blocker(&world).0, Blocker::NotQuorate);
}
