//! A run from its approval to its end.

use super::site::Site;
use crate::rollout::maintenance::Options;
use crate::rollout::maintenance::run::{RunKind, RunRequest, RunState, Step};

const HOMES: &str = "100@n1 101@n2";

fn approved() -> Site {
    let mut site = Site::new(&[(100, "n1", ""), (101, "n2", "scsi0: nas:101/disk.raw")]);
    site.request(Options::default());
    site.resume();
    site
}

fn count(site: &Site, part: &str) -> usize {
    site.log.iter().filter(|line| line.contains(part)).count()
}

#[test]
fn each_guest_migrates_twice_and_ends_on_its_first_node() {
    let mut site = approved();
    assert_eq!(site.settle(), RunState::Done);
    let of_n1 = [
        "the migration of guest 100 from n1 to n2",
        "the upgrade of n1",
        "the reboot of n1",
        "the migration of guest 100 from n2 to n1",
    ];
    assert_eq!(site.log[..4], of_n1);
    assert_eq!((count(&site, "migration"), count(&site, "reboot")), (4, 3));
    assert_eq!((site.places().as_str(), &site.case.maintenance.permission), (HOMES, &None));
    assert!(site.run().report.contains(&"n2: runs guest 101 as before".to_owned()));
}

#[test]
fn a_node_reboots_only_if_it_needs_to_and_one_without_packages_has_no_turn() {
    let mut site = approved();
    site.findings.needs_reboot = false;
    assert_eq!((site.settle(), count(&site, "reboot")), (RunState::Done, 0));
    site.findings.packages = 0;
    assert!(site.request(Options::default()).contains("n3: up to date"));
    assert_eq!((site.run().state, count(&site, "upgrade")), (RunState::Done, 3));
}

#[test]
fn a_guest_that_was_shut_down_is_started_again_and_a_stopped_one_stays_off() {
    let mut site = Site::new(&[(100, "n1", "usb0: host=1-2"), (101, "n1", "onboot: 1")]);
    site.guests.get_mut(&101).unwrap().runs = false;
    site.request(Options { allow_shutdown: true, ..Options::default() });
    site.resume().until(|run| run.message.contains("would still start guest 101"));
    site.work("n1").kept_off = vec![101];
    site.until(|run| run.message.contains("guest 101 lacks its `onboot`"));
    site.work("n1").kept_off.clear();
    assert_eq!((site.settle(), site.places().as_str()), (RunState::Done, "100@n1"));
}

#[test]
fn an_option_covers_only_the_guests_of_the_approved_plan() {
    let mut site = Site::new(&[(100, "n2", "")]);
    site.request(Options { allow_shutdown: true, ..Options::default() });
    site.resume().until(|run| run.step == Step::Install);
    site.guests.get_mut(&100).unwrap().config = "usb0: host=1-2";
    assert_eq!((site.settle(), site.places().as_str()), (RunState::Stopped, "100@n2"));
    assert!(site.run().message.contains("the approved plan does not stop"));
}

#[test]
fn a_plan_that_no_longer_holds_at_its_approval_touches_no_node() {
    let mut site = approved();
    site.guests.get_mut(&101).unwrap().config = "usb0: host=1-2";
    assert_eq!((site.settle(), site.log.len()), (RunState::Refused, 0));
}

#[test]
fn the_reboot_waits_for_a_task_that_began_during_the_upgrade() {
    let mut site = approved();
    site.until(|run| run.step == Step::Install);
    site.work("n1").busy = Some("n1 runs a backup".to_owned());
    (0..2000).for_each(|_| site.second());
    assert_eq!((site.run().message.as_str(), count(&site, "reboot")), ("n1 runs a backup", 0));
    site.work("n1").busy = None;
    assert_eq!(site.settle(), RunState::Done);
}

#[test]
fn no_node_is_emptied_while_another_installs_packages_or_a_backup_is_due() {
    let mut site = approved();
    site.findings.backup_due_seconds = Some(1500);
    site.work("n3").is_installing = true;
    site.until(|run| run.message.contains("n3 is installing"));
    assert!(site.case.now_secs > 1500 && site.log.is_empty());
}

#[test]
fn a_failed_migration_stops_the_run_and_the_other_guests_come_home() {
    let mut site = Site::new(&[(100, "n1", ""), (101, "n1", "")]);
    site.request(Options::default());
    site.failing = Some("the migration of guest 101");
    assert_eq!(site.resume().settle(), RunState::Stopped);
    assert!(site.run().message.contains("guest 101 from n1 to n3 has failed: no route"));
    (0..9).for_each(|_| site.second());
    assert_eq!(
        (site.places().as_str(), &site.case.maintenance.permission),
        ("100@n1 101@n1", &None)
    );
    site.failing = None;
    assert_eq!(site.resume().settle(), RunState::Done);
}

#[test]
fn a_failed_upgrade_keeps_the_guests_away_until_the_run_is_aborted() {
    let mut site = approved();
    site.failing = Some("the upgrade of n1");
    assert_eq!(site.settle(), RunState::Stopped);
    (0..9).for_each(|_| site.second());
    assert_eq!(site.places(), "100@n2 101@n2");
    assert_eq!((site.abort().settle(), site.places().as_str()), (RunState::Aborted, HOMES));
    assert_eq!(count(&site, "reboot"), 0);
}

#[test]
fn a_node_that_does_not_return_stops_the_run_also_when_it_returns_later() {
    let mut site = approved();
    site.until(|run| run.step == Step::Reboot);
    let boot_id = site.facts("n1").boot_id.take();
    assert_eq!(site.settle(), RunState::Stopped);
    assert_eq!(
        site.run().message,
        "no progress for 900 s: waiting for n1 to boot, while its guests run on the other nodes"
    );
    site.facts("n1").boot_id = boot_id;
    (0..9).for_each(|_| site.second());
    assert_eq!(site.run().state, RunState::Stopped);
    assert_eq!((site.resume().settle(), count(&site, "reboot")), (RunState::Done, 3));
}

#[test]
fn a_server_from_an_old_backup_does_not_go_on() {
    let mut site = approved();
    site.until(|run| run.step == Step::Empty);
    site.case.now_secs += 86_400;
    assert_eq!((site.settle(), count(&site, "upgrade")), (RunState::Stopped, 0));
}

#[test]
fn only_a_higher_generation_in_the_spec_is_a_request_and_it_waits_for_approval() {
    let mut site = Site::new(&[]);
    let request = |site: &mut Site, generation| {
        let kind = RunKind::Reboot;
        let nodes = Vec::new();
        let options = Options::default();
        let request = RunRequest { generation, kind, nodes, options, timeout_seconds: None };
        site.case.maintenance.inputs.of_spec = Some(request);
        site.settle()
    };
    assert_eq!(
        (request(&mut site, 2), site.run().is_announced),
        (RunState::WaitingForApproval, true)
    );
    assert_eq!(site.resume().settle(), RunState::Done);
    assert_eq!(request(&mut site, 1), RunState::Done);
    assert_eq!(
        request(&mut site, 3),
        RunState::WaitingForApproval,
        "an old reply approves nothing"
    );
    site.case.maintenance.inputs.of_spec = None;
    assert_eq!(site.settle(), RunState::Aborted, "a revert withdraws the request");
}

#[test]
fn a_missing_report_is_not_taken_for_stopped_guests() {
    let mut site = approved();
    site.until(|run| run.step == Step::Return);
    site.case.maintenance.permission = None;
    site.case.maintenance.comeback.nodes.get_mut("n1").unwrap().running = None;
    let run = site.case.judge().next_run().unwrap();
    assert_eq!((run.step, run.message.as_str()), (Step::Return, "n1: its agent reports no guests"));
}
