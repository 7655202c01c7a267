//! A guard's refusal with its exact cause.

use super::cause::Cause;
use super::obstacle::Obstacle;
use super::refusal::Refusal;
use crate::ids::HostName;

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

    /// A refusal because a stage's corosync.conf lacks a key.
    pub(crate) fn of_lost_key(stage: usize, key: &str) -> Self {
        let message = format!("would lose `{key}`, which the spec does not manage");
        let refusal = Refusal::ConfigInvalid { stage, code: Refusal::LOST_KEY, message };
        Self { cause: Cause::KeyWouldBeLost, refusal }
    }
}

impl From<Refusal> for Veto {
    fn from(refusal: Refusal) -> Self {
        Self { cause: Cause::Released((&refusal).into()), refusal }
    }
}

impl From<&Veto> for Obstacle {
    fn from(Veto { cause, refusal }: &Veto) -> Self {
        let (template, cure) = refusal.template();
        Self::new(*cause, format!("{}{template}", Refusal::BEGINS)).cured_by(cure)
    }
}
