//! A change starts only if each of its hosts has the operator's protocol level.

use super::world::World;
use crate::change::PROTOCOL_LEVEL;
use crate::reason::{Cause, Means};

fn joining() -> World {
    let mut world = World::new(4);
    world.install(&[(1, 1), (2, 1), (3, 1)], &[0]);
    world
}

#[test]
fn older_agents_are_named_with_the_command_that_upgrades_them() {
    let mut world = joining();
    assert!(world.propose().plan.is_some());
    for number in [2, 4] {
        world.host(number).fitness.protocol_level = PROTOCOL_LEVEL - 1;
    }
    world.host(2).fitness.agent_version = Some("0.2.0".to_owned());
    let obstacle = world.propose().obstacle.unwrap();
    assert_eq!(obstacle.cause, Cause::AgentTooOld);
    assert!(obstacle.message.contains("on n2 (0.2.0), n4 (unknown); run"), "{}", obstacle.message);
    assert_eq!(obstacle.steps[0].means, Means::command("host upgrade"));
}

#[test]
fn a_newer_agent_asks_for_a_newer_operator() {
    let mut world = joining();
    world.host(1).fitness.protocol_level = PROTOCOL_LEVEL + 1;
    let obstacle = world.propose().obstacle.unwrap();
    assert!(obstacle.message.ends_with("upgrade pvecm-operator"), "{}", obstacle.message);
}

#[test]
fn a_cluster_that_matches_its_spec_needs_no_upgrade() {
    let mut world = World::running(3, &[0]);
    world.host(2).fitness.protocol_level = PROTOCOL_LEVEL - 1;
    assert_eq!(world.propose().obstacle, None);
}
