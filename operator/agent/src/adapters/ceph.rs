//! Runs `ceph` with a deadline.

use std::time::Duration;

use super::command::{long_output_within, transient_unit};
use super::inspector::is_active;
use crate::ports::{Ceph, CommandError};

const TIMEOUT: Duration = Duration::from_secs(20);

/// Implements [`Ceph`] for the local machine.
#[derive(Debug)]
pub(super) struct RealCeph;

impl Ceph for RealCeph {
    fn run_ceph(&self, arguments: &[&str]) -> Result<String, CommandError> {
        let mut command = transient_unit();
        // The timeout kills only systemd-run. A write must not wait in `ceph`, and happen much later.
        command.arg(format!("--property=RuntimeMaxSec={}", TIMEOUT.as_secs() + 1));
        command.args(["--property=KillSignal=SIGKILL", "ceph"]).args(arguments);
        long_output_within(command, TIMEOUT)
    }

    fn runs_ceph_daemon(&self, daemon: &str) -> bool {
        is_active(&format!("ceph-{}", daemon.replacen('.', "@", 1)))
    }
}
