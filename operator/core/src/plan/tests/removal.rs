//! Removal of members.

use super::dead_nodes::dead;
use super::goldens::{round, settles};
use super::world::{World, host, id};
use crate::change::{Action, ConfText, Plan, Risk, Tombstone};
use crate::conf::{Document, edit};
use crate::guard::Refusal;
use crate::ids::Digest;
use crate::plan::State;
use crate::pve::ha::HaState;
use crate::pve::inventory::InventoryState;
use crate::pve::references::{Reference, ReferenceKind};
use crate::reason::Cause;
use crate::situation::desired::Removal;
use crate::situation::observed::{Absence, Claim, FileView};
use crate::situation::removed_nodes::is_listed;

/// A cluster of `from` nodes whose spec keeps the first `to`.
pub(super) fn shrinking(from: u32, to: usize) -> World {
    let mut world = World::running(from, &[0]);
    world.desired.nodes.truncate(to);
    world
}

#[test]
fn removes_a_member_that_is_not_in_the_spec() {
    let mut world = shrinking(4, 3);
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
}

#[test]
fn the_remaining_node_of_two_gets_a_temporary_vote() {
    let mut world = shrinking(2, 1);
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
    assert_eq!(world.text().nodes[0].votes(), 2, "a single node keeps its votes");
    world.node(1).votes = Some(1);
    settles(&world);
    world.desired.nodes.push(World::new(2).desired.nodes[1].clone());
    world.node(1).votes = None;
    let output = round(&mut world);
    assert!(!output.contains("a temporary vote"), "{output}");
    settles(&world);
    assert_eq!(world.text().nodes[0].votes(), 1);
}

#[test]
fn removes_members_one_by_one_highest_id_first() {
    let mut world = World::running(5, &[0]);
    world.desired.nodes.retain(|node| ["n2", "n4"].contains(&node.name.as_str()));
    let mut gone = Vec::new();
    for _ in 0..3 {
        let planned = world.propose();
        let plan = world.prove(planned.plan.unwrap()).unwrap();
        gone.push(plan.summary.split(' ').nth(1).unwrap().to_owned());
        world.apply(&plan);
    }
    assert_eq!(gone, ["n5", "n3", "n1"]);
    settles(&world);
}

#[test]
fn lowers_the_votes_of_a_leaving_member_one_by_one() {
    let mut world = World::new(3);
    world.install(&[(1, 1), (2, 1), (3, 3)], &[0]);
    world.desired.nodes.pop();
    let output = round(&mut world);
    assert!(
        output.contains("Remove a vote from n3 (3 -> 2)")
            && output.contains("Remove a vote from n3 (2 -> 1)"),
        "{output}"
    );
    settles(&world);
}

#[test]
fn a_removal_has_the_risk_of_a_node_restart() {
    let world = shrinking(3, 2);
    assert_eq!(world.propose().plan.unwrap().risk(), Risk::NodeRestart);
}

#[test]
fn removes_a_member_that_has_already_stopped() {
    let mut world = shrinking(4, 3);
    up_to(&mut world, 1);
    world.host(1).link_faults.insert((super::world::link(0), id(4)));
    let output = round(&mut world);
    assert!(output.contains("Remove n4 (node 4) from the nodelist"), "{output}");
    world.host(1).link_faults.clear();
    settles(&world);
}

#[test]
fn two_stopped_members_block_a_removal() {
    let mut world = shrinking(5, 3);
    for number in [4, 5] {
        world.host(number).stop();
    }
    for number in 1..4 {
        world.host(number).members = (1..4).map(id).collect();
    }
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::NotQuorate));
    assert!(planned.report.sentence.contains("n4, n5"), "{}", planned.report.sentence);
}

#[test]
fn an_interrupted_join_finishes_before_a_removal() {
    let mut world = shrinking(4, 3).unstarted(3);
    let planned = world.propose();
    assert_eq!(planned.report.waiting_for, ["Remove n4 from the cluster"]);
    let output = round(&mut world);
    assert!(output.contains("Start corosync and pmxcfs on n3"), "{output}");
    let output = round(&mut world);
    assert!(output.contains("Remove n4 (node 4) from the nodelist"), "{output}");
    settles(&world);
}

/// Applies the first `stages` stages of the next plan.
fn up_to(world: &mut World, stages: usize) {
    let whole = world.propose().plan.unwrap();
    let stages = whole.stages[..stages].to_vec();
    world.apply(&Plan::proposed(whole.parent, whole.generation, whole.summary, stages));
}

/// The node was alive when it was removed, so the record of its removal (tombstone) does not say
/// that it keeps the authkey.
#[test]
fn rotates_the_authkey_when_a_removed_node_dies_before_its_cleanup() {
    let mut world = shrinking(4, 3);
    up_to(&mut world, 2);
    let gone = world.host(4);
    gone.connected = false;
    gone.absence = Some(Absence { is_dead: true, because: "burnt".to_owned() });
    let output = round(&mut world);
    assert!(output.contains("Rotate the authkey to generation 1"), "{output}");
    settles(&world);
}

#[test]
fn finishes_a_removal_after_all_other_changes() {
    let mut world = shrinking(4, 3);
    up_to(&mut world, 2);
    world.node(1).votes = Some(2);
    let output = round(&mut world);
    assert!(output.contains("votes") && !world.host(4).is_empty(), "{output}");
    let mut with_guests = world.clone();
    with_guests.host(4).inventory_state = InventoryState::Read;
    with_guests.host(4).guests = [100].into();
    let planned = with_guests.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::StillReferenced));
    let mut disconnected = world.clone();
    disconnected.host(4).connected = false;
    settles(&disconnected);
    let output = round(&mut world);
    assert!(output.contains("Remove the cluster's files from n4"), "{output}");
    assert!(world.host(4).is_empty());
    settles(&world);
}

/// Makes n4 the only node of a separate cluster with the same name.
fn founds_its_own(world: &mut World) {
    let file = world.host(4).disk_file.clone().unwrap();
    let document = Document::parse(file.text.unwrap().as_bytes());
    let alone = [1, 2, 3]
        .map(id)
        .into_iter()
        .fold(document, |document, other| edit::remove_node(&document, other).unwrap());
    let own = ConfText::new(file.version.unwrap(), String::from_utf8(alone.to_bytes()).unwrap());
    let ConfText { version, digest, text } = own;
    world.host(4).disk_file = Some(FileView { version: Some(version), digest, text: Some(text) });
}

#[test]
fn a_node_that_is_added_again_finishes_its_removal_before_it_joins() {
    let mut world = shrinking(4, 3);
    up_to(&mut world, 2);
    world.desired.nodes.push(World::new(4).desired.nodes[3].clone());
    let spoils: [fn(&mut World); 5] = [
        |world| world.host(4).machine_id = Some("another".to_owned()),
        |world| world.host(4).claim = Claim::Free,
        |world| {
            for view in world.observed.hosts.values_mut() {
                let tombstones_before = std::mem::take(&mut view.tombstones).into_iter();
                view.tombstones =
                    tombstones_before.map(|gone| Tombstone { node_id: id(9), ..gone }).collect();
            }
        },
        |world| world.observed.hosts.values_mut().for_each(|view| view.tombstones.clear()),
        founds_its_own,
    ];
    for spoil in spoils {
        let mut modified = world.clone();
        modified.host(4).inventory_state = InventoryState::Read;
        spoil(&mut modified);
        let planned = modified.propose();
        assert_eq!(planned.report.state, State::Blocked(Cause::HostNotEmpty));
        let mut before = world.propose().plan.unwrap();
        // Without the record of the removal (tombstone), another safety check would refuse the
        // cleanup stage first.
        before.stages.truncate(1);
        let verdict = modified.prove(before);
        assert!(matches!(verdict, Err(Refusal::ActionMisplaced { stage: 1, .. })), "{verdict:?}");
    }
    let planned = world.propose();
    assert_eq!(planned.report.waiting_for, ["Join n4 to the cluster"]);
    let output = round(&mut world);
    assert!(output.contains("Remove the cluster's files from n4"), "{output}");
    let output = round(&mut world);
    assert!(output.contains("Add n4 to the nodelist as node 5"), "{output}");
    settles(&world);
}

#[test]
fn a_removed_node_that_received_the_new_nodelist_can_rejoin() {
    let mut world = shrinking(4, 3);
    up_to(&mut world, 2);
    world.desired.nodes.push(World::new(4).desired.nodes[3].clone());
    let file = world.host(1).disk_file.clone();
    world.host(4).pmxcfs_file.clone_from(&file);
    world.host(4).disk_file = file;
    let planned = world.propose();
    assert_eq!(planned.report.waiting_for, ["Join n4 to the cluster"], "{:?}", planned.report);
    assert!(round(&mut world).contains("Remove the cluster's files from n4"));
}

/// n5 is removed and disconnected, and its old file still lists n4.
#[test]
fn an_outdated_file_does_not_repeat_a_finished_removal() {
    let mut world = shrinking(5, 4);
    up_to(&mut world, 2);
    world.host(5).connected = false;
    world.desired.nodes.pop();
    let output = round(&mut world);
    assert!(output.contains("Remove the cluster's files from n4"), "{output}");
    settles(&world);
}

#[test]
fn a_node_that_never_started_is_only_removed_from_the_nodelist() {
    let mut world = shrinking(4, 3).unstarted(4);
    let plan = world.propose().plan.unwrap();
    let summaries: Vec<_> = plan.stages.iter().map(|stage| stage.summary.as_str()).collect();
    let expected =
        ["Remove n4 (node 4) from the nodelist", "Archive the files of n4 in /etc/pve on n1"];
    assert_eq!(summaries, expected);
    round(&mut world);
    world.observed.hosts.values_mut().for_each(|view| view.link_faults.clear());
    settles(&world);
}

#[test]
fn a_stopped_node_is_not_removed_while_another_never_started() {
    let mut world = shrinking(5, 4).unstarted(4);
    world.host(5).stop();
    for number in 1..4 {
        world.host(number).members.remove(&id(5));
    }
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::NotQuorate));
    let message = planned.report.sentence;
    assert!(message.contains("n4") && message.contains("n5"), "{message}");
}

#[test]
fn an_offline_member_blocks_a_removal() {
    let mut world = shrinking(4, 3);
    world.host(2).connected = false;
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::HostNotConnected));
    let mut world = shrinking(4, 3);
    world.host(2).running_version = None;
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::NotQuorate));
}

#[test]
fn a_disconnected_member_is_not_removed() {
    let mut world = shrinking(4, 3);
    world.host(4).connected = false;
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::HostNotConnected));
    assert!(planned.report.sentence.contains("n4 is to leave"), "{}", planned.report.sentence);
}

#[test]
fn guests_block_a_removal_and_are_listed() {
    let mut world = shrinking(4, 3);
    world.host(4).guests = (100..125).collect();
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::StillReferenced));
    let message = planned.report.sentence;
    assert!(message.contains("n4") && message.contains("100, 101"), "{message}");
    assert!(message.contains("119, 5 more"), "{message}");
    let mut world = shrinking(4, 3);
    world.host(1).guests = [100].into();
    assert_eq!(world.propose().report.state, State::Proposing);
}

#[test]
fn references_block_a_removal_and_are_listed() {
    for kind in ReferenceKind::ALL {
        let mut world = shrinking(4, 3);
        let reference = |name: &str| Reference { kind, name: name.to_owned(), names_others: true };
        world.host(4).references = [reference("one"), reference("two")].into();
        world.host(4).guests = [100].into();
        let planned = world.propose();
        assert_eq!(planned.report.state, State::Blocked(Cause::StillReferenced));
        let message = planned.report.sentence;
        let output = format!("{} one, two", kind.plural());
        assert!(message.contains("guests 100; ") && message.contains(&output), "{message}");
        world.host(4).guests.clear();
        let planned = world.propose();
        assert_eq!(planned.report.state, State::Blocked(Cause::StillReferenced));
        world.host(4).references.clear();
        world.host(1).references = [reference("one")].into();
        assert_eq!(world.propose().report.state, State::Proposing);
    }
}

/// Otherwise a host that is removed later would stay assigned to this cluster, and no other cluster
/// could use it.
#[test]
fn the_outdated_file_of_a_dead_node_does_not_count_as_the_nodelist() {
    let mut world = World::running(4, &[0]).without(&[4]);
    let dead = world.observed.hosts[&host(4)].clone();
    assert!(dead.pmxcfs_file.is_some() && is_listed(&world.observed, "n3"));
    world.observed = World::running(2, &[0]).observed;
    world.observed.hosts.insert(host(4), dead);
    assert!(!is_listed(&world.observed, "n3"));
    world.observed.hosts.retain(|name, _| *name == host(4));
    assert!(!is_listed(&world.observed, "n3"));
}

#[test]
fn an_active_watchdog_blocks_a_removal() {
    let mut world = shrinking(4, 3);
    world.host(2).ha = HaState::Active;
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::HaNotIdle));
}

#[test]
fn the_id_of_a_removed_node_is_never_reused() {
    let mut world = shrinking(3, 2);
    round(&mut world);
    world.desired.nodes.push(World::new(3).desired.nodes[2].clone());
    let output = round(&mut world);
    assert!(output.contains("Add n3 to the nodelist as node 4"), "{output}");
    settles(&world);
    let mut world = shrinking(3, 2);
    round(&mut world);
    world.desired.nodes.push(World::new(3).desired.nodes[2].clone());
    world.node(3).node_id = Some(id(3));
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::NodeIdTaken));
}

#[test]
fn remaining_members_keep_a_tombstone_and_the_removed_host_keeps_nothing() {
    let mut world = shrinking(3, 2);
    let proposed = world.propose().plan.unwrap();
    let [.., cleanup, leave] = proposed.stages.as_slice() else { panic!("{proposed:?}") };
    assert_eq!(leave.actions[&host(3)], [Action::LeaveCluster {}]);
    let [Action::Sweep(gone)] = cleanup.actions[&host(1)].as_slice() else { panic!("{cleanup:?}") };
    assert_eq!((gone.name.as_str(), cleanup.actions.len()), ("n3", 1));
    world.apply(&proposed);
    for number in [1, 2] {
        let tombstone = world.host(number).tombstones.first().unwrap().clone();
        assert_eq!(tombstone.name.as_str(), "n3");
        assert_eq!((tombstone.node_id, tombstone.machine_id.as_deref()), (id(3), Some("machine3")));
    }
    assert!(world.host(3).is_empty());
}

#[test]
fn a_joiner_inherits_the_tombstones_and_outlasts_the_original_members() {
    let mut world = shrinking(3, 2);
    round(&mut world);
    let spec = World::new(4).desired.nodes;
    let hosts = World::new(4).observed.hosts;
    world.observed.hosts.insert(host(4), hosts[&host(4)].clone());
    let stale = world.host(1).tombstones.first().unwrap().clone();
    let elsewhere = Tombstone { name: "n9".parse().unwrap(), node_id: id(9), ..stale };
    world.host(4).tombstones.insert(elsewhere);
    world.desired.nodes.push(spec[3].clone());
    round(&mut world);
    settles(&world);
    let known = world.host(4).tombstones.clone();
    assert_eq!(known, world.host(1).tombstones, "tombstones of another cluster are dropped");
    for staying in [&["n2", "n4"][..], &["n4"]] {
        world.desired.nodes.retain(|node| staying.contains(&node.name.as_str()));
        round(&mut world);
    }
    let ids: Vec<_> = world.host(4).tombstones.iter().map(|gone| gone.node_id).collect();
    assert_eq!(ids, [1, 2, 3].map(id));
    world.desired.nodes.push(spec[2].clone());
    let output = round(&mut world);
    assert!(output.contains("Add n3 to the nodelist as node 5"), "{output}");
}

#[test]
fn a_resumed_join_also_receives_the_tombstones() {
    let mut world = shrinking(4, 3);
    round(&mut world);
    let mut world = world.unstarted(3);
    round(&mut world);
    assert_eq!(world.host(3).tombstones.len(), 1);
}

fn reference(kind: ReferenceKind, name: &str, names_others: bool) -> Reference {
    Reference { kind, name: name.to_owned(), names_others }
}

/// n4 of four leaves with `CleanReferences`. Two storages and an HA rule name it and other nodes.
pub(super) fn referred_to() -> World {
    let mut world = shrinking(4, 3);
    world.desired.rollout.removal = Removal::CleanReferences;
    world.host(4).references = [
        reference(ReferenceKind::Storage, "fast", true),
        reference(ReferenceKind::Storage, "slow", true),
        reference(ReferenceKind::HaRule, "near", true),
    ]
    .into();
    world
}

#[test]
fn shared_references_are_removed_before_the_node_stops() {
    let mut world = referred_to();
    let plan = world.propose().plan.unwrap();
    let summaries: Vec<_> = plan.stages.iter().map(|stage| stage.summary.as_str()).collect();
    let cleans = "Remove references to n4 on n1 (ha/rules.cfg: near; storage.cfg: fast, slow)";
    assert_eq!(summaries[..2], [cleans, "Stop corosync and pmxcfs on n4"]);
    round(&mut world);
    settles(&world);
}

#[test]
fn a_remaining_member_cleans_up_when_the_writer_leaves() {
    let mut world = World::running(3, &[0]);
    world.desired.nodes.remove(0);
    world.desired.rollout.removal = Removal::CleanReferences;
    world.host(1).references = [reference(ReferenceKind::Storage, "fast", true)].into();
    let output = round(&mut world);
    assert!(output.contains("Remove references to n1 on n2 (storage.cfg: fast)"), "{output}");
    assert!(output.contains("Archive the files of n1 in /etc/pve on n2"), "{output}");
    settles(&world);
}

#[test]
fn guests_and_exclusive_references_are_never_removed() {
    let kinds = [ReferenceKind::Storage, ReferenceKind::BackupJob, ReferenceKind::ReplicationJob];
    for kind in kinds {
        let mut world = referred_to();
        world.host(4).references.insert(reference(kind, "only", false));
        let planned = world.propose();
        assert_eq!(planned.report.state, State::Blocked(Cause::StillReferenced));
        let message = planned.report.sentence;
        assert!(message.contains(&format!("{} only;", kind.plural())), "{message}");
        assert!(!message.contains("fast"), "{message}");
    }
    let mut world = referred_to();
    world.host(4).guests = [100].into();
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::StillReferenced));
}

/// n4 of four is no longer in the nodelist, and its file is damaged.
fn torn(text: fn(&str) -> String) -> World {
    let mut world = shrinking(4, 3);
    up_to(&mut world, 2);
    spoil(&mut world, 4, text);
    world
}

fn spoil(world: &mut World, number: u32, text: fn(&str) -> String) {
    let file = world.host(number).disk_file.take().unwrap();
    let text = text(&file.text.unwrap());
    let digest = Digest::of(text.as_bytes());
    world.host(number).disk_file = Some(FileView { version: None, digest, text: Some(text) });
}

fn half(text: &str) -> String {
    text[..text.len() / 2].to_owned()
}

#[test]
fn an_invalid_or_foreign_file_on_a_removed_host_blocks_nothing() {
    let elsewhere: fn(&str) -> String = |text| text.replace("prod", "test");
    for (text, why) in [(half as fn(&str) -> String, "is invalid"), (elsewhere, "`test`")] {
        let mut world = torn(text);
        let planned = world.propose();
        assert_eq!(planned.report.state, State::Settled, "{}", planned.report.sentence);
        let [remark] = planned.report.waiting_for.as_slice() else { panic!("{planned:?}") };
        assert!(remark.contains("n4") && remark.contains(why), "{remark}");
        world.node(1).votes = Some(2);
        let output = round(&mut world);
        assert!(output.contains("votes") && !world.host(4).is_empty(), "{output}");
    }
}

#[test]
fn an_invalid_file_on_a_member_or_joiner_blocks() {
    let mut expected = torn(half);
    expected.desired.nodes.push(World::new(4).desired.nodes[3].clone());
    let mut member = shrinking(4, 3);
    spoil(&mut member, 4, half);
    for world in [expected, member] {
        let planned = world.propose();
        assert_eq!(planned.report.state, State::Blocked(Cause::ConfigNotUnderstood));
        assert!(planned.report.sentence.contains("n4"), "{}", planned.report.sentence);
    }
}

#[test]
fn the_file_of_a_dead_node_is_ignored() {
    let mut world = dead();
    spoil(&mut world, 4, half);
    let output = round(&mut world);
    assert!(output.contains("Remove n4 (node 4) from the nodelist"), "{output}");
}

/// An invalid file is the only trace of the cluster. No second cluster may be created next to it.
#[test]
fn an_invalid_file_as_the_only_trace_blocks_creation_and_dissolution() {
    let mut world = torn(half);
    world.observed.hosts.retain(|name, _| *name == host(4));
    for number in 1..4 {
        world.observed.hosts.insert(host(number), World::new(3).host(number).clone());
    }
    for dissolves in [false, true] {
        world.desired.dissolves = dissolves;
        let planned = world.propose();
        assert_eq!(planned.report.state, State::Blocked(Cause::ConfigNotUnderstood));
    }
}

#[test]
fn the_node_with_the_server_stays_even_if_another_would_leave_first() {
    let cause = |server| {
        let mut world = shrinking(5, 3);
        world.host(server).health.runs_server = true;
        world.propose().obstacle.map(|obstacle| obstacle.cause)
    };
    assert_eq!([cause(1), cause(4)], [None, Some(Cause::NodeRunsServer)]);
}
