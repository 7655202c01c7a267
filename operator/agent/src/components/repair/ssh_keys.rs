//! Gives the cluster this node's SSH keys and gets its certificate. The error of the last attempt
//! stays in the ledger, for the status and for `doctor`.

use std::sync::Arc;

use futures::FutureExt;
use pvecm_core::node::ledger::Arrival;
use tokio::sync::oneshot::error::TryRecvError;
use tokio::sync::{Notify, oneshot};

use crate::host::backoff::Backoff;
use crate::host::ledger_file::{LedgerError, LedgerFile};
use crate::host::pveproxy;
use crate::ports::{Host, HostError, Source};

/// The running attempt, if any. It is a background job, because certificates take seconds.
#[derive(Debug, Default)]
pub(super) struct SshKeySetup {
    result: Option<oneshot::Receiver<Result<(), HostError>>>,
    ended: Arc<Notify>,
}

impl SshKeySetup {
    pub const fn is_running(&self) -> bool {
        self.result.is_some()
    }

    /// Completes once for each attempt, when its result can be collected.
    pub async fn ended(&self) {
        self.ended.notified().await;
    }

    /// Starts an attempt, unless it is too early.
    pub fn start(&mut self, host: &Host, arrival: Option<Arrival>, backoff: &mut Backoff) {
        // An administrator has run `pvecm updatecerts`, which reloads no daemon.
        let is_shared = backoff.attempts() > 0
            && host.ask(Source::Pmxcfs, |host| host.trust.is_shared()) == Ok(true);
        if !is_shared && !backoff.try_now() {
            return;
        }
        let (sender, result) = oneshot::channel();
        self.result = Some(result);
        let own = host.clone();
        let arrival = arrival.filter(|_| !is_shared);
        let ended = self.ended.clone();
        let job = async move {
            let _ = sender.send(share(&own, arrival).await);
            ended.notify_one();
        };
        host.workers.spawn(job.boxed());
    }

    /// Records the result of the running attempt, if it has ended.
    pub fn collect(
        &mut self,
        backoff: &mut Backoff,
        ledger_file: &mut LedgerFile,
    ) -> Result<(), LedgerError> {
        let error = match self.result.as_mut().map(oneshot::Receiver::try_recv) {
            None | Some(Err(TryRecvError::Empty)) => return Ok(()),
            Some(Ok(result)) => result.err().map(|error| error.to_string()),
            Some(Err(TryRecvError::Closed)) => Some("the job ended without a result".to_owned()),
        };
        self.result = None;
        if error.is_some() {
            backoff.restart_pause();
        } else {
            backoff.reset();
        }
        ledger_file.change(|ledger| {
            ledger.unshared = ledger.unshared.filter(|_| error.is_some());
            ledger.sharing_error = error;
        })
    }
}

/// If `arrival` is `None`, only pvedaemon and pveproxy are reloaded.
async fn share(host: &Host, arrival: Option<Arrival>) -> Result<(), HostError> {
    if let Some(arrival) = arrival {
        host.trust.share(arrival).await.inspect_err(|error| {
            tracing::warn!(%error, "cannot share this node's SSH keys with the cluster");
        })?;
    }
    // This fails if a unit is masked or missing, which no retry would change.
    let reload_error = pveproxy::reload(host).await.err().map(|error| error.to_string());
    tracing::info!(reload_error, "shared this node's SSH keys with the cluster");
    Ok(())
}
