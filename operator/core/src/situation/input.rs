//! [`Situation`], the one input of the planner, the guards and the health checks.

use std::collections::BTreeSet;

use super::desired::DesiredCluster;
use super::host_setup::HostSetup;
use super::observed::ObservedCluster;
use super::symptoms::Symptoms;
use crate::conf::UnsetKey;
use crate::ids::HostName;

/// The spec of a cluster and everything that its hosts report, as they were written.
///
/// The health checks also run without a valid spec, so they take [`NoSpec`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Situation<'a, Spec = &'a DesiredCluster> {
    /// The validated spec.
    pub desired: Spec,
    /// The hosts' reports.
    pub observed: &'a ObservedCluster,
    /// The problems to repair. `None` unless the spec enables repairs.
    pub symptoms: Option<&'a Symptoms>,
    /// The addresses and names that the hosts are to have.
    pub setup: &'a HostSetup,
    /// The keys that corosync.conf must not have, because their settings are taken back.
    pub unset_keys: &'a BTreeSet<UnsetKey>,
}

/// The spec of a [`Situation`] that has none, or in which it does not matter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NoSpec;

static NO_SETUP: HostSetup = HostSetup::NONE;
static NO_KEYS: BTreeSet<UnsetKey> = BTreeSet::new();

impl<'a> Situation<'a, NoSpec> {
    /// These reports, with every other input empty.
    pub const fn of_hosts(observed: &'a ObservedCluster) -> Self {
        Self { desired: NoSpec, observed, symptoms: None, setup: &NO_SETUP, unset_keys: &NO_KEYS }
    }
}

impl<'a> Situation<'a> {
    /// This spec and these reports, with every other input empty.
    pub const fn new(desired: &'a DesiredCluster, observed: &'a ObservedCluster) -> Self {
        Situation::of_hosts(observed).with_spec(desired)
    }

    /// The end of the summary of a plan that makes these hosts standalone.
    pub(crate) fn ended_copy<'h>(
        self,
        hosts: impl IntoIterator<Item = &'h HostName>,
    ) -> &'static str {
        let has_copy =
            |host| self.observed.hosts.get(host).is_some_and(|it| it.health.has_outside_copy);
        if hosts.into_iter().any(has_copy) {
            "; a standalone host gets no outside copy until you enable its own"
        } else {
            ""
        }
    }
}

impl<'a, Spec: Copy> Situation<'a, Spec> {
    /// The same inputs with another spec.
    pub const fn with_spec(self, desired: &'a DesiredCluster) -> Situation<'a> {
        let Self { desired: _, observed, symptoms, setup, unset_keys } = self;
        Situation { desired, observed, symptoms, setup, unset_keys }
    }
}
