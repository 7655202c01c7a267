//! Votes that were lent for the time of a change, and are still there because it stopped half-way: a spec that leaves
//! votes out never asks for them back.

use pvecm_core::conf::{Config, Document};
use pvecm_core::observed::ObservedCluster;
use pvecm_core::quorum::Votes;

use super::observed::{left, read, released};
use crate::change::{ConfigText, PveChange};

/// Goes through the changes of this very cluster, in the order of their numbers: what one of them left above what it
/// was to end with was lent, until a later one left less.
pub(super) fn lent(changes: &[&PveChange], uid: &str, observed: &ObservedCluster) -> Votes {
    let (mut lent, mut before) = (Votes::new(), Votes::new());
    if !has_votes_to_spare(observed) {
        return lent;
    }
    let in_force = observed.file_in_force().map(|file| file.digest.to_string());
    let parents = changes.iter().filter_map(|change| change.spec.plan.parent.as_ref());
    let rested: Vec<&String> = parents.map(|parent| &parent.digest).chain(&in_force).collect();
    for change in changes.iter().filter(|change| change.outcome().is_some()) {
        let Some(last) = left(&[change], uid) else { continue };
        // The text of a stage that failed may have stayed.
        let stayed = released(change, 0).filter(|stage| rested.contains(&&stage.config.digest));
        let text = stayed.map_or(&last.text, |stage| &stage.config.text);
        let Some(now) = votes(text) else { continue };
        let end = change.spec.plan.stages.last().and_then(|stage| planned(&stage.config));
        let end = end.unwrap_or_else(|| now.clone());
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

/// Most clusters have one vote each, and no change has to be read for that.
fn has_votes_to_spare(observed: &ObservedCluster) -> bool {
    let in_force = observed.file_in_force().and_then(|file| file.text.as_deref());
    let votes =
        |line: &str| line.trim().strip_prefix("quorum_votes:").map(str::trim).map(str::to_owned);
    in_force.is_some_and(|text| text.lines().filter_map(votes).any(|votes| votes != "1"))
}

fn planned(text: &ConfigText) -> Option<Votes> {
    votes(&read(text)?.text)
}

fn votes(text: &str) -> Option<Votes> {
    let config = Config::read(&Document::parse(text.as_bytes())).ok()?;
    Some(config.nodes.iter().map(|node| (node.id, node.votes())).collect())
}
