//! The proof that all daemons use a new authkey.

use crate::change::Probe;
use crate::node::failure::CheckFailure;
use crate::node::ledger::Pending;
use crate::node::state::HostState;

/// Infers that every corosync uses the new key, which corosync does not report. Each daemon reads
/// the key when it reloads, and one with a different key drops out of the ring within seconds.
#[derive(Debug, Default)]
pub struct AuthkeyProof {
    since_ms: Option<u64>,
}

impl AuthkeyProof {
    /// Adds the check that the new authkey is in use to the result of the stage's other success
    /// checks (probes), if the stage has that check.
    pub fn judge(
        &mut self,
        pending: &Pending,
        observed: &HostState,
        probes: Result<(), CheckFailure>,
        now_ms: u64,
    ) -> Result<(), CheckFailure> {
        if !pending.stage.probes.contains(&Probe::AuthkeyTaken {}) {
            return probes;
        }
        let result = probes.and_then(|()| {
            let lies =
                observed.authkey.is_some() && observed.authkey == pending.keys.map(|keys| keys.new);
            if lies { Ok(()) } else { Err(CheckFailure::NewAuthkeyMissing) }
        });
        if result.is_err() {
            self.since_ms = None;
            return result;
        }
        let since_ms = *self.since_ms.get_or_insert(now_ms);
        if now_ms < since_ms + lifetime_ms(observed) {
            return Err(CheckFailure::AuthkeyUnconfirmed);
        }
        Ok(())
    }
}

/// The longest time for which a dead link can still count as connected.
fn lifetime_ms(observed: &HostState) -> u64 {
    let values = observed.corosync.iter().flat_map(|corosync| &*corosync.values);
    let is_time = |key: &str| {
        key.starts_with("runtime.config.totem.interface.") && key.ends_with(".knet_ping_timeout")
    };
    let times = values.filter(|(key, _)| is_time(key)).filter_map(|(_, value)| value.parse().ok());
    times.max().unwrap_or(0)
}
