//! Tests of adding, changing and removing the QDevice section.

use crate::conf::Document;
use crate::conf::edit::{remove_device, set_device, suspend_device};
use crate::conf::lint::{Reader, lint};
use crate::conf::{Config, QuorumDevice};

const TEXT: &str = "\
# ours
totem {
  version: 2
  cluster_name: prod
  config_version: 7
}
nodelist {
  node {
    name: n1
    nodeid: 1
    ring0_addr: 10.0.0.1
  }
}
quorum {
  provider: corosync_votequorum
  # counts
}
";

fn device(algorithm: &str, votes: Option<u32>) -> QuorumDevice {
    QuorumDevice {
        model: "net".to_owned(),
        votes,
        host: Some("10.9.0.9".to_owned()),
        algorithm: Some(algorithm.to_owned()),
        tls: Some("on".to_owned()),
    }
}

fn text(document: &Document) -> String {
    String::from_utf8(document.to_bytes()).unwrap()
}

#[test]
fn adding_and_removing_a_qdevice_restores_the_file() {
    let before = Document::parse(TEXT.as_bytes());
    let with = set_device(&before, &device("ffsplit", Some(1))).unwrap();
    let read = Config::read(&with).unwrap().quorum.device.unwrap();
    assert_eq!(read, device("ffsplit", Some(1)));
    assert_eq!(text(&remove_device(&with).unwrap()), TEXT);
}

#[test]
fn changing_the_algorithm_keeps_other_keys() {
    let with = TEXT.replace(
        "  # counts\n",
        "  # counts\n  device {\n    model: net\n    votes: 1\n    timeout: 9000\n    \
         net {\n      # w1\n      host: 10.9.0.9\n      algorithm: ffsplit\n      \
         tls: on\n      port: 5403\n    }\n  }\n",
    );
    let changed = set_device(&Document::parse(with.as_bytes()), &device("lms", None)).unwrap();
    let expected = with.replace("    votes: 1\n", "").replace("ffsplit", "lms");
    assert_eq!(text(&changed), expected);
}

#[test]
fn rejects_invalid_votes_and_duplicate_or_missing_sections() {
    let bad = TEXT
        .replace("  # counts\n", "  # counts\n  device {\n    model: net\n    votes: one\n  }\n");
    let bad = Document::parse(bad.as_bytes());
    assert!(set_device(&bad, &device("lms", None)).is_err());
    let twice = "  device {\n    model: net\n  }\n".repeat(2);
    let twice = TEXT.replace("  # counts\n", &format!("  # counts\n{twice}"));
    assert!(remove_device(&Document::parse(twice.as_bytes())).is_err());
    assert!(remove_device(&Document::parse(TEXT.as_bytes())).is_err());
}

#[test]
fn a_suspended_qdevice_returns_byte_for_byte_and_is_no_lint_finding() {
    let plain = set_device(&Document::parse(TEXT.as_bytes()), &device("lms", None)).unwrap();
    assert_eq!(text(&suspend_device(&plain).unwrap()), TEXT);
    let tuned = text(&plain).replace("tls: on", "tls: on\n      # site B\n      port: 5404");
    for tuned in [tuned.replace('\n', "\r\n"), tuned.trim_end().to_owned(), tuned] {
        let suspended = suspend_device(&Document::parse(tuned.as_bytes())).unwrap();
        assert_eq!(Config::read(&suspended).unwrap().quorum.device, None);
        assert_eq!(suspended.qnetd_port(), 5404);
        let findings = lint(&suspended, &Reader::TODAY);
        assert!(findings.iter().all(|it| it.code.name != "unknown-section"), "{findings:?}");
        assert_eq!(text(&set_device(&suspended, &device("lms", None)).unwrap()), tuned);
    }
}
