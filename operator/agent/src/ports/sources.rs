//! The parts of the host that can hang, and requests to them that have a deadline.

use std::fmt;
use std::time::Duration;

/// Something whose calls can block without a timeout.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Source {
    /// corosync's libraries. They get no answer while corosync synchronises a membership.
    Corosync,
    /// Requests that corosync answers only once they have passed the ring, such as a reload.
    Ring,
    /// /etc/pve. A write that waits for the ring blocks its directory for readers too.
    Pmxcfs,
    /// systemd and its journal.
    Systemd,
}

impl Source {
    /// How long a request may take. A busy host needs a fraction of that.
    pub const DEADLINE: Duration = Duration::from_secs(3);
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Corosync => "corosync",
            Self::Ring => "corosync's ring",
            Self::Pmxcfs => "/etc/pve",
            Self::Systemd => "systemd",
        })
    }
}

/// A source has missed its deadline. A request that it has received may still take effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("{0} does not answer")]
pub struct NoAnswer(pub Source);

/// Calls to one source.
pub type Request = Box<dyn FnOnce() + Send>;

/// Runs requests apart from the caller.
pub trait Sources: Send + Sync {
    /// Runs a request and waits for it until the deadline. While an earlier request to this source
    /// is overdue, fails at once and drops the new one.
    fn run(&self, source: Source, request: Request) -> Result<(), NoAnswer>;
}
