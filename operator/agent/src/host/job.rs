//! A background job whose result the loop collects.

use std::sync::Arc;

use futures::FutureExt;
use tokio::sync::Notify;
use tokio::sync::oneshot::error::TryRecvError;
use tokio::sync::oneshot::{Receiver, channel};

use crate::ports::Host;

/// At most one running job.
#[derive(Debug)]
pub(crate) struct Job<T> {
    result: Option<Receiver<T>>,
    ended: Arc<Notify>,
}

impl<T> Default for Job<T> {
    fn default() -> Self {
        Self { result: None, ended: Arc::default() }
    }
}

impl<T: Send + 'static> Job<T> {
    /// Starts the work. The result of an earlier job that still runs is dropped.
    pub fn start(&mut self, host: &Host, work: impl Future<Output = T> + Send + 'static) {
        let ended = self.ended.clone();
        let (sender, result) = channel();
        self.result = Some(result);
        let job = async move {
            if sender.send(work.await).is_ok() {
                ended.notify_one();
            }
        };
        host.workers.spawn(job.boxed());
    }

    /// Whether a job was started, and its result has not been collected.
    pub const fn is_running(&self) -> bool {
        self.result.is_some()
    }

    /// Returns the result once.
    pub fn collect(&mut self) -> Option<T> {
        let result = self.result.as_mut()?.try_recv();
        self.result.take_if(|_| !matches!(result, Err(TryRecvError::Empty)));
        result.ok()
    }

    /// Completes once for each job, when its result can be collected.
    pub async fn ended(&self) {
        self.ended.notified().await;
    }
}
