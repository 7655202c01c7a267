//! The writes that the operator can decide on.

use std::collections::BTreeMap;

use super::ending::Ending;
use super::records::{Relayed, WitnessEntry};
use crate::change::{Plan, Proven};
use crate::ids::HostName;

/// A write to the API server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Effect {
    /// Mark these hosts as managed by this cluster (claim them), or update their `status.cluster`.
    Claim(Vec<HostName>),
    /// Clear `status.cluster` of these hosts, so that this cluster no longer manages them.
    ReleaseHosts(Vec<HostName>),
    /// Add, update or remove the cluster's entry at a witness (QNetd host).
    RegisterAtWitness(Registration),
    /// Create the change.
    Create(Box<Plan<Proven>>),
    /// Update the encrypted keys and certificates that the change relays to its hosts.
    HandOff(Handoff),
    /// Publish each host's progress, for a joining host that cannot reach the members.
    RelayOutcome,
    /// Let the hosts begin this stage of the open change.
    Release(u32),
    /// Write the open change's outcome.
    Finish(Ending),
    /// Add or remove the finalizer that keeps the `PveCluster` until its hosts are standalone.
    SetClusterFinalizer(bool),
    /// Remove the finalizer from this finished change.
    RemoveFinalizer(String),
    /// Delete this change, which is beyond the history limit.
    DeleteChange(String),
}

/// The desired entry for the cluster's name at a witness.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Registration {
    pub witness: HostName,
    /// The entry, or `None` to remove it.
    pub entry: Option<WitnessEntry>,
}

/// The data that a change should relay.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Handoff {
    /// Encrypted secrets.
    pub secrets: Vec<Relayed>,
    /// The hosts for which the Secret still has to be encrypted, with their public keys.
    pub encrypt_for: BTreeMap<HostName, String>,
    pub certificates: Vec<Relayed>,
}
