//! Decides which settings are remembered, and when they are forgotten.

use std::collections::BTreeSet;
use std::net::IpAddr;

use ipnet::IpNet;
use pvecm_core::rollout::ManagedCluster;

use super::recollection::Recollection;
use crate::cluster::{ChangedSetting, PveCluster, PveClusterSpec, RemovedSettings};
use crate::host::ClusterMemory;
use crate::spec::fields;
use crate::spec::values::{self, Values};

/// The bounds of `status.changedSettings`. The largest spec has fewer settings.
const MOST_SETTINGS: usize = 1024;
const LONGEST_VALUE: usize = 512;

/// The changed settings of one cluster at one moment.
#[derive(Debug, Default)]
pub struct ChangedSettings {
    pub(super) entries: Vec<ChangedSetting>,
    pub(super) stated: Values,
    pub(super) present: Values,
    pub(super) policy: Option<RemovedSettings>,
    recollection: Recollection,
}

impl ChangedSettings {
    /// Updates the stored list with what the spec is about to change, and with manual edits.
    pub fn of(cluster: &PveCluster, state: &ManagedCluster) -> Self {
        Self::recalling(cluster, state, Recollection::default())
    }

    /// Like [`Self::of`], and takes over the settings that an earlier `PveCluster` has changed. Their
    /// earlier values are the older ones, so they win.
    pub(in crate::convert) fn recalling(
        cluster: &PveCluster,
        state: &ManagedCluster,
        recollection: Recollection,
    ) -> Self {
        let spec = &cluster.spec;
        let mut entries = recollection.inherited_settings().to_vec();
        for own in cluster.changed_settings() {
            if entries.iter().all(|entry| entry.field != own.field) {
                entries.push(own.clone());
            }
        }
        entries.truncate(MOST_SETTINGS);
        let met = cluster.status.as_ref().and_then(|status| status.met.as_ref());
        let is_edited = met.map(|met| met.generation) != cluster.metadata.generation;
        if entries.is_empty() && !is_edited {
            return Self { recollection, ..Self::default() };
        }
        let present = values::present(spec, state, &networks(spec, &entries));
        let policy = spec.rollout.removed_settings;
        let stated = values::stated(spec);
        let mut settings = Self { entries, stated, present, policy, recollection };
        // A running change has temporary values, and the next one is planned only after its end.
        if state.open.as_ref().is_none_or(|change| change.released == 0) {
            settings.forget_manual_edits(&values::left_by_last_change(spec, state));
            if is_edited {
                let met = cluster.met_spec().as_ref().map(values::stated).unwrap_or_default();
                settings.remember(&met);
            }
        }
        settings.ignore_overruled(spec);
        for entry in &mut settings.entries {
            let is_covered = entry.reverts_by_default || settings.stated.contains_key(&entry.field);
            entry.reverts_by_default = is_covered && policy != Some(RemovedSettings::Keep);
        }
        settings
    }

    /// The list for the status. Only a cluster that matches its spec forgets a setting, because a file
    /// can have the earlier value before the daemons use it.
    pub fn to_store(&self, is_settled: bool) -> Vec<ChangedSetting> {
        let is_needed = |entry: &&ChangedSetting| match self.stated.get(&entry.field) {
            Some(stated) => *stated != entry.before,
            None => self.is_left_over(entry),
        };
        self.entries.iter().filter(|entry| !is_settled || is_needed(entry)).cloned().collect()
    }

    /// What the hosts are to remember, with the list of [`Self::to_store`]. `None` if they are to keep
    /// their present memory.
    pub fn memory(&self, is_settled: bool) -> Option<ClusterMemory> {
        self.recollection.to_keep(self.to_store(is_settled))
    }

    /// Whether a setting has left the spec, and the hosts do not have its earlier value.
    pub(super) fn is_left_over(
        &self,
        ChangedSetting { field, before, .. }: &ChangedSetting,
    ) -> bool {
        !self.stated.contains_key(field)
            && self.present.get(field).is_some_and(|present| present != before)
    }

    /// Adds the settings that the spec changes. If the last spec that was met has the same value, the
    /// difference is drift, and not a value to return to.
    fn remember(&mut self, met: &Values) {
        for (field, stated) in &self.stated {
            let Some(before) = self.present.get(field) else { continue };
            let is_change = before != stated && met.get(field) != Some(stated);
            let fits = self.entries.len() < MOST_SETTINGS
                && before.as_ref().is_none_or(|value| value.len() <= LONGEST_VALUE);
            if is_change && fits && self.entries.iter().all(|entry| entry.field != *field) {
                self.entries.push(ChangedSetting {
                    field: field.clone(),
                    before: before.clone(),
                    reverts_by_default: false,
                });
            }
        }
    }

    /// A value that an administrator has written by hand is not the operator's to revert.
    fn forget_manual_edits(&mut self, left: &Values) {
        self.entries.retain(|ChangedSetting { field, .. }| {
            let both = left.get(field).zip(self.present.get(field));
            self.stated.contains_key(field) || both.is_none_or(|(left, present)| left == present)
        });
    }

    /// An address is no leftover if another field of the spec rules out the earlier one.
    fn ignore_overruled(&mut self, spec: &PveClusterSpec) {
        for ChangedSetting { field, before, .. } in &self.entries {
            let link = fields::list_keys(field).last().unwrap_or_default();
            let is_outside = |network_field: &str| {
                let network = self.stated.get(network_field).and_then(Option::as_deref);
                let network = network.and_then(|network| network.parse::<IpNet>().ok());
                let address = before.as_deref().and_then(|before| before.parse::<IpAddr>().ok());
                network.is_some_and(|network| !address.is_some_and(|it| network.contains(&it)))
            };
            let is_overruled = match fields::shape(field).as_str() {
                "spec.nodes[].addresses[].address" => {
                    is_outside(&format!("spec.links[{link}].network"))
                }
                "spec.nodes[].managementAddress" => is_outside("spec.management.network"),
                "spec.links[].network" => spec.nodes.iter().all(|node| {
                    node.addresses.iter().any(|address| address.link.to_string() == link)
                }),
                _other => false,
            };
            if is_overruled {
                self.present.remove(field);
            }
        }
    }
}

/// The entries of `spec.networks`, and those that it once had.
fn networks(spec: &PveClusterSpec, entries: &[ChangedSetting]) -> BTreeSet<IpNet> {
    let listed = spec.networks.iter().map(|listed| listed.network.as_str());
    let remembered = entries.iter().flat_map(|entry| fields::list_keys(&entry.field));
    listed.chain(remembered).filter_map(|network| network.parse().ok()).collect()
}
