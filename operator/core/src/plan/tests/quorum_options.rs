//! Plans for clusters with `two_node`, `wait_for_all` or `expected_votes`.

use super::goldens::{blocks, proven, round, settles};
use super::qdevice::widowed;
use super::transport::to_knet;
use super::world::World;
use crate::change::{Plan, Proposed, Risk};
use crate::conf::{IpVersion, LinkMode, WAIT_FOR_ALL};
use crate::reason::Cause;
use crate::situation::qdevice::AlgorithmWish;

const OPTIONS: [&str; 6] = [
    "two_node: 1",
    "two_node: 1\nwait_for_all: 0",
    "wait_for_all: 1",
    "expected_votes: 1",
    "expected_votes: 3",
    "two_node: 1\nwait_for_all: 1\nexpected_votes: 2",
];

impl World {
    /// Adds these lines to the `quorum` section.
    pub fn with_options(mut self, options: &str) -> Self {
        self.rewrite(|text| text.replace("quorum {", &format!("quorum {{\n{options}")));
        self
    }
}

/// Two running nodes, and a spec with three.
pub(crate) fn growing() -> World {
    let mut world = World::new(3);
    world.install(&[(1, 1), (2, 1)], &[0]);
    world
}

fn summaries(plan: &Plan<Proposed>) -> Vec<&str> {
    plan.stages.iter().map(|stage| stage.summary.as_str()).collect()
}

/// Asserts that one live change reaches the spec, and that this stage removes all options.
#[track_caller]
fn removes_in(stage: usize, mut world: World) {
    let plan = proven(&world);
    let has_options = |stage: usize| {
        let text = &plan.stages[stage].config.text;
        ["two_node", "wait_for_all", "expected_votes"].iter().any(|option| text.contains(option))
    };
    assert!((0..stage).all(has_options) && !has_options(stage), "{:?}", summaries(&plan));
    assert!(plan.stages.iter().all(|stage| stage.risk == Risk::Live));
    round(&mut world);
    settles(&world);
}

#[test]
fn a_third_node_removes_the_options_once_it_has_the_authkey() {
    for options in OPTIONS {
        removes_in(1, growing().with_options(options));
    }
}

#[test]
fn a_qdevice_removes_the_options_once_the_nodes_have_certificates() {
    for options in OPTIONS {
        for algorithm in [AlgorithmWish::Auto, AlgorithmWish::Lms] {
            removes_in(2, World::running(2, &[0]).with_options(options).witnessed(algorithm));
        }
    }
}

#[test]
fn the_options_go_before_a_qdevice_is_suspended_for_a_join() {
    let mut world = growing();
    let third = world.desired.nodes.pop().unwrap();
    let joiner = world.observed.hosts.remove(&third.host).unwrap();
    let mut world = world.voting(AlgorithmWish::Auto).with_options("wait_for_all: 1");
    world.observed.hosts.insert(third.host.clone(), joiner);
    world.desired.nodes.push(third);
    removes_in(0, world);
}

#[test]
fn a_listed_node_starts_only_if_the_others_have_quorum_without_the_options() {
    removes_in(0, World::running(3, &[0]).with_options("expected_votes: 2").unstarted(3));
    let pair = World::running(2, &[0]).with_options("two_node: 1").unstarted(2);
    let message = blocks(&pair, Cause::QuorumOptionsNotSupported);
    assert!(message.contains("only 1 of 2 votes; run `pvecm delnode`"), "{message}");
}

/// The cluster has quorum only through `pvecm expected`, which any reload undoes.
#[test]
fn refuses_a_rollback_to_too_many_expected_votes() {
    let world = growing().with_options("expected_votes: 9");
    let message = blocks(&world, Cause::QuorumOptionsNotSupported);
    assert!(message.contains("a rollback would lose quorum"), "{message}");
}

#[test]
fn the_options_stay_if_no_voter_arrives_and_a_refusal_names_all_of_them() {
    let mut world = World::running(2, &[0]).with_options("two_node: 1\nwait_for_all: 0");
    settles(&world);
    world.node(1).votes = Some(2);
    let message = blocks(&world, Cause::QuorumOptionsNotSupported);
    assert!(message.contains("`two_node`, `wait_for_all`"), "{message}");
}

#[test]
fn names_the_daemons_that_still_wait_for_all() {
    let mut world = growing().with_options("wait_for_all: 1");
    world.host(2).started_with.insert(WAIT_FOR_ALL.to_owned(), "1".to_owned());
    let notes = |world: &World| world.propose().report.waiting_for.join("\n");
    assert!(!notes(&world).contains("wait_for_all"), "the file still has it");
    assert!(summaries(&proven(&world))[1].ends_with("until its next restart)"));
    round(&mut world);
    assert!(notes(&world).contains("corosync on n2 still uses `wait_for_all`"));
}

#[test]
fn no_write_loses_quorum_briefly_while_a_daemon_would_then_wait_for_dead_nodes() {
    let mut world = widowed(4, &[3, 4], AlgorithmWish::Auto);
    let plan = proven(&world);
    world.host(1).started_with.insert(WAIT_FOR_ALL.to_owned(), "1".to_owned());
    assert!(blocks(&world, Cause::QuorumNeedsQdevice).contains("`wait_for_all`"));
    assert!(world.prove(plan).is_err());
}

#[test]
fn a_removal_or_a_restart_removes_two_node_first_and_says_so() {
    type Edit = fn(&mut World);
    let edits: [(u32, Edit); 5] = [
        (2, |world| world.desired.nodes.truncate(1)),
        (3, |world| world.desired.nodes.truncate(2)),
        (1, |world| world.desired.dissolves = true),
        (2, |world| world.desired.totem.link_mode = Some(LinkMode::Active)),
        (2, |world| world.desired.totem.ip_version = Some(IpVersion::Ipv4)),
    ];
    for options in ["two_node: 1", "two_node: 1\nwait_for_all: 0"] {
        for (nodes, edit) in edits {
            let mut world = World::running(nodes, &[0]).with_options(options);
            edit(&mut world);
            let plan = proven(&world);
            assert!(plan.summary.contains("; this removes `two_node`"), "{}", plan.summary);
            assert!(summaries(&plan)[0].starts_with("Remove `two_node`"), "{}", plan.summary);
            assert!(plan.stages.iter().all(|stage| !stage.config.text.contains("two_node")));
            round(&mut world);
            settles(&world);
        }
    }
}

/// No reload can be verified on udpu, and a running corosync keeps `wait_for_all`.
#[test]
fn two_node_blocks_a_restart_on_udpu_or_beside_wait_for_all() {
    blocks(&to_knet(2).with_options("two_node: 1"), Cause::QuorumOptionsNotSupported);
    let mut world = World::running(2, &[0]).with_options("two_node: 1\nwait_for_all: 1");
    world.desired.totem.link_mode = Some(LinkMode::Active);
    assert!(blocks(&world, Cause::QuorumOptionsNotSupported).contains("`wait_for_all`"));
}
