//! The guard on the keys of corosync.conf that the spec does not manage.

use std::collections::BTreeSet;

use super::input::{GuardInput, ParsedConfig, Step};
use crate::change::dropped_keys::dropped_keys;
use crate::conf::QUICK_MILLIS;
use crate::conf::entries::{Entry, Owner, entries};
use crate::reason::refusal::Refusal;

/// The guards on quorum decide when these may go.
const QUORUM_OPTIONS: [&str; 3] =
    ["quorum.two_node", "quorum.wait_for_all", "quorum.expected_votes"];

/// Prevents the silent loss of a setting, such as the tie breaker that decides which site survives
/// a split. Every stage is checked, because a change can end after any of them.
pub(crate) fn check_no_key_lost(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let (Some(parent), Some(last)) = (&case.parent, case.steps.last()) else { return Ok(()) };
    let before = entries(&parent.document);
    let in_the_end = entries(&last.config.document);
    let approved = named_for_approval(case);
    let is_new =
        |step: &&Step<'_>| step.before.as_ref().is_none_or(|it| it.conf != step.config.conf);
    for step in case.steps.iter().filter(is_new) {
        for entry in before.difference(&entries(&step.config.document)) {
            // A link that moves is absent for one stage.
            let returns = lacks_link(&step.config, entry) && in_the_end.contains(entry);
            let may_go = if entry.is_custom() {
                approved.contains(&entry.key)
            } else {
                goes_with_its_owner(parent, &last.config, entry)
                    || is_requested(case, parent, step, entry)
            };
            if !returns && !may_go {
                return Err(Refusal::KeyWouldBeLost { stage: step.number, key: entry.key.clone() });
            }
        }
    }
    Ok(())
}

/// The keys for which the change waits for approval, if its summary names them.
fn named_for_approval(case: &GuardInput<'_>) -> BTreeSet<String> {
    let mut keys = dropped_keys(&case.plan.stages);
    keys.retain(|key| case.plan.summary.contains(&format!("`{key}`")));
    keys
}

/// Whether an entry belongs to a link that this file does not have.
fn lacks_link(parsed: &ParsedConfig, entry: &Entry) -> bool {
    let Owner::Link(number) = entry.owner else { return false };
    parsed.config.links().iter().all(|link| u64::from(link.get()) != number)
}

/// Whether an option of the spec belongs to the QDevice, to a link that the plan removes, or to the
/// leftover section of a link that was removed by hand.
fn goes_with_its_owner(parent: &ParsedConfig, last: &ParsedConfig, entry: &Entry) -> bool {
    entry.owner == Owner::Qdevice || lacks_link(parent, entry) || lacks_link(last, entry)
}

/// Whether the spec asks for something that removes this key.
fn is_requested(
    case: &GuardInput<'_>,
    parent: &ParsedConfig,
    step: &Step<'_>,
    entry: &Entry,
) -> bool {
    let desired = case.situation.desired;
    let key = entry.key.as_str();
    let switches_transport = parent.config.transport() != step.config.config.transport();
    let is_of_one_transport = matches!(key, "totem.crypto_cipher" | "totem.crypto_hash")
        || key.ends_with("].knet_link_priority")
        || key.ends_with("].mcastport");
    let is_unset = |(name, value): &(&str, Option<String>)| {
        value.is_none() && key.strip_prefix("totem.") == Some(name)
    };
    QUORUM_OPTIONS.contains(&key)
        || case.situation.unset_keys.iter().any(|unset| unset.path() == key)
        || desired.totem.pairs().iter().any(is_unset)
        || entry.is_obsolete() && (desired.removes_obsolete_keys || switches_transport)
        || is_of_one_transport && switches_transport
        || is_temporary_ping_interval(parent, entry)
}

/// Whether an interrupted move or key switch has left this key.
fn is_temporary_ping_interval(parent: &ParsedConfig, entry: &Entry) -> bool {
    let mut links = parent.config.links().into_iter();
    let link = links.find(|link| entry.owner == Owner::Link(link.get().into()));
    let interval = link.and_then(|link| parent.config.link_options(link).ping_interval_millis);
    entry.key.ends_with("].knet_ping_interval") && interval == Some(QUICK_MILLIS)
}
