//! The destination of the agent's metrics.

use std::io;

/// The destination of metrics. A lost write is harmless, because the next one replaces it.
pub trait MetricsSink: Send + Sync {
    /// Atomically replaces the previous metrics.
    fn show(&self, text: &str) -> io::Result<()>;
}
