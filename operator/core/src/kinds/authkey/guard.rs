//! Guards on the authkey. Any machine with the key can join the cluster network, and a member with
//! a different key is cut off.

use std::collections::BTreeSet;

use crate::change::{Action, Probe};
use crate::conf::{Cipher, Hash};
use crate::ids::HostName;
use crate::kinds::common::guard::input::{GuardInput, ParsedConfig, Step, members};
use crate::reason::refusal::Refusal;
use crate::situation::observed::KeyView;
use crate::situation::removed_nodes::is_key_lost;

/// Prevents a leak of the authkey. It may be encrypted only for a member or a joiner, and only with
/// the public key that this host published.
pub(crate) fn check_key_recipients(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let joining: BTreeSet<&HostName> = case.joining().values().copied().collect();
    let members: BTreeSet<&HostName> = members(case).into_keys().collect();
    for step in &case.steps {
        for action in step.stage.actions.values().flatten() {
            let known = match action {
                Action::SealAuthkey { .. } => &joining,
                _other => &members,
            };
            let wrong =
                action.receivers().find_map(|(to, key)| wrong_receiver(case, known, to, key));
            if let Some(to) = wrong {
                return Err(Refusal::WrongRecipient { stage: step.number, to });
            }
        }
    }
    Ok(())
}

/// Returns the host that is to receive a secret, if it is not in `known` or the secret would be
/// encrypted with a public key other than the one it published.
fn wrong_receiver(
    case: &GuardInput<'_>,
    known: &BTreeSet<&HostName>,
    to: &HostName,
    recipient: &str,
) -> Option<HostName> {
    let key = case.situation.observed.hosts.get(to).and_then(|view| view.sealing_key.as_deref());
    (key != Some(recipient) || !known.contains(to)).then(|| to.clone())
}

/// Prevents a reload from evicting a member. Every reload re-reads the authkey, and a host with a
/// different one (from a backup, for example) drops out 11 s later (corosync.md 5.5).
pub(crate) fn check_authkeys_match(case: &GuardInput<'_>) -> Result<(), Refusal> {
    // Such a build reads the key even if the file has no encryption settings (corosync.md 14).
    let is_enforced = members(case).into_iter().any(|(_, view)| view.fitness.enforces_encryption());
    let reads = |step: &&Step<'_>| {
        // A rollback also reloads.
        let writes = step.writes() || step.back.is_some();
        let reloads = writes || step.stage.has_action(&Action::Reload {});
        let configs = step.before.iter().chain(step.configs());
        let used = configs
            .into_iter()
            .any(|parsed| reads_authkey(parsed) || is_enforced && !parsed.config.key_elsewhere);
        reloads && (used || step.stage.exchanges_authkey())
    };
    if !case.steps.iter().any(|step| reads(&step)) {
        return Ok(());
    }
    let needs = |step: &Step<'_>| step.stage.exchanges_authkey() || begins_to_encrypt(step);
    let needed = case.steps.iter().any(needs);
    let mut first: Option<KeyView> = None;
    for (host, view) in members(case) {
        let differs = || Err(Refusal::AuthkeysDiffer { host: host.clone() });
        match (view.authkey, first) {
            (None, _) if needed => return differs(),
            (Some(key), Some(first)) if key.fingerprint != first.fingerprint => return differs(),
            (key, _) => first = first.or(key),
        }
    }
    Ok(())
}

/// Whether the stage turns encryption on. The authkey was unused until then, so a host may lack it
/// unnoticed.
fn begins_to_encrypt(step: &Step<'_>) -> bool {
    let encrypted = step.before.iter().any(reads_authkey);
    step.stage.restarts_all() && !encrypted && reads_authkey(&step.config)
}

fn reads_authkey(parsed: &ParsedConfig) -> bool {
    let crypto = parsed.config.crypto();
    let encrypts = crypto.cipher != Cipher::None || crypto.hash != Hash::None;
    encrypts && !parsed.config.key_elsewhere
}

/// Prevents a split by a partial rotation. With the new key on two of three hosts, a reload evicts
/// the third or separates the other two (corosync.md 5.5). Every member must take part, and must
/// have received the key in an earlier stage.
pub(crate) fn check_rotation_complete(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for (at, step) in case.steps.iter().enumerate() {
        if !step.stage.exchanges_authkey() {
            continue;
        }
        let stage = step.number;
        let known = current_generation(case);
        let target =
            case.situation.desired.key_generation.max(required_generation(case).unwrap_or(0));
        let again = case.steps[..at].iter().any(|earlier| earlier.stage.exchanges_authkey());
        if again || known.is_none_or(|known| known >= target) {
            return Err(Refusal::ExchangeUnwanted { stage });
        }
        let exchange = [Action::ExchangeAuthkey { generation: target }];
        let staged = case.steps[..at].iter().find_map(|earlier| hosts_with_new_key(earlier));
        for host in step.stage.group.values() {
            let takes_part = step.stage.actions.get(host).is_some_and(|own| **own == exchange);
            let has_key = staged.as_ref().is_some_and(|staged| staged.contains(host));
            if !takes_part || !has_key {
                return Err(Refusal::ExchangeHalf { stage, host: host.clone() });
            }
        }
        if !step.stage.probes.contains(&Probe::AuthkeyTaken {}) {
            return Err(Refusal::Unproven { stage, what: "authkey".to_owned() });
        }
    }
    Ok(())
}

/// Returns the highest authkey generation (the rotation counter) that a member reports.
pub(crate) fn current_generation(case: &GuardInput<'_>) -> Option<u32> {
    members(case).values().filter_map(|view| view.authkey).map(|key| key.generation).max()
}

/// Returns the next authkey generation, if a rotation is required because a removed node still has
/// the current key.
fn required_generation(case: &GuardInput<'_>) -> Option<u32> {
    let members = members(case);
    let tombstones = members.values().flat_map(|view| &view.tombstones);
    let kept = tombstones.filter_map(|gone| gone.keeps_key).max();
    let current = members.values().find_map(|view| view.authkey);
    let config = case.parent.as_ref().map(|parent| &parent.config);
    let lost = current.zip(config);
    let is_lost = lost
        .is_some_and(|(key, config)| is_key_lost(case.situation.observed, config, key.fingerprint));
    current_generation(case)
        .filter(|known| is_lost || kept.is_some_and(|kept| kept >= *known))
        .map(|known| known.saturating_add(1))
}

/// Returns the hosts that have the same new key after a stage. `None` if it generates none.
fn hosts_with_new_key<'a>(step: &Step<'a>) -> Option<BTreeSet<&'a HostName>> {
    if !step.stage.is_local() {
        return None;
    }
    let made = step.stage.actions.iter().find_map(|(host, actions)| {
        let receivers = actions.iter().find_map(|action| match action {
            Action::MakeAuthkey { receivers } => Some(receivers),
            _other => None,
        });
        Some((host, receivers?))
    });
    let (maker, receivers) = made?;
    let stages_key = |host: &&HostName| {
        step.stage.actions.get(*host).is_some_and(|own| own.contains(&Action::LayAuthkey {}))
    };
    Some(receivers.keys().filter(stages_key).chain([maker]).collect())
}
