//! Values from this host's PveHost that a stage needs and its plan does not contain: whether the
//! host was removed as dead, and the hosts' root SSH keys.
//!
//! They are not in the plan because an older agent computes a different digest for a plan with a
//! field that it does not know.

use pvecm_core::root_keys::RootKey;
use pvecm_crds::PveHost;
use pvecm_crds::host::{AbsenceKind, NodeRootKey, PveHostStatus};
use serde::{Deserialize, Serialize};

/// Stored with the pending stage, so that the stage can finish after a restart without the API
/// server.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ClaimFacts {
    /// The cluster removed this host as dead. The guests in its database are outdated copies.
    pub removed_as_dead: bool,
    /// The known root keys of the cluster's hosts.
    pub root_keys: Vec<RootKey>,
}

impl ClaimFacts {
    /// Reads the values from this host's PveHost.
    #[must_use]
    pub fn of(host: &PveHost) -> Self {
        let claim = host.status.as_ref().and_then(|status| status.cluster.as_ref());
        // An older operator does not set `removedAsDead`, so the administrator's declaration also
        // counts.
        let is_declared = host.spec.absence.as_ref().is_some_and(|a| a.kind == AbsenceKind::Dead);
        let removed_as_dead = is_declared || claim.is_some_and(|claim| claim.removed_as_dead);
        // An older operator sets no `rootKeys`. This host's own key is known in any case.
        let own = host.status.as_ref().and_then(PveHostStatus::root_key);
        let keys = claim.into_iter().flat_map(|claim| claim.root_keys.clone()).chain(own);
        let parse = |NodeRootKey { node, machine_id, digest }| {
            Some(RootKey { node, machine_id, digest: digest.parse().ok()? })
        };
        Self { removed_as_dead, root_keys: keys.filter_map(parse).collect() }
    }

    /// Whether there is nothing to store.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}
