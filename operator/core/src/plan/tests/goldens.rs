//! Snapshots of whole plans, and helpers for the other planner tests.

use std::fmt::Write as _;

use super::world::{World, id, link, moved, read, wanted_link};
use crate::change::{Plan, Proposed, Stage};
use crate::conf::{
    Cipher, Compression, Config, Debugging, Hash, IP_VERSION, IpVersion, LINK_MODE, LinkMode,
    LoggingOptions, Priority, Switch, TotemOptions,
};
use crate::net::link_quality::Limits;
use crate::plan::State;
use crate::reason::Cause;

/// Formats a plan for review.
fn shown<S>(plan: &Plan<S>) -> String {
    let mut out = format!("{}\nparent: {:?}\n", plan.summary, plan.parent.map(|p| p.version.0));
    for (number, stage) in (1..).zip(&plan.stages) {
        writeln!(out, "\n== {number}. {} ({:?}, {:?})", stage.summary, stage.course, stage.risk)
            .unwrap();
        writeln!(out, "group {:?} joining {:?}", stage.group, stage.joining).unwrap();
        let back = stage.back.as_ref().map(|back| back.version.0);
        writeln!(out, "version {} back {back:?}", stage.config.version).unwrap();
        for (host, actions) in &stage.actions {
            writeln!(out, "{host}: {actions:?}").unwrap();
        }
        for probe in &stage.probes {
            writeln!(out, "probe {probe:?}").unwrap();
        }
    }
    let last = plan.stages.last().unwrap();
    write!(out, "\n== in the end\n{}", last.config.text).unwrap();
    out
}

/// Asserts that planning stops for this reason (blocker), and returns the message.
#[track_caller]
pub(super) fn blocks(world: &World, blocker: Cause) -> String {
    let report = world.propose().report;
    assert_eq!(report.state, State::Blocked(blocker), "{}", report.sentence);
    report.sentence
}

/// Returns the next plan, and asserts that the guards accept it.
pub(super) fn proven(world: &World) -> Plan<Proposed> {
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Proposing, "{}", planned.report.sentence);
    let plan = planned.plan.unwrap();
    assert_eq!(world.prove(plan.clone()).map(drop), Ok(()));
    plan
}

/// Plans, checks and applies the next change. Returns the report and the plan as text.
pub(super) fn round(world: &mut World) -> String {
    let planned = world.propose();
    let report = &planned.report;
    let mut out =
        format!("{:?}: {}\nlater: {:?}\n", report.state, report.sentence, report.waiting_for);
    let Some(proposed) = planned.plan else { return out };
    let proven = world.prove(proposed).unwrap();
    out.push_str(&shown(&proven));
    world.apply(&proven);
    out
}

pub(super) fn settles(world: &World) {
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Settled, "{}", planned.report.sentence);
    assert!(planned.plan.is_none());
}

#[test]
fn one_node_forms_with_one_vote() {
    let mut world = World::new(1);
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
}

#[test]
fn three_nodes_form_in_one_change() {
    let mut world = World::new(3);
    insta::assert_snapshot!("three_nodes_1_form", round(&mut world));
    settles(&world);
}

#[test]
fn two_nodes_join_a_single_one_in_turn() {
    let mut world = World::new(3);
    world.install(&[(1, 1)], &[0]);
    insta::assert_snapshot!("three_nodes_2_join", round(&mut world));
    insta::assert_snapshot!("three_nodes_3_join", round(&mut world));
    settles(&world);
}

#[test]
fn an_adopted_single_node_gets_a_temporary_vote() {
    let mut world = World::new(2);
    world.install(&[(1, 1)], &[0]);
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
}

#[test]
fn the_authkey_is_staged_and_then_switched_on_all_nodes() {
    let mut world = World::running(3, &[0, 1]);
    world.desired.key_generation = 1;
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
}

#[test]
fn the_rotation_timeout_covers_its_probe() {
    let mut world = World::running(3, &[0]);
    world.desired.key_generation = 1;
    world.desired.rollout.confirm_timeout_secs = 5;
    world.rewrite(|text| text.replace("  version: 2\n", "  version: 2\n  token: 20000\n"));
    let plan = world.propose().plan.unwrap();
    let times: Vec<u32> = plan.stages.iter().map(|stage| stage.confirm_timeout_secs).collect();
    assert_eq!(times, [5, 10 + 11, 5]);
}

/// The value of `miss_count_const` after each stage of the next plan.
fn miss_counts(world: &World) -> Vec<Option<u32>> {
    let plan = world.propose().plan.unwrap();
    let plan = world.prove(plan).unwrap();
    let value = |line: &str| line.strip_prefix("  miss_count_const: ")?.parse().ok();
    plan.stages.iter().map(|stage| stage.config.text.lines().find_map(value)).collect()
}

#[test]
fn the_miss_count_is_lowered_only_while_the_authkey_changes() {
    for (nodes, line, expected) in [
        (2, "", &[None, Some(1), None][..]),
        (3, "  miss_count_const: 8\n", &[Some(8), Some(1), Some(8)]),
        (3, "  miss_count_const: 1\n", &[Some(1), Some(1), Some(1)]),
        (1, "", &[None, None]),
    ] {
        let mut world = World::running(nodes, &[0]);
        world.rewrite(|text| text.replace("  version: 2\n", &format!("  version: 2\n{line}")));
        world.desired.key_generation = 1;
        assert_eq!(miss_counts(&world), expected);
    }
}

#[test]
fn the_miss_count_is_lowered_only_while_the_cipher_changes() {
    let mut world = World::running(3, &[0]);
    world.desired.totem.mtu_bytes = Some(1400);
    world.desired.totem.cipher = Some(Cipher::Aes128);
    world.desired.totem.hash = Some(Hash::Sha256);
    assert_eq!(miss_counts(&world), [None, Some(1), None]);
}

/// A longer ping timeout would delay a failover.
#[test]
fn a_key_switch_shortens_only_the_ping_intervals_that_the_file_does_not_state() {
    let mut world = World::running(3, &[0, 1]);
    let stated = "    knet_ping_interval: 500\n    linknumber: 1\n";
    world.rewrite(|text| text.replace("    linknumber: 1\n", stated));
    world.desired.key_generation = 1;
    let pings = |stage: &Stage| {
        let config = Config::parse(&stage.config.text).unwrap();
        [0, 1].map(|number| config.pings_millis(link(number)))
    };
    let pings: Vec<_> = proven(&world).stages.iter().map(pings).collect();
    let usual = (781, 1562);
    let quick = (199, 1562);
    let stated = (500, 1562);
    assert_eq!(pings, [[usual, stated], [quick, stated], [usual, stated]]);
}

#[test]
fn a_key_switch_leaves_no_interface_section_in_a_file_that_had_none() {
    let mut world = World::running(3, &[0]);
    world.rewrite(|text| text.replace("  interface {\n    linknumber: 0\n  }\n", ""));
    world.desired.key_generation = 1;
    let has_section = |stage: &Stage| stage.config.text.contains("interface");
    let sections: Vec<_> = proven(&world).stages.iter().map(has_section).collect();
    assert_eq!(sections, [false, true, false]);
}

#[test]
fn an_older_key_generation_changes_nothing() {
    let mut world = World::running(3, &[0]);
    world.host(2).authkey.as_mut().unwrap().generation = 4;
    for wanted in [0, 3, 4] {
        world.desired.key_generation = wanted;
        settles(&world);
    }
}

#[test]
fn a_single_node_rotates_its_key() {
    let mut world = World::running(1, &[0]);
    world.desired.key_generation = 1;
    round(&mut world);
    settles(&world);
}

#[test]
fn resumes_the_join_of_a_listed_node() {
    let mut world = World::running(3, &[0, 1]).unstarted(3);
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
}

#[test]
fn a_resumed_join_receives_the_current_key_before_a_rotation() {
    let mut world = World::running(3, &[0]).unstarted(3);
    world.host(2).authkey.as_mut().unwrap().generation = 4;
    world.desired.key_generation = 5;
    let started = round(&mut world);
    assert!(started.contains("ReceiveAuthkey { generation: 4 }"), "{started}");
    let exchanged = round(&mut world);
    assert!(exchanged.contains("ExchangeAuthkey { generation: 5 }"), "{exchanged}");
    settles(&world);
}

#[test]
fn a_resumed_join_removes_the_temporary_vote() {
    let mut world = World::new(2);
    world.install(&[(1, 2), (2, 1)], &[0]);
    let mut world = world.unstarted(2);
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
}

/// With 2, 1 and 1 votes, a failure of the first node would cost the other two their quorum.
#[test]
fn leftover_temporary_votes_are_removed_after_all_other_changes() {
    let mut world = World::new(3);
    world.install(&[(1, 2), (2, 1), (3, 1)], &[0]);
    settles(&world);
    world.observed.lent = [(id(1), 1)].into();
    world.desired.nodes[0].votes = Some(2);
    settles(&world);
    world.desired.nodes[0].votes = None;
    world.desired.links.push(wanted_link(1, None));
    let output = round(&mut world);
    assert!(!output.contains("Remove a vote"), "{output}");
    let output = round(&mut world);
    assert!(output.contains("Remove a vote from n1 (2 -> 1)"), "{output}");
    world.observed.lent.clear();
    settles(&world);
}

#[test]
fn a_link_is_added_on_all_nodes_in_one_stage() {
    let mut world = World::running(3, &[0]);
    world.desired.links.push(wanted_link(1, Some(20)));
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
}

#[test]
fn priorities_change_in_one_stage() {
    let mut world = World::running(3, &[0, 1]);
    world.desired.links = vec![wanted_link(0, Some(5)), wanted_link(1, Some(20))];
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
}

#[test]
fn a_link_is_removed_while_another_is_connected() {
    let mut world = World::running(3, &[0, 1]);
    world.desired.links.pop();
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
}

#[test]
fn links_are_added_before_others_are_removed() {
    let mut world = World::running(3, &[0, 1]);
    world.desired.links = vec![wanted_link(0, Some(7)), wanted_link(2, None)];
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
}

#[test]
fn a_link_moves_to_another_network_and_keeps_its_number() {
    let mut world = World::running(3, &[0]);
    moved(&mut world.desired.links[0]);
    world.desired.links[0].options.priority = None;
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
}

/// The temporary link uses the new network, so it is the one that is measured.
#[test]
fn the_limits_of_a_moving_link_apply_to_the_temporary_link() {
    let mut world = World::running(3, &[0, 1]);
    let limits = Limits { round_trip_millis: 20, loss_percent: 2 };
    moved(&mut world.desired.links[1]);
    world.desired.links[1].limits = Some(limits);
    let planned = world.propose().plan.unwrap();
    let temporary = planned.stages[0].limits.clone();
    assert_eq!(temporary, [(link(1), limits), (link(2), limits)].into());
    world.desired.links[1].limits = None;
    let planned = world.propose().plan.unwrap();
    assert!(planned.stages.iter().all(|stage| stage.limits.is_empty()));
}

#[test]
fn a_temporary_link_pings_no_slower_than_the_moving_link() {
    let mut world = World::running(3, &[0]);
    world.rewrite(|text| {
        text.replace("    linknumber: 0\n", "    knet_ping_interval: 100\n    linknumber: 0\n")
    });
    moved(&mut world.desired.links[0]);
    let output = round(&mut world);
    let temporary = r#""totem.interface.1.knet_ping_interval", value: Some("100")"#;
    assert!(output.contains(temporary), "{output}");
    settles(&world);
}

#[test]
fn moving_one_address_keeps_the_rest_of_the_file() {
    let mut world = World::running(3, &[0, 1]);
    let before = "# by hand\ntotem {\n  interface {\n    knet_link_priority: 9\n    x: y\n    \
                  linknumber: 1\n  }\n";
    world.rewrite(|text| {
        text.replace("  interface {\n    linknumber: 1\n  }\n", "").replace("totem {\n", before)
    });
    settles(&world);
    let old = world.host(1).pmxcfs_file.clone().unwrap().text.unwrap();
    world.node(2).addresses.insert(link(1), "10.1.1.2".to_owned());
    world.desired.links[1].network = None;
    insta::assert_snapshot!(round(&mut world));
    let new = world.host(1).pmxcfs_file.clone().unwrap().text.unwrap();
    let expected = old.replace("10.0.1.2", "10.1.1.2");
    assert_eq!(new, expected.replace("config_version: 7", "config_version: 14"));
}

#[test]
fn a_link_moves_to_the_default_port_of_the_temporary_link() {
    let mut world = World::running(2, &[0]);
    world.desired.links[0].options.port = Some(5406);
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
}

#[test]
fn a_default_port_is_not_written() {
    let mut world = World::running(2, &[0, 1]);
    world.desired.links[1].options.port = Some(5406);
    settles(&world);
}

#[test]
fn without_a_free_number_a_move_uses_the_other_links() {
    let mut world = World::running(2, &[0, 1, 2, 3, 4, 5, 6, 7]);
    moved(&mut world.desired.links[0]);
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
}

#[test]
fn links_move_one_at_a_time_and_removals_come_last() {
    let mut world = World::running(3, &[0, 1, 2]);
    world.desired.links.pop();
    world.desired.links.iter_mut().for_each(moved);
    world.desired.links[1].options.priority = Some(9);
    let mut reports = String::new();
    for _ in 0..4 {
        reports.extend(round(&mut world).lines().take(2).map(|line| format!("{line}\n")));
    }
    insta::assert_snapshot!(reports);
    settles(&world);
}

#[test]
fn follows_an_address_change_within_the_network() {
    let mut world = World::running(3, &[0, 1]);
    world.host(2).addresses.insert("10.0.1.22/24".parse().unwrap());
    settles(&world);
    world.host(2).addresses.remove(&"10.0.1.2/24".parse().unwrap());
    assert!(
        round(&mut world).contains("Move link 1 to 10.0.1.22 on n2 (on n1, n2, n3), in 4 stages")
    );
    settles(&world);
}

#[test]
fn two_links_trade_their_networks() {
    let mut world = World::running(3, &[0, 1]);
    let networks: Vec<_> = world.desired.links.iter().map(|link| link.network).collect();
    world.desired.links[0].network = networks[1];
    world.desired.links[1].network = networks[0];
    round(&mut world);
    round(&mut world);
    settles(&world);
}

#[test]
fn a_disconnected_link_can_move() {
    let mut world = World::running(2, &[0]);
    world.host(1).link_faults.insert((link(0), id(2)));
    moved(&mut world.desired.links[0]);
    round(&mut world);
    settles(&world);
}

#[test]
fn removing_and_adding_link_0_keeps_the_token_timeout() {
    let mut world = World::running(5, &[0, 1]);
    let zero = world.desired.links.remove(0);
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
    assert_eq!(world.text().token_in_force_millis(), 3375);
    world.desired.links.insert(0, zero);
    round(&mut world);
    settles(&world);
    assert_eq!(world.text().token_in_force_millis(), 3375);
}

#[test]
fn totem_options_change_in_groups_and_the_token_needs_two_reloads() {
    let mut world = World::running(3, &[0]);
    world.desired.totem = TotemOptions {
        token_millis: Some(5000),
        consensus_millis: Some(9000),
        mtu_bytes: Some(1400),
        cipher: Some(Cipher::Aes128),
        hash: Some(Hash::Sha512),
        compression: Some(Compression::Zlib),
        ..TotemOptions::default()
    };
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
}

#[test]
fn crypto_that_secauth_implies_is_not_written() {
    let mut world = World::running(3, &[0]);
    world.desired.totem.cipher = Some(Cipher::Aes256);
    world.desired.totem.hash = Some(Hash::Sha256);
    settles(&world);
}

#[test]
fn ping_options_change_in_one_stage() {
    let mut world = World::running(3, &[0, 1]);
    world.desired.links[0].options.ping_interval_millis = Some(200);
    world.desired.links[0].options.ping_timeout_millis = Some(400);
    world.desired.links[1].options.pong_count = Some(3);
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
}

#[test]
fn a_new_cluster_gets_all_options_of_the_spec() {
    let mut world = World::new(2);
    world.desired.links[0].options.port = Some(5500);
    world.desired.totem.token_millis = Some(2000);
    world.desired.totem.cipher = Some(Cipher::Aes128);
    world.desired.totem.hash = Some(Hash::Sha256);
    let formed = round(&mut world);
    assert!(formed.contains("  token: 2000\n") && formed.contains("    mcastport: 5500\n"));
    settles(&world);
}

#[test]
fn votes_move_one_by_one() {
    let mut world = World::running(3, &[0]);
    world.node(1).votes = Some(3);
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
}

#[test]
fn comments_and_unknown_keys_are_kept() {
    let mut world = World::running(2, &[0]);
    let conf = world.rewrite(|text| text.replace("totem {\n", "# by hand\ntotem {\n  join: 60\n"));
    settles(&world);
    world.desired.links.push(wanted_link(1, None));
    let stage = world.propose().plan.unwrap().stages.remove(0);
    assert!(stage.config.text.contains("# by hand\ntotem {\n  join: 60\n"));
    let back = stage.back.unwrap();
    assert_eq!(back.text, conf.text.replace("config_version: 7", "config_version: 9"));
    assert_eq!(read(&stage.config).links(), [link(0), link(1)].into());
}

#[test]
fn versions_start_above_all_used_and_reserved_ones() {
    let mut world = World::running(2, &[0]);
    world.observed.reserved_version = crate::ids::ConfigVersion(40);
    world.desired.links.push(wanted_link(1, None));
    let stage = world.propose().plan.unwrap().stages.remove(0);
    assert_eq!((stage.config.version.0, stage.back.unwrap().version.0), (41, 42));
}

#[test]
fn a_paused_rollout_reports_the_next_change() {
    let mut world = World::running(2, &[0]);
    world.desired.rollout.paused = true;
    settles(&world);
    world.desired.links.push(wanted_link(1, None));
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Waiting);
    assert!(planned.plan.is_none() && planned.report.sentence.contains("Add link 1"));
}

#[test]
fn a_paused_member_only_blocks_when_a_change_is_pending() {
    let mut world = World::running(2, &[0]);
    world.host(2).paused = true;
    settles(&world);
    world.desired.links.push(wanted_link(1, None));
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::HostPaused));
}

#[test]
fn a_link_mode_is_applied_by_a_rolling_restart() {
    let mut world = World::running(3, &[0]);
    world.desired.totem.link_mode = Some(LinkMode::RoundRobin);
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
}

#[test]
fn each_restart_in_a_two_node_cluster_needs_a_temporary_vote() {
    let mut world = World::running(2, &[0]);
    world.desired.totem.link_mode = Some(LinkMode::Active);
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
}

#[test]
fn only_hosts_whose_daemon_was_started_with_another_link_mode_restart() {
    let mut world = World::running(3, &[0]);
    world.desired.totem.link_mode = Some(LinkMode::Passive);
    settles(&world);
    let started = [(LINK_MODE.to_owned(), "active".to_owned())].into();
    world.host(2).started_with = started;
    let shown = round(&mut world);
    assert!(shown.contains("in one stage") && shown.contains("Restart corosync on n2"), "{shown}");
    settles(&world);
}

#[test]
fn a_single_node_is_not_restarted() {
    let mut world = World::running(1, &[0]);
    world.desired.totem.link_mode = Some(LinkMode::Active);
    let shown = round(&mut world);
    assert!(shown.contains("in one stage") && !shown.contains("Restart"), "{shown}");
    settles(&world);
}

#[test]
fn a_rolling_restart_comes_last_and_is_split_into_several_plans() {
    let mut world = World::running(20, &[0]);
    world.desired.totem.link_mode = Some(LinkMode::Active);
    world.node(1).votes = Some(2);
    let votes = round(&mut world);
    assert!(votes.contains("later: [\"Set link_mode active and restart corosync\"]"), "{votes}");
    let first = round(&mut world);
    assert!(first.contains("in 17 stages"), "{first}");
    let second = round(&mut world);
    assert!(second.contains("in 4 stages"), "{second}");
    settles(&world);
}

#[test]
fn logging_options_change_in_one_stage() {
    let mut world = World::running(3, &[0]);
    world.desired.logging = LoggingOptions {
        debug: Some(Debugging::On),
        syslog_priority: Some(Priority::Notice),
        to_syslog: Some(Switch::Yes),
    };
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
}

#[test]
fn equivalent_logging_values_are_not_rewritten() {
    let mut world = World::running(2, &[0]);
    let debug = Some(Debugging::Off);
    let syslog_priority = Some(Priority::Err);
    world.desired.logging = LoggingOptions { debug, syslog_priority, to_syslog: Some(Switch::Yes) };
    let written = "to_syslog: on\n  syslog_priority: error";
    world.rewrite(|text| text.replace("to_syslog: yes", written));
    settles(&world);
}

#[test]
fn logging_changes_after_totem_and_before_the_authkey() {
    let mut world = World::running(3, &[0]);
    world.desired.totem.mtu_bytes = Some(1400);
    world.desired.logging.debug = Some(Debugging::Trace);
    world.desired.key_generation = 1;
    let first = round(&mut world);
    let later = "later: [\"Set logging: debug trace\", \"Rotate the authkey\"]";
    assert!(first.contains(later), "{first}");
    let second = round(&mut world);
    assert!(second.contains("Set logging: debug trace (on n1, n2, n3), in one stage"), "{second}");
    assert!(second.contains("later: [\"Rotate the authkey\"]"), "{second}");
    round(&mut world);
    settles(&world);
}

#[test]
fn a_second_logging_section_only_blocks_logging_changes() {
    let mut world = World::running(2, &[0]);
    world.rewrite(|text| format!("{text}logging {{\n  debug: off\n}}\n"));
    settles(&world);
    world.desired.logging.debug = Some(Debugging::On);
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::ConfigNotUnderstood));
    assert!(planned.report.sentence.contains("duplicate section `logging`"));
}

#[test]
fn an_ip_version_is_applied_by_a_full_restart() {
    let mut world = World::running(3, &[0]);
    world.desired.totem.ip_version = Some(IpVersion::Ipv4);
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
}

#[test]
fn a_daemon_with_another_ip_version_causes_a_full_restart() {
    let mut world = World::running(3, &[0]);
    world.desired.totem.ip_version = Some(world.text().ip_version());
    settles(&world);
    world.host(2).started_with.insert(IP_VERSION.to_owned(), "ipv6".to_owned());
    let shown = round(&mut world);
    assert!(shown.contains("in one stage") && shown.contains("Outage"), "{shown}");
    settles(&world);
}

#[test]
fn a_full_restart_comes_last_and_waits_for_broken_links() {
    let mut world = World::running(3, &[0]);
    world.desired.totem.ip_version = Some(IpVersion::Ipv4);
    world.desired.totem.link_mode = Some(LinkMode::Active);
    let first = round(&mut world);
    assert!(first.contains("later: [\"Restart corosync on all nodes at once"), "{first}");
    world.host(1).link_faults.insert((link(0), id(2)));
    let blocked = world.propose();
    assert_eq!(blocked.report.state, State::Blocked(Cause::LinkNotConnected));
    world.host(1).link_faults.clear();
    assert!(round(&mut world).contains("Outage"));
    settles(&world);
}

#[test]
fn the_full_restart_timeout_grows_with_the_cluster() {
    let mut world = World::running(32, &[0]);
    world.desired.totem.ip_version = Some(IpVersion::Ipv4);
    let planned = world.propose().plan.unwrap();
    assert_eq!(planned.stages[0].confirm_timeout_secs, 94);
    world.desired.rollout.confirm_timeout_secs = 120;
    let planned = world.propose().plan.unwrap();
    assert_eq!(planned.stages[0].confirm_timeout_secs, 120);
}
