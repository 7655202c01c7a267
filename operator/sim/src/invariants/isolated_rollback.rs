//! Invariant: a host without quorum writes the rollback configuration to its own disk in time.

use pvecm_agent::ports::DiskFile;
use pvecm_core::change::StageKind;
use pvecm_core::node::ledger::Ledger;
use pvecm_core::protocol::Phase;

use crate::model::World;

/// How long an isolated agent waits after a stage's deadline before it rolls back, plus a
/// tolerance.
const ALONE_MS: u64 = 10_000 + 10_000;

impl World {
    /// Checks the hosts that have been without quorum for a long time.
    pub fn watch_isolated_rollback(&mut self) {
        let now = self.now();
        for at in 0..self.hosts.len() {
            let host = &mut self.hosts[at];
            let alone = host.daemon.is_some() && !host.quorate();
            let pid = host.agent.as_ref().map(|agent| agent.pid);
            match (alone, host.alone) {
                (true, Some((known, since))) if Some(known) == pid => {
                    if now > since + ALONE_MS {
                        self.check_alone(at, since);
                    }
                }
                (true, _) => host.alone = pid.map(|pid| (pid, now)),
                (false, _) => host.alone = None,
            }
        }
    }

    fn check_alone(&mut self, at: usize, since: u64) {
        let host = &self.hosts[at];
        let ledger = host.ledger.as_ref().and_then(|l| serde_json::from_slice::<Ledger>(l).ok());
        let Some(pending) = ledger.and_then(|ledger| ledger.pending) else { return };
        let (Some(record), Some(back)) = (&pending.record, &pending.stage.back) else { return };
        let waits = match record.phase {
            Phase::Going | Phase::Holds | Phase::RollingBack { .. } => true,
            Phase::Prepared { .. }
            | Phase::GaveUp { .. }
            | Phase::Sealed
            | Phase::Unwritten { .. }
            | Phase::Confirmed
            | Phase::RolledBack { .. }
            | Phase::Failed { .. } => false,
        };
        let same_boot = pending.recorded_at.boot_id == host.boot.to_string();
        let left = record.remaining_ms.filter(|_| same_boot).unwrap_or(0);
        let deadline = if same_boot { pending.recorded_at.millis + left } else { since };
        let member = pending.stage.group.values().any(|name| name.as_str() == host.name);
        let late = self.now() > deadline.max(since) + ALONE_MS;
        // If the agent has restored the file, a later manual edit does not count.
        let is_back = host.disk.get(&DiskFile::Conf).is_some_and(|d| d == back.text.as_bytes());
        let restored = is_back || record.restored;
        // The rollback of a join removes only the joining host, so it cannot reconnect this one.
        let is_join = matches!(pending.stage.kind(), StageKind::Join { .. });
        let is_futile = is_join && !self.has_majority_under(at, back.text.as_bytes());
        if waits && member && late && !restored && !is_futile {
            self.broken(format!(
                "n{} is isolated past its deadline and has not rolled back",
                at + 1
            ));
        }
    }
}
