//! The spans of a stage on this host: one for its log lines, and the OpenTelemetry spans that are
//! emitted when it ends here.

use std::time::SystemTime;

use jiff::{SignedDuration, Timestamp};
use pvecm_core::change::StageResult;
use pvecm_core::ids::ChangeNumber;
use pvecm_core::node::ledger::Ledger;
use pvecm_core::protocol::{Attempt, Phase};
use pvecm_telemetry::traces::{self, Place, Span};

use crate::api::cache::{ApiCache, number};
use crate::components::env::Env;
use crate::ports::Clock;

/// A part of a stage, and when it began on this host.
pub type Step = (&'static str, Timestamp);

/// Returns the name of the step that starts with this phase, if any.
pub const fn step(phase: &Phase) -> Option<&'static str> {
    match phase {
        Phase::Prepared { .. } => Some("prepare"),
        Phase::Going => Some("act"),
        Phase::Holds => Some("confirm"),
        Phase::RollingBack { .. } => Some("undo"),
        Phase::GaveUp { .. }
        | Phase::Sealed
        | Phase::Unwritten { .. }
        | Phase::Confirmed
        | Phase::RolledBack { .. }
        | Phase::Failed { .. } => None,
    }
}

/// Returns the span that adds the stage's fields to each log line.
pub fn stage_span(api: &ApiCache, attempt: Attempt) -> tracing::Span {
    let namespace = api.host().and_then(|host| host.metadata.namespace.as_ref());
    let cluster =
        api.cluster().zip(namespace).map(|(cluster, at)| format!("{at}/{}", cluster.name));
    tracing::info_span!("stage", cluster, change = attempt.change.0, stage = attempt.stage)
}

/// Emits the spans of a finished stage, if tracing is enabled. Emits nothing while the change's
/// UID is unknown.
pub fn emit(env: &Env, attempt: Attempt, result: StageResult, message: &str, steps: &[Step]) {
    let Some(change) = uid(&env.api, attempt.change).filter(|_| traces::are_wanted()) else {
        return;
    };
    let now = env.host.clock.time();
    let ends = steps.iter().skip(1).map(|(_, begun)| *begun).chain([now]);
    for ((name, begun), end) in steps.iter().zip(ends) {
        let is_last = end == now;
        let error = format!("{result:?}: {message}");
        traces::tell(Span {
            change,
            place: Place::Within(attempt.stage),
            name: (*name).into(),
            time: (SystemTime::from(*begun), SystemTime::from(end)),
            fields: vec![
                ("change", number(attempt.change.0).into()),
                ("stage", i64::from(attempt.stage).into()),
            ],
            error: (is_last && result != StageResult::Confirmed).then_some(error),
        });
    }
}

/// Returns the steps of a stage that this host runs without the other agents.
pub fn local_steps(clock: &dyn Clock, ledger: &Ledger) -> Vec<Step> {
    let now = clock.now();
    let time = clock.time();
    let begun = ledger.pending.as_ref().map(|pending| &pending.recorded_at);
    let begun = begun.filter(|begun| begun.boot_id == now.boot_id);
    let took = begun.map_or(0, |begun| now.millis.saturating_sub(begun.millis));
    let took = SignedDuration::from_millis(number(took));
    vec![("act", time.checked_sub(took).unwrap_or(time))]
}

fn uid(api: &ApiCache, change: ChangeNumber) -> Option<&str> {
    api.numbered(change, Some(&api.cluster()?.uid)).next()?.metadata.uid.as_deref()
}
