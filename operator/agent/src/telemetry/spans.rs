//! This host's OpenTelemetry spans for each stage, emitted when the stage ends here.

use std::time::SystemTime;

use jiff::{SignedDuration, Timestamp};
use pvecm_core::change::StageResult;
use pvecm_core::ids::ChangeNumber;
use pvecm_core::protocol::{Attempt, Phase};
use pvecm_telemetry::traces::{self, Place, Span};

use crate::agent::Agent;
use crate::observe::number;

/// A part of a stage, and when it began on this host.
pub type Step = (&'static str, Timestamp);

/// Returns the name of the step that starts with this phase, if any.
#[must_use]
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

impl Agent {
    /// Emits the spans of a finished stage, if tracing is enabled. Emits nothing while the change's
    /// UID is unknown.
    pub(crate) fn trace(
        &self,
        attempt: Attempt,
        (result, message): (StageResult, &str),
        steps: &[Step],
    ) {
        let Some(change) = self.uid(attempt.change).filter(|_| traces::are_wanted()) else {
            return;
        };
        let now = self.host.clock.time();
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
    pub(crate) fn alone(&self) -> Vec<Step> {
        let (now, time) = (self.host.clock.now(), self.host.clock.time());
        let begun = self.ledger_file.ledger().pending.as_ref().map(|pending| &pending.recorded_at);
        let begun = begun.filter(|begun| begun.boot_id == now.boot_id);
        let took = begun.map_or(0, |begun| now.millis.saturating_sub(begun.millis));
        let took = SignedDuration::from_millis(number(took));
        vec![("act", time.checked_sub(took).unwrap_or(time))]
    }

    fn uid(&self, change: ChangeNumber) -> Option<&str> {
        let claim = self.pve_host.as_ref()?.status.as_ref()?.cluster.as_ref()?;
        let mut changes = self.changes.values();
        let found = changes.find(|object| {
            let spec = &object.spec;
            spec.number == number(change.0) && spec.cluster_ref.uid == claim.uid
        });
        found?.metadata.uid.as_deref()
    }
}
