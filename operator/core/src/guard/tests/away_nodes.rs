//! Tests of the guards on members that are away.

use super::{edited, proposed, verdict};
use crate::change::{Action, Course, Plan, Probe, Proposed, Stage};
use crate::conf::{Cipher, Hash, TotemOptions, edit};
use crate::guard::Refusal;
use crate::plan::tests::world::{World, host, id, link, moved};
use crate::situation::observed::{Absence, Claim};

/// Three nodes. A link moves while n3 is away.
fn moving() -> World {
    let mut world = World::running(3, &[0]).away(3);
    moved(&mut world.desired.links[0]);
    world
}

/// Plans, lets the callback `spoil` change the cluster's state, and then runs the safety checks
/// (guards) on the plan.
fn judged(spoil: fn(&mut World)) -> Result<(), Refusal> {
    let plan = proposed(&moving());
    let mut world = moving();
    spoil(&mut world);
    world.prove(plan).map(drop)
}

#[test]
fn accepts_a_plan_that_leaves_out_an_away_node() {
    assert_eq!(judged(|_| ()), Ok(()));
}

/// Without the declaration, an unreachable node may still be running and would be cut off.
#[test]
fn leaves_out_only_nodes_that_are_away_and_unreachable() {
    let refused = |spoil: fn(&mut World)| {
        let verdict = judged(spoil);
        assert!(matches!(verdict, Err(Refusal::ViewNotSound { .. })), "{verdict:?}");
    };
    refused(|world| world.host(3).absence = None);
    refused(|world| {
        world.host(3).absence = Some(Absence { is_dead: false, because: String::new() });
        world.host(2).members.insert(id(3));
    });
    refused(|world| world.host(1).link_faults.clear());
    refused(|world| world.host(3).connected = true);
    refused(|world| world.host(3).claim = Claim::Other("test".to_owned()));
    refused(|world| world.host(3).witness = true);
    // The host never joined, so it has no state of this cluster to return with.
    refused(|world| {
        let absence = world.host(3).absence.clone();
        *world.host(3) = World::new(3).host(3).clone();
        (world.host(3).absence, world.host(3).connected) = (absence, false);
    });
}

/// The node is a healthy member again, but no stage includes it.
#[test]
fn refuses_to_leave_out_a_node_that_has_returned() {
    let plan = proposed(&moving());
    let mut world = World::running(3, &[0]);
    moved(&mut world.desired.links[0]);
    world.host(3).absence = moving().host(3).absence.clone();
    let verdict = world.prove(plan).map(drop);
    assert_eq!(verdict, Err(Refusal::WrongGroup { stage: 1 }));
}

#[test]
fn refuses_a_stage_that_waits_for_an_away_node() {
    let refused = verdict(&moving(), |stages| {
        stages[1].group.insert(id(3), host(3));
    });
    assert_eq!(refused, Err(Refusal::WrongGroup { stage: 2 }));
    let refused = verdict(&moving(), |stages| {
        let all = Probe::Membership { nodes: [1, 2, 3].map(id).into() };
        let probes = stages[1].probes.iter_mut();
        for probe in probes.filter(|probe| matches!(probe, Probe::Membership { .. })) {
            *probe = all.clone();
        }
    });
    assert!(matches!(refused, Err(Refusal::Unproven { stage: 2, .. })), "{refused:?}");
}

/// Plans with all nodes present, then marks one as away and removes it from the stages.
fn without(fourth: u32, spoil: fn(&mut World)) -> (World, Plan<Proposed>) {
    let make = || {
        let mut world = World::running(4, &[0]);
        let fifth = World::new(5).host(5).clone();
        world.observed.hosts.insert(host(5), fifth);
        world
    };
    let mut whole = make();
    spoil(&mut whole);
    let mut plan = proposed(&whole);
    for stage in &mut plan.stages {
        stage.group.remove(&id(fourth));
        stage.actions.remove(&host(fourth));
        for probe in &mut stage.probes {
            if let Probe::Membership { nodes } = probe {
                nodes.retain(|node| *node != id(fourth));
            }
        }
    }
    let mut world = make().away(fourth);
    spoil(&mut world);
    (world, plan)
}

/// One vote is already missing, so another change of votes endangers quorum.
#[test]
fn refuses_vote_and_key_changes_while_a_node_is_away() {
    type Spoil = fn(&mut World);
    let spoils: [Spoil; 3] = [
        |world| world.node(1).votes = Some(2),
        |world| {
            let cipher = Some(Cipher::Aes256);
            let hash = Some(Hash::Sha512);
            world.desired.totem = TotemOptions { cipher, hash, ..TotemOptions::default() };
        },
        |world| world.desired.key_generation = 1,
    ];
    for (at, spoil) in spoils.into_iter().enumerate() {
        let (world, plan) = without(4, spoil);
        let verdict = world.prove(plan).map(drop);
        let is_named =
            matches!(&verdict, Err(Refusal::AwayIsNeeded { host: named, .. }) if *named == host(4));
        assert!(is_named, "{at}: {verdict:?}");
    }
}

#[test]
fn refuses_restarts_and_stops_while_a_node_is_away() {
    type Spoil = fn(&mut Vec<Stage>);
    let spoils: [Spoil; 2] = [
        |stages| drop(stages[0].actions.insert(host(2), vec![Action::ArmHa {}])),
        |stages| stages[0].course = Course::Outage,
    ];
    for spoil in spoils {
        let refused = verdict(&moving(), spoil);
        assert!(matches!(refused, Err(Refusal::AwayIsNeeded { .. })), "{refused:?}");
    }
}

/// An address that no interface has would be unreachable. Only the spec can state an away host's
/// future address.
#[test]
fn an_away_node_gets_only_a_known_or_specified_address() {
    let plan = proposed(&moving());
    let mut world = moving();
    world.host(3).addresses.clear();
    let verdict = world.prove(plan.clone()).map(drop);
    assert!(matches!(verdict, Err(Refusal::AddressNotOnHost { .. })), "{verdict:?}");
    world.node(3).addresses = [(link(0), "10.1.0.3".to_owned())].into();
    assert_eq!(world.prove(plan).map(drop), Ok(()));
    // For a connected host, only its interfaces count.
    let plan = proposed(&moving());
    let mut world = moving();
    world.node(2).addresses = [(link(0), "10.1.0.2".to_owned())].into();
    world.host(2).addresses.clear();
    let verdict = world.prove(plan).map(drop);
    assert!(matches!(verdict, Err(Refusal::AddressNotOnHost { .. })), "{verdict:?}");
}

#[test]
fn refuses_to_unlist_an_away_node() {
    let refused = verdict(&moving(), |stages| {
        edited(&mut stages[0].config, |text| edit::remove_node(text, id(3)).unwrap());
    });
    assert!(refused.is_err(), "{refused:?}");
}

/// With two nodes away, a cluster of five keeps its majority and a cluster of four does not.
#[test]
fn the_remaining_nodes_must_have_a_majority() {
    let world = |nodes: u32| {
        let mut world = World::running(nodes, &[0]).away(nodes).away(nodes - 1);
        for number in 1..nodes - 1 {
            world.host(number).members = (1..nodes - 1).map(id).collect();
        }
        world.desired.totem.token_millis = Some(5000);
        world
    };
    assert_eq!(verdict(&world(5), |_| ()), Ok(()));
    assert_eq!(
        verdict(&world(4), |_| ()),
        Err(Refusal::NotQuorate { stage: 1, present: 2, expected: 4 })
    );
}
