//! Finds out why corosync is not running.

use pvecm_core::change::StageKind;
use pvecm_core::node::boot_check::Idle;
use pvecm_core::node::ledger::{Ledger, Pending};
use pvecm_core::node::repair::Retry;
use pvecm_core::node::state::HostState;

use crate::components::env::Env;
use crate::host::backoff::Backoff;
use crate::ports::Source;

/// How often the journal is searched for a reason. The journal may lag, and a corosync that starts
/// and exits between two observations goes unnoticed.
const MAX_SEARCHES: u32 = 5;
const RETRY: Retry = Retry::doubling(5, 40);

/// The searches since corosync stopped.
#[derive(Debug)]
pub(super) struct ExitReasonSearch(Backoff);

impl Default for ExitReasonSearch {
    fn default() -> Self {
        Self(Backoff::new(RETRY))
    }
}

impl ExitReasonSearch {
    /// Returns why corosync is not running in the new observation `state`, unless a stage stopped
    /// it. Searches the journal only until a reason is found.
    pub fn find(&mut self, env: &Env, state: &HostState, ledger: &Ledger) -> Option<Idle> {
        let searches = &mut self.0;
        let before = &env.state;
        let is_stopped = state.corosync.is_none() && state.disk_conf.is_some();
        let may_stop =
            |pending: &Pending| !matches!(pending.stage.kind(), StageKind::Reload { .. });
        if !is_stopped || ledger.pending.as_ref().is_some_and(may_stop) {
            searches.reset();
            return None;
        }
        if before.disk_conf != state.disk_conf {
            searches.reset();
        }
        let is_known = before.idle.is_some() && searches.attempts() > 0;
        if is_known || searches.attempts() >= MAX_SEARCHES || !searches.try_now() {
            return before.idle.clone();
        }
        env.host.ask(Source::Systemd, |host| host.services.exit_reason()).ok().flatten()
    }
}
