//! Forming a cluster of several nodes in one change.

use super::world::{World, host, id, read};
use crate::change::{Plan, Proposed};
use crate::plan::{State, later_changes};
use crate::reason::Cause;

/// Returns the next plan, which the guards accept, and the summaries of the changes after it.
fn planned(world: &World) -> (Plan<Proposed>, Vec<String>) {
    let planned = world.propose();
    let next = planned.plan.unwrap_or_else(|| panic!("{:?}", planned.report));
    world.prove(next.clone()).unwrap();
    let later = later_changes(world.situation(), &next.stages);
    assert_eq!(later.blocked, None);
    (next, later.changes.into_iter().map(|change| change.summary).collect())
}

#[test]
fn a_cluster_of_any_size_forms_in_one_change() {
    for nodes in [2, 3, 16, 64] {
        let (plan, later) = planned(&World::new(nodes));
        assert_eq!((plan.stages.len(), later.len()), (2, 0), "{nodes} nodes");
        assert_eq!(read(&plan.stages[1].config).nodes.len(), nodes as usize);
    }
}

#[test]
fn the_first_node_of_the_spec_keeps_its_database_whatever_its_id_and_votes() {
    let mut world = World::new(3);
    world.desired.nodes.rotate_right(1);
    (world.node(1).node_id, world.node(1).votes) = (Some(id(7)), Some(0));
    world.node(2).votes = Some(3);
    world.host(3).guests = [100].into();
    let (plan, later) = planned(&world);
    assert_eq!(plan.stages[1].group, [(id(7), host(3))].into());
    let votes = read(&plan.stages[1].config).node_votes();
    assert_eq!(votes, [(id(1), 3), (id(2), 1), (id(7), 0)].into());
    assert!(later.is_empty(), "{later:?}");
}

#[test]
fn guests_on_another_node_block_the_formation() {
    let mut world = World::new(3);
    world.host(2).guests = [100].into();
    let report = world.propose().report;
    assert_eq!(report.state, State::Blocked(Cause::GuestsOnJoiner));
}
