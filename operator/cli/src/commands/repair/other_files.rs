//! Lost files other than those of guests. They never pass through the API, so no repair restores them,
//! and their problem names the command for a node.

use pvecm_core::health::Code;
use pvecm_core::pve::history::loss::LostWrite;
use pvecm_core::rollout::ManagedCluster;
use pvecm_crds::problem::Problem;

use crate::output::render::problems;
use crate::output::{Text, Tone};

/// Whether every fault is about such files, so that no repair is worth waiting for.
pub(super) fn are_all_that_is_left(faults: &[&Problem], state: &ManagedCluster) -> bool {
    let is_about_files = |fault: &&Problem| {
        [Code::FilesDeleted, Code::FileChangesLost].contains(&Code::named(&fault.code))
    };
    let needs_repair = |write: &LostWrite| {
        let is_given_up = state.symptoms.iter().any(|it| it.keep_current.contains(&write.id));
        write.item.guest().is_some() || is_given_up
    };
    let reports = state.observed.current().map(|(_, view)| &view.health);
    let lost: Vec<&LostWrite> = reports.flat_map(|health| &health.lost_writes).collect();
    // The operator lists a problem a moment longer than the hosts report its files.
    let are_reported = !faults.is_empty() && !lost.is_empty();
    // The status can offer a repair a moment after the hosts have ceased to need it.
    let is_outdated =
        |fault: &&Problem| fault.next_steps().iter().any(|step| step.means.is_command("approve"));
    are_reported
        && faults.iter().all(is_about_files)
        && !faults.iter().any(is_outdated)
        && !lost.into_iter().any(needs_repair)
}

pub(super) fn advice(cluster: &str, faults: &[&Problem]) -> Text {
    let mut text = Text::default();
    text.blank();
    text.verdict(cluster, Tone::Bad, "the remaining files have to be restored on a node");
    problems::add(&mut text, faults.iter().copied(), &problems::now());
    text
}

#[cfg(test)]
mod tests {
    use pvecm_core::pve::history::loss::Writing;
    use pvecm_core::pve::history::paths::Item;
    use serde_json::json;

    use super::*;

    #[test]
    fn repair_does_not_end_with_the_approval_of_a_superseded_change() {
        let status = json!({"pmxcfs": {"mounted": true, "writable": true}});
        let host = json!({"metadata": {}, "spec": {}, "status": status});
        let host = serde_json::from_value(host).unwrap();
        let now = jiff::Timestamp::UNIX_EPOCH;
        let mut view = pvecm_crds::convert::host_view(&host, (true, now), "", None).unwrap();
        view.health.lost_writes.push(LostWrite {
            id: "a".to_owned(),
            item: Item::File("user.cfg".to_owned()),
            conflict: None,
            lost: Writing { time_secs: 0, node: None },
            current: None,
        });
        let mut state = ManagedCluster::default();
        state.observed.hosts.insert("n1".parse().unwrap(), view);
        let ends_with = |command: &[&str]| {
            let fault = json!({"code": "FilesDeleted", "severity": "Critical", "headline": "Gone",
                               "steps": [{"command": command}]});
            are_all_that_is_left(&[&serde_json::from_value(fault).unwrap()], &state)
        };
        assert!(ends_with(&["files", "restore"]));
        assert!(!ends_with(&["approve", "prod-3"]));
    }
}
