//! Tells a manual edit from a change of the spec.
//!
//! A difference from the spec is a manual edit only if the configuration left by the last change
//! matched the spec. Otherwise the spec has changed since, and an ordinary change is pending.

use std::collections::{BTreeMap, BTreeSet};

use super::differing_keys::wishes;
use crate::change::ConfText;
use crate::conf::{Document, Flat, flat};
use crate::ids::Digest;
use crate::pve::datacenter::{Traffic, TransferWish};
use crate::situation::desired::{DesiredCluster, Drift};
use crate::situation::observed::ObservedCluster;

/// Returns whether every difference between this configuration and the spec is a manual edit since
/// the last change, so that a plan would only revert edits. Returns false if there is no
/// difference.
pub fn only_edited(desired: &DesiredCluster, observed: &ObservedCluster, text: &ConfText) -> bool {
    let wanted = wishes(desired, observed, text);
    !wanted.is_empty() && edited(desired, observed, text).wanted.len() == wanted.len()
}

/// A configuration with manual edits to keys that the spec manages.
#[derive(Debug, Default)]
pub(crate) struct Edited {
    pub text: Flat,
    /// The desired values of the edited keys.
    pub wanted: BTreeMap<String, Option<String>>,
}

/// Returns the digest of the file that last satisfied the current generation of the spec.
fn met(desired: &DesiredCluster, observed: &ObservedCluster) -> Option<Digest> {
    observed.met.filter(|met| met.generation == desired.generation).map(|met| met.digest)
}

/// Returns the manual edits in a configuration.
pub(crate) fn edited(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    text: &ConfText,
) -> Edited {
    let needed_no_change = observed.obeyed_generation.is_some_and(|last| last < desired.generation);
    let met = met(desired, observed);
    // With the spec that was met, the last change may have reverted only some of the edits.
    let was_reverting =
        desired.rollout.drift == Drift::Correct && met.is_some_and(|it| it != text.digest);
    let before = match (&observed.left, met) {
        // The common case: the file is unchanged since the last change.
        (Some(left), _) if left.digest == text.digest && !was_reverting => {
            return Edited::default();
        }
        // The spec has taken over a manual edit, so the file of the last change no longer counts.
        (Some(left), Some(met))
            if needed_no_change && ![met, left.digest].contains(&text.digest) =>
        {
            BTreeMap::new()
        }
        // Other keys than options, such as votes, may be left over from a repair.
        (Some(left), _) => {
            let mut own = wishes(desired, observed, left);
            own.retain(|key, _| !(was_reverting && is_option(key)));
            own
        }
        // The cluster was adopted, and the operator has not changed it since.
        (None, Some(met)) if met != text.digest => BTreeMap::new(),
        (None, _) => return Edited::default(),
    };
    let mut wanted = wishes(desired, observed, text);
    wanted.retain(|key, value| before.get(key) != Some(value));
    Edited { text: flat(&Document::parse(text.text.as_bytes())), wanted }
}

/// Whether a key is directly in the section `totem` or `logging`.
fn is_option(key: &str) -> bool {
    key.split_once('.').is_some_and(|(section, name)| {
        ["totem", "logging"].contains(&section) && !name.contains('.')
    })
}

/// Returns whether the last change left each of these lines matching the spec, so that a plan would
/// only revert manual edits.
pub fn is_only_edited(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    lines: &BTreeSet<Traffic>,
) -> bool {
    let target = |traffic| desired.datacenter.get(traffic);
    lines.iter().all(|traffic| {
        target(traffic).is_some_and(|target| matched_before(desired, observed, *traffic, *target))
    })
}

/// Returns whether the line once matched the current spec. If not, the difference is an ordinary
/// change rather than drift.
pub(crate) fn matched_before(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    traffic: Traffic,
    target: TransferWish,
) -> bool {
    match observed.left_datacenter.get(&traffic) {
        Some(left) => target.is_met_by(*left),
        None => {
            met(desired, observed).is_some()
                || observed.met_datacenter.get(&traffic) == Some(&target)
        }
    }
}
