//! Time.

use futures::future::BoxFuture;
use pvecm_core::node::ledger::BootTime;

pub trait Clock: Send + Sync {
    fn now(&self) -> BootTime;
    /// The wall-clock time.
    fn time(&self) -> jiff::Timestamp;
    /// Waits.
    fn sleep_ms(&self, millis: u64) -> BoxFuture<'_, ()>;
}
