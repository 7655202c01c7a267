//! Random clusters and specs.

use std::net::IpAddr;

use proptest::prelude::*;

use super::world::{World, id, link, moved, wanted_link};
use crate::change::Course;
use crate::conf::{
    Cipher, Compression, Crypto, Hash, LinkOptions, TotemOptions, token_growth_millis,
};
use crate::guard::Refusal;
use crate::plan::State;
use crate::reason::Cause;
use crate::situation::observed::Claim;

/// Random settings of a link: a priority, a port, and whether it moves to another network.
fn wants() -> impl Strategy<Value = (Option<u8>, Option<u16>, bool)> {
    let port = prop::option::weighted(0.2, 5400..5420u16);
    (prop::option::of(0..30u8), port, prop::bool::weighted(0.3))
}

fn totem() -> impl Strategy<Value = TotemOptions> {
    let crypto = prop::option::weighted(
        0.3,
        prop::sample::select(vec![
            (Cipher::Aes256, Hash::Sha256),
            (Cipher::Aes128, Hash::Sha512),
            (Cipher::None, Hash::None),
        ]),
    );
    // corosync does not start with a token timeout below 126 ms, and a guard refuses such a file.
    let token = prop::option::weighted(0.4, 130..9000u32);
    let coefficient = prop::option::weighted(0.3, 0..900u32);
    let mtu = prop::option::weighted(0.2, 600..1500u32);
    (token, coefficient, mtu, crypto).prop_map(|(token, coefficient, mtu_bytes, crypto)| {
        TotemOptions {
            token_millis: token,
            token_coefficient_millis: coefficient,
            mtu_bytes,
            compression: mtu_bytes
                .map(|bytes| if bytes % 2 == 0 { Compression::None } else { Compression::Zlib }),
            cipher: crypto.map(|(cipher, _)| cipher),
            hash: crypto.map(|(_, hash)| hash),
            ..TotemOptions::default()
        }
    })
}

/// Seven or eight links, so that no number may be free for a temporary link.
fn almost_all() -> impl Strategy<Value = Vec<u32>> {
    prop::sample::subsequence((0..8).collect::<Vec<u32>>(), 7..=8)
}

/// A cluster with random nodes, links and votes, and a spec that differs from it.
fn worlds() -> impl Strategy<Value = World> {
    let now = prop_oneof![
        4 => prop::sample::subsequence((0..4).collect::<Vec<u32>>(), 1..4),
        1 => almost_all(),
    ];
    let wanted = prop_oneof![
        4 => prop::collection::btree_map(0..4u32, wants(), 1..4),
        1 => (almost_all(), prop::collection::vec(wants(), 8))
            .prop_map(|(links, wants)| links.into_iter().zip(wants).collect()),
    ];
    let votes = prop::collection::vec((1..4u32, prop::option::of(0..5u32)), 1..7);
    (votes, 0..7usize, now, (wanted, totem())).prop_map(|(nodes, running, now, wanted)| {
        let mut world = World::new(u32::try_from(nodes.len()).unwrap());
        let (links, totem) = wanted;
        let link_spec =
            |(number, (priority, port, moves)): (&u32, &(Option<u8>, Option<u16>, bool))| {
                let mut link_spec = wanted_link(*number, *priority);
                link_spec.options.port = *port;
                if *moves {
                    moved(&mut link_spec);
                }
                link_spec
            };
        (world.desired.links, world.desired.totem) = (links.iter().map(link_spec).collect(), totem);
        let installed: Vec<_> =
            (1..).zip(&nodes).take(running).map(|(n, (votes, _))| (n, *votes)).collect();
        for (node, (_, wanted)) in world.desired.nodes.iter_mut().zip(&nodes) {
            node.votes = *wanted;
        }
        if !installed.is_empty() {
            world.install(&installed, &now);
        }
        world
    })
}

/// Injects one fault into a host.
fn spoil(world: &mut World, (n, what): (u32, u8)) {
    let n = n.clamp(1, u32::try_from(world.observed.hosts.len()).unwrap());
    let view = world.host(n);
    match what {
        0 => view.connected = false,
        1 => view.claim = Claim::Other("x".to_owned()),
        2 => view.disk_file = None,
        3 => view.running_version = None,
        4 => view.addresses.clear(),
        5 => drop(view.link_faults.insert((link(0), id(1)))),
        6 => view.members.clear(),
        7 => view.paused = true,
        8 => view.pmxcfs_file = None,
        _ => {}
    }
}

/// Checks that the final configuration has the links and totem options of the spec.
fn matches_spec(world: &World) -> Result<(), TestCaseError> {
    let config = world.text();
    let desired = &world.desired;
    let numbers: Vec<_> = desired.links.iter().map(|wanted| wanted.number).collect();
    prop_assert_eq!(config.links().into_iter().collect::<Vec<_>>(), numbers);
    for wanted in &desired.links {
        let network = wanted.network.unwrap();
        for node in &config.nodes {
            prop_assert!(
                network.contains(&node.addresses[&wanted.number].parse::<IpAddr>().unwrap())
            );
        }
        prop_assert!(wanted.options.port.is_none_or(|port| port == config.port(wanted.number)));
        let left =
            LinkOptions { port: None, ..wanted.options.beyond(config.link_options(wanted.number)) };
        prop_assert_eq!(left, LinkOptions::default());
        prop_assert_eq!(config.link_options(wanted.number).ping_interval_millis, None);
    }
    let totem = desired.totem;
    if let Some(base) = totem.token_millis {
        let coefficient = config.totem.token_coefficient_millis;
        let whole = base + token_growth_millis(coefficient, config.nodes.len());
        prop_assert_eq!(config.token_in_force_millis(), whole);
    }
    if let (Some(cipher), Some(hash)) = (totem.cipher, totem.hash) {
        prop_assert_eq!(config.crypto(), Crypto { cipher, hash });
    }
    Ok(())
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 400, ..ProptestConfig::default() })]

    #[test]
    fn every_plan_passes_the_guards_and_converges_without_losing_quorum(mut world in worlds()) {
        for _ in 0..60 {
            let planned = world.propose();
            match planned.report.state {
                State::Proposing => {
                    let plan = planned.plan.unwrap();
                    let proven = world.prove(plan);
                    let proven = proven.map_err(|refusal| TestCaseError::fail(refusal.to_string()));
                    world.apply(&proven?);
                }
                State::Settled => return matches_spec(&world),
                State::Blocked(Cause::NoVotes) => return Ok(()),
                State::Blocked(_) => return Err(TestCaseError::fail(planned.report.sentence)),
                State::Waiting | State::Reported => return Err(TestCaseError::fail("not paused")),
            }
        }
        let report = world.propose().report;
        prop_assert!(false, "did not converge: {}", report.sentence);
    }

    #[test]
    fn converges_after_an_interruption_at_any_stage(
        mut world in worlds(),
        stops in prop::collection::vec(0..5usize, 1..6),
    ) {
        for stop in stops.into_iter().chain([usize::MAX; 60]) {
            let planned = world.propose();
            match (planned.report.state, planned.plan) {
                (State::Proposing, Some(mut plan)) => {
                    // An interrupted join is not covered here, because the hosts roll it back.
                    if plan.stages.iter().all(|stage| stage.course == Course::Write) {
                        plan.stages.truncate(stop.max(1));
                    }
                    let proven = world.prove(plan);
                    let cut = stop < usize::MAX;
                    match proven {
                        Ok(proven) => world.apply(&proven),
                        Err(Refusal::PingsLate { .. }) if cut => {}
                        Err(refusal) => return Err(TestCaseError::fail(refusal.to_string())),
                    }
                }
                (State::Settled, _) => return matches_spec(&world),
                (State::Blocked(Cause::NoVotes), _) => return Ok(()),
                (_, _) => return Err(TestCaseError::fail(planned.report.sentence)),
            }
        }
        let report = world.propose().report;
        prop_assert!(false, "did not converge: {}", report.sentence);
    }

    #[test]
    fn the_planner_is_total_and_deterministic_and_the_guard_agrees(
        mut world in worlds(),
        faults in prop::collection::vec((1..7u32, 0..10u8), 0..3),
    ) {
        for fault in faults {
            spoil(&mut world, fault);
        }
        let planned = world.propose();
        prop_assert_eq!(&planned, &world.propose());
        prop_assert_eq!(planned.plan.is_some(), planned.report.state == State::Proposing);
        prop_assert!(!planned.report.sentence.is_empty());
        if let Some(plan) = planned.plan {
            let proven = world.prove(plan);
            prop_assert!(proven.is_ok(), "{}", proven.unwrap_err());
        }
    }
}
