//! Reads what a stage needs from this host's PveHost: whether the host was removed as dead, the
//! hosts' root SSH keys, and whether it may join with its guests.

use pvecm_core::node::ledger::ClaimFacts;
use pvecm_core::node::root_keys::RootKey;
use pvecm_crds::PveHost;
use pvecm_crds::host::{NodeRootKey, PveHostStatus};

/// Reads the values from this host's PveHost.
pub fn facts_of(host: &PveHost) -> ClaimFacts {
    let claim = host.status.as_ref().and_then(|status| status.cluster.as_ref());
    // The claim lacks this host's key until the operator has read it.
    let own = host.status.as_ref().and_then(PveHostStatus::root_key);
    let keys = claim.into_iter().flat_map(|claim| claim.root_keys.clone()).chain(own);
    let parse = |NodeRootKey { node, machine_id, digest }| {
        Some(RootKey { node, machine_id, digest: digest.parse().ok()? })
    };
    ClaimFacts {
        removed_as_dead: claim.is_some_and(|claim| claim.removed_as_dead),
        root_keys: keys.filter_map(parse).collect(),
        imports_guests: host.spec.import_guests,
        accepted_losses: host.spec.accepted_losses.iter().cloned().collect(),
    }
}
