//! Finds the configurations that a cluster's changes contain and left behind.

use std::collections::BTreeMap;

use pvecm_core::change::ConfText;
use pvecm_core::ids::ConfigVersion;

use crate::change::{ConfigText, Course, Outcome, PveChange, Stage, StageResult};

/// The configuration that the newest finished change of this `PveCluster` left. `changes` must be
/// ordered by number. A rollback configuration has the previous contents with a higher version.
pub fn left(changes: &[&PveChange], uid: &str) -> Option<ConfText> {
    newest(changes, uid, |change| match change.outcome()? {
        Outcome::Succeeded | Outcome::Superseded => released(change, 0).map(|last| &last.config),
        Outcome::RolledBack | Outcome::Failed => {
            let back = released(change, 0).and_then(|last| last.back.as_ref());
            back.or_else(|| released(change, 1).map(|before| &before.config))
        }
    })
}

/// The newest configuration that finished changes prove to have been active.
///
/// A stage that never started writes nothing, not even its rollback configuration. If a host booted
/// with that unused version, corosync would exit as outdated on every member that starts after it.
pub fn was_in_force(changes: &[&PveChange], uid: &str) -> Option<ConfText> {
    newest(changes, uid, |change| {
        let status = change.status.as_ref()?;
        let is_confirmed = status.hosts.iter().any(|host| {
            host.stage == status.released_stage && host.result == StageResult::Confirmed
        });
        let stays = match status.outcome? {
            Outcome::Succeeded => true,
            Outcome::Superseded => is_confirmed,
            Outcome::RolledBack | Outcome::Failed => false,
        };
        released(change, usize::from(!stays)).map(|stage| &stage.config)
    })
}

fn newest(
    changes: &[&PveChange],
    uid: &str,
    text: impl Fn(&PveChange) -> Option<&ConfigText>,
) -> Option<ConfText> {
    let mut ours = changes.iter().rev().filter(|change| change.spec.cluster_ref.uid == uid);
    read(ours.find_map(|change| text(change))?)
}

pub(super) fn read(text: &ConfigText) -> Option<ConfText> {
    let ConfigText { version, digest: _, text } = text;
    Some(ConfText::new(ConfigVersion(u64::try_from(*version).ok()?), text.clone()))
}

/// The last stage that the operator has released to the hosts, or the one `before` stages earlier.
/// `None` for a stage that only prepares a new cluster or a rescue link, because its configuration
/// is not active.
pub(super) fn released(change: &PveChange, before: usize) -> Option<&Stage> {
    let plan = &change.spec.plan;
    let stages = &plan.stages;
    let released = change.status.as_ref().map_or(0, |status| status.released_stage);
    let released = usize::try_from(released).unwrap_or(0).min(stages.len());
    let index = released.checked_sub(before + 1)?;
    let prepares = (plan.parent.is_none() || plan.reconnects()) && index + 1 < stages.len();
    stages.get(index).filter(|stage| !(prepares && stage.course == Course::Local))
}

/// Every corosync.conf in these changes, including those prepared for a rollback, by digest.
pub fn texts<'a>(
    changes: impl IntoIterator<Item = &'a PveChange>,
) -> BTreeMap<&'a str, &'a ConfigText> {
    let stages = changes.into_iter().flat_map(|change| &change.spec.plan.stages);
    let texts = stages.flat_map(|stage| [Some(&stage.config), stage.back.as_ref()]).flatten();
    texts.map(|text| (text.digest.as_str(), text)).collect()
}
