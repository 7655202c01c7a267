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
    let reports = state.observed.current().filter_map(|(host, _)| state.health.get(host));
    let lost: Vec<&LostWrite> = reports.flat_map(|health| &health.lost_writes).collect();
    // The operator lists a problem a moment longer than the hosts report its files.
    let are_reported = !faults.is_empty() && !lost.is_empty();
    are_reported && faults.iter().all(is_about_files) && !lost.into_iter().any(needs_repair)
}

pub(super) fn advice(cluster: &str, faults: &[&Problem]) -> Text {
    let mut text = Text::default();
    text.blank();
    text.verdict(cluster, Tone::Bad, "the remaining files have to be restored on a node");
    problems::add(&mut text, faults.iter().copied(), &problems::now());
    text
}
