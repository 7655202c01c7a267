//! Checks that the runs exercise every optional feature, because a run without events proves
//! nothing.

use std::collections::BTreeSet;

use pvecm_sim::run::{Options, run};
use pvecm_sim::workload::absence::Scenario;
use pvecm_sim::workload::faults::Rates;
use pvecm_sim::workload::features::Features;

/// The number of seeds within which all events of a test must happen.
const MAX_SEEDS: u64 = 80;

/// Options with these features and this many hosts, without scripted host outages or other faults.
fn with_features(features: &str, hosts: usize) -> Options {
    Options {
        features: Some(Features::named(features).expect("known features")),
        scenario: Some(Scenario::None),
        hosts: Some(hosts),
        rates: Some(Rates::default()),
        log: false,
    }
}

/// Runs seeds until every event has happened. None of them may break an invariant.
fn assert_events(options: Options, events: &[&str]) {
    assert_rare_events(&[], options, events);
}

/// Like [`assert_events`], but begins with the seeds that are known to have the events. If a change of
/// the product alters those seeds, the test only takes longer.
fn assert_rare_events(known: &[u64], options: Options, events: &[&str]) {
    let mut missing: BTreeSet<&str> = events.iter().copied().collect();
    for seed in known.iter().copied().chain(0..MAX_SEEDS) {
        let report = run(seed, options);
        assert_eq!(report.broken, None, "seed {seed} with {options:?}");
        missing.retain(|event| !report.counts.contains_key(event));
        if missing.is_empty() {
            break;
        }
    }
    assert!(missing.is_empty(), "{missing:?} did not happen in {MAX_SEEDS} seeds");
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn ha_is_disarmed_and_armed_and_recovers_the_guests_of_a_dead_node() {
    let events = ["HA disarmed", "HA armed", "active LRM restarted", "HA service recovered"];
    assert_events(Options { scenario: Some(Scenario::Dead), ..with_features("ha", 4) }, &events);
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_watchdog_fences_a_host_that_is_cut_off() {
    let rates = Rates::named("hosts").ok();
    assert_rare_events(&[11], Options { rates, ..with_features("ha", 3) }, &["host fenced"]);
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_qdevice_votes_and_its_witness_fails() {
    let events = ["QDevice vote given", "voting witness fails", "QDevice vote withdrawn"];
    assert_events(with_features("qdevice", 4), &events);
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_witness_rejects_a_node_that_was_removed_as_dead() {
    let options = Options { scenario: Some(Scenario::Recovery), ..with_features("qdevice", 2) };
    assert_rare_events(&[14], options, &["QDevice certificate revoked"]);
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_node_with_guests_is_removed_manually() {
    let events = ["node removed manually", "pmxcfs restarted", "guest migrated"];
    assert_events(with_features("delnode", 4), &events);
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_host_with_guests_is_to_join() {
    assert_rare_events(
        &[10],
        with_features("guests", 3),
        &["standalone guest", "guest cleared from a joiner"],
    );
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_host_joins_with_its_guests_under_faults() {
    let options = Options { rates: Rates::named("hosts").ok(), ..with_features("imports", 3) };
    let events = ["guest imported", "fault while files are staged", "import rolled back"];
    assert_rare_events(&[4, 6], options, &events);
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_cluster_forms_under_faults() {
    let options = Options { rates: Rates::named("hosts").ok(), ..with_features("formation", 3) };
    assert_events(options, &["fault while forming"]);
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_node_name_is_mistyped() {
    assert_events(with_features("typos", 4), &["node name mistyped"]);
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn bad_manual_edits_are_repaired() {
    let events = ["address edited in place", "locked out by its authkey", "rejected file kept"];
    assert_rare_events(&[3, 25], with_features("edits", 3), &events);
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_rescue_link_replaces_links_that_have_failed() {
    let events = [
        "every link cut",
        "rescue link approved",
        "fault during a rescue",
        "stalled corosync restarted",
        "stuck pmxcfs restarted",
    ];
    assert_rare_events(&[29, 30], with_features("rescue", 3), &events);
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_link_follows_the_hosts_to_another_network() {
    assert_events(with_features("moved-link", 3), &["new network found", "repair approved"]);
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn guests_that_a_merge_drops_are_reported_and_restored() {
    let events = [
        "quorum forced",
        "pmxcfs in local mode",
        "lost guests reported",
        "converged after a merge",
    ];
    assert_events(with_features("divergence", 3), &events);
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn one_node_at_a_time_may_go_down() {
    assert_events(
        with_features("maintenance", 3),
        &["maintenance granted", "second node held back"],
    );
    assert_events(with_features("maintenance", 2), &["maintenance refused"]);
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn an_upgrade_brings_the_guests_home_despite_crashes() {
    let events = ["upgrade done", "upgrade aborted", "upgrade resumed", "order failed"];
    assert_events(with_features("upgrade", 3), &events);
    assert_events(with_features("upgrade", 2), &["upgrade refused"]);
}

#[test]
fn an_unknown_feature_is_rejected_with_the_known_ones() {
    assert_eq!(Features::named("none"), Ok(Features::NONE));
    assert!(Features::named("ha,ceph").is_err_and(|error| error.contains("qdevice")));
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn each_fault_that_needs_a_repair_is_repaired() {
    let events = [
        "pmxcfs hangs",
        "database damaged",
        "one node renumbered",
        "all nodes renumbered",
        "node reinstalled",
        "node cut off for good",
        "power cut during a repair",
        "converged after a repair",
    ];
    assert_rare_events(&[7, 8, 9, 19, 25, 44], with_features("repairs", 3), &events);
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn hosts_get_addresses_and_names() {
    let events = [
        "link on a free interface",
        "node renamed",
        "wrong gateway survived",
        "power cut inside a host edit",
    ];
    assert_rare_events(&[1, 5], with_features("host-edits", 3), &events);
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn hosts_get_addresses_and_names_with_ha() {
    let events =
        ["node renamed", "management network moved", "HA disarmed", "converged after a host edit"];
    assert_rare_events(&[8], with_features("host-edits,ha", 3), &events);
}
