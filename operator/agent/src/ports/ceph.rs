//! The Ceph cluster whose daemons run on this host.

use super::error::CommandError;

/// Ceph's command and its units.
pub trait Ceph: Send + Sync {
    /// Runs `ceph` with these arguments, and returns its output. It hangs without a quorum of monitors or
    /// without a manager, so it is killed after a deadline.
    fn run_ceph(&self, arguments: &[&str]) -> Result<String, CommandError>;
    /// Whether the unit of a daemon, such as `osd.3`, runs on this host.
    fn runs_ceph_daemon(&self, daemon: &str) -> bool;
}
