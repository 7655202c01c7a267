//! The stages of one change, before and after the guards have checked them.

use std::marker::PhantomData;

use serde::{Deserialize, Serialize};

use super::stage::{Risk, Stage};
use crate::ids::{ConfigVersion, Digest, HostName};

/// The maximum number of hosts that one plan restarts. Each restart carries a new and a rollback
/// corosync.conf, and all must fit into one Kubernetes object.
pub const MOST_RESTARTS: usize = 16;

/// The configuration that a plan starts from. It acts as a compare-and-set for the whole cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Parent {
    /// The current `config_version`.
    pub version: ConfigVersion,
    /// Digest of the current corosync.conf.
    pub digest: Digest,
}

/// Marks a plan that has not been through the safety checks (guards) yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Proposed;

/// Marks a plan whose stages have all passed the safety checks (guards).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Proven;

/// The next change, with all its stages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan<State> {
    /// The configuration that the plan starts from, or `None` if there is no cluster yet.
    pub parent: Option<Parent>,
    /// `metadata.generation` of the spec that requested the change.
    pub generation: i64,
    /// A one-sentence description.
    pub summary: String,
    /// Never empty.
    pub stages: Vec<Stage>,
    state: PhantomData<State>,
}

impl Plan<Proposed> {
    /// Creates an unchecked plan. `stages` must not be empty.
    pub const fn proposed(
        parent: Option<Parent>,
        generation: i64,
        summary: String,
        stages: Vec<Stage>,
    ) -> Self {
        Self { parent, generation, summary, stages, state: PhantomData }
    }

    /// Marks the plan as checked. Only the safety checks in [`crate::guard`] may call this.
    pub(crate) fn proven(self) -> Plan<Proven> {
        let Self { parent, generation, summary, stages, state: _ } = self;
        Plan { parent, generation, summary, stages, state: PhantomData }
    }
}

impl<State> Plan<State> {
    /// The highest risk of all stages.
    pub fn risk(&self) -> Risk {
        Stage::worst(&self.stages)
    }

    /// Whether a host takes part in any stage.
    pub fn concerns(&self, host: &HostName) -> bool {
        self.stages.iter().any(|stage| stage.concerns(host))
    }
}
