//! The trial of /etc/pve: every write that another node has must arrive here.
//!
//! pmxcfs numbers its writes, and all members count alike. Each agent announces its number once a
//! minute. HA's daemons write every few seconds, so the trial needs no write of its own.

use std::time::Duration;

use tokio::time::Instant;

use crate::components::env::Env;
use crate::host::job::Job;

const INTERVAL: Duration = Duration::from_secs(60);
/// The pause between two readings while a write is awaited.
const SOON: Duration = Duration::from_secs(1);
const OVERDUE: Duration = Duration::from_secs(20);

/// This node's readings, and the write that it awaits.
#[derive(Debug, Default)]
pub(super) struct DatabaseVersions {
    job: Job<Option<u64>>,
    read: Option<(u64, Instant)>,
    /// When the reading for the announcement was begun. `None` makes the next one due.
    announced_at: Option<Instant>,
    announced: Option<u64>,
    /// The running reading is the one to announce. Announcing each would make the nodes chase each other.
    is_for_announcement: bool,
    /// The number of a write, the node that has it, and since when it is awaited.
    awaited: Option<(u64, String, Instant)>,
}

impl DatabaseVersions {
    pub const fn announced(&self) -> Option<u64> {
        self.announced
    }

    /// The node whose write has not arrived in time.
    pub fn is_behind(&self) -> Option<&String> {
        self.awaited
            .as_ref()
            .filter(|(.., since)| since.elapsed() >= OVERDUE)
            .map(|(_, node, _)| node)
    }

    pub fn is_settled(&self) -> bool {
        self.awaited.is_none() && !self.job.is_running() || self.is_behind().is_some()
    }

    pub async fn ended(&self) {
        self.job.ended().await;
    }

    /// Makes the next announcement due.
    pub const fn request(&mut self) {
        self.announced_at = None;
    }

    /// `highest` is the highest announcement of the other nodes. It is compared at this node's own
    /// readings, and at once if `is_urgent`.
    pub fn update(
        &mut self,
        env: &Env,
        is_ready: bool,
        highest: Option<(u64, String)>,
        is_urgent: bool,
    ) {
        if !is_ready {
            *self = Self::default();
            return;
        }
        let reading = self.job.collect();
        if let Some(version) = reading {
            self.read = version.map(|version| (version, Instant::now()));
            if self.is_for_announcement {
                self.announced = version;
            }
        }
        let own = self.read.map(|(version, _)| version);
        let is_missing = |version: u64| own.is_some_and(|own| own < version);
        let is_still_there = |version| highest.as_ref().is_some_and(|(it, _)| *it >= version);
        let arrived = self.awaited.take_if(|(it, ..)| !is_missing(*it) || !is_still_there(*it));
        if self.awaited.is_none() && arrived.is_none() && (reading.is_some() || is_urgent) {
            let missing = highest.filter(|(version, _)| is_missing(*version));
            self.awaited = missing.map(|(version, node)| (version, node, Instant::now()));
        }
        self.read_if_due(env);
    }

    fn read_if_due(&mut self, env: &Env) {
        let is_new_round = self.announced_at.is_none_or(|at| at.elapsed() >= INTERVAL);
        let is_unread =
            |since: &Instant| self.read.is_none_or(|(_, at)| at <= *since || at.elapsed() >= SOON);
        let awaits = self.awaited.as_ref().is_some_and(|(.., since)| is_unread(since));
        if self.job.is_running() || !is_new_round && !awaits {
            return;
        }
        self.is_for_announcement = is_new_round;
        if is_new_round {
            self.announced_at = Some(Instant::now());
        }
        let trials = env.host.trials.clone();
        self.job.start(&env.host, async move { trials.database_version() });
    }
}
