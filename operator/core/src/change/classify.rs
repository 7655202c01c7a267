//! The only code that reads from a stage's stored form what it is.
//!
//! A [`Stage`] is a stage type plus optional parts, because ledgers store it in that form and the
//! guards must be able to reject a malformed one. [`StageKind`] says how its hosts work together, and
//! [`Kind`] which change it belongs to.

use std::collections::BTreeMap;

use super::action::Action;
use super::kind::Kind;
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
    Join { joiners: &'a BTreeMap<NodeId, HostName> },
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
    /// Whether it reconnects nodes whose databases may have diverged.
    pub(crate) fn merges_partitions(&self) -> bool {
        [Kind::Reunite, Kind::Rescue, Kind::Rejoin].contains(&self.change_kind())
    }

    /// The typed view of this stage.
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

    /// The kind of change that this stage belongs to.
    pub fn change_kind(&self) -> Kind {
        let of_actions = self.actions.values().flatten().map(|action| action.kind().0).min();
        match (self.kind(), of_actions) {
            (_, Some(repair)) if repair.is_repair() => repair,
            (StageKind::Local, _) if self.prepares_formation() => Kind::Form,
            (StageKind::Local, _) => of_actions.unwrap_or(Kind::Refresh),
            (StageKind::Reload { recovers_quorum: true, .. }, _) => Kind::Recover,
            (StageKind::Reload { .. }, Some(kind @ (Kind::Remove | Kind::Authkey))) => kind,
            (StageKind::Reload { .. }, _) => Kind::Reload,
            (StageKind::Join { .. }, _) => Kind::Join,
            (StageKind::Form { .. }, _) => Kind::Form,
            (StageKind::RestartOne { .. } | StageKind::RestartAll, _) => Kind::Restart,
            (StageKind::Datacenter, _) => Kind::Datacenter,
        }
    }

    /// Whether the hosts of a new cluster only check that they can form it, while the first node
    /// sends the authkey. The others have no action, which distinguishes this stage.
    ///
    /// Neither stage of a formation has a type or an action of its own. An older operator or agent
    /// could not read the cluster's history then.
    pub fn prepares_formation(&self) -> bool {
        self.course == Course::Local && self.actions.values().any(Vec::is_empty)
    }

    /// Whether the members rotate their authkey in this stage.
    pub fn exchanges_authkey(&self) -> bool {
        let exchanges = |action: &Action| matches!(action, Action::ExchangeAuthkey { .. });
        self.actions.values().flatten().any(exchanges)
    }

    /// Whether this stage replaces a corosync.conf that corosync has not loaded.
    pub fn restores_config(&self) -> bool {
        self.has_action_of(Kind::Restore)
    }

    /// Whether this stage brings back a member that is locked out.
    pub fn rejoins(&self) -> bool {
        self.has_action_of(Kind::Rejoin)
    }

    /// Whether this stage checks or adds a link while the existing ones fail.
    pub fn rescues(&self) -> bool {
        self.has_action_of(Kind::Rescue)
    }

    /// Whether this stage belongs to a repair that starts without a consistent cluster.
    pub fn repairs(&self) -> bool {
        self.change_kind().is_repair()
    }

    pub(crate) fn has_action_of(&self, kind: Kind) -> bool {
        self.actions.values().flatten().any(|action| action.kind().0 == kind)
    }

    pub(crate) fn is_local(&self) -> bool {
        self.course == Course::Local
    }

    pub(crate) fn reloads(&self) -> bool {
        self.course == Course::Write
    }

    pub(crate) fn starts_hosts(&self) -> bool {
        self.course == Course::Start
    }

    pub(crate) fn restarts_one(&self) -> bool {
        self.course == Course::Restart
    }

    pub(crate) fn restarts_all(&self) -> bool {
        self.course == Course::Outage
    }
}

impl StageKind<'_> {
    /// Whether the daemons reload in a cluster that has quorum, as opposed to a recovery.
    pub const fn is_ordinary_reload(self) -> bool {
        matches!(self, Self::Reload { recovers_quorum: false, .. })
    }

    /// Whether all hosts of a new cluster start in the stage.
    pub const fn forms(self) -> bool {
        matches!(self, Self::Form { .. })
    }

    /// Whether this node joins the cluster in the stage.
    pub fn joins(self, node: NodeId) -> bool {
        let (Self::Join { joiners } | Self::Form { joiners }) = self else { return false };
        joiners.contains_key(&node)
    }

    /// Whether this node restarts corosync while the others keep running.
    pub fn restarts_only(self, node: NodeId) -> bool {
        matches!(self, Self::RestartOne { restarting } if restarting.contains_key(&node))
    }
}
