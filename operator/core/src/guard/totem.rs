//! Guards on totem settings: encryption, the token timeout and the ping times derived from it.

use super::input::{GuardInput, ParsedConfig, Step};
use super::refusal::Refusal;
use crate::change::Probe;
use crate::conf::derived_pings;
use crate::ids::LinkNumber;

/// Prevents an unnoticed switch to unencrypted traffic. If the crypto keys vanish from the file, a
/// reload disables encryption and reports success (corosync.md 5.6). Encryption may change only to
/// what the spec says.
pub(super) fn check_encryption_kept(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        let Some(before) = &step.before else { continue };
        let (old, new) = (before.config.crypto(), step.config.config.crypto());
        let desired = case.desired.totem;
        let desired = desired.cipher == Some(new.cipher) && desired.hash == Some(new.hash);
        if new != old && !desired {
            let (cipher, hash) = (new.cipher, new.hash);
            return Err(Refusal::CryptoMoves { stage: step.number, cipher, hash });
        }
    }
    Ok(())
}

/// Prevents short stalls from evicting nodes. corosync scales the token timeout by the number of
/// nodes with a `ring0_addr`, so without link 0 it drops from 22.5 s to 3 s for 32 nodes
/// (corosync.md 6.2). The timeout may shrink only if the spec sets it, and never through the
/// removal of link 0.
pub(super) fn check_token_timeout_kept(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let totem = case.desired.totem;
    let managed = totem.token_millis.is_some() || totem.token_coefficient_millis.is_some();
    for step in &case.steps {
        let Some(before) = &step.before else { continue };
        let (old, new) = (token(before), token(&step.config));
        let loses_zero = counts_nodes(before) && !counts_nodes(&step.config);
        let same_nodes = before.ids() == step.config.ids();
        if new < old && (loses_zero || same_nodes && !managed) {
            let (from_millis, to_millis) = (old, new);
            return Err(Refusal::TokenShrinks { stage: step.number, from_millis, to_millis });
        }
    }
    Ok(())
}

/// Prevents a broken cable from causing a membership change. corosync derives the ping times from
/// the token timeout one reload late (corosync.md 5.4). With a shorter timeout and the old ping
/// times, the token is lost before the link is found dead. A second reload must therefore follow
/// and probe the ping times.
pub(super) fn check_ping_times_updated(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for (at, step) in case.steps.iter().enumerate() {
        let Some(before) = &step.before else { continue };
        let same_nodes = before.ids() == step.config.ids();
        let follows = !derived_pings(&step.config.config).is_empty();
        if !same_nodes || !follows || token(before) == token(&step.config) {
            continue;
        }
        if !case.steps[at + 1..].iter().any(|later| later.writes() && proves_pings(later)) {
            return Err(Refusal::PingsLate { stage: step.number });
        }
    }
    Ok(())
}

fn proves_pings(step: &Step<'_>) -> bool {
    let mut pings = derived_pings(&step.config.config).into_iter();
    pings.all(|(key, value)| {
        step.stage.probes.contains(&Probe::RunningValue { key, value: Some(value) })
    })
}

fn token(parsed: &ParsedConfig) -> u32 {
    parsed.config.token_in_force_millis()
}

fn counts_nodes(parsed: &ParsedConfig) -> bool {
    parsed.config.has_link(LinkNumber::ZERO)
}
