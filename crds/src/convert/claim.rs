//! Builds a host's claim: `status.cluster`, which the operator writes on each host that a cluster
//! manages.

use kube::ResourceExt as _;
use pvecm_core::ids::HostName;
use pvecm_core::observed::ObservedCluster;
use pvecm_core::removed_nodes::was_dead;

use super::limits::stated_limits;
use crate::cluster::PveCluster;
use crate::host::{HostCluster, PveHost};

/// The claims that the hosts of one cluster should have.
#[derive(Debug)]
pub struct Claims<'a> {
    /// The claim of a host that was not removed as dead.
    common: HostCluster,
    observed: &'a ObservedCluster,
}

impl<'a> Claims<'a> {
    /// `config_digest` names the corosync.conf that the hosts need not report.
    #[must_use]
    pub fn new<'h>(
        cluster: &PveCluster,
        hosts: impl Iterator<Item = &'h PveHost>,
        observed: &'a ObservedCluster,
        config_digest: Option<String>,
    ) -> Self {
        // The last report of a dead host counts here, because it identifies root's key on that
        // host's disk.
        let root_keys = hosts.filter_map(|host| host.status.as_ref()?.root_key());
        let common = HostCluster {
            name: cluster.name_any(),
            uid: cluster.uid().unwrap_or_default(),
            config_digest,
            limits: stated_limits(&cluster.spec),
            root_keys: root_keys.take(384).collect(),
            removed_as_dead: false,
        };
        Self { common, observed }
    }

    /// The claim that this host should have.
    #[must_use]
    pub fn of(&self, host: &HostName) -> HostCluster {
        HostCluster { removed_as_dead: self.was_dead(host), ..self.common.clone() }
    }

    /// Whether a host's stored claim is the desired one. `configDigest` is ignored, because the
    /// decision says when to update it.
    pub(super) fn is_current(&self, host: &HostName, stored: &HostCluster) -> bool {
        let HostCluster { name, uid, config_digest: _, limits, root_keys, removed_as_dead } =
            stored;
        let common = &self.common;
        (name, uid, limits, root_keys)
            == (&common.name, &common.uid, &common.limits, &common.root_keys)
            && *removed_as_dead == self.was_dead(host)
    }

    fn was_dead(&self, host: &HostName) -> bool {
        self.observed.hosts.get(host).is_some_and(|view| was_dead(view, self.observed))
    }
}
