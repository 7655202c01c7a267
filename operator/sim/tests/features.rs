//! The optional parts of the model are really used: a story in which nothing happens proves nothing.

use std::collections::BTreeMap;
use std::ops::Range;

use pvecm_sim::absence::Tale;
use pvecm_sim::faults::Rates;
use pvecm_sim::features::Features;
use pvecm_sim::story::{Options, run};

/// Runs small stories. None may break an invariant, and each event must happen in one of them.
fn assert_events(features: &str, tale: Tale, seeds: Range<u64>, events: &[&str]) {
    let options = Options {
        features: Some(Features::named(features).expect("known features")),
        tale: Some(tale),
        hosts: Some(if tale == Tale::Recovery { 2 } else { 4 }),
        rates: Some(Rates::default()),
        words: false,
    };
    let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
    for seed in seeds {
        let report = run(seed, options);
        assert_eq!(report.broken, None, "seed {seed} with {options:?}");
        for (event, count) in report.counts {
            *counts.entry(event).or_default() += count;
        }
    }
    for event in events {
        assert!(counts.contains_key(event), "`{event}` never happened: {counts:?}");
    }
}

#[test]
fn ha_is_disarmed_and_armed_and_recovers_the_guests_of_a_dead_node() {
    let events = ["HA disarmed", "HA armed", "active LRM restarted", "HA service recovered"];
    assert_events("ha", Tale::Dead, 0..8, &events);
}

#[test]
fn the_watchdog_fences_a_host_that_loses_quorum() {
    assert_events("ha", Tale::Recovery, 0..8, &["CRM loses its lock", "host fenced"]);
}

#[test]
fn the_qdevice_votes_and_its_witness_fails() {
    let events = ["QDevice vote given", "voting witness fails", "QDevice vote withdrawn"];
    assert_events("qdevice", Tale::None, 0..4, &events);
}

#[test]
fn the_witness_rejects_a_node_that_was_removed_as_dead() {
    assert_events("qdevice", Tale::Recovery, 0..4, &["QDevice certificate revoked"]);
}

#[test]
fn guests_are_cleared_from_joiners_and_from_nodes_that_were_removed_manually() {
    let events = [
        "node removed manually",
        "pmxcfs restarted",
        "guest migrated",
        "guest cleared from a joiner",
    ];
    assert_events("delnode", Tale::None, 0..8, &events);
}

#[test]
fn a_node_name_is_mistyped() {
    assert_events("typos", Tale::None, 0..3, &["node name mistyped"]);
}

#[test]
fn an_unknown_feature_is_rejected_with_the_known_ones() {
    assert_eq!(Features::named("none"), Ok(Features::NONE));
    assert!(Features::named("ha,ceph").is_err_and(|error| error.contains("qdevice")));
}
