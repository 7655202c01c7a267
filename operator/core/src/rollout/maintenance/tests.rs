use super::permit::{Judge, RETURNS_WITHIN_SECS};
use super::*;
use crate::health::{Code, Problem, Subject};
use crate::plan::tests::world::World;
use crate::pve::ha::DisarmObstacle;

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
            maintenance: Maintenance::default(),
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

    fn step(&mut self) -> String {
        self.maintenance.answer = Some(self.answer.clone());
        let judge = Judge {
            maintenance: &self.maintenance,
            standing: &self.standing,
            observed: &self.world.observed,
            open_change: self.open_change,
            awaits_heartbeats: false,
            now_secs: self.now_secs,
        };
        self.maintenance.permission = judge.next();
        let Some(Permission { node, state, message, .. }) = &self.maintenance.permission else {
            return String::new();
        };
        format!("{node} {state:?} {message}").trim().to_owned()
    }

    fn settled(&mut self) -> String {
        (0..4).map(|_| self.step()).last().unwrap()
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
    assert_eq!(refused(2, |_| {}), "the cluster would lose quorum: it has 2 votes, and needs 2");
    assert_eq!(refused(3, |case| case.standing.members[2].is_online = false), "n3 is offline");
    assert_eq!(refused(3, |case| case.answer = not_done("Ceph says no")), "Ceph says no");
    assert_eq!(refused(3, |case| _ = case.standing.members.remove(0)), "n1 is not a member");
    assert_eq!(refused(3, |case| case.open_change = Some("c-1")), "the change c-1 has not ended");
    assert_eq!(refused(3, |case| case.standing.votes = None), "the quorum is unknown");
    let recovering = DisarmObstacle::ResourcesBusy.message(&"n2".parse().unwrap());
    assert_eq!(refused(3, Case::fence_a_node), recovering);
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
