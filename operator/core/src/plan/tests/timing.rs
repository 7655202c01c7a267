//! The token timeout and the ping times that derive from it. With link 0, both depend on the number
//! of nodes.

use super::goldens::{proven, round, settles};
use super::world::{World, link, moved, read, wanted_link};
use crate::conf::{Cipher, Hash, LinkOptions};
use crate::guard::Refusal;

#[test]
fn the_token_timeout_scales_with_the_nodes_without_link_0_too() {
    let mut world = World::running(5, &[0, 1]);
    world.desired.links.remove(0);
    world.desired.totem.token_millis = Some(2000);
    world.desired.totem.token_coefficient_millis = Some(100);
    round(&mut world);
    round(&mut world);
    settles(&world);
    assert_eq!(world.text().totem.token_millis, Some(2300));
}

/// If the file sets every ping time, a second reload would change nothing.
#[test]
fn a_token_timeout_needs_one_reload_if_all_ping_times_are_explicit() {
    let mut world = World::running(3, &[0]);
    let pings = "    linknumber: 0\n    knet_ping_interval: 400\n    knet_ping_timeout: 800\n";
    world.rewrite(|text| text.replace("    linknumber: 0\n", pings));
    world.desired.totem.token_millis = Some(4000);
    assert_eq!(proven(&world).stages.len(), 1);
    round(&mut world);
    settles(&world);
}

/// If only one of interval and timeout is set, the other derives from the token timeout.
#[test]
fn links_that_would_go_down_between_two_pings_are_refused() {
    let interval = LinkOptions { ping_interval_millis: Some(5000), ..LinkOptions::default() };
    let timeout = LinkOptions { ping_timeout_millis: Some(500), ..LinkOptions::default() };
    for options in [interval, timeout] {
        let mut world = World::running(3, &[0]);
        world.desired.links[0].options = options;
        let proposed = world.propose().plan.unwrap();
        let verdict = world.prove(proposed);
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

/// A shorter nodelist lowers the token timeout, and with it the ping timeout.
#[test]
fn a_long_ping_interval_does_not_block_the_removal_of_dead_nodes() {
    for dead in [&[4][..], &[3, 4]] {
        let mut world = World::running(4, &[0]);
        world.rewrite(|text| text.replace("  token_coefficient: 125\n", ""));
        world.desired.links[0].options.ping_interval_millis = Some(2000);
        round(&mut world);
        settles(&world);
        let mut world = world.without(dead);
        let output = round(&mut world);
        assert!(output.contains("from the nodelist"), "{output}");
        assert!(!world.text().is_pinged_too_rarely(link(0)));
    }
}

/// Otherwise a failed start would roll back to a configuration whose links flap.
#[test]
fn the_rollback_config_of_a_start_pings_often_enough() {
    let mut world = World::running(4, &[0]);
    world.rewrite(|text| text.replace("  token_coefficient: 125\n", ""));
    world.desired.links[0].options.ping_interval_millis = Some(2000);
    round(&mut world);
    let start = proven(&world.unstarted(4)).stages.pop().unwrap();
    let back = read(&start.back.unwrap());
    assert_eq!(back.nodes.len(), 3);
    assert!(!back.is_pinged_too_rarely(link(0)));
}

/// A cluster that was readdressed by hand may have no link 0 and no `token` line.
#[test]
fn adding_link_0_lets_the_default_token_timeout_scale() {
    for nodes in [3, 6, 7] {
        let mut world = World::running(nodes, &[1]);
        world.rewrite(|text| text.replace("  token_coefficient: 125\n", ""));
        world.desired.links.insert(0, wanted_link(0, None));
        let output = round(&mut world);
        assert!(output.contains("Reload again"), "{output}");
        settles(&world);
        assert_eq!(world.text().totem.token_millis, None);
        assert_eq!(world.text().token_in_force_millis(), 3000 + 650 * (nodes - 2));
        // Replacing link 1 with link 0 does not pin the old timeout either.
        let mut world = World::running(nodes, &[1]);
        world.rewrite(|text| text.replace("  token_coefficient: 125\n", ""));
        world.desired.links = vec![wanted_link(0, None)];
        world.desired.links[0].network = Some("10.1.0.0/24".parse().unwrap());
        round(&mut world);
        assert_eq!(world.text().totem.token_millis, None);
    }
}

/// If the move's short ping interval stayed in the file, it could block a later, shorter token
/// timeout.
#[test]
fn an_interrupted_move_restores_the_ping_interval() {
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

#[test]
fn an_interrupted_key_switch_restores_the_ping_intervals() {
    let mut world = World::running(3, &[0, 1]);
    let stated = "    knet_ping_interval: 500\n    linknumber: 1\n";
    world.rewrite(|text| text.replace("    linknumber: 1\n", stated));
    world.desired.totem.cipher = Some(Cipher::Aes128);
    world.desired.totem.hash = Some(Hash::Sha512);
    let intervals = |world: &World| {
        [0, 1].map(|number| world.text().link_options(link(number)).ping_interval_millis)
    };
    let mut halfway = proven(&world);
    halfway.stages.truncate(1);
    world.apply(&halfway);
    assert_eq!(intervals(&world), [Some(199), Some(500)]);
    round(&mut world);
    settles(&world);
    assert_eq!(intervals(&world), [None, Some(500)]);
}

#[test]
fn a_ping_interval_of_199_ms_that_no_key_switch_has_written_stays() {
    let mut world = World::running(3, &[0]);
    let stated = "    knet_ping_interval: 199\n    linknumber: 0\n";
    world.rewrite(|text| text.replace("    linknumber: 0\n", stated));
    settles(&world);
}
