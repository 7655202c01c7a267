//! Databases that meet: the review before a merge, and the restore after one (ADR 29).

use super::repairs::symptoms;
use super::rescue::{adding, cut};
use super::restore::cluster;
use super::world::{Reports, World, host};
use crate::guard::prove;
use crate::health::{Code, HostHealth, Problem, Subject};
use crate::plan::{Symptoms, propose};
use crate::pve::history::IdleDatabase;
use crate::pve::history::loss::{Conflict, LostWrite, Removal, Writing};
use crate::pve::history::paths::Item;
use crate::situation::Situation;

/// The summary of the next plan, which the guards must accept, or else why there is none.
fn next(world: &World, health: &Reports, symptoms: Option<&Symptoms>) -> Result<String, String> {
    let world = world.reporting(health);
    let situation = Situation { symptoms, ..world.situation() };
    let planned = propose(situation);
    let plan = planned.plan.ok_or(planned.report.sentence)?;
    assert_eq!(prove(plan.clone(), situation).map(drop), Ok(()));
    Ok(plan.summary)
}

/// n2 has lost a new guest, a conflicting edit, a guest whose ID is in use, and a file. Their IDs are a to d.
pub(crate) fn after_a_merge() -> Reports {
    let lost = |(id, item, conflict): (&str, Item, _)| {
        let lost = Writing { time_secs: 0, node: None };
        LostWrite { id: id.to_owned(), item, conflict, lost, current: None }
    };
    let writes = [
        ("a", Item::Guest(100), None),
        ("b", Item::Guest(101), Some(Conflict::BothChanged)),
        ("c", Item::Guest(102), Some(Conflict::IdInUse)),
        ("d", Item::File("user.cfg".to_owned()), None),
    ];
    [(host(2), HostHealth { lost_writes: writes.map(lost).into(), ..HostHealth::default() })].into()
}

/// A host whose database has this many writes, and these guests that only it has.
fn apart(version: u64, guests: &[u32]) -> HostHealth {
    let unshared = guests.iter().map(|id| (Item::Guest(*id), [2, 3].into())).collect();
    HostHealth {
        newest_guests: Some(guests.iter().map(|id| (*id, 9)).collect()),
        database: Some(IdleDatabase { version, unshared }),
        ..HostHealth::default()
    }
}

#[test]
fn only_guests_without_a_conflict_are_restored_unless_the_spec_decides() {
    let mut chosen = Symptoms::default();
    let summary = |chosen: &Symptoms| next(&cluster(), &after_a_merge(), Some(chosen));
    assert_eq!(summary(&chosen).unwrap(), "From the history of n2, restore guest 100");
    chosen.keep_lost = ["b", "c", "d"].map(str::to_owned).into();
    chosen.keep_current = ["a".to_owned()].into();
    assert_eq!(
        summary(&chosen).unwrap(),
        "From the history of n2, replace the current version with the lost one for guest 101; \
         give up the lost version of guest 100"
    );
    assert!(next(&cluster(), &after_a_merge(), None).is_err(), "the spec enables no repairs");
}

#[test]
fn the_history_with_the_latest_version_restores_a_guest() {
    let lost = |id: &str, time_secs| {
        let id = id.to_owned();
        let lost = Writing { time_secs, node: None };
        let write = LostWrite { id, item: Item::Guest(100), conflict: None, lost, current: None };
        HostHealth { lost_writes: vec![write], ..HostHealth::default() }
    };
    let mut world = cluster();
    let chosen = Symptoms::default();
    let first: Reports = [(host(1), lost("old", 5))].into();
    let both: Reports = [(host(1), lost("old", 5)), (host(3), lost("new", 6))].into();
    assert_eq!(
        next(&world, &both, Some(&chosen)).unwrap(),
        "From the history of n3, restore guest 100"
    );

    let symptoms = Some(&chosen);
    let [before, after] = [&first, &both].map(|reports| world.reporting(reports));
    let early = propose(Situation { symptoms, ..before.situation() }).plan.unwrap();
    assert!(
        prove(early, Situation { symptoms, ..after.situation() }).is_err(),
        "n3 has reported after the plan was made"
    );

    let given_up = Symptoms { keep_current: ["new".to_owned()].into(), ..Symptoms::default() };
    assert!(next(&world, &both, Some(&given_up)).unwrap().starts_with("From the history of n1"));
    world.host(3).pmxcfs_writable = false;
    assert!(next(&world, &both, Some(&chosen)).unwrap().starts_with("From the history of n1"));
}

#[test]
fn a_plan_says_that_it_moves_a_guest() {
    let mut health = after_a_merge();
    let mut chosen = Symptoms::default();
    let moved = Removal::Moved { to: "n3".to_owned() };
    health.get_mut(&host(2)).unwrap().lost_removals.insert("b".to_owned(), moved);
    chosen.keep_lost = ["b".to_owned()].into();
    let summary = next(&cluster(), &health, Some(&chosen)).unwrap();
    assert!(
        summary.ends_with("guest 100; unless the guest runs, move guest 101 to n3"),
        "{summary}"
    );
}

#[test]
fn nothing_is_restored_under_forced_quorum() {
    let mut health = after_a_merge();
    let forced = Problem::new(Code::QuorumForced, Subject::node("n2"), "");
    health.get_mut(&host(2)).unwrap().findings.push(forced);
    assert!(next(&cluster(), &health, Some(&Symptoms::default())).is_err());
}

#[test]
fn status_files_that_would_outweigh_a_guest_stop_a_rescue_also_without_repairs() {
    let rescue = |writes_of_n2| {
        let health = [(host(1), apart(20, &[100])), (host(2), apart(writes_of_n2, &[]))].into();
        next(&cut(adding()), &health, None)
    };
    assert!(rescue(19).is_ok());
    assert!(rescue(20).unwrap_err().contains("n2 lacks the configuration of guest 100"));
}

#[test]
fn the_replacement_of_a_database_says_what_the_other_copy_lacks() {
    let mut world = World::running(2, &[0]);
    (world.host(1).pmxcfs_file, world.host(1).pmxcfs_writable) = (None, false);
    let summary = |health: Reports| {
        next(&world, &health, Some(&symptoms(Code::DatabaseDamaged, &["n1"]))).unwrap()
    };
    let with_history = |guests| summary([(host(1), apart(20, guests))].into());
    assert!(
        with_history(&[100])
            .ends_with("may lack the changes to guest 100; the history of n1 keeps them")
    );
    assert!(with_history(&[]).ends_with("the other members' copy"));
    assert!(summary(Reports::new()).ends_with("lacks any change that n1 made alone"));
}

#[test]
fn a_node_whose_guest_was_moved_by_hand_does_not_become_standalone() {
    let mut world = cut(cluster());
    world.desired.nodes.pop();
    world.host(3).lives_alone = true;
    world.host(3).guests.insert(100);
    let detach =
        |world: &World| next(world, &Reports::new(), Some(&symptoms(Code::NodeCutOff, &["n3"])));
    assert!(detach(&world).is_ok());
    world.host(1).guests.insert(100);
    let refusal = detach(&world).unwrap_err();
    assert!(refusal.contains("guest 100 would start both there and on n1"), "{refusal}");
    assert!(refusal.contains("shut the guest down on n3 if it runs there"), "{refusal}");
}

#[test]
fn a_pmxcfs_in_local_mode_is_restarted() {
    let summary = next(&cluster(), &Reports::new(), Some(&symptoms(Code::PmxcfsLocal, &["n3"])));
    assert_eq!(summary.unwrap(), "Restart pve-cluster on n3, where it runs in local mode");
}

#[test]
fn a_pmxcfs_without_its_log_is_restarted_after_the_changes_of_the_spec() {
    let mut world = cluster();
    let deleted = symptoms(Code::DatabaseLogDeleted, &["n3"]);
    let summary = next(&world, &Reports::new(), Some(&deleted)).unwrap();
    assert_eq!(summary, "Restart pve-cluster on n3, where it has lost its write-ahead log");
    world.desired.totem.token_millis = Some(5_000);
    let ordinary = next(&world, &Reports::new(), None).unwrap();
    assert_eq!(next(&world, &Reports::new(), Some(&deleted)), Ok(ordinary));
}

#[test]
fn an_earlier_configuration_needs_both_the_offer_and_the_request() {
    let restorable_guests = [("100-a".to_owned(), 100)].into();
    let offered: Reports =
        [(host(2), HostHealth { restorable_guests, ..HostHealth::default() })].into();
    let withdrawn: Reports = [(host(2), HostHealth::default())].into();
    let asked = Symptoms { restore_guests: ["100-a".to_owned()].into(), ..Symptoms::default() };
    let world = cluster();
    let unasked = Symptoms::default();
    assert_eq!(
        next(&world, &offered, Some(&asked)).unwrap(),
        "Restore the configuration of guest 100 from the history of n2"
    );
    let [offering, withdrawing] = [&offered, &withdrawn].map(|reports| world.reporting(reports));
    let plan = propose(Situation { symptoms: Some(&asked), ..offering.situation() }).plan.unwrap();
    for (world, chosen) in [(&offering, &unasked), (&withdrawing, &asked)] {
        let situation = Situation { symptoms: Some(chosen), ..world.situation() };
        assert_eq!(propose(situation).plan, None);
        assert!(prove(plan.clone(), situation).is_err());
    }
}
