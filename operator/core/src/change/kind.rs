//! The typed view of a stage.
//!
//! A [`Stage`] is a stage type plus optional parts, because ledgers store it in that form and the
//! guards must be able to reject a malformed one. Code that executes a stage matches on its
//! [`StageKind`] instead.

use std::collections::BTreeMap;

use super::action::Action;
use super::stage::{Course, Risk, Stage};
use crate::ids::{HostName, NodeId};

/// The type of a stage, with the parts that only this type has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StageKind<'a> {
    /// Each host runs its actions, confirms and rolls back on its own.
    Local,
    /// One member writes corosync.conf through pmxcfs, and all daemons reload it.
    Reload {
        /// The members install a new authkey before the reload.
        rotates_authkey: bool,
        /// The write removes dead nodes from a cluster that has lost quorum.
        recovers_quorum: bool,
    },
    /// Hosts in the nodelist start corosync for the first time, and the members verify that.
    Join {
        /// The hosts that join.
        joiners: &'a BTreeMap<NodeId, HostName>,
    },
    /// All hosts of a new cluster start together. The only host in the stage's group is the first
    /// node, which keeps its database.
    Form {
        /// The other hosts.
        joiners: &'a BTreeMap<NodeId, HostName>,
    },
    /// One member restarts corosync while the others keep quorum.
    RestartOne {
        /// That member. The guards refuse a plan that names several.
        restarting: &'a BTreeMap<NodeId, HostName>,
    },
    /// All members stop corosync and start it with the new configuration on their own disks.
    RestartAll,
    /// One member edits datacenter.cfg. [`Stage::datacenter_write`] returns the edit.
    Datacenter,
}

impl Stage {
    /// The typed view of this stage.
    #[must_use]
    pub fn kind(&self) -> StageKind<'_> {
        match self.course {
            Course::Local => StageKind::Local,
            Course::Write => StageKind::Reload {
                rotates_authkey: self.exchanges_authkey(),
                recovers_quorum: self.risk == Risk::Recovery,
            },
            Course::Start if self.has_action(&Action::FormCluster {}) => {
                StageKind::Form { joiners: &self.joining }
            }
            Course::Start => StageKind::Join { joiners: &self.joining },
            Course::Restart => StageKind::RestartOne { restarting: &self.joining },
            Course::Outage => StageKind::RestartAll,
            Course::Datacenter => StageKind::Datacenter,
        }
    }
}

impl StageKind<'_> {
    /// Whether the daemons reload in a cluster that has quorum, as opposed to a recovery.
    #[must_use]
    pub const fn is_ordinary_reload(self) -> bool {
        matches!(self, Self::Reload { recovers_quorum: false, .. })
    }

    /// Whether all hosts of a new cluster start in the stage.
    #[must_use]
    pub const fn forms(self) -> bool {
        matches!(self, Self::Form { .. })
    }

    /// Whether this node joins the cluster in the stage.
    #[must_use]
    pub fn joins(self, node: NodeId) -> bool {
        let (Self::Join { joiners } | Self::Form { joiners }) = self else { return false };
        joiners.contains_key(&node)
    }

    /// Whether this node restarts corosync while the others keep running.
    #[must_use]
    pub fn restarts_only(self, node: NodeId) -> bool {
        matches!(self, Self::RestartOne { restarting } if restarting.contains_key(&node))
    }
}
