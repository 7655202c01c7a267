//! Tests of files that allow no prediction.

use super::*;

fn why(votes: &[u64], quorum: &str) -> String {
    read(votes, quorum).unwrap_err().to_string()
}

#[test]
fn rejects_a_file_that_corosync_rejects() {
    let message = why(&ONES[..2], &format!("two_node: 1; {FFSPLIT}"));
    assert!(message.starts_with("corosync does not start with this file: line "), "{message}");
    assert!(message.contains("exclude each other"), "{message}");
}

#[test]
fn rejects_options_that_depend_on_host_state() {
    for key in ["allow_downscale", "expected_votes_tracking"] {
        let message = why(&ONES[..3], &format!("{key}: 1;"));
        assert!(
            message.starts_with(&format!("cannot predict the effect of `quorum.{key}`")),
            "{message}"
        );
        assert!(read(&ONES[..3], &format!("{key}: 0;")).is_ok());
    }
}

#[test]
fn rejects_an_unknown_algorithm_or_model() {
    let message = why(&ONES[..2], &LMS.replace("lms", "2nodelms"));
    assert!(message.contains("`quorum.device.net.algorithm: 2nodelms`"), "{message}");
    let message = why(&ONES[..2], &LMS.replace("model: net", "model: disk"));
    assert!(message.contains("`quorum.device.model: disk`"), "{message}");
}

/// With such a tie breaker, the node that connected to QNetd first wins, which the file does not
/// show.
#[test]
fn cannot_predict_a_tie_breaker_that_names_no_node() {
    let two = model(&ONES[..2], &FFSPLIT.replace("host: w;", "host: w; tie_breaker: 7;"));
    let event = |asked: &Asked| Event::read(&two, asked).unwrap();
    let why = Outcome::of(&two, &event(&apart("n1/n2"))).unwrap_err().to_string();
    assert!(why.contains("it names no node in the nodelist"), "{why}");
    assert!(Outcome::of(&two, &event(&lose("n1"))).unwrap().is_survived());
}

#[test]
fn rejects_a_cluster_that_can_never_have_quorum() {
    let message = why(&ONES[..4], "expected_votes: 9;");
    assert!(
        message.starts_with(
            "the cluster has no quorum even with all nodes up: it has 4 votes and needs 5"
        ),
        "{message}"
    );
    let message = why(&ONES[..4], "expected_votes: 5; wait_for_all: 1;");
    assert!(message.contains("it has 4 votes and needs 5"), "{message}");
}

#[test]
fn a_file_without_votes_or_names_is_refused() {
    let text = conf(&ONES[..2], "");
    let of = |text: &str| VoteModel::of(&Document::parse(text.as_bytes())).unwrap_err();
    assert_eq!(of(&text.replace("provider: corosync_votequorum\n", "")), Unclear::NoProvider);
    let one_link = text.replace("ring1_addr", "other");
    assert_eq!(of(&one_link.replace("name: n2\n", "")), Unclear::Nameless(2));
}
