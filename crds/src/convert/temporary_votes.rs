//! Finds extra quorum votes that a change gave to a node temporarily, and left behind when it was
//! interrupted. A spec without `votes` would never remove them.

use pvecm_core::conf::Config;
use pvecm_core::conf::quorum::Votes;
use pvecm_core::situation::observed::ObservedCluster;

use super::past_configs::{left, read, released};
use crate::change::{ConfigText, PveChange};

/// Scans this cluster's changes in order. Votes that a change left above its planned final value
/// are temporary, until a later change lowers them.
pub(super) fn lent(changes: &[&PveChange], uid: &str, observed: &ObservedCluster) -> Votes {
    let mut lent = Votes::new();
    let mut before = Votes::new();
    if !has_non_default_votes(observed) {
        return lent;
    }
    let current = observed.file_in_force().map(|file| file.digest.to_string());
    let parents = changes.iter().filter_map(|change| change.spec.plan.parent.as_ref());
    let active_digests: Vec<&String> =
        parents.map(|parent| &parent.digest).chain(&current).collect();
    for change in changes.iter().filter(|change| change.outcome().is_some()) {
        let Some(last) = left(&[change], uid) else { continue };
        // The configuration of a failed stage may have remained active.
        let stayed =
            released(change, 0).filter(|stage| active_digests.contains(&&stage.config.digest));
        let text = stayed.map_or(&last.text, |stage| &stage.config.text);
        let Some(now) = votes(text) else { continue };
        let end = change.spec.plan.stages.last().and_then(|stage| planned(&stage.config));
        let mut end = end.unwrap_or_else(|| now.clone());
        // The last node cannot give its vote back without a loss of quorum. It does once another joins.
        if end.len() == 1 {
            let start = change.spec.plan.stages.first().and_then(|stage| planned(&stage.config));
            if start.is_some_and(|start| start.len() > 1) {
                end = end.into_keys().map(|id| (id, 1)).collect();
            }
        }
        for (id, votes) in &now {
            let taken = before.get(id).map_or(0, |before| before.saturating_sub(*votes));
            let known = lent.get(id).map_or(0, |lent: &u32| lent.saturating_sub(taken));
            let over = votes.saturating_sub(end.get(id).copied().unwrap_or(*votes));
            lent.insert(*id, known.max(over));
        }
        before = now;
    }
    lent.retain(|_, votes| *votes > 0);
    lent
}

/// Most clusters have one vote per node, and then no change needs to be parsed.
fn has_non_default_votes(observed: &ObservedCluster) -> bool {
    let current = observed.file_in_force().and_then(|file| file.text.as_deref());
    let votes =
        |line: &str| line.trim().strip_prefix("quorum_votes:").map(str::trim).map(str::to_owned);
    current.is_some_and(|text| text.lines().filter_map(votes).any(|votes| votes != "1"))
}

fn planned(text: &ConfigText) -> Option<Votes> {
    votes(&read(text)?.text)
}

fn votes(text: &str) -> Option<Votes> {
    let config = Config::parse(text).ok()?;
    Some(config.nodes.iter().map(|node| (node.id, node.votes())).collect())
}
