//! Gives the cluster this node's SSH keys and gets its certificate, once it is a member. corosync
//! needs neither, so the node stays a member if this fails. The agent retries, and reports the
//! error in a condition meanwhile.

use std::time::Duration;

use futures::FutureExt;
use pvecm_crds::condition::{kind, reason};
use pvecm_crds::limited;
use tokio::sync::oneshot;
use tokio::sync::oneshot::error::TryRecvError;
use tokio::time::Instant;

use crate::agent::{Agent, Work};
use crate::observe::ConditionUpdate;
use crate::ports::{Arrival, SshTrust};

/// The cluster is not Ready meanwhile, so the first retry comes soon. Each attempt may create a
/// certificate, so the pause doubles.
const FIRST_PAUSE: Duration = Duration::from_secs(10);
const LONGEST_PAUSE: Duration = Duration::from_hours(4);

/// The attempts since the agent started.
#[derive(Debug, Default)]
pub(crate) enum SshKeySetup {
    /// No attempt has been made.
    #[default]
    NotStarted,
    /// An attempt is running. The pause applies if it fails.
    Running { result: oneshot::Receiver<Result<(), String>>, pause: Duration },
    /// The last attempt failed at this time.
    Failed { at: Instant, pause: Duration },
}

impl SshKeySetup {
    pub(crate) const fn is_running(&self) -> bool {
        matches!(self, Self::Running { .. })
    }
}

impl Agent {
    /// Starts an attempt if one is due, or records the result of the running one.
    pub(crate) fn share_keys(&mut self) -> anyhow::Result<()> {
        let Some(arrival) = self.ledger_file.ledger().unshared else {
            self.sharing = SshKeySetup::NotStarted;
            return Ok(());
        };
        // /etc/pve is read-only without quorum, and a standalone host has no peers.
        let member = self.observed.pmxcfs_conf.is_some()
            && self.observed.writable
            && self.observed.quorate();
        let may_start = member && !self.is_paused_for(Work::Other);
        match self.sharing {
            SshKeySetup::Running { .. } => return self.finish_sharing(),
            SshKeySetup::NotStarted if may_start => self.start_sharing(Some(arrival), FIRST_PAUSE),
            // An administrator has run `pvecm updatecerts`, which reloads no daemon.
            SshKeySetup::Failed { pause, .. } if may_start && self.host.trust.is_shared() => {
                self.start_sharing(None, pause);
            }
            SshKeySetup::Failed { at, pause } if may_start && at.elapsed() >= pause => {
                self.start_sharing(Some(arrival), LONGEST_PAUSE.min(pause * 2));
            }
            SshKeySetup::NotStarted | SshKeySetup::Failed { .. } => {}
        }
        Ok(())
    }

    /// Shares the keys in a background job, because certificates take seconds. If `arrival` is
    /// `None`, only pvedaemon and pveproxy are reloaded.
    fn start_sharing(&mut self, arrival: Option<Arrival>, pause: Duration) {
        let (sender, result) = oneshot::channel();
        self.sharing = SshKeySetup::Running { result, pause };
        let trust = self.host.trust.clone();
        let job = async move { _ = sender.send(share(&*trust, arrival).await) };
        self.host.workers.spawn(job.boxed());
    }

    fn finish_sharing(&mut self) -> anyhow::Result<()> {
        let SshKeySetup::Running { result, pause } = &mut self.sharing else { return Ok(()) };
        let error = match result.try_recv() {
            Ok(result) => result.err(),
            Err(TryRecvError::Empty) => return Ok(()),
            Err(TryRecvError::Closed) => Some("the job ended without a result".to_owned()),
        };
        self.sharing = match error {
            Some(_) => SshKeySetup::Failed { at: Instant::now(), pause: *pause },
            None => SshKeySetup::NotStarted,
        };
        self.ledger_file.change(|ledger| {
            ledger.unshared = ledger.unshared.filter(|_| error.is_some());
            ledger.sharing_error = error;
        })?;
        Ok(())
    }

    /// The condition `KeysShared`, which exists only while it is false.
    pub(crate) fn unshared(&self) -> Option<ConditionUpdate> {
        let ledger = self.ledger_file.ledger();
        let (reason, message) = match ledger.unshared.map(|_| ledger.sharing_error.as_deref())? {
            Some(error) => (reason::KEY_SHARING_FAILED, sharing_failure(error)),
            None => (reason::KEYS_NOT_SHARED, NOT_YET.to_owned()),
        };
        Some((kind::KEYS_SHARED, false, reason, limited(&message)))
    }
}

const NOT_YET: &str = "the node's certificate and SSH keys are not set up yet";

/// The message of the condition and of `doctor`.
pub(crate) fn sharing_failure(error: &str) -> String {
    format!(
        "failed to set up the node's certificate and SSH keys ({error}); fix the cause, then run \
         `pvecm updatecerts --force` on the node"
    )
}

async fn share(trust: &dyn SshTrust, arrival: Option<Arrival>) -> Result<(), String> {
    if let Some(arrival) = arrival {
        trust.share(arrival).await.map_err(|error| error.to_string()).inspect_err(|error| {
            tracing::warn!(%error, "cannot share this node's SSH keys with the cluster");
        })?;
    }
    reload_daemons(trust);
    Ok(())
}

/// systemctl does not wait for the reload. It fails if a unit is masked or missing, which no retry
/// would change.
fn reload_daemons(trust: &dyn SshTrust) {
    let reload_error = trust.reload_daemons().err().map(|error| error.to_string());
    tracing::info!(reload_error, "shared this node's SSH keys with the cluster");
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::encryption::SealingKey;
    use crate::ledger_file::LedgerFile;
    use crate::observe::{Identity, observe};
    use crate::testing::{FakeHost, MemoryStore};

    const TEXT: &str = "totem {\n  config_version: 1\n}\n";

    fn joined(fake: &FakeHost) -> Agent {
        let mut ledger_file = LedgerFile::open(Arc::new(MemoryStore::default())).unwrap();
        ledger_file.change(|ledger| ledger.unshared = Some(Arrival::Joined)).unwrap();
        let key = SealingKey::open(&MemoryStore::default()).unwrap();
        Agent::new(fake.host(), "n1".parse().unwrap(), (Identity::default(), key), ledger_file)
    }

    /// Runs the loop's step until no attempt is running. Returns `Some` if the keys still have to
    /// be shared.
    fn settle(agent: &mut Agent) -> Option<Arrival> {
        agent.observed = observe(&agent.host);
        let deadline = std::time::Instant::now() + Duration::from_secs(10);
        agent.share_keys().unwrap();
        while agent.sharing.is_running() {
            assert!(std::time::Instant::now() < deadline, "the attempt does not end");
            std::thread::yield_now();
            agent.share_keys().unwrap();
        }
        agent.ledger_file.ledger().unshared
    }

    #[tokio::test(start_paused = true)]
    async fn retries_sharing_keys_with_backoff() {
        let fake = FakeHost::member(TEXT);
        fake.world().keeps_keys_back = true;
        let mut agent = joined(&fake);
        assert_eq!(agent.unshared().unwrap().2, reason::KEYS_NOT_SHARED);
        for (seconds, attempts) in [(0, 1), (9, 1), (1, 2), (19, 2), (1, 3)] {
            tokio::time::advance(Duration::from_secs(seconds)).await;
            assert_eq!(settle(&mut agent), Some(Arrival::Joined));
            assert_eq!(fake.world().shared, vec![Arrival::Joined; attempts]);
        }
        assert_eq!(fake.world().daemon_reloads, 0);

        let fake = FakeHost::member(TEXT);
        assert_eq!(settle(&mut joined(&fake)), None);
        assert_eq!(fake.world().daemon_reloads, 1);
    }

    #[tokio::test(start_paused = true)]
    async fn the_tools_error_is_reported_and_a_manual_fix_is_followed_by_a_reload() {
        let fake = FakeHost::member(TEXT);
        fake.world().keeps_keys_back = true;
        let mut agent = joined(&fake);
        settle(&mut agent);
        let (_, is_true, reason, message) = agent.unshared().unwrap();
        assert_eq!((is_true, reason), (false, reason::KEY_SHARING_FAILED));
        assert!(message.contains("CA expires in less than 2 weeks"), "{message}");
        fake.world().keeps_keys_back = false;
        assert_eq!(settle(&mut agent), None);
        assert_eq!((agent.unshared(), &agent.ledger_file.ledger().sharing_error), (None, &None));
        assert_eq!(fake.world().daemon_reloads, 1);
        assert_eq!(fake.world().shared.len(), 1, "the administrator's certificate stays");
    }

    #[test]
    fn shares_no_keys_without_quorum_or_a_cluster() {
        let fake = FakeHost::member(TEXT);
        fake.world().corosync_runs = false;
        for fake in [fake, FakeHost::fresh()] {
            let mut agent = joined(&fake);
            assert_eq!(settle(&mut agent), Some(Arrival::Joined));
            assert!(matches!(agent.sharing, SshKeySetup::NotStarted));
        }
    }
}
