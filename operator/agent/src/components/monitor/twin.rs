//! Notices another machine that writes this host's status, as a clone of its disk does.

use std::time::Duration;

use pvecm_crds::PveHost;
use tokio::time::Instant;

use crate::components::env::Env;

/// Each of the two agents publishes its status again 15 s after the other has replaced it.
const GONE_AFTER: Duration = Duration::from_secs(50);

/// The last time at which another boot's status replaced this agent's.
#[derive(Debug, Default)]
pub(super) struct TwinWatch {
    is_own_stored: bool,
    replaced_at: Option<Instant>,
    /// Its host name, once a restore of the API server is ruled out.
    twin: Option<String>,
}

impl TwinWatch {
    /// Call with each version of the PveHost that the API server has stored.
    pub fn on_stored(&mut self, env: &Env, host: &PveHost) {
        let Some((boot_id, name)) =
            host.status.as_ref().and_then(|it| it.boot_id.as_ref().zip(it.hostname.as_ref()))
        else {
            return;
        };
        let is_own = *boot_id == env.identity.boot_id;
        if std::mem::replace(&mut self.is_own_stored, is_own) && !is_own {
            // A restore brings the status of an earlier boot back once.
            let is_repeated = self.replaced_at.is_some_and(|at| at.elapsed() < GONE_AFTER);
            self.twin = (is_repeated || *name != env.state.hostname).then(|| name.clone());
            self.replaced_at = Some(Instant::now());
        }
    }

    /// The host name of the other machine.
    pub fn twin(&self) -> Option<&str> {
        self.twin
            .as_deref()
            .filter(|_| self.replaced_at.is_some_and(|at| at.elapsed() < GONE_AFTER))
    }
}
