//! Why a node rebooted (ADR 30).
//!
//! The agent writes down its host's troubles when they begin, because a reset leaves no time for that.
//! After a boot, that [`Record`] and the end of the previous journal tell how the host went down.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::ids::LinkNumber;
use crate::node::state::HostState;
use crate::pve::ha::HaState;
use crate::reason::TimelineEntry;

/// A reboot stays in the status over a weekend, and is in the history afterwards.
pub const LISTED_SECS: i64 = 3 * 86_400;
/// Boots that are closer together than this are one incident.
pub(super) const TOGETHER_SECS: i64 = 300;
const MOST_SPELLS: usize = 16;
/// watchdog-mux warns after 50 s without a sign of its client, and gives up after 60 s. The device
/// resets the host 10 s later.
const RESET_AFTER_EXPIRY_SECS: i64 = 10;
const RESET_AFTER_WARNING_SECS: i64 = 20;
/// What ended earlier than this before the end has not led to it.
const RELEVANT_SECS: i64 = 120;
/// A lossy link ends when it fails, and quorum is lost within this time.
const LEADS_TO_SECS: i64 = 15;

/// A state of the host that can lead to a reset. A later one in this list is nearer to the cause.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Trouble {
    /// A link loses packets.
    LinkLossy(LinkNumber),
    /// A link is connected to no other node.
    LinkDown(LinkNumber),
    /// This node is not in the host's membership.
    NodeMissing(String),
    /// corosync runs without quorum.
    NoQuorum,
    /// /etc/pve does not answer.
    PmxcfsHangs,
    /// /etc/pve is not mounted.
    PmxcfsStopped,
    /// corosync does not answer.
    CorosyncHangs,
    /// corosync does not run.
    CorosyncStopped,
}

impl Trouble {
    /// The troubles that an observation of a member shows by itself.
    pub fn of(state: &HostState) -> BTreeSet<Self> {
        let mut found = BTreeSet::new();
        let Some(config) = state.disk_conf.as_ref().and_then(|file| file.config()) else {
            return found;
        };
        found.extend((!state.mounted).then_some(Self::PmxcfsStopped));
        let Some(corosync) = &state.corosync else {
            found.insert(Self::CorosyncStopped);
            return found;
        };
        found.extend((!corosync.quorate).then_some(Self::NoQuorum));
        let links = || corosync.links.iter().filter(|_| corosync.has_links());
        let is_up = |link| links().any(|((_, other), is_up)| *other == link && *is_up);
        found.extend(
            links().map(|((_, link), _)| *link).filter(|it| !is_up(*it)).map(Self::LinkDown),
        );
        // A node that has lost all others has lost its links, which says more.
        if corosync.members.len() > 1 || config.nodes.len() == 2 {
            let missing = config.nodes.iter().filter(|node| !corosync.members.contains(&node.id));
            found.extend(missing.take(4).map(|node| Self::NodeMissing(node.name.to_string())));
        }
        found
    }

    /// Whether HA's daemons cannot renew their locks, and so stop feeding the watchdog.
    const fn starves_watchdog(&self) -> bool {
        !matches!(self, Self::LinkLossy(_) | Self::LinkDown(_) | Self::NodeMissing(_))
    }

    fn describe(&self, links: usize) -> String {
        let name = |link| match links {
            1 => format!("link {link}, its only link,"),
            _ => format!("link {link}"),
        };
        match self {
            Self::LinkLossy(link) => format!("{} began to lose packets", name(link)),
            Self::LinkDown(link) => format!("{} lost all other nodes", name(link)),
            Self::NodeMissing(node) => format!("{node} left the cluster"),
            Self::NoQuorum => "it lost quorum".to_owned(),
            Self::PmxcfsHangs => "/etc/pve stopped answering".to_owned(),
            Self::PmxcfsStopped => "pve-cluster stopped".to_owned(),
            Self::CorosyncHangs => "corosync stopped answering".to_owned(),
            Self::CorosyncStopped => "corosync stopped".to_owned(),
        }
    }

    /// The words for a trouble that the host has had since it started.
    fn describe_state(&self) -> String {
        match self {
            Self::LinkLossy(link) => format!("link {link} lost packets"),
            Self::LinkDown(link) => format!("link {link} was down"),
            Self::NodeMissing(node) => format!("{node} was missing"),
            Self::NoQuorum => "it had no quorum".to_owned(),
            Self::PmxcfsHangs => "/etc/pve did not answer".to_owned(),
            Self::PmxcfsStopped => "pve-cluster did not run".to_owned(),
            Self::CorosyncHangs => "corosync did not answer".to_owned(),
            Self::CorosyncStopped => "corosync did not run".to_owned(),
        }
    }
}

/// The time of one trouble, in seconds since 1970.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Spell {
    trouble: Trouble,
    since_secs: i64,
    until_secs: Option<i64>,
    /// HA's watchdog was open when it began.
    had_watchdog: bool,
    /// It began while the host was starting, when nothing is connected yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_of_start: bool,
}

impl Spell {
    /// `when` gives the words for a moment.
    fn event(&self, links: usize, when: impl Fn(i64) -> [String; 2]) -> TimelineEntry {
        let [time, day] = when(self.since_secs);
        let what = if self.is_of_start {
            format!("{} from the start", self.trouble.describe_state())
        } else {
            self.trouble.describe(links)
        };
        let until = self.until_secs.map(|secs| format!(", until {}", when(secs).concat()));
        TimelineEntry::event(time, format!("{what}{day}{}", until.unwrap_or_default()))
    }
}

/// What the agent keeps on disk about one boot. The serialized form is `boot.json`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Record {
    /// The kernel's ID of the boot.
    pub boot_id: String,
    /// How the boot before this one ended, if the agent ran in it.
    pub before: Option<LastBoot>,
    /// The number of links at the last trouble.
    links: usize,
    spells: Vec<Spell>,
    /// The host has not had quorum and /etc/pve in this boot.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_starting: bool,
}

/// How a boot ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Ending {
    /// systemd shut the host down.
    Shutdown,
    /// watchdog-mux has logged that it let the watchdog expire.
    Watchdog,
    /// The watchdog was starving when the host went down, but the journal has no word of it.
    MaybeWatchdog,
    /// The journal ends without a shutdown.
    Abrupt,
    /// There is no journal of that boot.
    Unknown,
}

/// The end of the previous boot.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LastBoot {
    /// How it ended.
    pub ending: Ending,
    /// The time of a reset by the watchdog, and otherwise that of the new boot. In seconds since 1970.
    pub at_secs: i64,
    /// The same as a local time, such as `03:12:20 on 2026-12-31`.
    pub at: String,
    /// The troubles that led to it. An earlier release has stored none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    events: Vec<TimelineEntry>,
    /// The same as lines, which every release writes and reads.
    timeline: Vec<String>,
    /// The trouble that is nearest to the cause.
    pub(super) cause: Option<Trouble>,
}

impl LastBoot {
    pub(super) fn events(&self) -> Vec<TimelineEntry> {
        let lines = self.timeline.iter().map(String::as_str);
        if self.events.is_empty() {
            lines.map(TimelineEntry::remark).collect()
        } else {
            self.events.clone()
        }
    }
}

/// The end of a boot's journal. Each entry is its time in seconds since 1970, and its message.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct JournalEnd {
    /// The time of its last entry. `None` if the journal has no entry of that boot.
    pub last_secs: Option<i64>,
    /// systemd has reached shutdown.target, or has stopped the agent for a shutdown.
    pub has_shutdown: bool,
    /// The last entries of watchdog-mux.
    pub watchdog: Vec<(i64, String)>,
}

impl JournalEnd {
    /// The time of the reset that watchdog-mux has announced, unless the host has outlived it.
    fn reset_secs(&self) -> Option<i64> {
        const GIVES_UP: [&str; 3] =
            ["watchdog expired", "disable watchdog updates", "with active connections"];
        let outlived = self.last_secs? - RELEVANT_SECS;
        let mut recent = self.watchdog.iter().filter(|(secs, _)| *secs > outlived);
        let gives_up = |line: &str| GIVES_UP.iter().any(|words| line.contains(words));
        if let Some((secs, _)) = recent.clone().find(|(_, line)| gives_up(line)) {
            return Some(secs + RESET_AFTER_EXPIRY_SECS);
        }
        let (secs, last) = recent.next_back().filter(|_| !self.has_shutdown)?;
        last.contains("about to expire").then_some(secs + RESET_AFTER_WARNING_SECS)
    }
}

impl Record {
    /// The record of a boot without an earlier one.
    pub fn first(boot_id: String) -> Self {
        Self { boot_id, is_starting: true, ..Self::default() }
    }

    /// Notes the troubles that have begun or ended. `before` is the host's last state without them.
    pub fn note(&mut self, troubles: &BTreeSet<Trouble>, before: &HostState, now_secs: i64) {
        let mut new = troubles.clone();
        for spell in self.spells.iter_mut().filter(|spell| spell.until_secs.is_none()) {
            if !new.remove(&spell.trouble) {
                spell.until_secs = Some(now_secs);
            }
        }
        // Every boot has these for some seconds.
        self.spells.retain(|spell| !spell.is_of_start || spell.until_secs.is_none());
        let config = before.disk_conf.as_ref().and_then(|file| file.config());
        for trouble in new {
            self.links = config.map_or(0, |config| config.links().len());
            let had_watchdog = before.ha.state == HaState::Active && before.quorate();
            self.spells.push(Spell {
                trouble,
                since_secs: now_secs,
                until_secs: None,
                had_watchdog,
                is_of_start: self.is_starting,
            });
        }
        self.is_starting &= troubles.iter().any(Trouble::starves_watchdog);
        while self.spells.len() > MOST_SPELLS {
            let ended = self.spells.iter().position(|spell| spell.until_secs.is_some());
            self.spells.remove(ended.unwrap_or(0));
        }
    }

    /// The last moment at which the host is known to have run. A crash loses the journal's last seconds.
    fn last_sign_secs(&self, journal: &JournalEnd) -> Option<i64> {
        let noted = self.spells.iter().map(|spell| spell.until_secs.unwrap_or(spell.since_secs));
        noted.chain(journal.last_secs).max()
    }

    /// Judges how this record's boot ended, and begins the record of the next one. `local` gives the
    /// local time and date of a moment.
    pub fn followed_by(
        &self,
        boot_id: String,
        journal: &JournalEnd,
        now_secs: i64,
        local: impl Fn(i64) -> [String; 2],
    ) -> Self {
        let starves = |it: &Spell| {
            it.had_watchdog && it.until_secs.is_none() && it.trouble.starves_watchdog()
        };
        let (ending, at_secs) = match journal.reset_secs() {
            Some(secs) => (Ending::Watchdog, secs),
            None if journal.has_shutdown => (Ending::Shutdown, now_secs),
            None if self.spells.iter().any(starves) => (Ending::MaybeWatchdog, now_secs),
            None if journal.last_secs.is_some() => (Ending::Abrupt, now_secs),
            None => (Ending::Unknown, now_secs),
        };
        // What had ended before the lasting troubles began has not led to them.
        let open = || self.spells.iter().filter(|it| it.until_secs.is_none());
        let onset = open().filter(|it| it.trouble.starves_watchdog()).map(|it| it.since_secs).min();
        let end = journal.last_secs.unwrap_or(now_secs);
        let outlived = onset.map_or(end - RELEVANT_SECS, |since| since - LEADS_TO_SECS);
        let is_relevant = |it: &&Spell| it.until_secs.is_none_or(|until| until > outlived);
        let spells = self.spells.iter().filter(is_relevant);
        let [time, date] = local(at_secs);
        let when = |secs: i64| {
            let [time, day] = local(secs);
            [time, if day == date { String::new() } else { format!(" on {day}") }]
        };
        let mut events: Vec<_> = spells.clone().map(|it| it.event(self.links, when)).collect();
        let lacks_time = matches!(ending, Ending::MaybeWatchdog | Ending::Abrupt);
        if let Some([time, day]) = self.last_sign_secs(journal).filter(|_| lacks_time).map(when) {
            events.push(TimelineEntry::event(time, format!("its last sign of life{day}")));
        }
        let timeline = events.iter().map(TimelineEntry::to_string).collect();
        let causes = spells.filter(|spell| onset.is_none() || spell.until_secs.is_none());
        let cause = causes.map(|spell| spell.trouble.clone()).max();
        let at = format!("{time} on {date}");
        Self {
            before: Some(LastBoot { ending, at_secs, at, events, timeline, cause }),
            ..Self::first(boot_id)
        }
    }
}
