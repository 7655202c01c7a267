mod leaving;
mod placement;
mod run;
mod site;

use std::collections::BTreeSet;

use super::comeback::{CephState, NodeGuests};
use super::permit::{Judge, RETURNS_WITHIN_SECS};
use super::*;
use crate::health::{Code, Problem, Subject};
use crate::plan::tests::world::World;
use crate::pve::guest_needs::{self, GuestReport, Need, NeedKind};
use crate::pve::ha::{DisarmObstacle, HaState};
use crate::situation::guest_table::GuestTable;

/// A cluster whose agents answer every task at once.
struct Case {
    maintenance: Maintenance,
    standing: Standing,
    world: World,
    answer: Answer,
    open_change: Option<&'static str>,
    now_secs: i64,
}

impl Case {
    fn of(nodes: u32) -> Self {
        let member =
            |id| Member { name: format!("n{id}"), votes: 1, is_online: true, ..Member::default() };
        let present = i64::from(nodes);
        let votes = Votes {
            present,
            needed: present / 2 + 1,
            has_qdevice: false,
            survive_any_failure: nodes > 2,
        };
        let members = (1..=nodes).map(member).collect();
        Self {
            maintenance: Maintenance {
                options: Options { allow_shutdown: true, no_migration: true, ..Options::default() },
                ..Maintenance::default()
            },
            standing: Standing { members, votes: Some(votes), ..Standing::default() },
            world: World::running(nodes, &[0]),
            answer: Answer::Done,
            open_change: None,
            now_secs: 0,
        }
    }

    fn request(&mut self, node: Option<&str>) -> &mut Self {
        self.maintenance.requested = node.map(str::to_owned);
        self
    }

    fn judge(&self) -> Judge<'_> {
        Judge {
            desired: None,
            maintenance: &self.maintenance,
            standing: &self.standing,
            observed: &self.world.observed,
            open_change: self.open_change,
            awaits_heartbeats: false,
            now_secs: self.now_secs,
        }
    }

    fn step(&mut self) -> String {
        self.maintenance.answer = Some(self.answer.clone());
        let next = self.judge().next();
        let record = next.as_ref().and_then(|it| self.maintenance.next_record(it, self.now_secs));
        self.maintenance.comeback.before = record;
        self.maintenance.permission = next;
        let Some(Permission { node, state, message, .. }) = &self.maintenance.permission else {
            return String::new();
        };
        format!("{node} {state:?} {message}").trim().to_owned()
    }

    fn settled(&mut self) -> String {
        (0..4).map(|_| self.step()).last().unwrap()
    }

    /// n1 runs 100 with `onboot`, 101 without, and 102 under HA with these needs. n2 runs 200.
    /// Guest 201 has the lock of a backup.
    fn with_guests(needs: &[Need]) -> Self {
        let mut case = Self::of(3);
        case.place("n1", &[100, 101, 102], &[100, 101, 102]);
        case.place("n2", &[200], &[200]);
        let guests = guest_needs::NodeGuests {
            guests: [100, 101, 102].into(),
            started_at_boot: [100].into(),
            started_by_ha: [102].into(),
            in_backup: [201].into(),
            needs: needs.iter().map(|need| (need.clone(), [102].into())).collect(),
            ..guest_needs::NodeGuests::default()
        };
        let report =
            GuestReport { nodes: [("n1".to_owned(), guests)].into(), ..GuestReport::default() };
        case.world.host(1).health.guests = Some(report);
        case.maintenance.comeback.table = GuestTable::new(&case.world.observed);
        case
    }

    fn place(&mut self, node: &str, configured: &[u32], running: &[u32]) -> &mut Self {
        let known = |ids: &[u32]| Some(ids.iter().copied().collect());
        let guests = NodeGuests { configured: known(configured), running: known(running) };
        self.maintenance.comeback.nodes.insert(node.to_owned(), guests);
        self
    }

    /// Gives n1 the permission, and takes it back a minute later.
    fn reboot(&mut self) -> &mut Self {
        assert_eq!(self.request(Some("n1")).settled(), "n1 Granted");
        self.now_secs += 60;
        self.request(None)
    }

    fn ceph(&mut self, daemons: Option<&[&str]>) -> &mut Self {
        let daemons = daemons.map(|names| names.iter().map(ToString::to_string).collect());
        let objection = daemons.is_none().then(|| "ceph has timed out".to_owned());
        self.maintenance.comeback.ceph = Some(CephState { objection, daemons, noout_osds: None });
        self
    }

    fn fence_a_node(&mut self) {
        self.world.host(2).fitness.disarm_obstacle = Some(DisarmObstacle::ResourcesBusy);
    }
}

fn not_done(why: &str) -> Answer {
    Answer::NotDone(why.to_owned())
}

#[test]
fn a_node_that_does_not_return_blocks_the_next() {
    let mut case = Case::of(5);
    assert_eq!(case.request(Some("n1")).step(), "n1 Checking the agent of n1 has not answered yet");
    assert_eq!(case.step(), "n1 Granted");
    case.standing.members[0].is_online = false;
    assert_eq!(case.settled(), "n1 Granted");
    assert_eq!(case.request(Some("n2")).settled(), "n1 Returning n1 is offline");
    case.now_secs += RETURNS_WITHIN_SECS;
    assert_eq!(case.settled(), "n1 Overdue n1 is offline");
    (case.standing.members[0].is_online, case.answer) = (true, not_done("n1 is shutting down"));
    assert_eq!(case.settled(), "n1 Overdue n1 is shutting down");
    case.answer = Answer::Done;
    assert_eq!(case.settled(), "n2 Granted");
    assert_eq!(case.request(None).settled(), "");
}

#[test]
fn each_refusal_has_its_reason() {
    let refused = |nodes, edit: fn(&mut Case)| {
        let mut case = Case::of(nodes);
        edit(case.request(Some("n1")));
        case.settled().replace("n1 Refused ", "")
    };
    assert_eq!(refused(3, |case| case.standing.members[2].is_online = false), "n3 is offline");
    assert_eq!(refused(3, |case| case.answer = not_done("Ceph says no")), "Ceph says no");
    assert_eq!(refused(3, |case| _ = case.standing.members.remove(0)), "n1 is not a member");
    assert_eq!(refused(3, |case| case.open_change = Some("c-1")), "the change c-1 has not ended");
    assert_eq!(refused(3, |case| case.standing.votes = None), "the quorum is unknown");
    let recovering = DisarmObstacle::ResourcesBusy.message(&"n2".parse().unwrap());
    assert_eq!(refused(3, Case::fence_a_node), recovering);
}

#[test]
fn one_of_two_nodes_goes_down_only_with_consent_and_without_ha() {
    let mut case = Case::of(2);
    assert!(
        case.request(Some("n1"))
            .settled()
            .ends_with("qdevice add root@HOST`, or pass --allow-quorum-loss")
    );
    assert!(case.maintenance.permission.as_ref().unwrap().is_stuck);
    case.maintenance.options.allow_quorum_loss = true;
    case.world.host(2).ha = HaState::Active;
    assert!(case.settled().contains("HA would reset it"));
    case.world.host(2).ha = HaState::Idle;
    assert_eq!(case.settled(), "n1 Granted");
}

#[test]
fn only_the_problem_of_another_node_is_a_reason() {
    let with_full_disk = |node| {
        let mut case = Case::of(3);
        case.standing.faults = vec![Problem::new(Code::DiskFull, Subject::node(node), "disk full")];
        case.request(Some("n1")).settled()
    };
    assert_eq!(with_full_disk("n1"), "n1 Granted");
    assert_eq!(with_full_disk("n2"), "n1 Refused the cluster has another problem: disk full");
}

#[test]
fn ha_moves_its_guests_before_the_permission_and_back_after_it() {
    let mut case = Case::of(3);
    case.maintenance.moves_ha_guests = true;
    case.request(Some("n1")).step();
    assert_eq!(case.step(), "n1 Evacuating");
    case.answer = not_done("vm:100 is still there");
    case.fence_a_node();
    assert_eq!(case.settled(), "n1 Evacuating vm:100 is still there");
    case.answer = Answer::Done;
    assert_eq!(case.settled(), "n1 Granted");
    assert_eq!(case.request(None).step(), "n1 Returning");
    assert!(case.maintenance.permission.unwrap().moves_ha_guests);
}

#[test]
fn a_node_holds_back_changes_from_its_request_until_it_answers_again() {
    let mut case = Case::of(3);
    assert_eq!(case.request(Some("n1")).maintenance.holding_node(false), Some("n1"));
    assert_eq!(case.maintenance.holding_node(true), None, "an open change must go on");
    case.settled();
    case.request(None).step();
    case.maintenance.answer = None;
    assert_eq!(case.maintenance.holding_node(true), Some("n1"));
    case.maintenance.answer = Some(Answer::Done);
    assert_eq!(case.maintenance.holding_node(false), None);
}

#[test]
fn a_node_that_is_away_counts_only_through_its_votes() {
    let with_n3_away = |nodes| {
        let mut case = Case::of(nodes);
        let away = &mut case.standing.members[2];
        away.is_online = false;
        away.is_declared_absent = true;
        case.standing.faults = vec![Problem::new(Code::NodeAway, Subject::node("n3"), "away")];
        let votes = case.standing.votes.as_mut().unwrap();
        votes.present -= 1;
        votes.survive_any_failure = votes.present > votes.needed;
        case.request(Some("n1")).settled()
    };
    assert_eq!(with_n3_away(5), "n1 Granted");
    let too_few = "n1 Refused the cluster would lose quorum: it has 3 votes, and needs 3";
    assert_eq!(with_n3_away(4), too_few);
}

#[test]
fn a_maintenance_ends_when_each_guest_runs_again_on_its_node() {
    let mut case = Case::with_guests(&[]);
    case.reboot().place("n1", &[100, 101, 102], &[]).place("n2", &[200], &[]);
    assert_eq!(case.settled(), "n1 Returning starting guests 100, 101");
    case.place("n1", &[100, 101, 102], &[100, 101]);
    assert_eq!(case.settled(), "n1 Returning guests 102, 200 do not run");
    case.place("n1", &[100, 101], &[100, 101]).place("n2", &[102, 200], &[102]);
    assert_eq!(case.request(Some("n2")).settled(), "n1 Returning guest 200 does not run");
    assert_eq!(case.maintenance.holding_node(true), None, "a missing guest holds back no change");
    assert_eq!(case.place("n2", &[102], &[102]).request(None).settled(), "", "it was destroyed");
}

#[test]
fn a_guest_that_a_drain_has_moved_is_brought_home_unless_it_is_waived() {
    let mut case = Case::with_guests(&[]);
    case.reboot().place("n1", &[100, 102], &[100, 102]).place("n2", &[101, 200], &[200]);
    assert_eq!(case.settled(), "n1 Returning migrating guest 101");
    case.maintenance.comeback.waived = BTreeSet::from(["101".to_owned()]);
    assert_eq!(case.settled(), "");
}

#[test]
fn the_process_of_a_guest_that_is_migrating_is_waited_for() {
    let mut case = Case::with_guests(&[]);
    case.place("n1", &[100, 101, 102], &[100, 200]).request(Some("n1"));
    assert_eq!(case.settled(), "n1 Checking n1 has a second process of guest 200");
}

#[test]
fn a_guest_with_a_second_process_is_not_back() {
    let mut case = Case::with_guests(&[]);
    case.reboot().place("n2", &[200], &[100, 200]);
    assert_eq!(case.settled(), "n1 Returning guest 100 has a process on n1 and on n2");
}

#[test]
fn a_guest_whose_node_does_not_report_is_not_back() {
    let mut case = Case::with_guests(&[]);
    case.reboot().maintenance.comeback.nodes.insert("n2".to_owned(), NodeGuests::default());
    assert_eq!(case.settled(), "n1 Returning guest 200 does not run");
}

#[test]
fn a_stop_on_another_node_that_is_reported_late_is_not_blamed_on_the_maintenance() {
    let mut case = Case::with_guests(&[]);
    case.request(Some("n1")).settled();
    case.now_secs += 9;
    case.place("n2", &[200], &[]).step();
    assert_eq!(case.reboot().settled(), "");
}

#[test]
fn the_process_of_a_backup_is_not_awaited() {
    let mut case = Case::with_guests(&[]);
    case.place("n2", &[200, 201], &[200, 201]).reboot();
    assert_eq!(case.place("n2", &[200, 201], &[200]).settled(), "");
}

#[test]
fn a_node_does_not_go_down_again_while_ceph_lacks_a_daemon() {
    let mut case = Case::of(3);
    case.ceph(Some(&["osd.0", "osd.1"])).reboot().ceph(Some(&["osd.0"])).settled();
    assert_eq!(case.request(Some("n1")).settled(), "n1 Returning Ceph's osd.1 is not up");
    case.answer = not_done("n1 is starting");
    assert_eq!(case.settled(), "n1 Granted", "a boot that hangs is repaired by another");
}

#[test]
fn each_ceph_daemon_that_was_up_is_awaited() {
    let mut case = Case::of(3);
    case.ceph(Some(&["mon.n1", "osd.0", "osd.1"])).reboot();
    assert_eq!(case.ceph(None).settled(), "n1 Returning ceph has timed out");
    let held = case.maintenance.permission.as_ref().unwrap();
    assert_eq!(case.maintenance.comeback.missing(held), ["ceph"]);
    let one_down = case.ceph(Some(&["mon.n1", "osd.1", "osd.9"])).settled();
    assert_eq!(one_down, "n1 Returning Ceph's osd.0 is not up");
    let too_long = Problem::new(Code::MaintenanceTooLong, Subject::node("n1"), "not back");
    case.standing.faults.push(too_long);
    assert_eq!(case.ceph(Some(&["mon.n1", "osd.0", "osd.1"])).settled(), "");
}

#[test]
fn the_permission_waits_for_noout_and_shows_a_later_objection() {
    let mut case = Case::of(3);
    case.ceph(Some(&["osd.0"])).maintenance.comeback.wants_noout = true;
    let waits = "n1 Checking the agent of n1 has not set noout yet";
    assert_eq!(case.request(Some("n1")).settled(), waits);
    case.maintenance.comeback.ceph.as_mut().unwrap().noout_osds = Some(Vec::new());
    assert_eq!(case.settled(), "n1 Granted");
    assert_eq!(case.ceph(None).settled(), "n1 Granted ceph has timed out");
}

#[test]
fn ha_is_not_asked_to_move_a_guest_that_a_rule_keeps_on_its_node() {
    let with = |kind, name: &str, nodes: &[&str]| {
        let nodes = nodes.iter().map(ToString::to_string).collect();
        let mut case = Case::with_guests(&[Need { kind, name: name.to_owned(), nodes }]);
        case.maintenance.moves_ha_guests = true;
        case.request(Some("n1")).step();
        if case.step() == "n1 Evacuating" {
            case.answer = not_done("vm:102 is still there");
        }
        case.settled()
    };
    let cannot = "no other node can start HA's guest 102, because";
    assert_eq!(
        with(NeedKind::StrictRule, "pin", &["n1"]),
        format!(
            "n1 Refused {cannot} the HA rule pin allows only n1; shut such guests down first, or pass --no-ha --allow-shutdown"
        )
    );
    assert_eq!(
        with(NeedKind::LocalDisk, "tank", &[]),
        format!(
            "n1 Evacuating vm:102 is still there; {cannot} a disk is on the local storage tank"
        )
    );
}

#[test]
fn a_guest_that_ha_has_moved_must_run_before_the_node_goes_down() {
    let mut case = Case::with_guests(&[]);
    case.maintenance.moves_ha_guests = true;
    case.request(Some("n1")).step();
    case.step();
    case.place("n1", &[100, 101], &[100, 101]).place("n2", &[102, 200], &[200]);
    assert_eq!(case.settled(), "n1 Evacuating guest 102 has moved to n2, and does not run there");
    assert_eq!(case.place("n2", &[102, 200], &[102, 200]).settled(), "n1 Granted");
}

#[test]
fn a_node_stays_up_while_its_reboot_would_stop_a_guest() {
    let mut case = Case::with_guests(&[]);
    case.maintenance.options.allow_shutdown = false;
    assert!(case.request(Some("n1")).settled().contains("n1 runs guest 102"));
    case.maintenance.moves_ha_guests = true;
    assert!(case.settled().starts_with("n1 Refused n1 runs guests 100, 101,"));
    case.maintenance.comeback.nodes.get_mut("n1").unwrap().running = None;
    assert!(case.settled().contains("does not report its guests"));
    case.place("n1", &[100, 101, 102], &[102]);
    assert!(!case.settled().contains("Refused"));
}

#[test]
fn a_disarmed_ha_keeps_the_node_of_its_guests_up_whatever_the_request_allows() {
    let mut case = Case::with_guests(&[]);
    case.world.observed.hosts.values_mut().for_each(|host| host.ha = HaState::Disarmed);
    assert!(case.request(Some("n1")).settled().contains("would kill guest 102; run"));
    assert_eq!(case.place("n1", &[100, 101, 102], &[100]).settled(), "n1 Granted");
}
