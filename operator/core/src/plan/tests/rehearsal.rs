//! What the hosts have found before a move or a rename (ADR 31).

use super::host_edits::{Case, ip};
use super::world::host;
use crate::health::HostHealth;
use crate::plan::{Proposal, later_changes, later_obstacle, propose};
use crate::pve::ha::HaState;
use crate::reason::{Cause, Field};
use crate::situation::Situation;
use crate::situation::rehearsal::{Rehearsal, Use};

/// The planner's result if each host, by its number, gives this answer.
pub(super) fn proposal(
    case: &Case,
    answer: impl Fn(u32, Rehearsal) -> Option<Rehearsal>,
) -> (Proposal, Vec<String>) {
    let clean = Rehearsal { intent: case.situation().intent().unwrap(), ..Rehearsal::default() };
    let health = |number| {
        let rehearsals = Some(Vec::from_iter(answer(number, clean.clone())));
        (host(number), HostHealth { rehearsals, ..HostHealth::default() })
    };
    let world = case.world.reporting(&(1..=3).map(health).collect());
    let situation = Situation { observed: &world.observed, ..case.situation() };
    let proposal = propose(situation);
    let later = proposal.plan.iter().flat_map(|it| later_changes(situation, &it.stages).changes);
    let summaries = later.flat_map(|plan| plan.stages.clone()).map(|stage| stage.summary).collect();
    (proposal, summaries)
}

fn used(place: &str) -> Use {
    Use { place: place.to_owned(), what: "10.0.0.3".to_owned() }
}

#[test]
fn nothing_starts_until_every_host_has_answered_the_present_question() {
    for case in [Case::moving(), Case::renaming()] {
        assert!(proposal(&case, |_, clean| Some(clean)).0.plan.is_some());
        let (waiting, _) = proposal(&case, |number, mut answer| {
            answer.intent.accepted.extend((number == 3).then(|| "/etc/motd".to_owned()));
            (number != 1).then_some(answer)
        });
        let obstacle = waiting.obstacle.unwrap();
        assert_eq!(obstacle.cause, Cause::SearchRunning);
        assert!(obstacle.message.contains("n1 and n3"), "{}", obstacle.message);
    }
}

#[test]
fn the_obstacles_of_all_hosts_and_of_the_planner_are_listed_together() {
    let mut case = Case::moving();
    case.world.host(1).settings = None;
    case.world.host(2).settings = None;
    let (blocked, _) = proposal(&case, |number, mut answer| {
        answer.uses.insert(used("/etc/pve/ceph.conf:4"));
        answer.uses.extend((number != 2).then(|| used("/etc/exports:1")));
        answer.refusals.extend((number == 2).then(|| "vmbr0 gets its address by DHCP".to_owned()));
        Some(answer)
    });
    let obstacle = blocked.obstacle.unwrap();
    for part in [
        "n1 and n2 do not allow edits",
        "n2: vmbr0 gets its address by DHCP",
        "/etc/exports:1 on n1 and n3 has 10.0.0.3; /etc/pve/ceph.conf:4 has 10.0.0.3",
    ] {
        assert_eq!(obstacle.message.matches(part).count(), 1, "{}", obstacle.message);
    }
    let places = ["/etc/exports:1", "/etc/pve/ceph.conf:4"].map(str::to_owned).into();
    assert_eq!(obstacle.cures.last(), Some(&Field::of_cluster("acceptedUses").add(places)));
}

#[test]
fn the_gateway_is_asked_for_once() {
    let (blocked, _) = proposal(&Case::moving(), |number, answer| {
        Some(Rehearsal { gateway_refusal: Some(format!("gateway {number} is outside")), ..answer })
    });
    let obstacle = blocked.obstacle.unwrap();
    assert_eq!(obstacle.message, "n1: gateway 1 is outside; set `spec.management.gateway`");
    assert_eq!(obstacle.cures, [Field::of_cluster("management.gateway").choose()]);
}

#[test]
fn the_question_stays_the_same_during_a_move() {
    let mut case = Case::moving();
    let before = case.situation().intent().unwrap();
    case.world.host(1).addresses.insert("10.6.0.1/24".parse().unwrap());
    let settings = case.world.host(1).settings.as_mut().unwrap();
    (settings.name_address, settings.moving) =
        (Some(ip("10.6.0.1")), vec![ip("10.6.0.1"), ip("10.0.0.1")]);
    assert_eq!(case.situation().intent(), Some(before));
}

#[test]
fn the_plan_says_who_loses_access() {
    let answer = |number, clean| Some(Rehearsal { shuts_out_former_network: number == 2, ..clean });
    let (_, mut stages) = proposal(&Case::moving(), answer);
    stages.retain(|summary| summary.contains("machines in 10.0.0.0/24 lose SSH"));
    assert!(matches!(&stages[..], [one] if one.contains("on n2")), "{stages:?}");
}

#[test]
fn armed_ha_is_an_obstacle_before_the_first_change_of_a_move() {
    let mut case = Case::moving();
    let obstacle = |case: &Case| {
        let first = propose(case.situation()).plan.unwrap();
        later_obstacle(case.situation(), &first.stages)
    };
    assert_eq!(obstacle(&case), None);
    case.world.host(2).ha = HaState::Active;
    let disarm = Field::of_cluster("rollout.highAvailability").set("Disarm");
    assert_eq!(obstacle(&case).unwrap().cures, [disarm]);
}
