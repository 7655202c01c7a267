//! What every kind of change has to state.

use super::need::Need;
use crate::change::{Action, Risk, Stage};
use crate::conf::Config;
use crate::health::{Code, Effect};
use crate::kinds::common::guard::config::check_returns_to_previous;
use crate::kinds::common::guard::input::{GuardInput, Step};
use crate::node::state::CorosyncView;
use crate::node::verify::reload_must_stay;
use crate::reason::refusal::Refusal;

pub(crate) struct Definition {
    /// The lowest risk that a stage with its decisive action may declare.
    pub risk: Risk,
    pub approval: Approval,
    pub interrupts: Interrupts,
    pub ha: ArmedHa,
    /// Whether it repairs a problem. While it waits for approval, it is that problem's next step.
    pub repairs: fn(Code) -> bool,
    /// They check every plan. Those of a repair check only that repair.
    pub guards: &'static [Guard],
    /// The guards that do not apply to this repair, so that a new guard covers the repairs too.
    pub waives: &'static [&'static [Guard]],
    pub rollback: Rollback,
}

/// When a change needs approval although `spec.rollout` allows its risk.
pub(crate) enum Approval {
    /// The risk alone decides.
    ByRisk,
    /// Every action of the kind needs approval.
    Always,
    /// The function decides for each action of the kind.
    ByAction(fn(&Stage, &Action) -> Option<Need>),
}

impl Approval {
    /// Returns why an action of this kind needs approval. `None` leaves the decision to the risk.
    pub fn need(&self, stage: &Stage, action: &Action) -> Option<Need> {
        match self {
            Self::ByRisk => None,
            Self::Always => Some(Need::Always),
            Self::ByAction(need_of_action) => need_of_action(stage, action),
        }
    }
}

/// What a stage with a risk above `Live` interrupts. The request for approval describes it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Interrupts {
    /// No daemon of a member stops.
    Nothing,
    /// No corosync restarts, but a member leaves or may drop out.
    Membership,
    /// corosync restarts.
    Corosync,
    /// pmxcfs restarts, and corosync keeps running.
    Pmxcfs,
    /// Only a corosync or pmxcfs that has stalled restarts.
    StalledDaemons,
}

/// Whether the operator may release a stage with a risk above `Live` while an HA watchdog is active.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ArmedHa {
    /// A member may lose quorum, and its watchdog would then reset it. HA has to be disarmed first.
    MustBeDisarmed,
    /// No member that has quorum loses it. Waiting for HA would only prolong the fault.
    MayStayArmed,
}

/// For a kind that only follows the spec.
pub(crate) const fn no_problem(_: Code) -> bool {
    false
}

/// Whether a problem is a corosync.conf that differs, or a node outside the membership.
pub(crate) fn is_corosync_problem(code: Code) -> bool {
    matches!(code, Code::ConfigNotLoaded | Code::ConfigDiffers) || code.effect() == Effect::Absence
}

/// Like [`is_corosync_problem`], for a kind that also gives the nodes other addresses.
pub(crate) fn is_corosync_or_address_problem(code: Code) -> bool {
    is_corosync_problem(code) || code == Code::AddressMissing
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
