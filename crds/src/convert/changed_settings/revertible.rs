//! Which settings the operator may restore by itself.

use crate::cluster::{ChangedSetting, PveClusterSpec, RemovedSettings};
use crate::spec::fields::{self, DEVICE, Reset};
use crate::spec::values::{self, NO_DEVICE};

/// Whether this spec would restore the setting's earlier value.
pub(super) fn is_reverted_at_once(entry: &ChangedSetting, spec: &PveClusterSpec) -> bool {
    is_covered(entry, spec.rollout.removed_settings)
        && !values::stated(spec).contains_key(&entry.field)
}

/// Whether a policy reverts this setting once it has left the spec. The default leaves earlier leftovers
/// alone, so that an upgrade starts no change.
pub(super) fn is_covered(entry: &ChangedSetting, policy: Option<RemovedSettings>) -> bool {
    can_revert(entry) && policy.map_or(entry.reverts_by_default, |it| it == RemovedSettings::Revert)
}

/// Deleting a line must never switch encryption off. The certificates of an earlier QDevice are gone.
pub(super) fn can_revert(ChangedSetting { field, before, .. }: &ChangedSetting) -> bool {
    let before = before.as_deref();
    !matches!(fields::reset_of(field), None | Some(Reset::Manual))
        && !fields::is_unencrypted(field, before)
        && (field != DEVICE || before == Some(NO_DEVICE))
}
