//! The permission for one node to go down: its request, its state, and the agent's part in it.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::KubeSchema;
pub use pvecm_core::rollout::maintenance::MaintenanceState;
use pvecm_core::rollout::maintenance::Options;
use pvecm_core::rollout::maintenance::moves::GuestWork;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The annotation of a `PveCluster` that requests the permission for a node. There is one, so only one node
/// can have it.
pub const NODE_ANNOTATION: &str = "pvecm.io/maintenance";
/// With the value `false`, HA does not move its guests off that node.
pub const HA_ANNOTATION: &str = "pvecm.io/maintenance-ha";
/// With the value `true`, the node gets the permission although Ceph objects.
pub const IGNORE_CEPH_ANNOTATION: &str = "pvecm.io/maintenance-ignore-ceph";
/// With the value `true`, the node gets the permission although its reboot would shut guests down.
pub const ALLOW_SHUTDOWN_ANNOTATION: &str = "pvecm.io/maintenance-allow-shutdown";
/// With the value `false`, the node's OSDs do not get Ceph's flag `noout`.
pub const NOOUT_ANNOTATION: &str = "pvecm.io/maintenance-noout";
/// With the value `true`, containers may restart on another node.
pub const ALLOW_RESTART_ANNOTATION: &str = "pvecm.io/maintenance-allow-restart";
/// With the value `true`, disks on local storages are copied.
pub const LOCAL_DISKS_ANNOTATION: &str = "pvecm.io/maintenance-with-local-disks";
/// With the value `true`, one of two nodes may go down although the other then has no quorum.
pub const QUORUM_LOSS_ANNOTATION: &str = "pvecm.io/maintenance-allow-quorum-loss";
/// With the value `false`, the guests that HA does not manage are not migrated.
pub const MIGRATION_ANNOTATION: &str = "pvecm.io/maintenance-migration";
/// With the value `true`, the node is emptied for its removal. All its guests move, and none returns.
pub const LEAVING_ANNOTATION: &str = "pvecm.io/maintenance-leaving";
/// A number. Each new value repeats the migrations and starts that have failed.
pub const RETRY_ANNOTATION: &str = "pvecm.io/maintenance-retry";
/// A request for a run, as `spec.maintenanceRun` in JSON.
pub const RUN_ANNOTATION: &str = "pvecm.io/maintenance-run";
/// With the value of `status.maintenanceRun.token`, it approves or resumes the run.
pub const RESUME_ANNOTATION: &str = "pvecm.io/maintenance-resume";
/// With that value, it ends the run.
pub const ABORT_ANNOTATION: &str = "pvecm.io/maintenance-abort";
/// The nodes whose command of `maintenance each` has not succeeded yet. It exists until that has ended.
pub const REMAINING_ANNOTATION: &str = "pvecm.io/maintenance-remaining";
/// The entries of `status.maintenance.missing`, separated by commas, without which the maintenance ends.
pub const WITHOUT_ANNOTATION: &str = "pvecm.io/maintenance-without";

/// The file on each host that names the node with the permission to be down. It is empty otherwise.
pub const EXCUSED_NODE_PATH: &str = "/run/pvecm-agent/notes/excused-node";

/// Each option with its annotation, and the value that switches the option on.
pub const fn option_annotations(
    options: &mut Options,
) -> [(&mut bool, &'static str, &'static str); 9] {
    [
        (&mut options.allow_restart, ALLOW_RESTART_ANNOTATION, "true"),
        (&mut options.allow_shutdown, ALLOW_SHUTDOWN_ANNOTATION, "true"),
        (&mut options.with_local_disks, LOCAL_DISKS_ANNOTATION, "true"),
        (&mut options.allow_quorum_loss, QUORUM_LOSS_ANNOTATION, "true"),
        (&mut options.no_migration, MIGRATION_ANNOTATION, "false"),
        (&mut options.no_ha, HA_ANNOTATION, "false"),
        (&mut options.no_noout, NOOUT_ANNOTATION, "false"),
        (&mut options.ignore_ceph, IGNORE_CEPH_ANNOTATION, "true"),
        (&mut options.is_leaving, LEAVING_ANNOTATION, "true"),
    ]
}

/// The permission for one node to go down. The annotation `pvecm.io/maintenance=NODE` requests it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Maintenance {
    /// The node.
    #[schemars(length(max = 63))]
    pub node: String,
    /// `Refused`: the node must stay up for now. `Checking`: its agent has not answered yet.
    /// `Evacuating`: its guests move away. `Granted`: it may go down. `Returning`: the request was
    /// withdrawn, and the node is not healthy yet. `Overdue`: that has lasted 15 minutes.
    pub state: MaintenanceState,
    /// What the operator waits for. With `Granted`: why the permission would not be given now.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 1024))]
    pub message: String,
    /// Waiting does not end what the message names.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_stuck: bool,
    /// What happens to the node's guests, besides those that HA moves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guests: Option<GuestWork>,
    /// Whether the node is put into the maintenance mode of HA.
    #[serde(default)]
    pub moves_ha_guests: bool,
    /// When this state began.
    pub since: Time,
    /// Whether the node's OSDs get Ceph's flag `noout`. The annotation `pvecm.io/maintenance-noout=false`
    /// prevents that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub sets_noout: bool,
    /// The OSDs on which the node's agent has set that flag, by its last report.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(max = 80)))]
    pub noout_osds: Vec<String>,
    /// What ran when the permission was given. The maintenance ends when all of it runs again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<RunningBefore>,
    /// The guests and Ceph daemons that are not back although the node is, or `ceph` if Ceph does not
    /// answer. Those in the annotation `pvecm.io/maintenance-without` are not waited for.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(max = 80)))]
    pub missing: Vec<String>,
}

/// The guests and Ceph daemons that ran before a node went down.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct RunningBefore {
    /// The IDs of the node's guests.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4096), inner(range(min = 1, max = 2_147_483_647_i64)))]
    pub guests: Vec<i32>,
    /// Those of them that have no `onboot` and that HA does not manage. A boot does not start them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4096), inner(range(min = 1, max = 2_147_483_647_i64)))]
    pub staying_off: Vec<i32>,
    /// The IDs of the other nodes' guests.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16384), inner(range(min = 1, max = 2_147_483_647_i64)))]
    pub other_guests: Vec<i32>,
    /// The daemons of the Ceph cluster, if the node runs one of them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4096), inner(length(max = 80)))]
    pub ceph_daemons: Vec<String>,
    /// When this was recorded.
    pub at: Time,
}

/// What the agent of a node in maintenance does with Ceph.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct CephTask {
    /// Keep the flag `noout` on the node's OSDs, until they are up again after the maintenance.
    #[serde(default)]
    pub sets_noout: bool,
    /// Report the daemons that are up, even if the node runs none.
    #[serde(default)]
    pub lists_daemons: bool,
}

/// Ceph, as a node in maintenance sees it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct CephReport {
    /// Why Ceph cannot do without the node, or the call that has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub objection: Option<String>,
    /// The daemons of the whole Ceph cluster that are up. Absent if that is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 4096), inner(length(max = 80)))]
    pub daemons: Option<Vec<String>>,
    /// The OSDs on which the agent has set `noout`. Absent unless that was asked for and has worked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 256), inner(length(max = 80)))]
    pub noout_osds: Option<Vec<String>>,
}

/// What the operator asks the agent of a node in maintenance.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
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
pub struct MaintenanceAnswer {
    /// The task in `status.cluster.maintenance`.
    pub task: MaintenanceTask,
    /// Why the task is not done. Absent if it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub obstacle: Option<String>,
    /// Whether the obstacle is an objection of Ceph.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ceph_objects: Option<bool>,
    /// The node is back, and the obstacle is that HA has not finished.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub awaits_ha: bool,
}

impl MaintenanceAnswer {
    /// The answer to a task.
    pub fn new(task: MaintenanceTask, obstacle: Option<&str>) -> Self {
        Self { task, obstacle: obstacle.map(crate::limited), ceph_objects: None, awaits_ha: false }
    }

    /// Whether only Ceph keeps the task from being done.
    pub fn is_ceph_objection(&self) -> bool {
        self.ceph_objects == Some(true)
    }
}

impl Maintenance {
    /// A request that has not been judged.
    pub fn new(node: &str, moves_ha_guests: bool, since: Time) -> Self {
        let node = node.chars().take(63).collect();
        let state = MaintenanceState::Checking;
        Self {
            node,
            state,
            message: String::new(),
            is_stuck: false,
            guests: None,
            moves_ha_guests,
            since,
            sets_noout: false,
            noout_osds: Vec::new(),
            before: None,
            missing: Vec::new(),
        }
    }

    /// Whether the request was withdrawn, and the operator waits for the node.
    pub const fn is_returning(&self) -> bool {
        matches!(self.state, MaintenanceState::Returning | MaintenanceState::Overdue)
    }

    /// Whether a guest or a daemon is missing that is not just on its way home.
    pub fn lacks_something(&self) -> bool {
        let is_moving = self.guests.as_ref().is_some_and(|it| !it.orders.is_empty());
        !self.missing.is_empty() && (self.is_stuck || !is_moving)
    }

    /// What the node's agent has to do with Ceph. A refusal may last for days, and gets no flag.
    pub(crate) fn ceph_task(&self) -> CephTask {
        CephTask {
            sets_noout: self.sets_noout && self.state != MaintenanceState::Refused,
            lists_daemons: self.before.as_ref().is_some_and(|it| !it.ceph_daemons.is_empty()),
        }
    }

    /// What the node's agent has to do in this state.
    pub const fn task(&self) -> Option<MaintenanceTask> {
        Some(match self.state {
            MaintenanceState::Evacuating if self.moves_ha_guests => MaintenanceTask::Evacuate,
            MaintenanceState::Refused
            | MaintenanceState::Checking
            | MaintenanceState::Evacuating => MaintenanceTask::Check,
            MaintenanceState::Granted => return None,
            MaintenanceState::Returning | MaintenanceState::Overdue if self.moves_ha_guests => {
                MaintenanceTask::ReturnToHa
            }
            MaintenanceState::Returning | MaintenanceState::Overdue => MaintenanceTask::Return,
        })
    }
}
