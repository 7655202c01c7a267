//! The permission for one node to go down: its request, its state, and the agent's part in it.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::KubeSchema;
use pvecm_core::reason::compat;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The annotation of a `PveCluster` that requests the permission for a node. There is one, so only one node
/// can have it.
pub const NODE_ANNOTATION: &str = "pvecm.io/maintenance";
/// With the value `true`, HA first moves its guests off that node.
pub const HA_ANNOTATION: &str = "pvecm.io/maintenance-ha";
/// With the value `true`, the node gets the permission although Ceph objects.
pub const IGNORE_CEPH_ANNOTATION: &str = "pvecm.io/maintenance-ignore-ceph";
/// The start of an agent's answer if Ceph objects. An operator of an earlier release looks for it.
pub const CEPH_OBJECTS: &str = compat::CEPH_OBJECTS;

/// The permission for one node to go down. The annotation `pvecm.io/maintenance=NODE` requests it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Maintenance {
    /// The node.
    #[schemars(length(max = 63))]
    pub node: String,
    /// `Refused`: the node must stay up for now. `Checking`: its agent has not answered yet.
    /// `Evacuating`: HA moves its guests. `Granted`: it may go down. `Returning`: the request was
    /// withdrawn, and the node is not healthy yet. `Overdue`: that has lasted 15 minutes.
    pub state: MaintenanceState,
    /// What the operator waits for.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 1024))]
    pub message: String,
    /// Whether the node is put into the maintenance mode of HA.
    #[serde(default)]
    pub moves_ha_guests: bool,
    /// When this state began.
    pub since: Time,
}

/// The state of a node's maintenance.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub enum MaintenanceState {
    /// The node must stay up for now.
    Refused,
    /// Its agent has not answered yet.
    Checking,
    /// HA moves its guests.
    Evacuating,
    /// It may go down.
    Granted,
    /// The request was withdrawn, and the node is not healthy yet.
    Returning,
    /// It has not returned in time.
    Overdue,
}

/// What the operator asks the agent of a node in maintenance.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub enum MaintenanceTask {
    /// Ask Ceph whether the node's services may stop.
    Check,
    /// Put the node into the maintenance mode of HA, and ask Ceph.
    Evacuate,
    /// Confirm that the machine is not shutting down.
    Return,
    /// Confirm that, and end the maintenance mode of HA.
    ReturnToHa,
}

/// An agent's answer to a task.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct MaintenanceAnswer {
    /// The task in `status.cluster.maintenance`.
    pub task: MaintenanceTask,
    /// Why the task is not done. Absent if it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub obstacle: Option<String>,
    /// Whether the obstacle is an objection of Ceph. An agent of an earlier release does not report it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ceph_objects: Option<bool>,
}

impl MaintenanceAnswer {
    /// The answer to a task.
    #[must_use]
    pub fn new(task: MaintenanceTask, obstacle: Option<&str>) -> Self {
        Self { task, obstacle: obstacle.map(crate::limited), ceph_objects: None }
    }

    /// Whether only Ceph keeps the task from being done.
    #[must_use]
    pub fn is_ceph_objection(&self) -> bool {
        self.ceph_objects
            .unwrap_or_else(|| self.obstacle.as_deref().is_some_and(compat::is_ceph_objection))
    }
}

impl Maintenance {
    /// A request that has not been judged.
    #[must_use]
    pub fn new(node: &str, moves_ha_guests: bool, since: Time) -> Self {
        let node = node.chars().take(63).collect();
        let state = MaintenanceState::Checking;
        Self { node, state, message: String::new(), moves_ha_guests, since }
    }

    /// What the node's agent has to do in this state.
    #[must_use]
    pub const fn task(&self) -> Option<MaintenanceTask> {
        Some(match self.state {
            MaintenanceState::Refused | MaintenanceState::Checking => MaintenanceTask::Check,
            MaintenanceState::Evacuating => MaintenanceTask::Evacuate,
            MaintenanceState::Granted => return None,
            MaintenanceState::Returning | MaintenanceState::Overdue if self.moves_ha_guests => {
                MaintenanceTask::ReturnToHa
            }
            MaintenanceState::Returning | MaintenanceState::Overdue => MaintenanceTask::Return,
        })
    }
}
