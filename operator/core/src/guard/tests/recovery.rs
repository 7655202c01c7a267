//! Tests of the guards on quorum recovery.

use super::{proposed, verdict};
use crate::change::{Action, ConfText, Course, Parent, Risk, Stage};
use crate::conf::{Document, SectionPath, edit};
use crate::guard::Refusal;
use crate::ids::ConfigVersion;
use crate::plan::tests::recovery::{bereft, waiting};
use crate::plan::tests::world::{World, host, id};
use crate::situation::qdevice::AlgorithmWish;

/// Two of five nodes survive, with 2 of 5 votes.
pub(super) fn lost() -> World {
    World::running(5, &[0]).without(&[2, 4, 5])
}

/// Plans, lets the callback `spoil` change the cluster's state, and then runs the safety checks
/// (guards) on the plan.
fn after(spoil: impl FnOnce(&mut World)) -> Result<(), Refusal> {
    let mut world = lost();
    let plan = proposed(&world);
    spoil(&mut world);
    world.prove(plan).map(drop)
}

fn lowering(
    stages: &mut [Stage],
) -> (&mut u32, &mut std::collections::BTreeSet<crate::ids::NodeId>) {
    match stages[0].actions.get_mut(&host(3)).unwrap().first_mut().unwrap() {
        Action::SetExpectedVotes { votes, dead } => (votes, dead),
        other => panic!("{other:?}"),
    }
}

#[test]
fn accepts_the_planners_recoveries() {
    let worlds = [
        lost(),
        World::running(2, &[0]).without(&[1]),
        World::running(3, &[0, 1]).without(&[1, 2]),
        bereft(2, &[1], AlgorithmWish::Auto),
        bereft(4, &[1, 3], AlgorithmWish::Lms),
        waiting(),
    ];
    for world in worlds {
        assert_eq!(verdict(&world, |_| ()), Ok(()));
    }
}

/// Two quorate partitions would each start the other's guests.
#[test]
fn refuses_to_recover_a_cluster_with_enough_votes() {
    let quorate = after(|world| {
        for number in [1, 3] {
            world.host(number).quorate = true;
        }
    });
    assert_eq!(quorate, Err(Refusal::RecoveryNotNeeded { host: host(1) }));
    // Three of four votes are enough, so quorum is missing for another reason.
    let mut world = World::running(4, &[0]).without(&[4]);
    let mut plan = proposed(&world);
    let votes = Action::SetExpectedVotes { votes: 3, dead: [id(4)].into() };
    let mut lower = proposed(&lost()).stages.remove(0);
    lower.config =
        ConfText::new(ConfigVersion(7), world.host(1).pmxcfs_file.clone().unwrap().text.unwrap());
    lower.actions = [1, 2, 3].map(|number| (host(number), vec![votes.clone()])).into();
    plan.stages.insert(0, lower);
    for number in [1, 2, 3] {
        world.host(number).quorate = false;
    }
    let enough = world.prove(plan);
    assert_eq!(enough, Err(Refusal::RecoveryNotNeeded { host: host(1) }));
}

/// A machine that still runs in another partition would be a second cluster with the same guests.
#[test]
fn a_node_that_is_not_declared_dead_keeps_its_vote() {
    let taken_back = after(|world| world.host(2).absence = None);
    assert!(matches!(taken_back, Err(Refusal::ViewNotSound { .. })), "{taken_back:?}");
    // A node that only stopped in order to leave could come back if it is listed again.
    let leaves = after(|world| {
        let view = world.host(4);
        (view.absence, view.connected, view.running_version) = (None, true, None);
        view.members.clear();
        world.desired.nodes.remove(3);
    });
    assert_eq!(leaves, Err(Refusal::NotBuried { stage: 2 }));
    let other = verdict(&lost(), |stages| {
        lowering(stages).1.remove(&id(5));
    });
    assert_eq!(other, Err(Refusal::RecoveryNotWhole { stage: 1 }));
    let fewer = verdict(&lost(), |stages| *lowering(stages).0 = 1);
    assert_eq!(fewer, Err(Refusal::RecoveryNotWhole { stage: 1 }));
}

#[test]
fn refuses_a_recovery_when_a_dead_node_reappears() {
    let seen = Err(Refusal::DeadIsSeen { host: host(4) });
    assert_eq!(after(|world| world.host(4).connected = true), seen);
    let link = |world: &mut World| world.host(3).link_faults.retain(|(_, node)| *node != id(4));
    assert_eq!(after(link), seen);
    let member = after(|world| world.host(3).members.extend([id(4)]));
    assert!(matches!(member, Err(Refusal::ViewNotSound { .. })), "{member:?}");
}

/// A survivor that is left out of the recovery would keep counting votes by the old nodelist.
#[test]
fn all_survivors_must_take_part_in_one_membership() {
    let left_out = verdict(&lost(), |stages| drop(stages[0].actions.remove(&host(3))));
    assert_eq!(left_out, Err(Refusal::RecoveryNotWhole { stage: 1 }));
    let apart = after(|world| world.host(3).ring = Some("3.7".to_owned()));
    assert!(matches!(apart, Err(Refusal::ViewNotSound { .. })), "{apart:?}");
    let disconnected = after(|world| world.host(3).connected = false);
    assert!(matches!(disconnected, Err(Refusal::ViewNotSound { .. })), "{disconnected:?}");
}

/// The reload would reset the expected votes. Quorum would be lost again, with HA armed by then.
#[test]
fn refuses_to_leave_a_dead_node_listed() {
    let stays = verdict(&lost(), |stages| {
        let parent = Document::parse(stages[0].config.text.as_bytes());
        let kept =
            edit::remove_node(&parent, id(2)).and_then(|text| edit::remove_node(&text, id(4)));
        super::edited(&mut stages[1].config, |text| {
            edit::set_version(&kept.unwrap(), Document::version(text).unwrap()).unwrap()
        });
        for own in stages[1].actions.values_mut() {
            own.pop();
        }
        stages.truncate(2);
    });
    assert_eq!(stays, Err(Refusal::RecoveryNotWhole { stage: 2 }));
    let only_lowered = verdict(&lost(), |stages| stages.truncate(1));
    assert!(only_lowered.is_err(), "{only_lowered:?}");
}

#[test]
fn expected_votes_are_lowered_only_in_a_recoverys_first_stage() {
    let again = verdict(&lost(), |stages| {
        let config = stages[1].config.clone();
        stages.push(Stage { config, ..stages[0].clone() });
    });
    assert_eq!(again, Err(Refusal::RecoveryNotWhole { stage: 3 }));
    let mut world = World::running(3, &[0]);
    world.desired.nodes.pop();
    let elsewhere = verdict(&world, |stages| {
        let lower = Action::SetExpectedVotes { votes: 2, dead: [id(3)].into() };
        stages[0].actions.insert(host(1), vec![lower]);
    });
    assert!(matches!(elsewhere, Err(Refusal::RecoveryNotNeeded { .. })), "{elsewhere:?}");
}

/// A rollout policy that allows restarts without approval must not let a quorum recovery start.
#[test]
fn recovery_must_declare_its_risk() {
    for stage in [0, 1] {
        let hidden = verdict(&lost(), |stages| stages[stage].risk = Risk::Outage);
        assert_eq!(hidden, Err(Refusal::RiskHidden { stage: stage + 1 }));
    }
}

#[test]
fn only_a_recovery_removes_several_nodes_at_once() {
    let refused = verdict(&lost(), |stages| {
        stages.remove(0);
        assert_eq!(stages[0].course, Course::Write);
    });
    assert!(refused.is_err(), "{refused:?}");
}

/// The other node and the witness may be a quorate partition.
#[test]
fn refuses_a_recovery_while_the_witness_may_vote() {
    let verdict = |world: World, spoil: fn(&mut World)| {
        let mut world = world;
        let plan = proposed(&world);
        spoil(&mut world);
        world.prove(plan).map(drop)
    };
    let may_vote = Err(Refusal::WitnessMayVote { host: "w1".parse().unwrap() });
    let two = || bereft(2, &[2], AlgorithmWish::Auto);
    assert_eq!(verdict(two(), |world| world.witness().absence = None), may_vote);
    assert_eq!(verdict(two(), |world| world.witness().connected = true), may_vote);
    let four = || bereft(4, &[2, 3, 4], AlgorithmWish::FfSplit);
    assert_eq!(verdict(four(), |world| world.witness().connected = true), Ok(()));
    // Refused if the witness reports a dead node as connected.
    let there = |world: &mut World| {
        world.witness().connected = true;
        world.witness().voters.insert("10.0.0.4".parse().unwrap());
    };
    assert_eq!(verdict(four(), there), Err(Refusal::DeadIsSeen { host: host(4) }));
}

/// If the QDevice were still expected, the survivor would have only one of two votes.
#[test]
fn recovery_must_remove_the_qdevice_and_two_node() {
    let world = bereft(2, &[2], AlgorithmWish::Auto);
    let device = world.text().quorum.device.unwrap();
    let stays = verdict(&world, |stages| {
        for stage in &mut stages[1..] {
            super::edited(&mut stage.config, |text| edit::set_device(text, &device).unwrap());
        }
    });
    assert!(stays.is_err(), "{stays:?}");
    let quorum = SectionPath::top("quorum");
    let two_node = |text: &Document| edit::set(text, &quorum, "two_node", "1").unwrap();
    let stays = verdict(&waiting(), |stages| super::edited(&mut stages[1].config, two_node));
    assert_eq!(stays, Err(Refusal::ArithmeticUnknown { stage: 2 }));
    let more = verdict(&world, |stages| {
        let start = Action::StartDevice {};
        stages[2].actions = [(host(1), vec![start])].into();
    });
    assert_eq!(more, Err(Refusal::RecoveryNotWhole { stage: 3 }));
}

/// corosync keeps `wait_for_all` across a reload, even if the file no longer has it.
#[test]
fn refuses_a_recovery_that_drops_wait_for_all() {
    let mut world = lost();
    let mut plan = proposed(&world);
    let conf = world.rewrite(|text| text.replace("quorum {", "quorum {\n  wait_for_all: 1"));
    plan.parent = Some(Parent { version: conf.version, digest: conf.digest });
    plan.stages[0].config = conf.clone();
    let back = plan.stages[1].back.as_mut().unwrap();
    let version = back.version;
    let old = edit::set_version(&Document::parse(conf.text.as_bytes()), version).unwrap();
    *back = ConfText::new(version, String::from_utf8(old.to_bytes()).unwrap());
    let refusal = world.prove(plan).map(drop);
    assert_eq!(refusal, Err(Refusal::ArithmeticUnknown { stage: 2 }));
}

/// With `two_node`, each node is quorate alone. A node that merely stopped is quorate again when it
/// starts.
#[test]
fn two_node_is_removed_only_with_a_dead_node() {
    let mut world = waiting();
    (world.host(1).quorate, world.host(1).pmxcfs_writable) = (true, true);
    assert_eq!(verdict(&world, |_| ()), Ok(()));
    let plan = proposed(&world);
    world.host(2).stop();
    (world.host(2).absence, world.host(2).connected) = (None, true);
    world.desired.nodes.truncate(1);
    let refusal = world.prove(plan).map(drop);
    assert!(refusal.is_err(), "{refusal:?}");
}
