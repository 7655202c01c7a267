//! The cluster's last edits of /etc/pve, and which of them are manual edits of corosync.conf.

use pvecm_core::ids::HostName;
use pvecm_core::situation::freshness::Freshness;
use pvecm_core::situation::observed::ObservedCluster;

use crate::file_edit::FileEdit;
use crate::{PveChange, PveHost};

/// The edits that one host has reported.
#[derive(Debug, Default)]
pub struct EditReport<'a> {
    /// The newest first.
    edits: &'a [FileEdit],
    earlier_config: Option<&'a str>,
    /// The oldest first.
    changes: Vec<&'a PveChange>,
}

impl<'a> EditReport<'a> {
    /// Each host records all edits, so the current report with the newest edit counts. The last report
    /// of a host that is gone counts only if no host reports.
    pub fn newest(
        observed: &ObservedCluster,
        hosts: impl Iterator<Item = (&'a HostName, &'a PveHost)>,
        changes: impl Iterator<Item = &'a PveChange>,
    ) -> Self {
        let is_current = |name: &HostName| {
            observed.hosts.get(name).is_some_and(|it| observed.freshness(it) == Freshness::Current)
        };
        let reports =
            hosts.filter_map(|(name, host)| Some((name, host.status.as_ref()?.health.as_ref()?)));
        let newest = reports.max_by_key(|(name, health)| {
            (is_current(name), health.file_edits.first().map(|edit| edit.time.0))
        });
        let Some((_, health)) = newest else { return Self::default() };
        Self {
            edits: &health.file_edits,
            earlier_config: health.earlier_config.as_deref(),
            changes: changes.collect(),
        }
    }

    /// The edits that no change has made, the newest first. A change is verified, and its undo could take
    /// away a vote that the cluster needs now.
    pub fn edits(&self) -> Vec<FileEdit> {
        let last = self.edits_of_config().next();
        let mut edits = self.edits.to_vec();
        edits.retain(|edit| edit.digest.is_none() || self.is_manual(edit));
        if let Some(edit) = edits.iter_mut().find(|edit| Some(&**edit) == last) {
            "run `pvecmctl manual-edit revert`".clone_into(&mut edit.undo);
        }
        edits
    }

    /// The edits of corosync.conf that no change has made, the newest first.
    pub fn manual_edits(&self) -> Vec<&'a FileEdit> {
        self.edits_of_config().filter(|edit| self.is_manual(edit)).collect()
    }

    /// corosync.conf before its last edit, if that was a manual one.
    pub fn config_before_manual_edit(&self) -> Option<&'a str> {
        self.edits_of_config().next().filter(|edit| self.is_manual(edit))?;
        self.earlier_config
    }

    fn edits_of_config(&self) -> impl Iterator<Item = &'a FileEdit> + use<'a> {
        self.edits.iter().filter(|edit| edit.digest.is_some())
    }

    fn is_manual(&self, edit: &FileEdit) -> bool {
        let has_begun = |change: &&&PveChange| {
            change.status.as_ref().is_some_and(|status| status.released_stage > 0)
                && !change.spec.plan.keeps_config()
        };
        let stages = self.changes.iter().filter(has_begun).flat_map(|it| &it.spec.plan.stages);
        let mut written = stages.flat_map(|stage| stage.back.iter().chain([&stage.config]));
        // The change that made an older edit may have been deleted.
        let oldest = self.changes.first().filter(|change| change.spec.number > 1);
        let known_since = oldest.and_then(|change| change.metadata.creation_timestamp.as_ref());
        known_since.is_none_or(|since| edit.time >= *since)
            && !written.any(|config| Some(&config.digest) == edit.digest.as_ref())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde_json::json;

    use super::*;
    use crate::convert::observed_with_unreadable;

    #[test]
    fn the_last_report_of_a_host_that_is_gone_counts_only_if_no_host_reports() {
        let host = |name: &str, hour: u32| {
            let edit = json!({"path": "corosync.conf", "time": format!("2026-01-01T0{hour}:00:00Z"),
                "change": "changed", "digest": "a".repeat(64), "undo": ""});
            let health = json!({"fileEdits": [edit], "earlierConfig": name});
            let host =
                json!({"metadata": {}, "spec": {}, "status": {"hostname": name, "health": health}});
            (name.parse().unwrap(), serde_json::from_value(host).unwrap())
        };
        let hosts: BTreeMap<HostName, PveHost> = [host("n1", 1), host("n2", 2)].into();
        for (connected, expected) in [("n1", "n1"), ("n1 n2", "n2"), ("", "n2")] {
            let reports =
                hosts.iter().map(|(name, it)| (name, it, connected.contains(name.as_str())));
            let observed = observed_with_unreadable(reports, &[], "", jiff::Timestamp::UNIX_EPOCH);
            let report = EditReport::newest(&observed, hosts.iter(), std::iter::empty());
            assert_eq!(report.config_before_manual_edit(), Some(expected));
            assert_eq!(report.edits()[0].undo, "run `pvecmctl manual-edit revert`");
        }
    }
}
