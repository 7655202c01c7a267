//! The token timeout, the ping times that follow from it, and link 0, with which the number of nodes counts for both.

use super::goldens::{proven, round, settles};
use super::world::{World, link, moved, read, wanted_link};
use crate::conf::LinkOptions;
use crate::guard::{Refusal, guard};
use crate::plan::plan;

#[test]
fn a_wanted_token_counts_the_nodes_without_link_0_as_well() {
    let mut world = World::running(5, &[0, 1]);
    world.desired.links.remove(0);
    world.desired.totem.token_millis = Some(2000);
    world.desired.totem.token_coefficient_millis = Some(100);
    round(&mut world);
    round(&mut world);
    settles(&world);
    assert_eq!(world.text().totem.token_millis, Some(2300));
}

/// Where the file sets every ping time, a second reload would prove nothing.
#[test]
fn a_token_timeout_is_read_once_where_no_ping_time_follows_from_it() {
    let mut world = World::running(3, &[0]);
    let pings = "    linknumber: 0\n    knet_ping_interval: 400\n    knet_ping_timeout: 800\n";
    world.rewrite(|text| text.replace("    linknumber: 0\n", pings));
    world.desired.totem.token_millis = Some(4000);
    assert_eq!(proven(&world).stages.len(), 1);
    round(&mut world);
    settles(&world);
}

/// Any of the two alone leaves the other one to the token timeout.
#[test]
fn links_that_would_go_down_between_two_pings_are_refused() {
    let interval = LinkOptions { ping_interval_millis: Some(5000), ..LinkOptions::default() };
    let timeout = LinkOptions { ping_timeout_millis: Some(500), ..LinkOptions::default() };
    for options in [interval, timeout] {
        let mut world = World::running(3, &[0]);
        world.desired.links[0].options = options;
        let proposed = plan(&world.desired, &world.observed).plan.unwrap();
        let verdict = guard(proposed, &world.desired, &world.observed);
        assert!(matches!(verdict, Err(Refusal::PingsTooRare { .. })), "{verdict:?}");
    }
    let mut world = World::running(3, &[0]);
    world.desired.links[0].options = interval;
    world.desired.links[0].options.ping_timeout_millis = Some(10_000);
    round(&mut world);
    settles(&world);
    world.desired.links[0].options.ping_timeout_millis = None;
    world.desired.totem.token_millis = Some(4000);
    round(&mut world);
}

/// With the list the token timeout shrinks, and with it the time that an answer may take.
#[test]
fn pings_that_would_come_too_rarely_do_not_keep_the_dead_on_the_list() {
    for dead in [&[4][..], &[3, 4]] {
        let mut world = World::running(4, &[0]);
        world.rewrite(|text| text.replace("  token_coefficient: 125\n", ""));
        world.desired.links[0].options.ping_interval_millis = Some(2000);
        round(&mut world);
        settles(&world);
        let mut world = world.without(dead);
        let said = round(&mut world);
        assert!(said.contains("off the list"), "{said}");
        assert!(!world.text().is_pinged_too_rarely(link(0)));
    }
}

/// The outage: a start that fails is undone into a cluster whose links go down and come back without end.
#[test]
fn the_way_back_from_a_start_pings_often_enough() {
    let mut world = World::running(4, &[0]);
    world.rewrite(|text| text.replace("  token_coefficient: 125\n", ""));
    world.desired.links[0].options.ping_interval_millis = Some(2000);
    round(&mut world);
    let start = proven(&world.unstarted(4)).stages.pop().unwrap();
    let back = read(&start.back.unwrap());
    assert_eq!(back.nodes.len(), 3);
    assert!(!back.is_pinged_too_rarely(link(0)));
}

/// A cluster that was put on other addresses by hand may have no link 0, and its timeout no line in the file.
#[test]
fn link_0_comes_and_the_token_timeout_grows_with_the_nodes_as_everywhere() {
    for nodes in [3, 6, 7] {
        let mut world = World::running(nodes, &[1]);
        world.rewrite(|text| text.replace("  token_coefficient: 125\n", ""));
        world.desired.links.insert(0, wanted_link(0, None));
        let said = round(&mut world);
        assert!(said.contains("Reload once more"), "{said}");
        settles(&world);
        assert_eq!(world.text().totem.token_millis, None);
        assert_eq!(world.text().token_in_force_millis(), 3000 + 650 * (nodes - 2));
        // Renumbered, it is not held at what it was without link 0 either.
        let mut world = World::running(nodes, &[1]);
        world.rewrite(|text| text.replace("  token_coefficient: 125\n", ""));
        world.desired.links = vec![wanted_link(0, None)];
        world.desired.links[0].network = Some("10.1.0.0/24".parse().unwrap());
        round(&mut world);
        assert_eq!(world.text().totem.token_millis, None);
    }
}

/// With the move's quick pings left in the file, a short token timeout would be refused for a line that nobody wrote.
#[test]
fn a_move_that_ends_before_its_last_stage_leaves_the_pings_as_they_were() {
    for by_hand in [None, Some(200), Some(500)] {
        let mut world = World::running(3, &[0]);
        if let Some(millis) = by_hand {
            let pings = format!("    linknumber: 0\n    knet_ping_interval: {millis}\n");
            world.rewrite(|text| text.replace("    linknumber: 0\n", &pings));
        }
        moved(&mut world.desired.links[0]);
        let mut halfway = proven(&world);
        halfway.stages.truncate(3);
        world.apply(&halfway);
        round(&mut world);
        settles(&world);
        assert_eq!(world.text().link_options(link(0)).ping_interval_millis, by_hand);
    }
}
