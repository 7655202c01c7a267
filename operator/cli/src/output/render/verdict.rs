//! What every verdict is shown with: the table of trials, and what is accepted.

use jiff::Timestamp;
use kube::ResourceExt as _;
use pvecm_crds::PveCluster;
use pvecm_crds::problem::AcceptedProblem;
use pvecm_crds::trials::TrialTable;

use crate::output::{Text, Tone};

pub fn trials(cluster: &PveCluster) -> TrialTable<'_> {
    TrialTable(cluster.reported().map_or(&[][..], |status| &status.trials))
}

/// The counts of the trials, and below them each failure.
pub fn trial_facts(cluster: &PveCluster) -> Vec<(&'static str, String)> {
    let table = trials(cluster);
    let summary = table.summary().map(|summary| ("Trials", summary));
    summary.into_iter().chain(table.failures().into_iter().map(|line| ("", line))).collect()
}

/// Each entry that can hide a problem now, with the command that takes it back.
pub fn accepted(cluster: &PveCluster) -> Vec<(AcceptedProblem, String)> {
    let name = cluster.name_any();
    let namespace = cluster.namespace().unwrap_or_default();
    let mut accepted = Vec::new();
    for entry in cluster.spec.accepted().into_iter().filter(|it| !it.has_expired(Timestamp::now()))
    {
        let command = format!("`kubectl pvecm {}`", entry.withdrawal(&name, &namespace));
        accepted.push((entry, command));
    }
    accepted
}

pub fn add_accepted(text: &mut Text, cluster: &PveCluster) {
    let accepted = accepted(cluster);
    if !accepted.is_empty() {
        text.blank();
        text.styled(Tone::Heading, "Accepted, and therefore not listed");
    }
    for (entry, command) in accepted {
        text.line(entry);
        text.indented(format!("To list it again: {command}"));
    }
}
