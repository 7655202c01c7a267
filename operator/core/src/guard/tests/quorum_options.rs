//! Tests of the stage that removes `two_node`, `wait_for_all` and `expected_votes`.

use super::{proposed, rewrite, verdict};
use crate::change::{Parent, Probe};
use crate::conf::LinkMode;
use crate::guard::Refusal;
use crate::plan::tests::quorum_options::growing;
use crate::plan::tests::world::World;

#[test]
fn refuses_to_remove_the_options_without_a_new_voter() {
    for options in ["two_node: 1", "wait_for_all: 1", "expected_votes: 2"] {
        let world = growing().with_options(options);
        assert_eq!(verdict(&world, |_| ()), Ok(()));
        refuses!(world, Refusal::ArithmeticUnknown { stage: 2 }, |stages| stages.truncate(2));
    }
}

#[test]
fn refuses_to_remove_an_option_and_add_a_node_in_one_write() {
    let world = growing().with_options("two_node: 1");
    refuses!(world, Refusal::ArithmeticUnknown { stage: 2 }, |stages| {
        stages.remove(1);
        for back in stages.iter_mut().filter_map(|stage| stage.back.as_mut()) {
            rewrite(back, |text| text.replace("quorum {", "quorum {\ntwo_node: 1"));
        }
    });
}

#[test]
fn each_removed_option_is_read_back() {
    let world = growing().with_options("two_node: 1\nexpected_votes: 2");
    let key = "quorum.expected_votes".to_owned();
    let probe = Probe::RunningValue { key, value: None };
    refuses!(world, Refusal::Unproven { stage: 2, .. }, |stages| {
        stages[1].probes.retain(|other| *other != probe);
    });
}

/// Plans for `world`, and then replaces `old` with `new` in its corosync.conf and in the plan.
fn verdict_with(mut world: World, old: &str, new: &str) -> Result<(), Refusal> {
    let mut plan = proposed(&world);
    let conf = world.rewrite(|text| text.replace(old, new));
    plan.parent = Some(Parent { version: conf.version, digest: conf.digest });
    for stage in &mut plan.stages {
        for conf in [&mut stage.config].into_iter().chain(&mut stage.back) {
            rewrite(conf, |text| text.replace(old, new));
        }
    }
    world.prove(plan).map(drop)
}

#[test]
fn the_members_keep_quorum_without_the_options_and_after_a_rollback() {
    let world = growing().with_options("expected_votes: 3");
    let refusal = verdict_with(world, "expected_votes: 3", "expected_votes: 4");
    assert_eq!(refusal, Err(Refusal::NotQuorate { stage: 2, present: 2, expected: 4 }));
    // n1 is quorate through `two_node` alone if n2 has no vote and n3 does not run.
    let world = World::running(3, &[0]).with_options("two_node: 1").unstarted(3);
    let vote = "nodeid: 2\n    quorum_votes: ";
    let refusal = verdict_with(world, &format!("{vote}1"), &format!("{vote}0"));
    assert_eq!(refusal, Err(Refusal::NotQuorate { stage: 1, present: 1, expected: 2 }));
}

#[test]
fn refuses_to_remove_any_other_option() {
    let world = growing().with_options("wait_for_all: 1");
    let refusal = verdict_with(world, "wait_for_all", "last_man_standing");
    assert_eq!(refusal, Err(Refusal::ArithmeticUnknown { stage: 2 }));
}

#[test]
fn a_restart_may_remove_two_node_but_no_other_option() {
    let mut world = World::running(2, &[0]).with_options("two_node: 1\nwait_for_all: 0");
    world.desired.totem.link_mode = Some(LinkMode::Active);
    assert_eq!(verdict(&world, |_| ()), Ok(()));
    refuses!(world, Refusal::ArithmeticUnknown { stage: 1 }, |stages| stages.truncate(1));
    let refusal = verdict_with(world, "wait_for_all: 0", "wait_for_all: 1");
    assert_eq!(refusal, Err(Refusal::ArithmeticUnknown { stage: 1 }));
}
