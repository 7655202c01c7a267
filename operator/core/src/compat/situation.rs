//! Functions that took the parts of a [`Situation`] one by one.

use std::collections::BTreeMap;

use crate::change::Stage;
use crate::conf::Config;
use crate::health::{HostHealth, Problem, Scope, WaitingRepair, find_problems};
use crate::ids::HostName;
use crate::situation::Situation;
use crate::situation::desired::{DesiredCluster, DesiredNode};
use crate::situation::host_setup::HostSetup;
use crate::situation::observed::{HostView, ObservedCluster};

/// Lists what is wrong with the cluster that `config` describes, the most urgent problem first.
#[deprecated(note = "use `find_problems`")]
#[must_use]
pub fn diagnose(
    config: &Config,
    observed: &ObservedCluster,
    health: &BTreeMap<HostName, HostHealth>,
    scope: &Scope,
) -> Vec<Problem> {
    find_problems(config, Situation { health, ..Situation::of_hosts(observed) }, scope)
}

/// The hosts that are no longer desired, but are still part of the cluster.
#[deprecated(note = "use `Situation::leaving`")]
#[must_use]
pub fn leaving(desired: &DesiredCluster, observed: &ObservedCluster) -> Vec<DesiredNode> {
    Situation::new(desired, observed).leaving()
}

/// Whether a host must not leave because its guests are unknown.
#[deprecated(note = "use `Situation::lacks_inventory`")]
#[must_use]
pub fn lacks_inventory(view: &HostView, observed: &ObservedCluster) -> bool {
    Situation::of_hosts(observed).lacks_inventory(view)
}

impl WaitingRepair {
    /// `None` if these stages repair nothing.
    #[deprecated(note = "use `WaitingRepair::new`")]
    #[must_use]
    pub fn of(stages: &[Stage], observed: &ObservedCluster, command: &str) -> Option<Self> {
        Self::of_change(stages, Situation::of_hosts(observed), command)
    }

    /// `None` if these stages repair nothing.
    #[deprecated(note = "use `WaitingRepair::new`")]
    #[must_use]
    pub fn of_change(
        stages: &[Stage],
        situation: Situation<'_, crate::situation::NoSpec>,
        command: &str,
    ) -> Option<Self> {
        let words = command.strip_prefix("kubectl pvecm ").unwrap_or(command);
        Self::new(stages, situation, crate::reason::Means::command(words))
    }
}

impl HostSetup {
    /// Does nothing, because the planner and the guards no longer need their input rewritten.
    #[deprecated(note = "remove the call")]
    pub const fn adjust(&mut self, _: &mut DesiredCluster, _: &mut ObservedCluster) {}
}
