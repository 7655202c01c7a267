//! Puts the earlier values into the planner's input, so that a revert is an ordinary change.

use pvecm_core::rollout::ManagedCluster;
use pvecm_core::situation::desired::{DesiredCluster, InvalidSpec};
use serde_json::Value;

use super::memory::ChangedSettings;
use super::revertible::is_covered;
use crate::cluster::{ChangedSetting, PveCluster, PveClusterSpec};
use crate::convert::desired::desired;
use crate::spec::earlier::with_values;
use crate::spec::fields;

impl ChangedSettings {
    /// Whether the operator restores this setting.
    pub(super) fn reverts(&self, entry: &ChangedSetting) -> bool {
        is_covered(entry, self.policy)
            && !self.stated.contains_key(&entry.field)
            && self.present.contains_key(&entry.field)
    }

    /// Says what each pending revert restores, because the spec does not show that.
    pub fn pending_reverts(&self) -> Vec<String> {
        let mut remarks = Vec::new();
        for entry in self.entries.iter().filter(|it| self.reverts(it) && self.is_left_over(it)) {
            let before = entry.before.as_deref().unwrap_or("corosync's default");
            remarks.push(format!("`{}` was removed, and returns to {before}", entry.field));
        }
        remarks
    }

    /// Adds the reverts to the planner's input.
    pub(in crate::convert) fn revert(&self, cluster: &PveCluster, state: &mut ManagedCluster) {
        let (restored, unset): (Vec<_>, Vec<_>) =
            self.entries.iter().filter(|it| self.reverts(it)).partition(|it| it.before.is_some());
        state.unset_keys = unset.iter().filter_map(|it| fields::unset_key(&it.field)).collect();
        if let Some(record) = state.cluster.as_mut().filter(|_| !restored.is_empty()) {
            record.desired = self.desired_with(cluster, &restored);
        }
    }

    fn desired_with(
        &self,
        cluster: &PveCluster,
        restored: &[&ChangedSetting],
    ) -> Result<DesiredCluster, InvalidSpec> {
        let spec = serde_json::from_value(self.spec_with(&cluster.spec, restored));
        let spec = spec.map_err(|error| {
            let message = format!(
                "an earlier value is invalid ({error}); set `spec.rollout.removedSettings: Keep`"
            );
            InvalidSpec::new("status.changedSettings", message)
        })?;
        desired(&PveCluster {
            metadata: cluster.metadata.clone(),
            spec,
            status: cluster.status.clone(),
        })
    }

    /// The spec with the earlier values of these settings.
    pub(super) fn spec_with(&self, spec: &PveClusterSpec, restored: &[&ChangedSetting]) -> Value {
        let values = restored.iter().filter_map(|it| Some((it.field.clone(), it.before.clone()?)));
        let touches_links = restored.iter().any(|it| it.field.starts_with("spec.links["));
        with_values(spec, &values.collect(), touches_links, &self.present)
    }
}
