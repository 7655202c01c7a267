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
/// alone, so that an upgrade starts no change. It also leaves the QDevice, which protects quorum.
pub(super) fn is_covered(entry: &ChangedSetting, policy: Option<RemovedSettings>) -> bool {
    let by_default = entry.reverts_by_default && entry.field != DEVICE;
    can_revert(entry) && policy.map_or(by_default, |it| it == RemovedSettings::Revert)
}

/// Deleting a line must never switch encryption off. The certificates of an earlier QDevice are gone.
pub(super) fn can_revert(ChangedSetting { field, before, .. }: &ChangedSetting) -> bool {
    let before = before.as_deref();
    !matches!(fields::reset_of(field), None | Some(Reset::Manual))
        && !fields::is_unencrypted(field, before)
        && (field != DEVICE || before == Some(NO_DEVICE))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_an_explicit_policy_removes_a_qdevice_that_the_spec_leaves_out() {
        let entry = json!({"field": DEVICE, "before": NO_DEVICE, "revertsByDefault": true});
        let entry = serde_json::from_value(entry).unwrap();
        assert!(!is_covered(&entry, None) && is_covered(&entry, Some(RemovedSettings::Revert)));
    }
}
