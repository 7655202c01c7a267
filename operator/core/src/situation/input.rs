//! [`Situation`], the one input of the planner, the guards and the health checks.

use std::collections::{BTreeMap, BTreeSet};

use super::catalog::Catalogs;
use super::desired::DesiredCluster;
use super::host_health::HostHealth;
use super::host_setup::HostSetup;
use super::observed::ObservedCluster;
use super::symptoms::Symptoms;
use crate::conf::UnsetKey;
use crate::ids::HostName;

/// The spec of a cluster and everything that its hosts report, as they were written.
///
/// A new input is a new field here, because the types of the first two fields are released and
/// cannot grow. The health checks also run without a valid spec, so they take [`NoSpec`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Situation<'a, Spec = &'a DesiredCluster> {
    /// The validated spec.
    pub desired: Spec,
    /// The hosts' reports.
    pub observed: &'a ObservedCluster,
    /// What each agent has found and tested on its own host.
    pub health: &'a BTreeMap<HostName, HostHealth>,
    /// What each host's /etc/pve defines, and which losses the administrator accepts.
    pub catalogs: &'a Catalogs,
    /// The problems to repair. `None` unless the spec enables repairs.
    pub symptoms: Option<&'a Symptoms>,
    /// The addresses and names that the hosts are to have, and their present settings.
    pub setup: &'a HostSetup,
    /// The keys that corosync.conf must not have, because their settings are taken back.
    pub unset_keys: &'a BTreeSet<UnsetKey>,
}

/// The spec of a [`Situation`] that has none, or in which it does not matter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NoSpec;

static NO_HEALTH: BTreeMap<HostName, HostHealth> = BTreeMap::new();
static NO_CATALOGS: Catalogs = BTreeMap::new();
static NO_SETUP: HostSetup = HostSetup::NONE;
static NO_KEYS: BTreeSet<UnsetKey> = BTreeSet::new();

impl<'a> Situation<'a, NoSpec> {
    /// These reports, with every other input empty.
    #[must_use]
    pub const fn of_hosts(observed: &'a ObservedCluster) -> Self {
        Self {
            desired: NoSpec,
            observed,
            health: &NO_HEALTH,
            catalogs: &NO_CATALOGS,
            symptoms: None,
            setup: &NO_SETUP,
            unset_keys: &NO_KEYS,
        }
    }
}

impl<'a> Situation<'a> {
    /// This spec and these reports, with every other input empty.
    #[must_use]
    pub const fn new(desired: &'a DesiredCluster, observed: &'a ObservedCluster) -> Self {
        Situation::of_hosts(observed).with_spec(desired)
    }

    /// The end of the summary of a plan that makes these hosts standalone.
    pub(crate) fn ended_copy<'h>(
        self,
        hosts: impl IntoIterator<Item = &'h HostName>,
    ) -> &'static str {
        let has_copy = |host| self.health.get(host).is_some_and(|health| health.has_outside_copy);
        if hosts.into_iter().any(has_copy) {
            "; a standalone host gets no outside copy until you enable its own"
        } else {
            ""
        }
    }
}

impl<'a, Spec: Copy> Situation<'a, Spec> {
    /// The same inputs with another spec.
    #[must_use]
    pub const fn with_spec(self, desired: &'a DesiredCluster) -> Situation<'a> {
        let Self { desired: _, observed, health, catalogs, symptoms, setup, unset_keys } = self;
        Situation { desired, observed, health, catalogs, symptoms, setup, unset_keys }
    }
}
