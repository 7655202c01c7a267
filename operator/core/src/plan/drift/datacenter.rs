//! Detects manual edits to datacenter.cfg. The file only exists in /etc/pve, so there is no local
//! or running copy to compare.

use crate::conf::host_drift::HostDrift;
use crate::plan::manual_edits::matched_before;
use crate::situation::desired::DesiredCluster;
use crate::situation::observed::{HostView, ObservedCluster};

/// The prefix of datacenter.cfg keys in drift reports.
pub(super) const PREFIX: &str = "datacenter.";

/// Returns the lines on a host that no longer match the spec, each with its desired value.
pub(super) fn of_view<'a>(
    desired: &'a DesiredCluster,
    observed: &'a ObservedCluster,
    view: &'a HostView,
) -> impl Iterator<Item = (HostDrift, String)> + 'a {
    // A host that was reinstalled or has yet to join has a file of its own, and not the cluster's.
    let file = view.datacenter.as_ref().filter(|_| !view.is_empty());
    desired.datacenter.iter().filter_map(move |(traffic, target)| {
        let found = file?.line(*traffic);
        let edited = matched_before(desired, observed, *traffic, *target)
            && !found.is_ok_and(|line| target.is_met_by(line));
        let pmxcfs = match found {
            Ok(line) => line.map(|line| line.to_string()),
            Err(why) => Some(format!("an invalid line ({why})")),
        };
        let wanted = target.line(found.unwrap_or_default());
        let wanted = wanted.map_or_else(|| "nothing".to_owned(), |line| line.to_string());
        let key = format!("{PREFIX}{}", traffic.key());
        edited.then_some((HostDrift { key, pmxcfs, disk: None, running: None }, wanted))
    })
}
