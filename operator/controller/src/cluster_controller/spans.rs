//! The operator's part of a change's trace: the change as a whole, and each of its stages.

use std::time::SystemTime;

use kube::ResourceExt;
use pvecm_core::rollout::{OpenChange, Outcome};
use pvecm_telemetry::traces::{self, Place, Span};

use super::apply::Applied;
use super::read::Observation;
use crate::context::{Context, StageStart};

/// Emits spans for the stage and the change that ended in this reconcile, if tracing is enabled.
pub fn emit(seen: &Observation, applied: &Applied, context: &Context) {
    let Some((change, object)) = seen.open().filter(|_| traces::are_wanted()) else { return };
    let now = (context.time)();
    let uid = object.uid().unwrap_or_default();
    let mut known = context.stages.lock();
    // A stage that another operator replica started counts from when this process first saw it.
    let first = StageStart { change: uid.clone(), stage: change.released, since: now };
    let was = known.get(&seen.key).filter(|was| was.change == uid).cloned().unwrap_or(first);
    let (stage, outcome) = match applied {
        Applied::Released(_, stage) => (*stage, None),
        Applied::Finished(_, ending) => (was.stage, Some(ending)),
        _ => (was.stage, None),
    };
    let error = outcome.filter(|ending| ended_badly(ending.outcome())).map(ToString::to_string);
    let span = |place, name: &str, since: jiff::Timestamp| Span {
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
        known.insert(seen.key.clone(), StageStart { change: uid.clone(), stage, since });
    }
}

const fn ended_badly(outcome: Outcome) -> bool {
    matches!(outcome, Outcome::RolledBack | Outcome::Failed)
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
