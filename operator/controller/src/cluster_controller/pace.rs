//! Keeps status writes and pauses out of the way of a running change.
//!
//! Reconciles of a cluster run one at a time. A status write that the next moment makes obsolete
//! would therefore delay the next stage.

use std::time::Duration;

use pvecm_core::change::StageResult;
use pvecm_core::rollout::{Ending, NextStep, StageWait, Status, WaitReason};

use super::apply::Applied;
use super::read::Observation;
use crate::context::Context;
use crate::queue::IMMINENT;

/// The approximate time that hosts need to start a stage after the operator allows it.
const BEGUN: Duration = Duration::from_millis(100);

/// How a reconcile ends.
#[derive(Debug, Default)]
pub struct Pace {
    pub writes_status: bool,
    /// The time during which no other reconcile of the cluster starts.
    pub pause: Option<Duration>,
    /// The longest delay until the next reconcile.
    pub next_within: Option<Duration>,
}

/// Decides how a reconcile ends after this effect.
pub fn of(seen: &Observation, decision: &NextStep, applied: &Applied, context: &Context) -> Pace {
    let at_once = Some(Duration::ZERO);
    match applied {
        // The PveCluster is gone, so there is no status to write.
        Applied::DeletionAllowed => Pace::default(),
        // The objects were read before the stage was released to the hosts. That write triggers
        // another reconcile, which reports the new stage.
        Applied::Released(..) => Pace { pause: Some(BEGUN), ..Pace::default() },
        // The next reconcile reports the result.
        Applied::Finished(_, Ending::Succeeded) => Pace { next_within: at_once, ..Pace::default() },
        // The next reconcile releases the first stage.
        Applied::Created(_) => Pace { writes_status: true, pause: None, next_within: at_once },
        Applied::Finished(..) => Pace { writes_status: true, ..Pace::default() },
        Applied::NoEvent | Applied::Nothing => {
            let next_within = wait_for_last_reports(seen, decision, context);
            Pace { writes_status: next_within.is_none(), pause: None, next_within }
        }
    }
}

/// Returns how much longer the status may wait. Once a host has confirmed the current stage, the
/// others usually follow within milliseconds.
fn wait_for_last_reports(
    seen: &Observation,
    decision: &NextStep,
    context: &Context,
) -> Option<Duration> {
    let is_running = matches!(
        decision.status,
        Status::Waiting(WaitReason::Stage(StageWait::Running(..))) | Status::Progressing(_)
    );
    let change = seen.state.open.as_ref().filter(|_| is_running)?;
    let mut hosts = seen.state.observed.hosts.values();
    hosts.find(|host| change.result_on(host) == Some(StageResult::Confirmed))?;
    let stage = format!("{}/{}", change.name, change.released);
    let left = IMMINENT.saturating_sub(context.confirmations.age(&seen.key, &stage));
    (!left.is_zero()).then_some(left)
}
