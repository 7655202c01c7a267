//! What every kind of change has to state.

use crate::change::Risk;
use crate::conf::Config;
use crate::guarding::config::check_returns_to_previous;
use crate::guarding::input::{GuardInput, Step};
use crate::guarding::refusal::Refusal;
use crate::node::state::CorosyncView;
use crate::node::verify::reload_must_stay;

pub(crate) struct Definition {
    /// The lowest risk that a stage with its decisive action may declare.
    pub risk: Risk,
    /// They check every plan. Those of a repair check only that repair.
    pub guards: &'static [Guard],
    /// The guards that do not apply to this repair, so that a new guard covers the repairs too.
    pub waives: &'static [&'static [Guard]],
    pub rollback: Rollback,
}

/// How the members roll back a stage that they run together.
pub(crate) struct Rollback {
    /// The guard on the stage's rollback configuration.
    pub check: fn(&GuardInput<'_>, &Step<'_>) -> Result<(), Refusal>,
    /// Whether going from the new configuration back to the old one would now do harm.
    pub must_stay: fn(&CorosyncView, &Config, &Config) -> bool,
}

impl Rollback {
    /// The members write no corosync.conf.
    pub const NO_FILE: Self = Self { check: |_, _| Ok(()), must_stay: |_, _, _| false };
    /// They write the previous corosync.conf under a new version.
    pub const PREVIOUS_FILE: Self =
        Self { check: check_returns_to_previous, must_stay: reload_must_stay };
}

/// A guard. It has its path because function pointers cannot be compared reliably.
pub(crate) struct Guard {
    pub path: &'static str,
    pub check: fn(&GuardInput<'_>) -> Result<(), Refusal>,
}

impl Guard {
    /// The name of its function, which no other guard has.
    pub fn name(&self) -> &'static str {
        self.path.rsplit([':', ' ']).next().unwrap_or(self.path)
    }
}

macro_rules! guards {
    ($($check:path),* $(,)?) => {
        &[$($crate::kinds::definition::Guard { path: stringify!($check), check: $check }),*]
    };
}
pub(crate) use guards;
