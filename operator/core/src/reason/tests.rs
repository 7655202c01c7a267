use std::collections::BTreeSet;

use super::refusal::Refusal;
use super::*;
use crate::ids::HostName;

#[test]
fn every_help_text_has_a_meaning_an_outage_and_a_next_step() {
    for page in Cause::all().map(Cause::page) {
        for text in [page.means, page.prevents, page.act] {
            assert!(text.ends_with('.') && text.len() > 20, "{}: `{text}`", page.reason);
        }
    }
}

#[test]
fn each_reason_has_one_row() {
    let mut seen = BTreeSet::new();
    for page in Cause::all().map(Cause::page).chain(Reason::PAGES) {
        assert!(seen.insert(page.reason), "{} has two rows", page.reason);
    }
    assert!(Cause::all().all(|cause| Cause::named(cause.reason()) == Some(cause)));
    assert_eq!(Cause::named("Nonsense"), None);
}

#[test]
fn a_cause_has_one_class_whoever_raises_it() {
    let host: HostName = "n2".parse().unwrap();
    let of_stage = Refusal::NotQuorate { stage: 1, present: 1, expected: 2 };
    let of_host =
        Cause::ROWS.iter().map(|cause| (*cause, Refusal::of_host(*cause, &host, "waits")));
    for (cause, refusal) in of_host.chain([(Cause::NotQuorate, of_stage)]) {
        let of_guard = Obstacle::from(&refusal).cause;
        assert_eq!((of_guard.reason(), of_guard.class()), (cause.reason(), cause.class()));
    }
    assert_eq!(Refusal::of_host(Cause::NameInUse, &host, "waits").cause().class(), Class::Lasting);
}

#[test]
fn a_cause_that_asks_for_a_decision_is_not_hidden_as_a_symptom() {
    for cause in [Cause::ConfigChoiceNeeded, Cause::MergeLosesGuests, Cause::QuorumNeedsQdevice] {
        assert!(!repeats_a_problem(cause.reason()), "{cause}");
    }
    assert!(repeats_a_problem(Cause::HostsDisagree.reason()));
}
