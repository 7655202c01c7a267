//! A guard's refusal with its exact cause.

use super::cause::Cause;
use super::cure::{Cure, Field};
use super::obstacle::Obstacle;
use super::refusal::{Refusal, family_cure};
use crate::ids::HostName;
use crate::pve::ha::MAX_CONFIRM_TIMEOUT_SECS;

/// Why the guards refuse a plan.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Veto {
    /// The reason for the conditions.
    pub cause: Cause,
    /// The details, as the released type that is closest to the cause.
    pub refusal: Refusal,
}

impl Veto {
    /// A refusal because of the state of a host. `why` continues a sentence that begins with its name.
    pub(crate) fn of_host(cause: impl Into<Cause>, host: &HostName, why: &'static str) -> Self {
        Self { cause: cause.into(), refusal: Refusal::ViewNotSound { host: host.clone(), why } }
    }
}

impl From<Refusal> for Veto {
    fn from(refusal: Refusal) -> Self {
        Self { cause: Cause::Released((&refusal).into()), refusal }
    }
}

impl From<&Veto> for Obstacle {
    fn from(Veto { cause, refusal }: &Veto) -> Self {
        Self::new(*cause, refusal.sentence()).cured_by(cure(refusal))
    }
}

/// Most refusals are a bug of the planner, or end by themselves.
fn cure(refusal: &Refusal) -> Option<Cure> {
    Some(match refusal {
        Refusal::HaActive { .. } => Field::of_cluster("rollout.highAvailability").set("Disarm"),
        Refusal::HaCannotDisarm { host, obstacle } => Cure::of_ha(*obstacle, host)?,
        Refusal::RollbackOutlastsWatchdog { .. } => {
            Field::of_cluster("rollout.confirmTimeoutSeconds").set(MAX_CONFIRM_TIMEOUT_SECS)
        }
        Refusal::TokenOutlastsWatchdog { .. } => Field::of_cluster("totem.tokenMillis").choose(),
        Refusal::StorageShared { host, storage, .. } => {
            Field::of_host(host, "sharedStorages").add(vec![storage.clone()])
        }
        Refusal::ConfigInvalid { message, .. } => family_cure(message)?,
        _without_cure => return None,
    })
}
