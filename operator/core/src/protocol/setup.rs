//! What a host knows about a stage when its attempt starts.

use std::collections::{BTreeMap, BTreeSet};

use super::message::{Attempt, Keys, Record};
use super::vote::Role;
use crate::change::Course;
use crate::ids::{HostName, NodeId};

/// The inputs that a host needs to take part in an attempt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Setup {
    /// This host.
    pub me: NodeId,
    pub attempt: Attempt,
    /// The stage type. Never `Local`, in which hosts act without coordination.
    pub course: Course,
    /// The members whose agents prepare the stage, vote on it and confirm it. Never empty.
    pub group: BTreeSet<NodeId>,
    /// Hosts that start corosync in this stage and confirm it, but have no say in the agents' votes
    /// on it.
    pub joining: BTreeSet<NodeId>,
    /// Host names for messages. A host without one appears as `host` and its node ID.
    pub names: BTreeMap<NodeId, HostName>,
    /// Whether the stage has a rollback configuration.
    pub has_back: bool,
    /// The time from the start of the stage until it is rolled back, in milliseconds.
    pub confirm_timeout_ms: u64,
    /// The current content of the file that the stage writes.
    pub in_force: WhichConfig,
    /// The old and the new authkey, if the stage rotates it.
    pub keys: Option<Keys>,
    /// The configuration on the local disk if corosync runs it, or else `Other`. Only a full
    /// restart uses this.
    pub runs: WhichConfig,
    /// The record of this attempt in the agent's state file (ledger), after an agent restart.
    pub recovered: Option<Record>,
}

impl Setup {
    pub(super) fn role(&self, host: NodeId) -> Role {
        if self.group.contains(&host) {
            Role::Voter
        } else if self.course == Course::Restart {
            Role::Restarter
        } else {
            Role::Joiner
        }
    }

    /// Whether hosts join in the stage, or form a new cluster.
    pub(super) fn starts_hosts(&self) -> bool {
        self.course == Course::Start
    }

    pub(super) fn restarts_all(&self) -> bool {
        self.course == Course::Outage
    }

    pub(super) fn edits_datacenter(&self) -> bool {
        self.course == Course::Datacenter
    }

    /// Whether the stage writes a file to /etc/pve.
    pub(super) fn writes_file(&self) -> bool {
        self.course == Course::Write || self.restarts_all() || self.edits_datacenter()
    }

    /// Returns a host's name for messages.
    pub(super) fn name(&self, id: NodeId) -> String {
        self.names.get(&id).map_or_else(|| format!("host {id}"), HostName::to_string)
    }
}

/// Which of a stage's known versions a corosync.conf or datacenter.cfg matches, byte for byte.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WhichConfig {
    /// The configuration before the stage.
    Parent,
    /// The stage's configuration. In a `Start` stage it equals the previous one (`Parent`), and
    /// takes precedence.
    New,
    /// The rollback configuration.
    Back,
    /// An unknown or missing file.
    Other,
}
