//! The specs before the last edits, which `undo` restores. They are kept in an annotation.
//!
//! What a spec does not mention stays as it is. So once an edit has changed the cluster, the spec before
//! it may not lead back. Each step therefore also has that spec with the values that the cluster had.

use std::ops::RangeBounds;

use kube::ResourceExt as _;
use pvecm_core::ids::Digest;
use pvecm_crds::change::Outcome;
use pvecm_crds::condition::kind;
use pvecm_crds::spec::file::without_pause;
use pvecm_crds::spec::way_back;
use pvecm_crds::{PveChange, PveCluster, PveClusterSpec};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::flags::Style;
use super::rollout::last_begun;
use super::user;
use crate::output;
use crate::source::live::{self, ClusterSnapshot};

/// The annotation. Its value is [`Earlier`] as JSON.
pub const EARLIER: &str = "pvecm.io/earlier-specs";
const MOST_STEPS: usize = 10;
/// All annotations of an object may have 256 KiB, and kubectl's has a copy of this one.
const MOST_BYTES: usize = 64 << 10;

/// The last edits, the oldest first.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Earlier {
    /// Of the spec after the last step. Another tool has edited the spec if that differs.
    digest: String,
    steps: Vec<Step>,
}

/// One edit.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Step {
    /// The command that has made it.
    pub command: String,
    /// The generation that it has written.
    generation: i64,
    before: Value,
    /// `before`, with the earlier values of what only the edit has set.
    way_back: Value,
}

/// The edit that the running command has made.
pub(super) struct Edit {
    pub before: PveClusterSpec,
    pub after: PveClusterSpec,
    generation: i64,
}

impl Edit {
    /// A repeated command continues the edit of its first run.
    pub fn of(live: &PveCluster, after: PveClusterSpec) -> Self {
        let first = Earlier::unfinished(live).filter(|_| Earlier::is_repeated(live));
        let first = first.filter(|_| live.spec == after).and_then(|step| {
            let mut before = after.clone();
            return_to(&mut before, PveClusterSpec::deserialize(&step.before).ok()?);
            Some((before, step.generation))
        });
        let next = live.metadata.generation.unwrap_or_default() + 1;
        let (before, generation) = first.unwrap_or_else(|| (live.spec.clone(), next));
        Self { before, after, generation }
    }

    /// Whether the hosts have rolled its change back, and have kept nothing of it.
    pub fn is_rolled_back(&self, now: &ClusterSnapshot) -> bool {
        self.before != self.after
            && last_begun(now, self.generation).is_some()
            && !has_acted(now, self.generation..)
    }
}

/// A pause is no edit.
fn digest(cluster: &PveCluster) -> String {
    Digest::of(without_pause(&cluster.spec).to_string().as_bytes()).to_string()
}

/// The words of a command without the flags that say only how it asks and waits.
fn significant(command: &str) -> Vec<&str> {
    let mut words = Vec::new();
    let mut typed = command.split(' ');
    while let Some(word) = typed.next() {
        match word {
            "--timeout" => _ = typed.next(),
            "-y" | "--yes" | "--verbose" | "--diff" => {}
            _ if word.starts_with("--timeout=") => {}
            _ => words.push(word),
        }
    }
    words
}

impl Earlier {
    /// The edits that have led to this spec.
    pub fn of(cluster: &PveCluster) -> Self {
        let stored =
            cluster.annotations().get(EARLIER).and_then(|it| serde_json::from_str::<Self>(it).ok());
        stored.filter(|it| it.digest == digest(cluster)).unwrap_or_default()
    }

    pub fn last(&self) -> Option<&Step> {
        self.steps.last()
    }

    /// The last edit, if the cluster has never matched it.
    fn unfinished(cluster: &PveCluster) -> Option<Step> {
        let met = cluster.reported().and_then(|status| status.met.as_ref());
        let last = Self::of(cluster).steps.pop();
        last.filter(|step| met.is_none_or(|met| met.generation < step.generation))
    }

    /// Whether the typed command has made the last edit, and was interrupted or has timed out.
    pub fn is_repeated(cluster: &PveCluster) -> bool {
        let is_same = |step: Step| significant(&step.command) == significant(&user::command());
        !output::is_diverted() && Self::unfinished(cluster).is_some_and(is_same)
    }

    /// Whether the typed command has made the last edit, and the cluster cannot go on with it.
    pub fn is_stalled(cluster: &PveCluster) -> bool {
        let mut conditions = cluster.reported().into_iter().flat_map(|status| &status.conditions);
        Self::is_repeated(cluster)
            && conditions.any(|it| it.type_ == kind::STALLED && it.status == "True")
    }

    /// The last edit and its change, if the hosts have rolled that back.
    pub fn rolled_back(snapshot: &ClusterSnapshot) -> Option<(Step, &PveChange)> {
        let step = Self::unfinished(&snapshot.cluster)?;
        let has_begun = |change: &&PveChange| live::released(change) > 0;
        let change = snapshot.changes.iter().rfind(has_begun)?;
        let is_of_step = change.spec.plan.generation >= step.generation;
        (is_of_step && change.outcome() == Some(Outcome::RolledBack)).then_some((step, change))
    }

    /// The number of edits since the spec had this generation.
    pub fn count_after(&self, generation: i64) -> usize {
        self.steps.iter().filter(|step| step.generation > generation).count()
    }

    /// The annotation for the edited cluster of a snapshot.
    pub(super) fn after(
        live: &PveCluster,
        edited: &ClusterSnapshot,
        style: Style,
    ) -> Option<String> {
        let mut steps = Self::of(live).steps;
        let before = without_pause(&live.spec);
        if style == Style::Undo {
            steps.pop();
        } else if style == Style::Withdrawal {
            steps.clear();
        } else if before != without_pause(&edited.cluster.spec) {
            let generation = edited.cluster.metadata.generation.unwrap_or_default();
            // A step without its way back would promise an undo that changes nothing.
            let way_back =
                way_back(&live.spec, &edited.cluster.spec, &edited.state().ok()?).ok()?;
            let way_back = without_pause(&way_back);
            steps.push(Step { command: user::command(), generation, before, way_back });
        }
        while steps.len() > MOST_STEPS || json!(steps).to_string().len() > MOST_BYTES {
            steps.remove(0);
        }
        steps.first()?;
        Some(json!(Self { digest: digest(&edited.cluster), steps }).to_string())
    }
}

/// Whether a change for one of these generations has left anything of its spec on the hosts.
pub(super) fn has_acted(now: &ClusterSnapshot, generations: impl RangeBounds<i64>) -> bool {
    let mut changes =
        now.changes.iter().filter(|it| generations.contains(&it.spec.plan.generation));
    changes.any(|change| {
        let is_taken_back = change.outcome() == Some(Outcome::RolledBack);
        !change.spec.plan.restores_files() && live::released(change) > i32::from(is_taken_back)
    })
}

impl Step {
    /// Replaces a spec with the one that takes this edit back.
    pub fn restore(
        &self,
        spec: &mut PveClusterSpec,
        now: &ClusterSnapshot,
    ) -> serde_json::Result<()> {
        let earlier = if has_acted(now, self.generation..) { &self.way_back } else { &self.before };
        return_to(spec, PveClusterSpec::deserialize(earlier)?);
        Ok(())
    }
}

/// Replaces a spec with an earlier one. `rollout.paused` stays as it is. So does the key of the outside
/// copy, because the nodes never use a replaced key again.
pub fn return_to(spec: &mut PveClusterSpec, mut earlier: PveClusterSpec) {
    earlier.rollout.paused = spec.rollout.paused;
    if let Some((earlier, present)) = earlier.outside_copy.as_mut().zip(spec.outside_copy.as_ref())
    {
        earlier.recipient.clone_from(&present.recipient);
    }
    *spec = earlier;
}

#[cfg(test)]
mod tests {
    use pvecm_compat::{HISTORY_RELEASES, stored};
    use pvecm_crds::cases::lost;

    use super::*;

    /// The steps count only while the spec has their digest, so its serialisation must not change.
    #[test]
    fn the_edit_of_a_released_plugin_can_be_undone() {
        for release in HISTORY_RELEASES {
            let cluster: PveCluster =
                serde_json::from_str(&stored(release, "edited-cluster.json")).unwrap();
            let released = serde_json::from_str(&cluster.annotations()[EARLIER]).unwrap();
            let earlier = Earlier::of(&cluster);
            assert_eq!(lost(&released, &json!(earlier)), [""; 0]);

            let mut spec = cluster.spec.clone();
            assert_eq!(spec.links[1].priority, Some(30));
            let hosts = [].into();
            let changes = Vec::new();
            let snapshot = ClusterSnapshot { cluster, hosts, witness: None, changes };
            earlier.last().unwrap().restore(&mut spec, &snapshot).unwrap();
            assert_eq!(spec.links[1].priority, Some(10));
        }
    }

    #[test]
    fn undo_brings_no_replaced_key_back() {
        let spec = |storage: &str, key: &str| {
            let copy = json!({"storage": storage, "recipient": key});
            PveClusterSpec::deserialize(json!({"nodes": [], "links": [], "outsideCopy": copy}))
                .unwrap()
        };
        let mut present = spec("usb", "new");
        return_to(&mut present, spec("nas", "old"));
        assert_eq!(present, spec("nas", "new"));
    }
}
