//! Which settings the operator may restore by itself.

use crate::cluster::{ChangedSetting, PveClusterSpec, RemovedSettings};
use crate::spec::fields::{self, DEVICE, Reset};
use crate::spec::values::{self, NO_DEVICE};

/// Whether this spec would restore the setting's earlier value.
pub(super) fn is_reverted_at_once(entry: &ChangedSetting, spec: &PveClusterSpec) -> bool {
    spec.rollout.removed_settings == Some(RemovedSettings::Revert)
        && can_revert(entry)
        && !values::stated(spec).contains_key(&entry.field)
}

/// Deleting a line must never switch encryption off. The certificates of an earlier QDevice are gone.
pub(super) fn can_revert(ChangedSetting { field, before }: &ChangedSetting) -> bool {
    let before = before.as_deref();
    !matches!(fields::reset_of(field), None | Some(Reset::Manual))
        && !fields::is_unencrypted(field, before)
        && (field != DEVICE || before == Some(NO_DEVICE))
}
