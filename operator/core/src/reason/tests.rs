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
