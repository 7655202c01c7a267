//! The planner and the guards as they were called before there was a [`Situation`].

use crate::change::{Plan, Proposed, Proven, Stage};
use crate::guard::{Refusal, prove};
use crate::plan::{Forecast, Planned, later_changes, planned_repair, propose};
use crate::situation::Situation;
use crate::situation::catalog::Catalogs;
use crate::situation::desired::DesiredCluster;
use crate::situation::host_setup::HostSetup;
use crate::situation::observed::ObservedCluster;

/// [`propose`] for only a spec and the hosts' reports.
#[must_use]
pub fn plan(desired: &DesiredCluster, observed: &ObservedCluster) -> Planned {
    propose(Situation::new(desired, observed)).planned
}

/// [`prove`] for only a spec and the hosts' reports.
pub fn guard(
    plan: Plan<Proposed>,
    desired: &DesiredCluster,
    observed: &ObservedCluster,
) -> Result<Plan<Proven>, Refusal> {
    prove(plan, Situation::new(desired, observed)).map_err(|veto| veto.refusal)
}

/// [`later_changes`] for only a spec and the hosts' reports.
#[must_use]
pub fn forecast(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    stages: &[Stage],
) -> Forecast {
    later_changes(Situation::new(desired, observed), stages)
}

/// Predicts the changes that follow these stages. The catalogs show what a joining host would lose.
#[deprecated(note = "use `later_changes`")]
#[must_use]
pub fn forecast_with_catalogs(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    catalogs: &Catalogs,
    setup: &HostSetup,
    stages: &[Stage],
) -> Forecast {
    later_changes(Situation { catalogs, setup, ..Situation::new(desired, observed) }, stages)
}

#[deprecated(note = "use `ManagedCluster::has_open_repair`")]
#[doc(hidden)]
#[must_use]
pub fn next_repair(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    setup: &HostSetup,
) -> Option<String> {
    Some(planned_repair(Situation { setup, ..Situation::new(desired, observed) })?.summary)
}

#[cfg(test)]
mod tests {
    use super::{Refusal, guard, plan};
    use crate::plan::tests::quorum_options::growing;
    use crate::plan::{Blocker, State};

    #[test]
    fn plan_returns_the_plan_or_the_blocker_of_propose() {
        let mut world = growing();
        let planned = plan(&world.desired, &world.observed);
        assert_eq!(planned.report.state, State::Proposing);
        assert_eq!(planned, world.propose());
        world.host(2).connected = false;
        let blocked = plan(&world.desired, &world.observed);
        assert_eq!(blocked.report.state, State::Blocked(Blocker::HostNotConnected));
    }

    #[test]
    fn guard_returns_the_plan_or_the_refusal_of_prove() {
        let world = growing();
        let mut join = world.propose().plan.unwrap();
        let proven = guard(join.clone(), &world.desired, &world.observed).unwrap();
        assert_eq!(proven.stages, join.stages);
        join.stages.clear();
        assert_eq!(guard(join, &world.desired, &world.observed).map(drop), Err(Refusal::EmptyPlan));
    }
}
