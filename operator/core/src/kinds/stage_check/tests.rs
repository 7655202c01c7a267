//! Tests with stages that an attacker could write using the operator's `ServiceAccount`.

use std::collections::BTreeMap;

use super::*;
use crate::change::{ConfText, Course};
use crate::ids::{ConfigVersion, NodeId};

const N2: &str = "  node {\n    name: n2\n    nodeid: 2\n    ring0_addr: 10.0.0.2\n  }\n";

fn conf() -> String {
    format!(
        "logging {{\n  debug: off\n}}\nnodelist {{\n  node {{\n    name: n1\n    nodeid: 1\n    \
         ring0_addr: 10.0.0.1\n  }}\n{N2}}}\nquorum {{\n  provider: corosync_votequorum\n}}\n\
         totem {{\n  cluster_name: prod\n  config_version: 1\n  secauth: on\n  version: 2\n}}\n"
    )
}

fn stage(course: Course, text: String, actions: &[Action]) -> Stage {
    Stage {
        summary: String::new(),
        risk: Risk::Live,
        course,
        group: BTreeMap::new(),
        joining: BTreeMap::new(),
        config: ConfText::new(ConfigVersion(1), text),
        back: None,
        actions: BTreeMap::from([("n1".parse().unwrap(), actions.to_vec())]),
        probes: Vec::new(),
        limits: BTreeMap::new(),
        confirm_timeout_secs: 5,
    }
}

fn check_on(stage: &Stage, conf: &str, quorate_members: usize) -> Result<(), Violation> {
    let host = &"n1".parse().unwrap();
    check(stage, CurrentState { host, conf: Some(conf.as_bytes()), quorate_members })
}

#[test]
fn a_stage_needs_the_risk_of_what_it_does() {
    let local = |action| stage(Course::Local, conf(), &[action]);
    let write = |from, to| stage(Course::Write, conf().replace(from, to), &[]);
    let unencrypted = write("secauth: on", "secauth: off");
    let in_rollback = Stage { back: Some(unencrypted.config.clone()), ..write("", "") };
    let exchange = stage(Course::Write, conf(), &[Action::ExchangeAuthkey { generation: 1 }]);
    for (stage, actual) in [
        (stage(Course::Outage, conf(), &[]), Risk::Outage),
        (stage(Course::Restart, conf(), &[]), Risk::NodeRestart),
        (local(Action::RestartCorosync {}), Risk::NodeRestart),
        (local(Action::StopCorosync {}), Risk::NodeRestart),
        (local(Action::LeaveCluster {}), Risk::NodeRestart),
        (local(Action::SetExpectedVotes { votes: 1, dead: BTreeSet::new() }), Risk::Recovery),
        (local(Action::AddRescueLink {}), Risk::Recovery),
        (exchange, Risk::NodeRestart),
        (unencrypted, Risk::NodeRestart),
        (in_rollback, Risk::NodeRestart),
        (write(N2, ""), Risk::NodeRestart),
    ] {
        let understated = Violation::RiskUnderstated { declared: Risk::Live, actual };
        assert_eq!(check_on(&stage, &conf(), 2), Err(understated), "{stage:?}");
        assert_eq!(check_on(&Stage { risk: actual, ..stage }, &conf(), 2), Ok(()));
    }
}

#[test]
fn the_cleanup_of_a_removed_host_and_the_rollback_of_a_join_are_live() {
    let cleanup = stage(Course::Local, conf(), &[Action::LeaveCluster {}]);
    assert_eq!(check_on(&cleanup, &conf(), 0), Ok(()));
    assert_eq!(check_on(&cleanup, &conf(), 1), Ok(()));
    assert!(check_on(&cleanup, &conf().replace(N2, ""), 1).is_err(), "the last member");
    let start = Stage {
        joining: BTreeMap::from([(NodeId::try_from(2).unwrap(), "n2".parse().unwrap())]),
        back: Some(ConfText::new(ConfigVersion(2), conf().replace(N2, ""))),
        ..stage(Course::Start, conf(), &[])
    };
    assert_eq!(check_on(&start, &conf(), 1), Ok(()));
}

#[test]
fn a_stage_may_keep_a_file_or_command_but_not_set_one() {
    for (added, key) in [
        ("logging {\n  logfile: /var/log/a\n}\n", "logging.logfile"),
        ("logging {\n  logger_subsys {\n    logfile: /a\n  }\n}\n", "logger_subsys.logfile"),
        ("logging.logfile: /var/log/a\n", "logging.logfile"),
        ("totem {\n  keyfile: /a\n}\n", "totem.keyfile"),
        ("quorum.device.heuristics {\n  exec_a: /a\n}\n", "quorum.device.heuristics.exec_a"),
        ("uidgid {\n  uid: 1000\n}\n", "uidgid.uid"),
    ] {
        let text = format!("{}{added}", conf());
        let write = Stage { risk: Risk::Outage, ..stage(Course::Write, text.clone(), &[]) };
        assert_eq!(check_on(&write, &conf(), 2), Err(Violation::PrivilegedKey(key.to_owned())));
        assert_eq!(check_on(&write, &text, 2), Ok(()), "{added}");
    }
}

#[test]
fn a_stage_for_another_cluster_is_refused() {
    for course in [Course::Local, Course::Write] {
        for text in [conf().replace("prod", "test"), String::new()] {
            let refused = check_on(&stage(course, text, &[]), &conf(), 2);
            assert_eq!(refused, Err(Violation::OtherCluster("prod".to_owned())));
        }
    }
}

#[test]
fn a_join_is_not_a_local_action() {
    let join = Action::Join { tombstones: BTreeSet::new() };
    let refused = check_on(&stage(Course::Local, conf(), &[join]), &conf(), 2);
    assert_eq!(refused, Err(Violation::LocalJoin));
}
