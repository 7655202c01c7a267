//! Scripted runs. They show what the invariants excuse, and cover what random seeds rarely reach.

use pvecm_agent::ports::DiskFile;
use pvecm_core::conf::{Document, LinkOptions, edit};
use pvecm_core::ids::LinkNumber;
use serde_json::json;

use crate::model::{Host, Shared, World, runtime};
use crate::run::{converge, keep_all_running, pause};
use crate::trace::Trace;
use crate::workload::faults::Rates;
use crate::workload::features::Features;
use crate::workload::spec_edits::DesiredSpec;

type Step = fn(&mut World);

/// Runs each step after its delay, on three members without agents. Returns the violation.
fn violation(steps: &[(u64, Step)]) -> Option<String> {
    runtime().block_on(async {
        let shared = Shared::new(1, Rates::default(), Trace::new(false));
        shared.with(|world| world.set_up(3, 3));
        for (delay, step) in steps {
            tokio::time::sleep(std::time::Duration::from_millis(*delay)).await;
            shared.with(step);
        }
        tokio::time::sleep(std::time::Duration::from_secs(10)).await;
        shared.with(|world| world.checks.broken.clone())
    })
}

fn cut_off(world: &mut World, at: usize, networks: std::ops::Range<u8>) {
    for network in networks {
        let others = (0..world.hosts.len()).filter(|other| *other != at);
        others.for_each(|other| world.network.set(network, at, other, false));
    }
    world.disturb("host cut off", at);
    world.settle();
}

/// What a faulty agent would do.
const STOP_N2: Step = |world| world.end_corosync(1);
const POWER_OFF_N3: Step = |world| world.power_off(2);

#[test]
fn a_fault_that_takes_no_vote_excuses_no_loss_of_quorum() {
    let faults: [Step; 3] = [
        |world| world.disturb("agent killed", 1),
        |world| world.restart_pve_cluster(1),
        // No link is on this network.
        |world| cut_off(world, 1, 3..4),
    ];
    for fault in faults {
        let found = violation(&[(30_000, POWER_OFF_N3), (30_000, fault), (1_000, STOP_N2)]);
        assert!(found.is_some_and(|why| why.starts_with("n1 lost quorum")));
    }
}

#[test]
fn a_fault_excuses_only_the_votes_that_it_takes() {
    let stop_n1: Step = |world| world.end_corosync(0);
    let restart_n3: Step = |world| {
        world.power_off(2);
        world.power_on(2);
        world.hosts[2].boot_check = None;
        drop(world.start_corosync(2));
    };
    let found = violation(&[(30_000, restart_n3), (10_000, stop_n1), (0, STOP_N2)]);
    assert!(found.is_some_and(|why| why.starts_with("n3 lost quorum")));
}

#[test]
fn a_fault_that_takes_the_missing_vote_excuses_the_loss() {
    assert_eq!(violation(&[(30_000, POWER_OFF_N3), (5_000, STOP_N2)]), None);
    assert_eq!(violation(&[(30_000, STOP_N2), (30_000, POWER_OFF_N3)]), None);
    assert_eq!(violation(&[(30_000, |world| cut_off(world, 2, 0..4))]), None);
}

/// Gives n1 a higher `config_version` than the others have, and leaves only its corosync running.
const LEAVE_N1_AHEAD: Step = |world| {
    (0..3).for_each(|at| world.kill_corosync(at));
    let file = Document::parse(&world.hosts[0].disk[&DiskFile::Conf]);
    world.hosts[0].disk.insert(DiskFile::Conf, edit::bump(&file).unwrap().to_bytes());
    world.start_corosync(0).unwrap();
};
const START_N2: Step = |world| world.start_corosync(1).unwrap();
const START_N2_CUT_OFF: Step = |world| {
    cut_off(world, 1, 0..4);
    START_N2(world);
};
const RECONNECT: Step = |world| {
    world.network.reconnect_all();
    world.settle();
};

#[test]
fn an_outdated_node_excuses_a_moment_of_quorum_only_if_a_network_brought_it_back() {
    let ahead = (30_000, LEAVE_N1_AHEAD);
    assert_eq!(violation(&[ahead, (0, START_N2_CUT_OFF), (30_000, RECONNECT)]), None);

    let found = violation(&[ahead, (30_000, START_N2)]);
    assert!(found.is_some_and(|why| why.starts_with("n1 lost quorum")));
}

#[test]
fn an_outdated_node_excuses_no_later_loss_of_quorum() {
    let start_n3: Step = |world| {
        assert_eq!((world.hosts[1].daemon.is_some(), &world.checks.broken), (false, &None));
        world.hosts[2].disk = world.hosts[0].disk.clone();
        world.start_corosync(2).unwrap();
    };
    let stop_n3: Step = |world| world.end_corosync(2);
    let found = violation(&[
        (30_000, LEAVE_N1_AHEAD),
        (0, START_N2_CUT_OFF),
        (30_000, RECONNECT),
        (6_000, start_n3),
        (6_000, stop_n3),
    ]);
    assert!(found.is_some_and(|why| why.starts_with("n1 lost quorum")));
}

/// At second 30, n3 loses all links but one. At second 60, a write that began at `BEGAN_MS` removes it.
fn violation_of_a_write<const BEGAN_MS: u64>() -> Option<String> {
    let add_link: Step = |world| {
        let file = Document::parse(&world.hosts[0].disk[&DiskFile::Conf]);
        let link = LinkNumber::try_from(2).unwrap();
        let address = |host: &Host| (host.daemon.as_ref().unwrap().id, host.addresses[&2].clone());
        let addresses = world.hosts.iter().map(address).collect();
        let file = edit::add_link(&file, link, &addresses, &LinkOptions::default()).unwrap();
        world.land(0, Some(&edit::bump(&file).unwrap().to_bytes()));
        world.reload(0).unwrap();
    };
    let remove_link: Step = |world| {
        let file = Document::parse(&world.hosts[0].disk[&DiskFile::Conf]);
        let file = edit::remove_link(&file, LinkNumber::try_from(2).unwrap()).unwrap();
        world.check_act(0, &file.to_bytes(), BEGAN_MS);
    };
    violation(&[(0, add_link), (30_000, |world| cut_off(world, 2, 0..2)), (30_000, remove_link)])
}

#[test]
fn a_failed_link_excuses_a_slow_write_only_if_the_agent_could_not_have_known() {
    assert_eq!(violation_of_a_write::<29_000>(), None);
    let found = violation_of_a_write::<55_000>();
    assert!(found.is_some_and(|why| why.starts_with("a stage removes the last connected link")));
}

#[test]
fn no_message_excuses_a_failure_after_the_commit() {
    let found = violation(&[(0, |world| {
        let group = ["n1", "n2", "n3"].map(|host| json!({ "host": host }));
        world.stages.planned(1, &[json!({"course": "Write", "group": group})]);
        let failed =
            r#"{"failed":{"sentence":"n2 is dead, and the others are too few to decide"}}"#;
        let sealed = r#""sealed""#;
        for (at, phase) in [(0, sealed), (1, sealed), (2, failed)] {
            let ledger = format!(
                r#"{{"pending":{{"attempt":{{"change":1,"stage":1,"attempt":1}},"record":{{"phase":{phase},"restored":false}}}}}}"#
            );
            // This test skips the probes before the votes.
            world.checks.broken = None;
            world.watch_ledger(at, None, ledger.as_bytes());
        }
    })]);
    assert!(found.is_some_and(|why| why.ends_with("failed although the vote to commit was won")));
}

/// Lets a host with guests join the members, and fails the last member as soon as the joining host
/// has quorum. The first member must keep its quorum, also after `then`.
fn fail_during_join(members: usize, fail: fn(&mut World, usize), then: fn(&mut World, usize)) {
    runtime().block_on(async {
        let shared = Shared::new(1, Rates::default(), Trace::new(true));
        let mut desired: DesiredSpec = shared.with(|world| {
            world.features = Features::named("imports").unwrap();
            world.operators = vec![None];
            world.set_up(members + 1, members)
        });
        let _tasks = keep_all_running(&shared);
        pause(&shared, 20_000).await;
        shared.with(|world| {
            world.begin_imports(&mut desired);
            // A guest in the directory of an old host name would block the join.
            for directory in world.hosts[members].db.guests.values_mut() {
                *directory = members;
            }
        });
        let has_joined = || shared.with(|world| world.hosts[members].quorate());
        for _ in (0..1_000).take_while(|_| !has_joined()) {
            pause(&shared, 50).await;
        }
        assert!(has_joined(), "{}", shared.with(|world| world.ready_summary()));
        shared.with(|world| fail(world, members - 1));
        pause(&shared, 120_000).await;
        shared.with(|world| {
            then(world, members - 1);
            world.remove_dead_from_spec(&mut desired);
        });
        converge(&shared, &mut desired).await;
        shared.with(|world| {
            let log = world.trace.log();
            let is_loss = |line: &&String| line.contains(" 1 quorate false");
            let loss = log.iter().find(is_loss);
            let broken = &world.checks.broken;
            assert_eq!((loss, broken), (None, &None), "{}", log.join("\n"));
            assert!(world.counts.contains_key("guest imported"));
        });
    });
}

#[test]
fn the_rollback_of_a_join_waits_until_a_needed_member_is_back() {
    fail_during_join(2, |world, at| cut_off(world, at, 0..4), |world, _| world.heal());
}

#[test]
fn a_joining_host_leaves_only_after_the_members_stop_expecting_its_vote() {
    fail_during_join(3, |world, at| cut_off(world, at, 0..4), |world, _| world.heal());
}

#[test]
fn a_joining_host_stays_if_the_needed_member_is_declared_dead() {
    fail_during_join(2, World::power_off, World::declare_permanently_dead);
}
