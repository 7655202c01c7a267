//! Which notifications are sent, and when.

use std::time::Duration;

use crate::health::notify::{Announcement, Journal, Schedule, Settings, Situation};
use crate::health::{Acceptance, Code, Problem, Subject};
use crate::plan::tests::world::link;

/// The agent of n1.
#[derive(Default)]
struct Sender {
    schedule: Schedule,
    journal: Journal,
    quiet: Option<&'static str>,
    accepted: Vec<Acceptance>,
    lacks_quorum: bool,
    is_n3_removed: bool,
    announcement: Option<Announcement>,
    now: u32,
}

impl Sender {
    /// The subjects of these seconds, each with its delay.
    fn during(&mut self, secs: u32, problems: &[Problem]) -> Vec<String> {
        let quiet_nodes = self.quiet.iter().map(|&node| node.to_owned()).collect();
        let settings = Settings {
            cluster: "prod".into(),
            delay_secs: 30,
            quiet_nodes,
            accepted: self.accepted.clone(),
            ..Settings::default()
        };
        let second = |delay| {
            self.now += 1;
            let situation = Situation {
                settings: &settings,
                node: "n1",
                problems,
                lacks_quorum: self.lacks_quorum,
                is_changing: false,
                heard: &["n1".to_owned()].into(),
                members: &["n1", if self.is_n3_removed { "n2" } else { "n3" }]
                    .map(str::to_owned)
                    .into(),
                announcement: self.announcement.as_ref(),
                now: Duration::from_secs(self.now.into()),
                now_secs: self.now.into(),
            };
            let message = self.schedule.due(&self.journal, &situation)?;
            self.journal.merge(&message.entries);
            Some(format!("{delay} s: {}", message.subject))
        };
        (0..secs).filter_map(second).collect()
    }
}

const NONE: [&str; 0] = [];

fn of_n3(code: Code) -> [Problem; 1] {
    [Problem::new(code, Subject::node("n3"), code.name())]
}

#[test]
fn a_problem_is_announced_once_whatever_its_cause_becomes_and_whoever_sends() {
    let mut sender = Sender::default();
    assert_eq!(sender.during(29, &of_n3(Code::NodeOffline)), NONE);
    assert_eq!(sender.during(60, &[]), NONE);
    assert_eq!(sender.during(60, &of_n3(Code::NodeOffline)), ["30 s: prod: NodeOffline"]);
    let mut next = Sender { journal: sender.journal, ..Sender::default() };
    assert_eq!(next.during(10, &[]), NONE);
    assert_eq!(next.during(60, &of_n3(Code::NodeNotConnected)), NONE);
    assert_eq!(next.during(60, &[]), ["15 s: prod: n3 is back"]);
}

#[test]
fn a_dead_node_that_was_removed_is_not_called_back() {
    let mut sender = Sender::default();
    sender.during(60, &of_n3(Code::NodeOffline));
    sender.is_n3_removed = true;
    assert_eq!(sender.during(60, &[]), ["15 s: prod: n3 is no longer a member"]);
}

#[test]
fn the_result_of_each_run_is_sent_once() {
    let mut sender = Sender::default();
    for at_seconds in [5, 9] {
        let subject = "the upgrade is done".to_owned();
        sender.announcement =
            Some(Announcement { at_seconds, subject, lines: Vec::new(), is_failure: false });
        assert_eq!(sender.during(60, &[]), ["0 s: prod: the upgrade is done"]);
    }
}

#[test]
fn lost_quorum_is_announced_at_once() {
    let mut sender = Sender { lacks_quorum: true, ..Sender::default() };
    assert_eq!(sender.during(60, &[]), ["5 s: prod: NO QUORUM on n1"]);
    sender.lacks_quorum = false;
    assert_eq!(sender.during(60, &[]), ["15 s: prod: quorum is back"]);
}

#[test]
fn nothing_is_sent_for_a_node_that_is_away_or_for_a_risk() {
    let mut sender = Sender { quiet: Some("n3"), ..Sender::default() };
    assert_eq!(sender.during(60, &of_n3(Code::NodeOffline)), NONE);
    assert_eq!(Sender::default().during(60, &of_n3(Code::BondMode)), NONE);
}

#[test]
fn a_flapping_link_is_announced_three_times_a_day() {
    let mut sender = Sender::default();
    let down = [Problem::new(Code::LinkDown, Subject::node("n3").on(link(1)), "down")];
    let flap = |_| sender.during(40, &down).len() + sender.during(40, &[]).len();
    assert_eq!((0..5).map(flap).collect::<Vec<_>>(), [2, 2, 2, 0, 0]);
}

#[test]
fn the_problem_of_an_agent_that_is_not_heard_has_not_ended() {
    let mut sender = Sender::default();
    assert_eq!(sender.during(40, &of_n3(Code::DiskFull)).len(), 1);
    assert_eq!(sender.during(60, &[]), NONE);
}

#[test]
fn an_accepted_warning_is_not_sent_unless_it_is_another_nodes_or_critical() {
    let sent = |node: &str, problems: &[Problem]| {
        let accepted = vec![Acceptance::new("SshStopped".to_owned(), Some(node.to_owned()))];
        Sender { accepted, ..Sender::default() }.during(60, problems).len()
    };
    let mut stopped = of_n3(Code::SshStopped);
    assert_eq!((sent("n3", &stopped), sent("n2", &stopped)), (0, 1));
    stopped[0].severity = crate::health::Severity::Critical;
    assert_eq!(sent("n3", &stopped), 1);
}

#[test]
fn a_node_that_does_not_work_is_announced_although_its_problem_is_accepted() {
    for code in [Code::DatabaseDamaged, Code::CorosyncStopped, Code::NodeOffline] {
        let accepted = vec![Acceptance::new(code.name().to_owned(), None)];
        let sent = Sender { accepted, ..Sender::default() }.during(60, &of_n3(code));
        assert_eq!(sent.len(), 1, "{code:?}");
    }
}

#[test]
fn a_reset_is_announced_once_with_the_return_of_its_node() {
    let reset = [Problem::new(Code::NodeReset, Subject::node("n3").part(7), "n3 was reset")];
    let mut sender = Sender::default();
    assert_eq!(sender.during(60, &of_n3(Code::NodeOffline)).len(), 1);
    let sent = sender.during(600, &reset);
    assert!(matches!(&sent[..], [one] if one.starts_with("15 s: prod: n3 was reset")), "{sent:?}");
    assert_eq!(sender.during(600, &[]), NONE);
    assert_eq!(Sender::default().during(600, &reset), ["45 s: prod: n3 was reset"]);
}

#[test]
fn a_protection_that_stays_off_is_announced_after_an_hour() {
    for code in [Code::HaStopped, Code::GuestsHeld] {
        let mut sender = Sender::default();
        let problems = [Problem::new(code, Subject::default(), "It is off")];
        assert_eq!(sender.during(4000, &problems), ["3600 s: prod: It is off"]);
        assert_eq!(sender.during(60, &[]), ["15 s: prod: resolved: It is off"]);
    }
    assert_eq!(Sender::default().during(4000, &of_n3(Code::RebootPending)), NONE);
}
