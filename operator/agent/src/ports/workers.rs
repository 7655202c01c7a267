//! Background jobs.

use futures::future::BoxFuture;

/// Runs jobs in the background: checks, writes that wait for a lock, service starts.
pub trait Workers: Send + Sync {
    /// Starts a job. The job reports its own result.
    fn spawn(&self, job: BoxFuture<'static, ()>);
}
