//! Repeats a reload that corosync missed.

use std::time::Duration;

use pvecm_core::protocol::{Phase, Record};
use tokio::time::Instant;

use crate::agent::{Agent, Work};

/// A corosync whose version lags its file for this long has missed the reload (facts/pmxcfs.md 2).
const STALE: Duration = Duration::from_secs(3);

impl Agent {
    /// Reloads corosync if the file on disk is current but the running version is old. Nothing else
    /// repeats a missed reload (facts/pmxcfs.md 2).
    pub(crate) fn reload_if_stale(&mut self) {
        // A reload also rereads the authkeys, which may differ between nodes while a key exchange
        // is rolled back.
        let exchange = self.ledger_file.ledger().pending.as_ref().is_some_and(|pending| {
            let rolls_back = |record: &Record| matches!(record.phase, Phase::RollingBack { .. });
            pending.stage.exchanges_authkey() && pending.record.as_ref().is_some_and(rolls_back)
        });
        let paused = self.is_paused_for(Work::RestoreQuorum) || exchange;
        if paused || !self.observed.missed_a_reload() {
            self.stale_since = None;
            self.reloads.forget();
            return;
        }
        let since = *self.stale_since.get_or_insert_with(Instant::now);
        if since.elapsed() < STALE {
            return;
        }
        // Back off, because every member rejects an invalid configuration each time.
        if !self.reloads.is_due() {
            return;
        }
        if let Err(error) = self.host.corosync.reload() {
            tracing::warn!(%error, "cannot reload corosync");
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use pvecm_crds::{PveHost, PveHostSpec};

    use super::*;
    use crate::api::ApiUpdate;
    use crate::encryption::SealingKey;
    use crate::ledger_file::LedgerFile;
    use crate::observe::Identity;
    use crate::ports::DiskFile;
    use crate::testing::{FakeHost, MemoryStore};

    /// For example, an administrator changed a link's address, which corosync rejects on reload.
    #[tokio::test(start_paused = true)]
    async fn backs_off_when_corosync_rejects_the_reload() {
        let fake = FakeHost::member("totem {\n  config_version: 1\n}\n");
        let newer = b"totem {\n  config_version: 2\n}\n".to_vec();
        fake.world().refuses_reload = true;
        fake.world().disk.insert(DiskFile::Conf, newer.clone());
        fake.world().pmxcfs_conf = Some(newer);
        let key = SealingKey::open(&MemoryStore::default()).unwrap();
        let ledger_file = LedgerFile::open(Arc::new(MemoryStore::default())).unwrap();
        let own = (Identity::default(), key);
        let mut agent = Agent::new(fake.host(), "n1".parse().unwrap(), own, ledger_file);
        agent.wanted(ApiUpdate::Host(Box::new(PveHost::new("n1", PveHostSpec::default()))));
        agent.look().unwrap();
        assert!(agent.observed.missed_a_reload());
        for (seconds, reloads) in [(0, 0), (3, 1), (9, 1), (1, 2), (60, 3), (600, 4)] {
            tokio::time::advance(Duration::from_secs(seconds)).await;
            agent.reload_if_stale();
            assert_eq!(fake.world().reloads, reloads, "{seconds} s later");
        }
    }
}
