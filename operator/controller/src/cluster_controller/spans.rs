//! The operator's part of a change's trace: the change as a whole, and each of its stages.

use std::collections::HashMap;
use std::time::SystemTime;

use jiff::Timestamp;
use kube::ResourceExt;
use parking_lot::Mutex;
use pvecm_telemetry::traces::{self, Place, Span};

use super::advance::{Ending, OpenChange};
use super::apply::Applied;
use super::read::Observation;
use crate::cache::ClusterKey;

/// The time at which this process first saw each change's current stage. Used only for traces.
#[derive(Debug, Default)]
pub struct Stages(Mutex<HashMap<ClusterKey, Seen>>);

#[derive(Debug, Clone)]
struct Seen {
    change: String,
    stage: u32,
    since: Timestamp,
}

impl Stages {
    /// Emits spans for the stage and the change that ended in this reconcile, if tracing is
    /// enabled.
    pub(super) fn passed(&self, seen: &Observation, sent: &Applied, now: Timestamp) {
        let Some((change, object)) = seen.open.as_ref().filter(|_| traces::are_wanted()) else {
            return;
        };
        let uid = object.uid().unwrap_or_default();
        let mut known = self.0.lock();
        // A stage that another operator replica started counts from when this process first saw it.
        let first = Seen { change: uid.clone(), stage: change.released, since: now };
        let was = known.get(&seen.key).filter(|was| was.change == uid).cloned().unwrap_or(first);
        let (stage, outcome) = match sent {
            Applied::Released(_, stage) => (*stage, None),
            Applied::Finished(_, ending, why) => (was.stage, Some((*ending, why.as_str()))),
            _ => (was.stage, None),
        };
        let error = outcome.and_then(|(ending, why)| ended_badly(ending).then(|| why.to_owned()));
        let span = |place, name: &str, since: Timestamp| Span {
            change: &uid,
            place,
            name: name.to_owned().into(),
            time: (since.into(), SystemTime::from(now)),
            fields: fields(seen, change),
            error: error.clone(),
        };
        let is_over = stage != was.stage || outcome.is_some();
        if let Some(summary) = summary(change, was.stage).filter(|_| is_over) {
            let mut ended = span(Place::Stage(was.stage), summary, was.since);
            ended.fields.push(("stage", i64::from(was.stage).into()));
            traces::tell(ended);
        }
        if outcome.is_some() {
            let created = object.metadata.creation_timestamp.as_ref().map_or(now, |time| time.0);
            traces::tell(span(Place::Change, &object.spec.plan.summary, created));
            known.remove(&seen.key);
        } else {
            let since = if is_over { now } else { was.since };
            known.insert(seen.key.clone(), Seen { change: uid.clone(), stage, since });
        }
    }
}

const fn ended_badly(ending: Ending) -> bool {
    matches!(ending, Ending::RolledBack | Ending::Failed)
}

/// Returns a stage's summary, or `None` before the change has started.
fn summary(change: &OpenChange, stage: u32) -> Option<&str> {
    let index = usize::try_from(stage).ok()?.checked_sub(1)?;
    change.stages.get(index).map(|stage| stage.summary.as_str())
}

fn fields(seen: &Observation, change: &OpenChange) -> Vec<(&'static str, traces::Value)> {
    let number = i64::try_from(change.number.0).unwrap_or(i64::MAX);
    vec![("cluster", seen.key.to_string().into()), ("change", number.into())]
}
