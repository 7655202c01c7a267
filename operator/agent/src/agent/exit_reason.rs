//! The part of the loop that finds out why corosync does not run.

use std::time::Duration;

use pvecm_core::boot_check::Idle;
use pvecm_core::change::Course;
use tokio::time::Instant;

use super::Agent;
use crate::observe::Observation;

/// So often the journal is asked that knows no reason. It may be behind, and a corosync that started and ended between
/// two looks was not seen going.
const LOOKS: u32 = 5;
/// After the first look; each time twice as long.
const AGAIN: Duration = Duration::from_secs(5);

/// How often it was asked since corosync went, and when that was the last time.
#[derive(Debug, Default)]
pub(super) struct ExitReasonWatch {
    looks: u32,
    last: Option<Instant>,
}

impl ExitReasonWatch {
    fn is_time(&self) -> bool {
        self.last.is_none_or(|last| {
            self.looks < LOOKS && last.elapsed() >= AGAIN * 2_u32.pow(self.looks - 1)
        })
    }
}

impl Agent {
    /// Asked when corosync is gone and no stage has stopped it, until there is a reason: it takes a look into the journal.
    pub(super) fn exit_reason(&mut self, before: Observation) -> Option<Idle> {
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
        self.idle = ExitReasonWatch { looks: self.idle.looks + 1, last: Some(Instant::now()) };
        self.host.services.exit_reason()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use pvecm_crds::condition::{kind, reason};

    use super::*;
    use crate::encryption::SealingKey;
    use crate::fake::{FakeHost, MemoryStore};
    use crate::ledger::LedgerFile;
    use crate::observe::{Identity, facts};

    #[test]
    fn why_corosync_does_not_run_is_asked_once_each_time_that_it_went_and_told_in_the_conditions() {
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
        assert_eq!(look(false), (Some(outrun.clone()), 1), "no process at rest");
        assert_eq!(look(true), (None, 1));
        assert_eq!(look(false), (Some(outrun), 2));
        let said = facts(&agent.observed, &[], &[]);
        let of = |wanted: &str| said.iter().find(|(kind, ..)| *kind == wanted).unwrap();
        for kind in [kind::READY, kind::QUORATE] {
            let (_, holds, reason, message) = of(kind);
            assert!(!holds && *reason == reason::OUTRUN, "{reason}");
            assert!(message.contains("version 6"), "{message}");
        }
        assert!(of(kind::LINKS_HEALTHY).1);
    }
    /// A corosync that starts with an old file at boot ends within a second, and the agent looks once a second.
    #[tokio::test(start_paused = true)]
    async fn a_journal_that_knows_no_reason_yet_is_asked_again_and_not_for_ever() {
        let ledger_file = LedgerFile::open(Arc::new(MemoryStore::default())).unwrap();
        let key = SealingKey::open(&MemoryStore::default()).unwrap();
        let fake = FakeHost::member("totem {\n  config_version: 6\n}\n");
        let own = (Identity::default(), key);
        let mut agent = Agent::new(fake.host(), "n1".parse().unwrap(), own, ledger_file);
        fake.world().corosync_runs = false;
        for second in 0..600 {
            agent.look().unwrap();
            assert!(second > 4 || fake.world().asked_why_idle == 1, "it is asked all the time");
            tokio::time::advance(Duration::from_secs(1)).await;
        }
        assert_eq!(fake.world().asked_why_idle, LOOKS);
        fake.world().idle = Some(Idle::Outrun { theirs: 8, mine: 6 });
        let mut look = |runs: bool| {
            fake.world().corosync_runs = runs;
            agent.look().unwrap();
            agent.observed.idle.is_some()
        };
        assert!(!look(false) && !look(true) && look(false));
    }
}
