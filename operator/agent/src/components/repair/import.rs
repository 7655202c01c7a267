//! Runs the import of staged guests in the background, and keeps its last error for the status.

use std::sync::Arc;

use futures::FutureExt;
use tokio::sync::oneshot::error::TryRecvError;
use tokio::sync::{Notify, oneshot};

use crate::host::backoff::Backoff;
use crate::host::guest_import::{ImportError, import};
use crate::ports::Host;

/// The running attempt, if any. It is a job, because a write to /etc/pve may block.
#[derive(Debug, Default)]
pub(super) struct ImportJob {
    result: Option<oneshot::Receiver<Result<(), ImportError>>>,
    error: Option<String>,
    ended: Arc<Notify>,
}

impl ImportJob {
    /// Why the last attempt failed.
    pub fn error(&self) -> Option<&str> {
        self.error.as_deref()
    }

    /// Completes once for each attempt, when its result can be collected.
    pub async fn ended(&self) {
        self.ended.notified().await;
    }

    /// Starts an attempt, unless one is running or it is too early.
    pub fn start(&mut self, host: &Host, backoff: &mut Backoff) {
        if self.result.is_some() || !backoff.try_now() {
            return;
        }
        let (sender, result) = oneshot::channel();
        self.result = Some(result);
        let own = host.clone();
        let ended = self.ended.clone();
        let job = async move {
            let result = import(&own).await;
            if let Err(error) = &result {
                tracing::warn!(%error, "failed to import this host's guests");
            }
            let _ = sender.send(result);
            ended.notify_one();
        };
        host.workers.spawn(job.boxed());
    }

    /// Records the result of an attempt that has ended. An error lasts while files are staged.
    pub fn collect(&mut self, has_staged_files: bool) {
        match self.result.as_mut().map(oneshot::Receiver::try_recv) {
            None | Some(Err(TryRecvError::Empty)) => {}
            Some(Err(TryRecvError::Closed)) => self.result = None,
            Some(Ok(result)) => {
                (self.result, self.error) = (None, result.err().map(|error| error.to_string()));
            }
        }
        self.error.take_if(|_| !has_staged_files);
    }
}
