//! Pauses knet's path MTU discovery for a reload that removes a link.
//!
//! The removal itself starts a discovery, which may probe a link that the peer has already removed.
//! It holds a lock that the reload needs, so corosync stalls and can drop out of the membership
//! (facts/corosync.md 5.2). The reload ends the pause after it has removed the link.

use pvecm_core::change::StageKind;
use pvecm_core::conf::Config;
use pvecm_core::node::ledger::Pending;
use pvecm_core::protocol::Phase;

use crate::ports::{CorosyncError, Host, Source};

/// Call when the stage enters a phase. pmxcfs reloads corosync one second after a write, so the
/// pause begins in time. A failure is only logged, because it must not prevent a rollback.
pub(crate) fn follow_phase(host: &Host, pending: &Pending, phase: &Phase) {
    let Some((old, new)) = configs_with_different_links(pending) else { return };
    let configured_mtu = old.totem.mtu_bytes;
    // knet discovers nothing if corosync.conf sets the MTU.
    if configured_mtu.is_some_and(|bytes| bytes > 0) {
        return;
    }
    let pause = || host.ask(Source::Corosync, |host| host.corosync.pause_mtu_discovery());
    let answer = match phase {
        Phase::Going if loses_link(&old, &new) => pause(),
        Phase::RollingBack { .. } if loses_link(&new, &old) => pause(),
        // The stage may have ended without a reload.
        Phase::Unwritten { .. }
        | Phase::Confirmed
        | Phase::RolledBack { .. }
        | Phase::Failed { .. } => {
            let resume = move |host: &Host| host.corosync.resume_mtu_discovery(configured_mtu);
            host.ask(Source::Corosync, resume)
        }
        Phase::Prepared { .. }
        | Phase::GaveUp { .. }
        | Phase::Going
        | Phase::Holds
        | Phase::Sealed
        | Phase::RollingBack { .. } => return,
    };
    if let Err(error) = answer.map_err(CorosyncError::from).flatten() {
        tracing::warn!(%error, ?phase, "cannot pause or resume knet's path MTU discovery");
    }
}

/// The configurations before and after a reload that adds or removes a link.
fn configs_with_different_links(pending: &Pending) -> Option<(Config, Config)> {
    if !matches!(pending.stage.kind(), StageKind::Reload { .. }) {
        return None;
    }
    let old = Config::parse(pending.parent.as_ref()?.as_bytes()).ok()?;
    let new = Config::parse(pending.stage.config.text.as_bytes()).ok()?;
    (old.links() != new.links()).then_some((old, new))
}

fn loses_link(from: &Config, to: &Config) -> bool {
    from.links().into_iter().any(|link| !to.has_link(link))
}
