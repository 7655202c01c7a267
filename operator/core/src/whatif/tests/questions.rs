//! Tests of valid and invalid queries.

use super::super::{Misasked, pairs, singles};
use super::*;

fn called(model: &VoteModel, events: &[Event]) -> Vec<String> {
    events.iter().map(|event| event.called(model).to_string()).collect()
}

#[test]
fn lists_all_single_and_double_failures() {
    let two = model(&ONES[..2], FFSPLIT);
    let all = ["n1 lost", "n2 lost", "link 0 cut", "link 1 cut", "the witness lost"];
    assert_eq!(called(&two, &singles(&two)), all);
    assert_eq!(called(&two, &pairs(&two)), [""; 0], "no node would remain");
    let one = model(&ONES[..1], "");
    assert_eq!(called(&one, &singles(&one)), ["link 0 cut", "link 1 cut"]);
    let three = model(&ONES[..3], "");
    assert_eq!(called(&three, &pairs(&three)), ["n1, n2 lost", "n1, n3 lost", "n2, n3 lost"]);
}

#[test]
fn labels_an_event_like_its_query() {
    let four = model(&ONES[..4], FFSPLIT);
    let asked = Asked {
        lose: vec!["n4".to_owned()],
        cut: vec!["link:1".to_owned()],
        partition: Some("n1, witness/n2,n3".to_owned()),
    };
    let event = Event::read(&four, &asked).unwrap();
    assert_eq!(called(&four, &[event]), ["n4 lost, link 1 cut, n1,witness / n2,n3 apart"]);
}

#[test]
fn rejects_invalid_queries() {
    let four = model(&ONES[..4], FFSPLIT);
    let refused = |asked: &Asked| Event::read(&four, asked).unwrap_err();
    let text = str::to_owned;
    assert_eq!(refused(&lose("n9")), Misasked::NoNode(text("n9"), text("n1, n2, n3, n4")));
    assert_eq!(refused(&lose("n1,n2,n3,n4")), Misasked::NobodyLeft);
    let cut = Asked { cut: vec![text("link:2")], ..Asked::default() };
    assert_eq!(refused(&cut), Misasked::NoLink(text("link:2"), text("link 0, link 1")));
    assert_eq!(refused(&apart("n1,n2,n3,n4")), Misasked::OnePart);
    assert_eq!(refused(&apart("n1,n2/n2,n3,n4")), Misasked::InTwoParts(text("n2")));
    assert_eq!(
        refused(&apart("n1,witness/n2,n3,n4,witness")),
        Misasked::InTwoParts(text("witness"))
    );
    assert_eq!(refused(&apart("n1/n4")), Misasked::InNoPart(text("n2, n3")));
    let both = Asked { lose: vec![text("n1")], ..apart("n1/n2,n3,n4") };
    assert_eq!(refused(&both), Misasked::LostInPart(text("n1")));
    let three = model(&ONES[..3], "");
    assert_eq!(Event::read(&three, &lose("witness")), Err(Misasked::NoWitness));
}

#[test]
fn handles_a_node_named_witness() {
    let named = |quorum: &str| {
        let text = conf(&ONES[..2], quorum).replace("name: n2", "name: witness");
        VoteModel::of(&Document::parse(text.as_bytes())).unwrap()
    };
    assert_eq!(Event::read(&named(FFSPLIT), &lose("witness")), Err(Misasked::TwoWitnesses));
    let plain = named("");
    assert_eq!(called(&plain, &[Event::read(&plain, &lose("witness")).unwrap()]), ["witness lost"]);
}
