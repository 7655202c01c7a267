//! Decides which notifications a partition sends.
//!
//! Each agent keeps a [`Journal`] of what was sent, and the agents of a partition exchange theirs.
//! So a message is not sent again after a restart, or by the node that takes over as the sender.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::last_boot::TOGETHER_SECS;
use super::onsets::Onsets;
use crate::node::ledger::notifications::Entry;
pub use crate::node::ledger::notifications::{Journal, Settings};
use crate::reason::Program;
use crate::reason::code::{Code, Effect, Severity};
use crate::situation::problem::Problem;

const QUORUM: &str = "quorum";
/// HA resets a host a minute after it has lost quorum. A restart of corosync is shorter than this.
const QUORUM_DELAY: Duration = Duration::from_secs(5);
/// A change may take quorum away on purpose, and its stages end within these times.
const QUORUM_DELAY_IN_CHANGE: Duration = Duration::from_secs(30);
const DELAY_IN_CHANGE: Duration = Duration::from_secs(120);
/// An agent that has just started needs some seconds to learn of a problem that still exists.
const END_DELAY: Duration = Duration::from_secs(15);
/// A problem of a link is announced this often within [`FLAP_WINDOW_SECS`].
const MOST_PER_LINK: usize = 3;
/// A reboot is announced together with its node's return. Otherwise it waits for the other nodes, which
/// may have rebooted too.
const EVENT_DELAY: Duration = Duration::from_secs(45);
const EVENT: &str = "boot/";
/// The topic of the results of runs. Its entry has the time of the last one.
const RUN: &str = "maintenance";
const FLAP_WINDOW_SECS: i64 = 86_400;

/// What one node knows at one moment.
#[derive(Debug, Clone, Copy)]
pub struct Situation<'a> {
    /// The cluster's settings.
    pub settings: &'a Settings,
    pub node: &'a str,
    /// The problems that it sees.
    pub problems: &'a [Problem],
    /// corosync runs here without quorum.
    pub lacks_quorum: bool,
    /// A change is running.
    pub is_changing: bool,
    /// The nodes whose agents share their findings with this one, which is among them.
    pub heard: &'a BTreeSet<String>,
    /// The nodes in the nodelist.
    pub members: &'a BTreeSet<String>,
    /// What the operator has to say about a run.
    pub announcement: Option<&'a Announcement>,
    /// The time on a monotonic clock.
    pub now: Duration,
    /// The time in seconds since 1970.
    pub now_secs: i64,
}

/// The result of an upgrade or a rolling reboot, or its wait for approval.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Announcement {
    /// When that was, in seconds since 1970. One message is sent for each time.
    #[schemars(range(min = 0, max = 9_007_199_254_740_991_i64))]
    pub at_seconds: i64,
    /// The subject.
    #[schemars(length(max = 1024))]
    pub subject: String,
    /// The lines of the body.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 257), inner(length(max = 1024)))]
    pub lines: Vec<String>,
    /// The run was refused.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_failure: bool,
}

/// One notification.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message {
    /// The worst problem that begins, or `None` if problems only end.
    pub severity: Option<Severity>,
    /// One line.
    pub subject: String,
    /// The problems with their next steps.
    pub body: String,
    /// The entries to merge into the journal once it is sent.
    pub entries: Journal,
}

/// The timers of the topics that have begun or ended.
#[derive(Debug, Default)]
pub struct Schedule {
    present: Onsets,
    absent: Onsets,
}

impl Schedule {
    /// Updates the timers, and returns the message that is due. It stays due until its entries are
    /// in the journal.
    pub fn due(&mut self, journal: &Journal, situation: &Situation<'_>) -> Option<Message> {
        let topics = situation.topics();
        let now = situation.now;
        self.present.update(topics.keys().cloned(), now);
        let open = journal.0.iter().filter(|(_, entry)| entry.is_open());
        let gone =
            open.filter(|(topic, it)| !topics.contains_key(*topic) && situation.can_judge(it));
        self.absent.update(gone.clone().map(|(topic, _)| topic.clone()), now);
        let ended: Vec<_> =
            gone.filter(|(topic, _)| self.absent.age(topic, now) >= END_DELAY).collect();
        let mut begun = Vec::new();
        for (topic, problems) in &topics {
            let before = journal.0.get(topic).cloned().unwrap_or_default();
            let age = self.present.age(topic, now);
            let is_due = if topic.starts_with(EVENT) {
                (age >= EVENT_DELAY || !ended.is_empty()) && situation.is_news(journal, problems)
            } else {
                !before.is_open() && situation.announces(topic, problems, &before, age)
            };
            if is_due {
                begun.push((topic, situation.entry(topic, problems, before), problems));
            }
        }
        begun.sort_by_key(|(topic, ..)| *topic != QUORUM);
        let problems: Vec<&Problem> =
            begun.iter().flat_map(|(_, _, problems)| problems.iter().copied()).collect();
        let endings: Vec<String> =
            ended.iter().map(|(topic, entry)| situation.ending(topic, entry)).collect();
        let closed = ended.iter().map(|(topic, it)| {
            ((*topic).clone(), Entry { messages: it.messages + 1, ..(*it).clone() })
        });
        let opened = begun.iter().map(|(topic, entry, _)| ((*topic).clone(), entry.clone()));
        let entries = Journal(closed.chain(opened).collect());
        let message =
            (!entries.is_empty()).then(|| situation.message(&problems, &endings, entries));
        message.or_else(|| situation.announced(journal))
    }
}

impl<'a> Situation<'a> {
    /// Groups the problems. The cause of a node's absence may change, and that is no new message.
    fn topics(&self) -> BTreeMap<String, Vec<&'a Problem>> {
        let mut topics: BTreeMap<String, Vec<&Problem>> = BTreeMap::new();
        if self.lacks_quorum {
            topics.insert(QUORUM.to_owned(), Vec::new());
        }
        let is_sent = |it: &&Problem| {
            it.severity != Severity::Risk || it.code.is_event() || it.grace_period().is_some()
        };
        for problem in self.problems.iter().filter(is_sent) {
            let topic = match &problem.subject.node {
                _ if let Some(secs) = problem.happened_secs() => format!("{EVENT}{secs}"),
                _ if self.lacks_quorum && problem.severity == Severity::Critical => {
                    QUORUM.to_owned()
                }
                Some(node) if problem.code.effect() == Effect::Absence => format!("node/{node}"),
                Some(_) | None => problem.key(),
            };
            topics.entry(topic).or_default().push(problem);
        }
        topics
    }

    /// Whether these reboots are an incident that was not announced yet. The nodes of a partition
    /// without quorum may still be booting.
    fn is_news(&self, journal: &Journal, events: &[&Problem]) -> bool {
        let sent = || journal.0.keys().filter_map(|topic| topic.strip_prefix(EVENT)?.parse().ok());
        let is_new = |secs: i64| sent().all(|known: i64| (known - secs).abs() >= TOGETHER_SECS);
        let is_wanted = |it: &&&Problem| !self.settings.accepted.iter().any(|one| one.covers(it));
        !self.lacks_quorum
            && events.iter().filter(is_wanted).any(|it| it.happened_secs().is_some_and(is_new))
    }

    /// The absence of a node also ends when it is removed.
    fn ending(&self, topic: &str, entry: &Entry) -> String {
        match topic.strip_prefix("node/").filter(|node| !self.members.contains(*node)) {
            Some(node) => format!("{node} is no longer a member"),
            None => entry.ending.clone(),
        }
    }

    fn announced(&self, journal: &Journal) -> Option<Message> {
        let before = journal.0.get(RUN).cloned().unwrap_or_default();
        let is_new = |it: &&Announcement| before.began.last() < Some(&it.at_seconds);
        let Announcement { at_seconds, subject, lines, is_failure } =
            self.announcement.filter(is_new)?;
        // It has no end to announce.
        let entry = Entry { messages: before.messages + 2, began: vec![*at_seconds], ..before };
        Some(Message {
            severity: is_failure.then_some(Severity::Warning),
            subject: format!("{}: {subject}", self.settings.cluster),
            body: format!("{}\n\nSent by {}.\n", lines.join("\n"), self.node),
            entries: Journal([(RUN.to_owned(), entry)].into()),
        })
    }

    /// A problem that is hidden or cannot be seen has not ended.
    fn can_judge(&self, entry: &Entry) -> bool {
        let is_absent = |node: &String| {
            self.problems
                .iter()
                .any(|it| it.code.effect() == Effect::Absence && it.subject.concerns(node))
        };
        let is_unknown =
            |node: &String| is_absent(node) || entry.needs_agent && !self.heard.contains(node);
        !self.lacks_quorum
            && !is_absent(&self.node.to_owned())
            && !entry.nodes.iter().any(is_unknown)
    }

    fn announces(&self, topic: &str, problems: &[&Problem], before: &Entry, age: Duration) -> bool {
        let Settings { delay_secs, quiet_nodes, accepted, .. } = self.settings;
        let delay = match (topic == QUORUM, self.is_changing) {
            (true, false) => QUORUM_DELAY,
            (true, true) => QUORUM_DELAY_IN_CHANGE,
            (false, false) => {
                let listed_after = problems
                    .iter()
                    .filter(|it| it.is_of_ha_daemon() || it.code == Code::HaWithoutMaster)
                    .map(|it| it.delay(false));
                listed_after
                    .max()
                    .unwrap_or_default()
                    .max(Duration::from_secs((*delay_secs).into()))
            }
            (false, true) => DELAY_IN_CHANGE.max(Duration::from_secs((*delay_secs).into())),
        };
        let is_quiet = |it: &&Problem| {
            quiet_nodes.iter().any(|node| it.subject.concerns(node))
                || accepted.iter().any(|accepted| accepted.covers(it))
        };
        let recent = before.began.iter().filter(|at| self.now_secs - **at < FLAP_WINDOW_SECS);
        let flaps =
            problems.iter().any(|it| it.subject.link.is_some()) && recent.count() >= MOST_PER_LINK;
        let is_wanted = if topic == QUORUM {
            !quiet_nodes.contains(self.node)
        } else {
            !flaps && !problems.iter().all(is_quiet)
        };
        let grace_period = problems.iter().filter_map(|it| it.grace_period()).max();
        age >= delay.max(grace_period.unwrap_or_default()) && is_wanted
    }

    fn entry(&self, topic: &str, problems: &[&Problem], before: Entry) -> Entry {
        let mut began = before.began;
        began.push(self.now_secs);
        began.drain(..began.len().saturating_sub(MOST_PER_LINK));
        let entry = Entry { messages: before.messages + 1, began, ..Entry::default() };
        match (topic.strip_prefix("node/"), problems.first().filter(|_| topic != QUORUM)) {
            (_, None) => Entry { ending: "quorum is back".to_owned(), ..entry },
            // An event has no end to announce.
            _ if topic.starts_with(EVENT) => Entry { messages: entry.messages + 1, ..entry },
            (Some(node), _) => Entry { ending: format!("{node} is back"), ..entry },
            (None, Some(problem)) => Entry {
                ending: match problem.code {
                    Code::ChangeWaiting => "no change waits for approval any more".to_owned(),
                    _ => format!("resolved: {}", problem.headline),
                },
                nodes: problem.subject.node.iter().chain(&problem.subject.peer).cloned().collect(),
                needs_agent: problem.code.effect() != Effect::Link,
                ..entry
            },
        }
    }

    fn message(&self, problems: &[&Problem], endings: &[String], entries: Journal) -> Message {
        let has_lost_quorum = entries.0.get(QUORUM).is_some_and(Entry::is_open);
        let mut lines: Vec<String> = problems.iter().map(|it| it.headline.clone()).collect();
        lines.extend(endings.iter().cloned());
        let mut subject: Vec<String> =
            has_lost_quorum.then(|| format!("NO QUORUM on {}", self.node)).into_iter().collect();
        subject.extend(lines.first().cloned());
        subject.extend(lines.len().checked_sub(2).map(|more| format!("and {} more", more + 1)));
        let begun = problems
            .iter()
            .map(|it| format!("{}\n  Next: {}", it.description(), it.next_for(Program::Front)));
        let mut parts: Vec<String> =
            begun.chain(endings.iter().map(|line| format!("{line}."))).collect();
        let Settings { namespace, cluster, .. } = self.settings;
        let command = if self.settings.is_managed() {
            format!("`pvecmctl status {cluster} -n {namespace}`")
        } else {
            "`pvecmctl doctor` there".to_owned()
        };
        parts.push(format!("Sent by {}. For the current state, run {command}.", self.node));
        // A risk with a grace period is announced only after it.
        let worst = problems.iter().map(|it| it.severity_after(Duration::MAX)).min();
        Message {
            severity: if has_lost_quorum { Some(Severity::Critical) } else { worst },
            subject: format!("{cluster}: {}", subject.join(", ")),
            body: parts.join("\n\n") + "\n",
            entries,
        }
    }
}

/// What an agent tells the other agents of its partition.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Bulletin {
    /// Its own findings.
    pub findings: Vec<Problem>,
    /// Whether it expects to be able to send.
    pub can_send: bool,
    /// What it knows to have been sent.
    pub journal: Journal,
}
