use super::*;
use crate::guard::Refusal;
use crate::plan::Blocker;

#[test]
fn every_help_text_has_a_meaning_an_outage_and_a_next_step() {
    for page in Blocker::PAGES.iter().chain(Cause::PAGES).chain(Refusal::PAGES) {
        for text in [page.means, page.prevents, page.act] {
            assert!(text.ends_with('.') && text.len() > 20, "{}: `{text}`", page.reason);
        }
    }
}

/// A reason that no test triggers is not known to work.
#[test]
fn every_blocker_and_guard_is_triggered_by_a_test() {
    let guards = [
        include_str!("../guard/tests/mod.rs"),
        include_str!("../guard/tests/reloads.rs"),
        include_str!("../guard/tests/formation.rs"),
        include_str!("../guard/tests/guest_import.rs"),
        include_str!("../guard/tests/ha.rs"),
        include_str!("../plan/tests/ha_removal.rs"),
        include_str!("../plan/tests/watchdog.rs"),
        include_str!("../guard/tests/authkey.rs"),
        include_str!("../guard/tests/recovery.rs"),
        include_str!("../guard/tests/removal.rs"),
        include_str!("../guard/tests/separation.rs"),
        include_str!("../guard/tests/transport.rs"),
        include_str!("../guard/tests/away_nodes.rs"),
        include_str!("../guard/tests/datacenter.rs"),
        include_str!("../guard/tests/qdevice.rs"),
        include_str!("../plan/tests/forecast.rs"),
        include_str!("../plan/tests/timing.rs"),
        include_str!("../plan/tests/rescue.rs"),
    ]
    .concat();
    let blockers = [
        include_str!("../plan/tests/blockers.rs"),
        include_str!("../plan/tests/forecast.rs"),
        include_str!("../plan/tests/ha.rs"),
        include_str!("../plan/tests/guest_import.rs"),
        include_str!("../plan/tests/inventory.rs"),
        include_str!("../plan/tests/join_requirements.rs"),
        include_str!("../plan/tests/recovery.rs"),
        include_str!("../plan/tests/removal.rs"),
        include_str!("../plan/tests/rescue.rs"),
        include_str!("../plan/tests/separation.rs"),
        include_str!("../plan/tests/transport.rs"),
        include_str!("../plan/tests/away_nodes.rs"),
        include_str!("../plan/tests/datacenter.rs"),
        include_str!("../plan/tests/qdevice.rs"),
    ]
    .concat();
    let causes = [
        include_str!("../plan/tests/advice/joins.rs"),
        include_str!("../plan/tests/advice/settings.rs"),
        include_str!("../plan/tests/corosync_build.rs"),
        include_str!("../plan/tests/holds.rs"),
        include_str!("../plan/tests/host_edits.rs"),
        include_str!("../plan/tests/qdevice.rs"),
        include_str!("../plan/tests/rehearsal.rs"),
        include_str!("../plan/tests/removal.rs"),
        include_str!("../plan/tests/repairs.rs"),
        include_str!("../../../controller/src/cluster_controller/tests/trials.rs"),
    ]
    .concat();
    // The guards' cases name a cause in a string.
    let vetoes = [
        include_str!("../guard/tests/cases/host_edits.rs"),
        include_str!("../guard/tests/cases/repairs.rs"),
    ];
    let causes = causes + &vetoes.concat().replace(", \"", ", Cause::");
    let tests = [
        ("Cause", Cause::PAGES, causes.as_str()),
        ("Blocker", Blocker::PAGES, blockers.as_str()),
        ("Refusal", Refusal::PAGES, guards.as_str()),
    ];
    for (kind, pages, text) in tests {
        for Page { reason, .. } in pages {
            let named = text.match_indices(&format!("{kind}::{reason}")).any(|(at, word)| {
                !text[at + word.len()..].starts_with(|next: char| next.is_alphanumeric())
            });
            assert!(named, "no test triggers {kind}::{reason}");
        }
    }
}

#[test]
fn the_message_selects_the_help_text_of_a_shared_reason() {
    let found = |sentence| Page::of("NotQuorate", sentence).unwrap();
    assert!(Blocker::PAGES.contains(found("n2 is not quorate")));
    let refusal = Refusal::NotQuorate { stage: 1, present: 1, expected: 2 };
    assert!(Refusal::PAGES.contains(found(&refusal.sentence())));
    assert_eq!(Page::of("Nonsense", ""), None);
}

#[test]
fn every_kind_of_reason_has_its_name_and_its_help_text() {
    let refusal = Refusal::NotQuorate { stage: 1, present: 1, expected: 2 };
    for (reason, name, pages) in [
        (Reason::LinkFaults, "LinkFaults", Reason::PAGES),
        (Reason::Blocker(Blocker::NotQuorate), "NotQuorate", Blocker::PAGES),
        (Reason::from(&refusal), "NotQuorate", Refusal::PAGES),
    ] {
        assert_eq!(reason.as_str(), name);
        assert!(pages.contains(reason.page()), "{reason:?}");
    }
}

#[test]
fn a_cause_has_its_own_name_and_is_never_hidden_as_a_symptom() {
    for page in Cause::PAGES {
        assert_eq!(Page::of(page.reason, ""), Some(page));
        assert!(Reason::PAGES.iter().all(|other| other.reason != page.reason), "{}", page.reason);
        assert!(!repeats_a_problem(page.reason), "{}", page.reason);
    }
    assert!(repeats_a_problem(Blocker::HostsDisagree.reason()));
}
