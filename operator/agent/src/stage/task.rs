//! The inputs of an action, and waiting for its effect.

use std::collections::BTreeMap;

use pvecm_core::ids::HostName;
use pvecm_core::node::failure::CheckFailure;
use pvecm_core::node::ledger::Pending;
use pvecm_core::node::precheck::parent_is_active;
use pvecm_core::node::state::HostState;
use zeroize::Zeroizing;

use super::daemon_lock::DaemonTicket;
use super::error::{ActionError, StageError, not_started};
use crate::host::encryption::SealingKey;
use crate::host::observe::observe;
use crate::ports::Host;

/// How long a started corosync may be unresponsive before it counts as exited.
const EXIT_TIMEOUT_MS: u64 = 3_000;

/// The inputs of an action, apart from the host.
#[derive(Debug)]
pub struct Task<'a> {
    /// The stage, as recorded in the agent's state file (ledger).
    pub pending: &'a Pending,
    /// This host's key for decrypting secrets.
    pub key: &'a SealingKey,
    /// The secret that was encrypted for this host.
    pub sealed: Option<&'a str>,
    /// The certificate that the witness (QNetd host) issued for this host, in PEM.
    pub certificate: Option<&'a str>,
    /// The public encryption keys of other hosts, pinned at first use.
    pub pinned: &'a BTreeMap<HostName, String>,
    /// The stage's deadline, in milliseconds of `CLOCK_BOOTTIME`.
    pub deadline_ms: u64,
    /// Set for a stage that the members run together, whose rollback may begin while the task is
    /// still waiting.
    pub turn: Option<&'a DaemonTicket>,
}

/// Encrypted secrets by recipient.
pub type EncryptedSecrets = BTreeMap<HostName, String>;

impl Task<'_> {
    /// The time until the deadline.
    pub(crate) fn left_ms(&self, host: &Host) -> u64 {
        self.deadline_ms.saturating_sub(host.clock.now().millis)
    }

    /// Whether the rollback of the stage waits for this task to end.
    pub(crate) fn has_rollback_begun(&self) -> bool {
        self.turn.is_some_and(DaemonTicket::is_over)
    }

    /// A deadline that starts now. A repair that a reboot has interrupted is finished, because the
    /// state before it was broken.
    pub(crate) fn renewed_deadline_ms(&self, host: &Host) -> u64 {
        host.clock.now().millis + u64::from(self.pending.stage.confirm_timeout_secs) * 1000
    }

    /// Checks that the configuration from before the stage is active.
    pub(crate) fn check_parent(&self, observed: &HostState) -> Result<(), ActionError> {
        parent_is_active(self.pending.expects.as_ref(), observed).map_err(not_started)
    }

    /// Decrypts the secret that was sent to this host.
    pub(crate) fn secret(&self) -> Result<Zeroizing<Vec<u8>>, ActionError> {
        let sealed = self.sealed.ok_or(ActionError::NotStarted(StageError::NoSecret))?;
        self.key.open_sealed(sealed).map(Zeroizing::new).map_err(not_started)
    }
}

/// Polls until the condition is met. At the deadline, or once a rollback begins, returns the
/// condition's last error. Fails early if corosync has exited, because nothing restarts it
/// (facts/pmxcfs.md 1).
pub(crate) async fn wait(
    host: &Host,
    task: &Task<'_>,
    condition: impl Fn(&HostState) -> Result<(), CheckFailure> + Sync,
) -> Result<(), StageError> {
    wait_behind(host, task, || true, condition).await
}

/// Like [`wait`], for a condition that cannot be met until the cheap check `is_possible` passes.
/// Until then, the host is observed only once per second.
pub(crate) async fn wait_behind(
    host: &Host,
    task: &Task<'_>,
    is_possible: impl Fn() -> bool + Sync,
    condition: impl Fn(&HostState) -> Result<(), CheckFailure> + Sync,
) -> Result<(), StageError> {
    const POLL_MS: u64 = 50;
    let mut last_ran_ms = host.clock.now().millis;
    loop {
        let observed = observe(host);
        let now = host.clock.now().millis;
        if observed.corosync.is_some() {
            last_ran_ms = now;
        }
        match condition(&observed) {
            Ok(()) => return Ok(()),
            Err(why) if now >= task.deadline_ms || task.has_rollback_begun() => {
                return Err(why.into());
            }
            Err(_) if now >= last_ran_ms + EXIT_TIMEOUT_MS => {
                return Err(StageError::CorosyncExited);
            }
            Err(_) => {}
        }
        for _ in 0..1_000 / POLL_MS {
            host.clock.sleep_ms(POLL_MS).await;
            if is_possible() {
                break;
            }
        }
    }
}

/// Waits until a corosync that was just started is quorate.
pub(crate) async fn wait_for_quorum(host: &Host, task: &Task<'_>) -> Result<(), StageError> {
    let quorate =
        |observed: &HostState| observed.quorate().then_some(()).ok_or(CheckFailure::NoQuorumYet);
    wait(host, task, quorate).await
}
