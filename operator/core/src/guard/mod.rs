//! Guards: safety checks that verify every stage of a plan without trusting the planner.
//!
//! [`guard`] is the only way to turn a [`Plan`]`<`[`Proposed`]`>` into a [`Plan`]`<`[`Proven`]`>`.
//! The guards use only the spec, the plan and the hosts' reports. Each guard's comment names the
//! outage that it prevents, and a [`Refusal`] reports which one failed. Guards never repair a plan.
//! They refuse it as a whole.
//!
//! Start with `input`, which parses the plan once. The guards are grouped into modules by topic.
//! `change_kind` lists them all, and those that each kind of repair waives.

mod actions;
mod authkey;
mod away_nodes;
mod change_kind;
mod config;
mod datacenter;
mod formation;
mod guest_import;
mod ha;
mod hosts;
mod input;
mod links;
mod lint;
mod qdevice;
mod quorum_options;
mod recovery;
mod refusal;
mod removal;
mod repairs;
mod rescue;
mod separation;
mod totem;
mod transport;
mod votes;

#[cfg(test)]
mod tests;

pub use refusal::Refusal;

use crate::change::{Plan, Proposed, Proven};
use crate::desired::DesiredCluster;
use crate::observed::ObservedCluster;
use crate::removed_nodes::{in_effect, leaving};
use change_kind::ChangeKind;
use input::GuardInput;

/// Runs all guards on a plan. Returns the verified plan, or the first guard's refusal.
pub fn guard(
    plan: Plan<Proposed>,
    desired: &DesiredCluster,
    observed: &ObservedCluster,
) -> Result<Plan<Proven>, Refusal> {
    let desired = &*in_effect(desired, observed);
    let leaving = leaving(desired, observed);
    let case = GuardInput::read(&plan, desired, &leaving, observed)?;
    ChangeKind::of(&plan.stages).check(&case)?;
    Ok(plan.proven())
}

impl Refusal {
    /// The prefix of every refusal message. It distinguishes a refused plan from a failure to plan
    /// (blocker) with the same reason name.
    pub const BEGINS: &str = "the plan is refused: ";

    /// Returns the message, including the prefix.
    #[must_use]
    pub fn sentence(&self) -> String {
        format!("{}{self}", Self::BEGINS)
    }

    /// Whether the cause may be temporary, so that waiting can be enough.
    #[must_use]
    pub const fn may_pass(&self) -> bool {
        matches!(
            self,
            Self::ViewNotSound { .. }
                | Self::NoVerifiedLink { .. }
                | Self::HaActive { .. }
                | Self::HaCannotDisarm { .. }
        )
    }
}
