//! Finds out why corosync is not running.

use std::time::Duration;

use pvecm_core::change::Course;
use pvecm_core::node::boot_check::Idle;
use pvecm_core::node::state::HostState;
use tokio::time::Instant;

use crate::agent::Agent;

/// How often the journal is searched for a reason. The journal may lag, and a corosync that starts
/// and exits between two observations goes unnoticed.
const MAX_SEARCHES: u32 = 5;
/// The pause after the first search. It doubles each time.
const AGAIN: Duration = Duration::from_secs(5);

/// The number of searches since corosync stopped, and the time of the last one.
#[derive(Debug, Default)]
pub(crate) struct ExitReasonWatch {
    searches: u32,
    last: Option<Instant>,
}

impl ExitReasonWatch {
    fn is_time(&self) -> bool {
        self.last.is_none_or(|last| {
            self.searches < MAX_SEARCHES && last.elapsed() >= AGAIN * 2_u32.pow(self.searches - 1)
        })
    }
}

impl Agent {
    /// Returns why corosync is not running, unless a stage stopped it. Searches the journal only
    /// until a reason is found.
    pub(crate) fn exit_reason(&mut self, before: HostState) -> Option<Idle> {
        let is_due = self.observed.corosync.is_none() && self.observed.disk_conf.is_some();
        let pending = self.ledger_file.ledger().pending.as_ref();
        let may_be_stopped = pending.is_some_and(|pending| pending.stage.course != Course::Write);
        if !is_due || may_be_stopped {
            self.idle = ExitReasonWatch::default();
            return None;
        }
        if before.disk_conf != self.observed.disk_conf {
            self.idle = ExitReasonWatch::default();
        }
        let is_known = before.idle.is_some() && self.idle.last.is_some();
        if is_known || !self.idle.is_time() {
            return before.idle;
        }
        self.idle =
            ExitReasonWatch { searches: self.idle.searches + 1, last: Some(Instant::now()) };
        self.host.services.exit_reason()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use pvecm_crds::condition::{kind, reason};

    use super::*;
    use crate::encryption::SealingKey;
    use crate::ledger_file::LedgerFile;
    use crate::observe::{Identity, facts};
    use crate::testing::{FakeHost, MemoryStore};

    #[test]
    fn looks_up_the_reason_once_per_exit_and_reports_it_in_conditions() {
        let ledger_file = LedgerFile::open(Arc::new(MemoryStore::default())).unwrap();
        let key = SealingKey::open(&MemoryStore::default()).unwrap();
        let fake = FakeHost::member("totem {\n  config_version: 6\n}\n");
        let own = (Identity::default(), key);
        let mut agent = Agent::new(fake.host(), "n1".parse().unwrap(), own, ledger_file);
        let outrun = Idle::Outrun { theirs: 8, mine: 6 };
        fake.world().idle = Some(outrun.clone());
        let mut look = |runs: bool| {
            fake.world().corosync_runs = runs;
            agent.look().unwrap();
            (agent.observed.idle.clone(), fake.world().asked_why_idle)
        };
        assert_eq!(look(true), (None, 0));
        assert_eq!(look(false), (Some(outrun.clone()), 1));
        assert_eq!(look(false), (Some(outrun.clone()), 1), "no process is started while idle");
        assert_eq!(look(true), (None, 1));
        assert_eq!(look(false), (Some(outrun), 2));
        let conditions = facts(&agent.observed, &[], &[]);
        let of = |wanted: &str| conditions.iter().find(|(kind, ..)| *kind == wanted).unwrap();
        for kind in [kind::READY, kind::QUORATE] {
            let (_, holds, reason, message) = of(kind);
            assert!(!holds && *reason == reason::OUTRUN, "{reason}");
            assert!(message.contains("version 6"), "{message}");
        }
        assert!(of(kind::LINKS_HEALTHY).1);
    }
    /// A corosync that boots with an outdated file exits within a second, faster than the agent
    /// polls.
    #[tokio::test(start_paused = true)]
    async fn retries_the_journal_a_limited_number_of_times() {
        let ledger_file = LedgerFile::open(Arc::new(MemoryStore::default())).unwrap();
        let key = SealingKey::open(&MemoryStore::default()).unwrap();
        let fake = FakeHost::member("totem {\n  config_version: 6\n}\n");
        let own = (Identity::default(), key);
        let mut agent = Agent::new(fake.host(), "n1".parse().unwrap(), own, ledger_file);
        fake.world().corosync_runs = false;
        for second in 0..600 {
            agent.look().unwrap();
            assert!(
                second > 4 || fake.world().asked_why_idle == 1,
                "the journal is searched on every poll"
            );
            tokio::time::advance(Duration::from_secs(1)).await;
        }
        assert_eq!(fake.world().asked_why_idle, MAX_SEARCHES);
        fake.world().idle = Some(Idle::Outrun { theirs: 8, mine: 6 });
        let mut look = |runs: bool| {
            fake.world().corosync_runs = runs;
            agent.look().unwrap();
            agent.observed.idle.is_some()
        };
        assert!(!look(false) && !look(true) && look(false));
    }
}
