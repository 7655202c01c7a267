//! Recovery of quorum after the missing nodes are declared dead.

use super::goldens::{proven, round, settles};
use super::world::{World, host, id};
use crate::change::{Action, Course, Risk};
use crate::conf::TRANSPORT;
use crate::plan::{Proposal, State};
use crate::pve::ha::HaState;
use crate::reason::Cause;
use crate::situation::observed::Absence;
use crate::situation::qdevice::AlgorithmWish;

fn planned(world: &World) -> Proposal {
    world.propose()
}

fn blocker(world: &World) -> (Cause, String) {
    let Proposal { report, .. } = planned(world);
    match report.state {
        State::Blocked(blocker) => (blocker, report.sentence),
        other => panic!("{other:?}: {}", report.sentence),
    }
}

/// Two of three nodes are dead.
fn lost() -> World {
    World::running(3, &[0]).without(&[2, 3])
}

#[test]
fn the_survivor_of_three_removes_both_dead_nodes_at_once() {
    let mut world = lost();
    insta::assert_snapshot!(round(&mut world));
    assert_eq!(world.text().nodes.len(), 1);
    world.host(1).link_faults.clear();
    let output = round(&mut world);
    assert!(output.contains("Rotate the authkey to generation 1"), "{output}");
    settles(&world);
}

#[test]
fn a_cluster_that_is_being_dissolved_recovers_first() {
    let mut world = lost();
    world.desired.dissolves = true;
    assert!(round(&mut world).contains("Recover quorum on n1"));
    assert!(round(&mut world).contains("Dissolve the cluster"));
}

/// A removal that was requested before the failure must not block the recovery.
#[test]
fn a_leaving_member_takes_part_in_the_recovery() {
    let mut world = World::running(4, &[0]).without(&[2, 3]);
    world.desired.nodes.pop();
    let output = round(&mut world);
    assert!(output.contains("Recover quorum on n1, n4 without n2, n3"), "{output}");
    assert_eq!(world.text().nodes.len(), 2);
}

#[test]
fn reinstalled_nodes_rejoin_one_by_one() {
    let mut world = lost();
    round(&mut world);
    world.host(1).link_faults.clear();
    round(&mut world);
    for number in [2, 3] {
        let fresh = World::new(3).observed.hosts.remove(&host(number)).unwrap();
        world.observed.hosts.insert(host(number), fresh);
        // It gets the key of the cluster that it joins.
        world.host(number).authkey = world.host(1).authkey;
        let plan = planned(&world).plan.unwrap();
        let mut actions = plan.stages.iter().flat_map(|stage| stage.actions.values().flatten());
        let cleanup = actions.find_map(|action| match action {
            Action::Sweep(gone) => Some(gone.keeps_key),
            _other => None,
        });
        assert_eq!(
            cleanup,
            Some(None),
            "the new node would inherit its predecessor's query-only key"
        );
        let output = round(&mut world);
        assert!(output.contains(&format!("Join n{number} to the cluster")), "{output}");
    }
    assert_eq!(world.text().nodes.len(), 3);
    let numbers: Vec<_> = world.text().nodes.iter().map(|node| node.id).collect();
    assert_eq!(numbers, [1, 4, 5].map(id), "the IDs of dead nodes are not reused");
}

#[test]
fn the_summary_warns_if_the_dead_nodes_could_form_a_second_quorum() {
    let output = |world: &World| planned(world).report.sentence;
    let warns = "without n2, n3, whose 2 of 3 votes would form a second quorate cluster";
    assert!(output(&lost()).contains(warns), "{}", output(&lost()));
    let half = World::running(2, &[0]).without(&[2]);
    assert!(!output(&half).contains("second"), "{}", output(&half));
}

#[test]
fn all_survivors_act_and_the_plan_has_recovery_risk() {
    let world = World::running(5, &[0]).without(&[2, 4, 5]);
    let plan = planned(&world).plan.unwrap();
    assert_eq!(plan.risk(), Risk::Recovery);
    let lower = Action::SetExpectedVotes { votes: 2, dead: [2, 4, 5].map(id).into() };
    let expected = [1, 3].map(|number| (host(number), vec![lower.clone()]));
    assert_eq!(plan.stages[0].actions, expected.into());
    assert_eq!(plan.stages[1].course, Course::Write);
    assert_eq!(plan.stages[1].actions[&host(3)].len(), 3, "each survivor records every tombstone");
}

#[test]
fn no_recovery_is_planned_if_the_survivors_have_enough_votes() {
    let world = World::running(4, &[0]).without(&[4]);
    let output = planned(&world).plan.unwrap().summary;
    assert!(output.contains("Remove n4 from the cluster prod (declared dead)"), "{output}");
    // The survivors have enough votes, so lowering the expected votes would not restore quorum.
    let mut world = world;
    for number in 1..4 {
        world.host(number).quorate = false;
    }
    assert_eq!(blocker(&world).0, Cause::NotQuorate);
}

#[test]
fn no_recovery_is_planned_for_a_quorate_partition_or_a_stopped_leaving_node() {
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
fn a_missing_node_that_is_not_declared_dead_blocks_the_recovery() {
    let mut world = World::running(5, &[0]).without(&[2, 4, 5]);
    world.host(2).absence = None;
    assert_eq!(blocker(&world).0, Cause::HostNotConnected);
    let mut world = World::running(5, &[0]).without(&[2, 4, 5]);
    world.host(3).members = [id(3)].into();
    world.host(3).ring = Some("3.d".to_owned());
    world.host(1).members = [id(1)].into();
    world.host(1).ring = Some("1.d".to_owned());
    let (found, message) = blocker(&world);
    assert_eq!(found, Cause::NotQuorate);
    assert!(message.contains("n1 (node 1) sees the nodes 1,"), "{message}");
}

#[test]
fn a_reachable_dead_node_blocks_the_recovery() {
    let spoils: [fn(&mut World); 3] = [
        |world| world.host(2).connected = true,
        |world| world.host(1).members.extend([id(2)]),
        |world| world.host(1).link_faults.clear(),
    ];
    for spoil in spoils {
        let mut world = lost();
        spoil(&mut world);
        assert_eq!(blocker(&world).0, Cause::DeadIsSeen);
    }
}

/// Guests cannot be moved without quorum, so they must not block the recovery.
#[test]
fn guests_of_dead_nodes_do_not_block_the_recovery_and_are_kept() {
    let mut world = lost();
    world.host(2).guests = [100].into();
    world.host(1).ha = HaState::Active;
    let output = round(&mut world);
    // The SSH keys stay, so that a dead node can ask the survivors before it starts.
    assert!(!output.contains("Archive the files of"), "{output}");
}

#[test]
fn a_recovery_needs_knet() {
    let mut world = lost();
    world.host(1).started_with.insert(TRANSPORT.to_owned(), "udpu".to_owned());
    assert_eq!(blocker(&world).0, Cause::OldTransport);
}

#[test]
fn survivors_without_a_vote_cannot_recover() {
    let mut world = World::new(3);
    world.install(&[(1, 0), (2, 1), (3, 1)], &[0]);
    assert_eq!(blocker(&world.without(&[2, 3])).0, Cause::NoVotes);
}

/// A cluster with a QDevice in which these nodes are dead and the witness is off.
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

/// Two nodes with `two_node`. The second is dead, and the first has rebooted and waits for it.
pub(crate) fn waiting() -> World {
    let mut world = World::running(2, &[0]);
    world.rewrite(|text| text.replace("quorum {", "quorum {\n  two_node: 1"));
    world.without(&[2])
}

#[test]
fn the_survivor_of_two_recovers_without_the_witness() {
    let mut world = bereft(2, &[2], AlgorithmWish::Auto);
    insta::assert_snapshot!(round(&mut world));
    assert!(world.text().quorum.device.is_none());
    assert!(!world.host(1).device.enabled);
    world.host(1).link_faults.clear();
    round(&mut world);
    settles(&world);
}

#[test]
fn two_of_four_recover_and_restore_the_qdevice_when_the_witness_returns() {
    for algorithm in [AlgorithmWish::FfSplit, AlgorithmWish::Lms] {
        let mut world = bereft(4, &[3, 4], algorithm);
        round(&mut world);
        assert_eq!((world.text().nodes.len(), world.text().quorum.device.is_none()), (2, true));
        for number in [1, 2] {
            world.host(number).link_faults.clear();
        }
        round(&mut world);
        assert_eq!(blocker(&world).0, Cause::HostNotConnected, "w1 is waited for");
        (world.witness().connected, world.witness().absence) = (true, None);
        round(&mut world);
        settles(&world);
        assert!(world.text().quorum.device.is_some());
    }
}

/// Two of three nodes are a majority, but not when the votes of an lms QDevice are expected too.
#[test]
fn the_votes_of_an_lms_qdevice_count_as_missing() {
    let mut world = bereft(3, &[3], AlgorithmWish::Lms);
    assert!(
        round(&mut world).contains("Lower the expected votes to 2 without the QDevice on n1, n2")
    );
    assert_eq!(world.text().nodes.len(), 2);
}

#[test]
fn an_unreachable_witness_blocks_the_recovery_until_it_is_declared_away() {
    let mut world = bereft(2, &[2], AlgorithmWish::Auto);
    world.witness().absence = None;
    let (found, message) = blocker(&world);
    assert_eq!(found, Cause::HostNotConnected);
    assert!(message.contains("kubectl pvecm host away w1"), "{message}");
    // An unmanaged QDevice cannot be checked.
    world.desired.device = None;
    assert_eq!(proven(&world).risk(), Risk::Recovery);
    let world = bereft(2, &[2], AlgorithmWish::Auto).lent();
    assert_eq!(proven(&world).risk(), Risk::Recovery);
}

#[test]
fn a_reachable_witness_blocks_the_recovery_if_its_vote_would_suffice() {
    let mut world = bereft(2, &[2], AlgorithmWish::Auto);
    world.witness().connected = true;
    let (found, message) = blocker(&world);
    assert_eq!(found, Cause::NotQuorate);
    assert!(message.contains("only lack the vote of w1, which is reachable"), "{message}");
    let mut world = bereft(4, &[2, 3, 4], AlgorithmWish::FfSplit);
    world.witness().connected = true;
    assert_eq!(proven(&world).risk(), Risk::Recovery);
}

/// The second node died after the QDevice was written to corosync.conf, but before any daemon was
/// started. The witness's vote will never come.
#[test]
fn a_reachable_witness_does_not_block_the_recovery_if_no_survivor_asks_for_its_vote() {
    let mut world = bereft(2, &[2], AlgorithmWish::Auto);
    world.witness().connected = true;
    (world.host(1).device.enabled, world.host(1).device.alive) = (false, false);
    assert_eq!(proven(&world).risk(), Risk::Recovery);
    world.witness().voters.insert("10.0.0.2".parse().unwrap());
    assert_eq!(blocker(&world).0, Cause::DeadIsSeen);
}

/// n2 was off while corosync-qdevice was started on the other nodes.
#[test]
fn a_survivor_that_lacks_only_the_qdevice_daemon_gets_it_started() {
    let mut world = bereft(4, &[3, 4], AlgorithmWish::FfSplit);
    world.witness().connected = true;
    (world.host(1).quorate, world.host(1).pmxcfs_writable) = (true, true);
    world.host(1).device.casts = true;
    (world.host(2).device.enabled, world.host(2).device.alive) = (false, false);
    world.host(2).device.casts = false;
    let plan = proven(&world);
    let summaries: Vec<_> = plan.stages.iter().map(|stage| stage.summary.as_str()).collect();
    assert_eq!(summaries, ["Start corosync-qdevice on n2 and wait for its votes"]);
    world.desired.device = None;
    let (found, message) = blocker(&world);
    assert_eq!(found, Cause::QuorumNeedsQdevice);
    assert!(message.contains("run `systemctl enable --now corosync-qdevice`"), "{message}");
}

/// Only the witness can see a node on the other side of a network split.
#[test]
fn a_dead_node_that_is_connected_to_the_witness_blocks_the_recovery() {
    let mut world = bereft(4, &[2, 3, 4], AlgorithmWish::FfSplit);
    world.witness().connected = true;
    world.witness().voters.insert("10.0.0.3".parse().unwrap());
    let (found, message) = blocker(&world);
    assert_eq!(found, Cause::DeadIsSeen);
    assert!(
        message.contains("n3 is declared dead") && message.contains("connected to the witness")
    );
    // The last report of a disconnected witness is outdated.
    world.witness().connected = false;
    assert_eq!(proven(&world).risk(), Risk::Recovery);
}

#[test]
fn the_recovery_of_a_two_node_cluster_removes_two_node() {
    let mut world = waiting();
    insta::assert_snapshot!(round(&mut world));
    assert!(!world.text().quorum.two_node);
    world.host(1).link_faults.clear();
    round(&mut world);
    settles(&world);
}

#[test]
fn a_quorate_survivor_removes_the_dead_node_together_with_two_node() {
    let mut world = waiting();
    (world.host(1).quorate, world.host(1).pmxcfs_writable) = (true, true);
    let output = round(&mut world);
    assert!(
        output.contains(
            "Remove n2 (node 2) from the nodelist, and remove `two_node` (Write, NodeRestart)"
        ),
        "{output}"
    );
    assert!(!output.contains("a temporary vote"), "{output}");
    // A leaving member is not dead. With `two_node`, each node would be quorate on its own.
    let mut world = waiting();
    (world.host(1).quorate, world.host(1).pmxcfs_writable) = (true, true);
    world.host(2).absence = None;
    world.host(2).stop();
    world.host(2).connected = true;
    world.desired.nodes.truncate(1);
    assert_eq!(blocker(&world).0, Cause::QuorumOptionsNotSupported);
}

#[test]
fn the_summary_warns_of_a_second_quorum_through_the_witness_or_two_node() {
    let output = |world: &World| planned(world).report.sentence;
    let of_two = output(&bereft(2, &[2], AlgorithmWish::Auto));
    assert!(of_two.contains("n2, whose 1 of 3 votes plus the witness would form"));
    assert!(output(&waiting()).contains("a second quorate cluster through `two_node` if it runs"));
}

/// These options stay active until corosync restarts, or are untested.
#[test]
fn other_quorum_options_need_a_manual_recovery() {
    for option in ["wait_for_all: 1", "last_man_standing: 1", "expected_votes: 3", "two_node: 1"] {
        let mut world = lost();
        world.rewrite(|text| text.replace("quorum {", &format!("quorum {{\n  {option}")));
        let (found, message) = blocker(&world);
        assert_eq!(found, Cause::QuorumOptionsNotSupported);
        assert!(message.contains("pvecm expected"), "{message}");
    }
}

#[test]
fn reports_that_all_members_are_dead() {
    let (found, output) = blocker(&World::running(2, &[0]).without(&[1, 2]));
    assert_eq!(found, Cause::NoVotes, "{output}");
    assert!(output.contains("every member is declared dead"), "{output}");
}

#[test]
fn a_stopped_corosync_is_not_evidence_that_a_dead_node_runs() {
    let mut world = lost();
    let survivor = world.host(1);
    survivor.running_version = None;
    survivor.members.clear();
    survivor.link_faults.clear();
    assert_eq!(blocker(&world).0, Cause::NotQuorate);
}

#[test]
fn a_node_that_returns_after_a_recovery_keeps_the_guests_in_its_directory() {
    let mut world = lost();
    round(&mut world);
    world.host(1).link_faults.clear();
    round(&mut world);
    let fresh = World::new(3).observed.hosts.remove(&host(2)).unwrap();
    world.observed.hosts.insert(host(2), fresh);
    world.host(1).node_directories.leftover.insert("n2".parse().unwrap(), 1);
    let plan = proven(&world);
    assert!(plan.summary.contains("with its guests' configurations"), "{}", plan.summary);
    let mut actions = plan.stages.iter().flat_map(|stage| stage.actions.values().flatten());
    assert!(!actions.any(|action| matches!(action, Action::Sweep(_))));
}
