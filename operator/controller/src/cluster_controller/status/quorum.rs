//! Reports the quorum votes, the number of tolerated failures, and the members that lack the
//! QDevice's votes. It does no I/O, and caches only the last computed failure tolerance.

use pvecm_core::conf::{Document, Overview};
use pvecm_core::situation::observed::HostView;
use pvecm_core::whatif::{Margin, Standing, VoteModel};
use pvecm_crds::cluster::{NodeStatus, QuorumStatus};
use pvecm_crds::host::HostQuorum;

use super::current_config::CurrentConfig;
use crate::cluster_controller::read::Observation;
use crate::margins::{Device, Margins, Prediction, Question};

fn predict(
    CurrentConfig { text, config, .. }: &CurrentConfig<'_>,
    standing: &Standing,
) -> Prediction {
    let document = Document::parse(text.as_bytes());
    let votes_model = VoteModel::of(&document).ok();
    let model = votes_model.as_ref().and_then(VoteModel::device);
    let device = config.quorum.device.as_ref().and_then(|device| {
        Some(Device {
            votes: Overview::of(&document).quorum.votes.device_votes?.value,
            address: device.host.clone().unwrap_or_default(),
            never_votes: model.and_then(|device| device.never_votes.clone()),
        })
    });
    let margin = votes_model.and_then(|votes_model| Margin::of(&votes_model, standing));
    Prediction { device, margin }
}

/// Returns the votes as the quorate partition counts them, and a message if the QDevice does not
/// vote.
pub fn quorum(
    seen: &Observation,
    active: Option<&CurrentConfig<'_>>,
    nodes: &[NodeStatus],
    margins: &Margins,
) -> (Option<QuorumStatus>, Option<String>) {
    let Some((view, counts)) = counted(seen) else { return (None, None) };
    let standing = standing(view, counts);
    let has_device = standing.has_device;
    let predicted = active.map(|active| {
        let question = Question { digest: active.digest, standing };
        margins.of(&seen.key, question, |question| predict(active, &question.standing))
    });
    let Prediction { device, margin } = predicted.unwrap_or_default();
    let lacking_votes = device.iter().flat_map(|_| lacking_votes(seen, active)).collect::<Vec<_>>();
    let fault = device.as_ref().and_then(|device| fault(device, &lacking_votes, seen));
    let votes = device.map(|device| i64::try_from(device.votes).unwrap_or(i64::MAX));
    let cast = votes.map(|votes| if has_device { votes } else { 0 });
    let online = nodes.iter().filter(|node| node.online).filter_map(|node| node.votes);
    let online: Vec<i64> = online.collect();
    let counted = |present| failures_survived(present, counts.quorum_votes, &online);
    let failures_survived = margin.map_or_else(|| counted(counts.total_votes), |m| few(m.nodes));
    let without = cast.map(|cast| {
        let predicted = margin.and_then(|margin| margin.without_device).map(few);
        predicted.unwrap_or_else(|| counted(counts.total_votes - cast))
    });
    let is_unreachable =
        seen.state.observed.current().any(|(_, view)| view.quorate && view.device.unreachable);
    let failures_survived = without.filter(|_| is_unreachable).unwrap_or(failures_survived);
    let status = QuorumStatus {
        present: counts.total_votes,
        expected: counts.expected_votes,
        needed: counts.quorum_votes,
        device: cast,
        device_missing_on: lacking_votes.into_iter().take(64).collect(),
        failures_survived,
        failures_survived_without_device: without,
    };
    (Some(status), fault)
}

/// Returns the current report with the most votes, preferring quorate hosts.
fn counted(seen: &Observation) -> Option<(&HostView, &HostQuorum)> {
    let counts = seen.state.observed.current().filter_map(|(name, view)| {
        Some((view, seen.hosts.get(name)?.status.as_ref()?.quorum.as_ref()?))
    });
    counts.max_by_key(|(view, counts)| (view.quorate, counts.total_votes, view.device.casts))
}

fn standing(view: &HostView, counts: &HostQuorum) -> Standing {
    let number = |votes: i64| u64::try_from(votes).unwrap_or(0);
    Standing {
        members: view.members.clone(),
        has_device: view.device.casts,
        present: number(counts.total_votes),
        expected: number(counts.expected_votes),
        needed: number(counts.quorum_votes),
    }
}

/// Returns the members that run the configuration with the QDevice but cannot rely on its votes.
fn lacking_votes<'a>(
    seen: &'a Observation,
    active: Option<&'a CurrentConfig<'_>>,
) -> impl Iterator<Item = String> + 'a {
    let version = active.map(|active| active.config.version);
    let runs =
        move |view: &&HostView| view.running_version.is_some() && view.running_version == version;
    let members = seen.state.observed.current().map(|(_, view)| view).filter(runs);
    members.filter(|view| !view.device.is_reliable()).map(|view| view.hostname.clone())
}

fn fault(device: &Device, lacking_votes: &[String], seen: &Observation) -> Option<String> {
    let Device { votes: _, address, never_votes } = device;
    let first = lacking_votes.first()?;
    if let Some(why) = never_votes {
        return Some(format!("the QDevice cannot vote: {why}"));
    }
    let who = lacking_votes.join(", ");
    let of = if lacking_votes.len() == 1 { format!(" on {first}") } else { " there".to_owned() };
    let agent_note = seen.state.observed.witness.as_ref().is_some_and(|witness| !witness.connected);
    let agent_note = if agent_note { "; the agent on the witness is disconnected too" } else { "" };
    let port = seen.state.observed.qnetd_port();
    Some(format!(
        "the QDevice at {address} provides no votes to {who}: check `systemctl status \
         corosync-qdevice`{of}, and that TCP port {port} of {address} is reachable{agent_note}"
    ))
}

fn few(failures: usize) -> i32 {
    i32::try_from(failures).unwrap_or(64).min(64)
}

/// How many nodes may fail, those with the most votes first, before quorum is lost.
fn failures_survived(present: i64, needed: i64, votes: &[i64]) -> i32 {
    let mut votes = votes.to_vec();
    votes.sort_unstable_by(|a, b| b.cmp(a));
    let left = votes.into_iter().scan(present, |left, votes| {
        *left -= votes;
        Some(*left)
    });
    few(left.take_while(|left| *left >= needed).count())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_worst_failures_come_first() {
        let survived = |needed, votes: &[i64]| failures_survived(votes.iter().sum(), needed, votes);
        assert_eq!(survived(2, &[1, 1, 1]), 1);
        assert_eq!(survived(3, &[1, 1, 1, 1]), 1);
        assert_eq!(survived(3, &[1, 1, 1, 1, 1]), 2);
        assert_eq!(survived(3, &[3, 1, 1]), 0);
        assert_eq!(survived(2, &[1, 1]), 0);
    }
}
