//! Refuses to change members or votes under `quorum` options that alter the majority.

use super::baseline::{Baseline, MemberState};
use super::context::PlanContext;
use super::report::{Blocker, Obstacle};

/// Refuses a `quorum` section with options other than `provider`. Options such as `expected_votes`
/// change the majority, and the vote arithmetic only covers a plain nodelist.
///
/// A QDevice that the spec manages is accepted, because it is removed first. So is `two_node` when
/// one of the two nodes is dead, because it is removed with that node.
pub(super) fn refuse(
    PlanContext { desired, baseline, .. }: PlanContext<'_>,
) -> Result<(), Obstacle> {
    let is_removed = |name: &[u8]| match name {
        b"device" => desired.device.is_some(),
        b"two_node" => is_two_node_with_one_dead(baseline),
        _other => false,
    };
    let Some(option) = first_unknown(baseline, is_removed) else { return Ok(()) };
    let message = format!(
        "corosync.conf has `quorum.{option}`; changing members or votes with this option is not \
         supported yet"
    );
    Obstacle::stop(Blocker::QuorumOptionsNotSupported, message)
}

/// Returns the first entry of the `quorum` section that is neither `provider` nor known.
pub(super) fn first_unknown(
    baseline: &Baseline<'_>,
    is_known: impl Fn(&[u8]) -> bool,
) -> Option<String> {
    let section = baseline.document.top("quorum")?;
    let key = section.keys().map(|(key, _)| key).find(|key| *key != b"provider" && !is_known(key));
    let inner = || section.all_sections().map(|inner| inner.name()).find(|name| !is_known(name));
    key.or_else(inner).map(|option| String::from_utf8_lossy(option).into_owned())
}

/// Whether one node of a `two_node` cluster is dead. The survivor has quorum both with that option
/// and as the only node, so one write can remove the other node and the option.
pub(super) fn is_two_node_with_one_dead(baseline: &Baseline<'_>) -> bool {
    let votes = baseline.config.node_votes();
    baseline.config.quorum.two_node
        && baseline.config.quorum.device.is_none()
        && votes.len() == 2
        && votes.values().all(|votes| *votes == 1)
        && baseline.stopped().count() == 1
        && baseline.has(MemberState::Dead)
}
