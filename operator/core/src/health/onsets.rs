//! Holds back what has not lasted. A restart or a change looks like a fault for some seconds.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::reason::code::{Code, Severity};
use crate::situation::problem::Problem;

/// Long enough for work on the network, and as long as a node's maintenance may take.
const GRACE_PERIOD: Duration = Duration::from_hours(1);

/// When each of the current states was first seen, by key. Times are on any monotonic clock.
#[derive(Debug, Clone, Default)]
pub struct Onsets(BTreeMap<String, Duration>);

impl Onsets {
    /// Forgets the keys that are gone, and notes the new ones.
    pub fn update(&mut self, keys: impl IntoIterator<Item = String>, now: Duration) {
        let onset = |key: String| {
            let since = self.0.get(&key).copied().unwrap_or(now);
            (key, since)
        };
        self.0 = keys.into_iter().map(onset).collect();
    }

    /// How long a key has been there without a gap.
    pub fn age(&self, key: &str, now: Duration) -> Duration {
        self.0.get(key).map_or(Duration::ZERO, |since| now.saturating_sub(*since))
    }

    /// Whether there is no key.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Problem {
    /// How long this risk may last before it is a warning. `None` if it stays what it is.
    pub const fn grace_period(&self) -> Option<Duration> {
        let is_risk = matches!(self.severity, Severity::Risk);
        if is_risk && self.code.is_suspended_protection() && !self.is_harmless {
            Some(GRACE_PERIOD)
        } else {
            None
        }
    }

    /// The severity once the problem has lasted this long.
    pub fn severity_after(&self, age: Duration) -> Severity {
        let is_overdue = self.grace_period().is_some_and(|period| age >= period);
        if is_overdue { Severity::Warning } else { self.severity }
    }

    /// How long the problem must last before the status lists it. A change stops daemons, lists
    /// nodes before they start and adds links before they connect, and most of its stages end
    /// within a minute.
    ///
    /// Packet loss between two nodes may be the fault of one of them. Its other peers show that only
    /// later, because an agent measures a network path only after it has lost a ping there.
    ///
    /// A new HA master takes over two minutes after the old one has failed. An administrator needs
    /// some time to stop HA on all nodes.
    pub const fn delay(&self, is_changing: bool) -> Duration {
        Duration::from_secs(match self.severity {
            _ if matches!(self.code, Code::HaWithoutMaster) => 130,
            _ if is_changing => 60,
            Severity::Risk => 0,
            _ if self.is_tentative
                && matches!(self.code, Code::LinkLossy | Code::DaemonStopped) =>
            {
                60
            }
            _ if self.is_tentative => 15,
            Severity::Critical | Severity::Warning => 5,
        })
    }
}
