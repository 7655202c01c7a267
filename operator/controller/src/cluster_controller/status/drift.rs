//! Reports out-of-band edits in the status.

use pvecm_core::plan::drift::{self, Difference};
use pvecm_core::rollout::ManagedCluster;
use pvecm_crds::cluster::Drifted;

/// Returns all differences from the spec, or none if the spec is invalid.
pub fn differences(state: &ManagedCluster) -> Vec<Difference> {
    let Some(situation) = state.situation() else { return Vec::new() };
    drift::differences(&situation.interim_spec(), situation.observed)
}

/// Converts a difference to an entry of `status.drift`.
pub fn row(difference: &Difference) -> Drifted {
    let Difference { hosts, key, spec, pmxcfs, disk, running } = difference;
    let clipped =
        |value: &Option<String>| value.as_ref().map(|value| value.chars().take(128).collect());
    Drifted {
        hosts: hosts.iter().map(ToString::to_string).collect(),
        key: key.chars().take(512).collect(),
        spec: clipped(spec),
        pmxcfs: clipped(pmxcfs),
        disk: clipped(disk),
        running: clipped(running),
    }
}
