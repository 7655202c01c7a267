//! Shows that the advice in the help text of each reason ends the state that has this reason.
//!
//! A [`Case`] builds a state with one blocker or guard. Each of its fixes quotes the help text, and
//! does to the spec or to the hosts' reports what the quoted words say. The cluster must then reach
//! its spec. Where the advice is to act on a host, the fix assumes that the action succeeds.
//!
//! The other reasons are listed with their tests in `docs/failure-tests.md`.

pub(crate) mod case;
mod conditions;
mod guards;
mod guest_import;
mod joins;
mod manual_procedures;
mod members;
mod planner_bugs;
mod removals;
mod settings;

use super::causes;
use crate::pve::ha::STOP_BY_HAND;
use crate::reason::Cause;
use crate::reason::{Page, Reason};
use case::Case;

/// The guards that stall a cluster only if the planner has a bug. No spec and no state of the hosts
/// is known to trigger them on a new plan, so the only advice is to report it. [`planner_bugs`]
/// searches for one.
const PLANNER_BUGS: &[&str] = &[
    "ActionMisplaced",
    "AddressMoves",
    "AddressTwice",
    "ArithmeticUnknown",
    "CryptoMoves",
    "DatacenterHalf",
    "DatacenterUnwanted",
    "DeviceWrong",
    "DisarmHalf",
    "EmptyPlan",
    "ExchangeHalf",
    "ExchangeUnwanted",
    "MembersMove",
    "NoWayBack",
    "OtherCluster",
    "OtherText",
    "OutageNotNeeded",
    "PingsLate",
    "PortMoves",
    "RecoveryNotWhole",
    "RescueChangesMore",
    "RescueNotNeeded",
    "RestartMissing",
    "RiskHidden",
    "StaysDisarmed",
    "StopMissing",
    "SweepsMember",
    "TextNotUnderstood",
    "TokenShrinks",
    "TransportUnwanted",
    "Unproven",
    "VotesMoveTooFar",
    "WrongDigest",
    "WrongGroup",
    "WrongName",
    "WrongVersion",
    "WrongWayBack",
];

/// The reasons that report no problem.
const NO_PROBLEM: &[Reason] = &[
    Reason::AsWanted,
    Reason::ChangeInProgress,
    Reason::HeartbeatFresh,
    Reason::NotFormed,
    Reason::NotPaused,
    Reason::Quorate,
];

fn cases() -> Vec<Case> {
    let modules = [
        members::cases,
        joins::cases,
        removals::cases,
        settings::cases,
        guards::cases,
        guest_import::cases,
    ];
    modules.iter().flat_map(|cases| cases()).collect()
}

/// The help texts of the obstacles that the cases really have.
pub(crate) fn triggered_pages() -> Vec<&'static Page> {
    cases().iter().filter_map(Case::obstacle).map(|obstacle| obstacle.cause.page()).collect()
}

#[test]
fn the_advice_of_blockers_and_guards_leads_to_the_spec() {
    let faults: Vec<_> = cases().iter().flat_map(Case::faults).collect();
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[test]
fn an_obstacle_carries_the_edits_and_commands_that_its_message_names() {
    let mut cured = 0;
    let mut without_cure = Vec::new();
    for obstacle in cases().iter().filter_map(Case::obstacle) {
        assert!(!obstacle.message.contains(crate::reason::STEP), "{obstacle:?}");
        let mut rest = obstacle.message.clone();
        for cure in obstacle.cures.iter().map(ToString::to_string) {
            assert!(obstacle.message.contains(&cure), "the message lacks \"{cure}\": {obstacle:?}");
            rest = rest.replace(&cure, "");
            cured += 1;
        }
        // Proxmox VE 8 needs several commands in a fixed order to stop HA.
        let rest = rest.replace(STOP_BY_HAND, "");
        // A command that only follows a manual edit cures nothing by itself.
        let rest = rest.replace("then run `", "");
        // This command only shows which IDs are free.
        let rest = rest.replace("run `kubectl pvecm merge-check", "");
        if ["run `", "set `", "`kubectl pvecm"].iter().any(|verb| rest.contains(verb)) {
            without_cure.push(obstacle.message);
        }
    }
    assert!(
        without_cure.is_empty(),
        "this advice is no cure:
{}",
        without_cure.join(
            "
"
        )
    );
    assert!(cured >= 20, "only {cured} cures were checked");
}

#[test]
fn every_blocker_and_guard_has_a_case_or_is_a_planner_bug() {
    let cases = cases();
    let has_case = |page: &Page| cases.iter().any(|case| case.covers(page));
    let has_state = |cause| causes::STATES.iter().any(|(other, _)| other == cause);
    for cause in Cause::ROWS.iter().filter(|it| !causes::TESTED_ELSEWHERE.contains(it)) {
        assert!(has_case(cause.page()) || has_state(cause), "add a case for {cause}");
    }
    for page @ Page { reason, act, .. } in Cause::of_guards().map(Cause::page) {
        let is_bug = PLANNER_BUGS.contains(reason);
        assert_ne!(has_case(page), is_bug, "the guard {reason} needs a case or PLANNER_BUGS");
        assert_eq!(act.starts_with("This is a bug"), is_bug, "{reason}: {act}");
    }
}

/// `cargo xtask docs` checks that the tests in these rows exist.
#[test]
fn every_other_reason_has_a_row_with_its_tests_or_reports_no_problem() {
    let table = include_str!("../../../../../docs/failure-tests.md");
    for page @ Page { reason, act, .. } in Reason::PAGES {
        let is_fine = NO_PROBLEM.iter().any(|fine| fine.page() == page);
        let has_row = table.lines().any(|row| row.starts_with(&format!("| `{reason}` |")));
        assert_ne!(has_row, is_fine, "{reason} needs a row in failure-tests.md or NO_PROBLEM");
        assert_eq!(act.starts_with("Nothing"), is_fine, "{reason}: {act}");
    }
}
