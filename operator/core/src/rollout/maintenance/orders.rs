//! What the operator asks the agents to do in a maintenance, and what they report.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::situation::guest_table::named_guests;

/// The most orders that a list has.
pub(super) const MOST_ORDERS: usize = 64;

/// One action on one node. The agent carries out each ID once per boot.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Order {
    /// Its name. A repetition has another one.
    #[schemars(length(min = 1, max = 80), regex(pattern = r"^[A-Za-z0-9-]+$"))]
    pub id: String,
    /// The node that carries it out.
    #[schemars(length(max = 63))]
    pub node: String,
    /// `Check`: look for what speaks against a reboot. `CheckPackages`: also update the lists of
    /// packages. `Download` and `Install`: the upgrade. `Reboot`. `Migrate`, `MigrateWithDisks` and
    /// `Start`: of a guest. `LeaveRules` and `LeaveSettings`: the edits before the node's removal.
    pub action: Action,
    /// The guest to migrate or start. For `Reboot`, the guests that it may shut down.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "Vec<i32>", length(max = 4096), inner(range(min = 1, max = i32::MAX)))]
    pub guests: Vec<u32>,
    /// The target of a migration.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 63))]
    pub target: Option<String>,
    /// For `Reboot`: the boot that it ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub boot_id: Option<String>,
}

/// The kinds of orders.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Action {
    /// Look for what speaks against a reboot.
    Check,
    /// The same, and find the packages to upgrade.
    CheckPackages,
    /// Download those packages.
    Download,
    /// Install them.
    Install,
    /// Reboot the node.
    Reboot,
    /// Migrate a virtual machine live, or a container with a restart.
    Migrate,
    /// The same, with the disks on local storages.
    MigrateWithDisks,
    /// Start a guest.
    Start,
    /// Take the node out of HA's rules and groups, which would bring its guests back.
    LeaveRules,
    /// Take it out of the storages and jobs too.
    LeaveSettings,
}

impl Action {
    /// Whether it concerns one guest, so that several such orders can run at once.
    pub const fn is_for_guest(self) -> bool {
        matches!(self, Self::Migrate | Self::MigrateWithDisks | Self::Start)
    }
}

impl Order {
    /// `series` tells this order from earlier ones with the same action.
    pub fn new(series: &str, node: &str, action: Action) -> Self {
        Self {
            id: format!("{series}-{action:?}"),
            node: node.to_owned(),
            action,
            guests: Vec::new(),
            target: None,
            boot_id: None,
        }
    }

    /// Its name in a sentence.
    pub fn description(&self) -> String {
        let node = &self.node;
        let guest = named_guests(&self.guests.iter().copied().collect());
        match (self.action, &self.target) {
            (Action::Check | Action::CheckPackages, _) => format!("the check of {node}"),
            (Action::Download, _) => format!("the download on {node}"),
            (Action::Install, _) => format!("the upgrade of {node}"),
            (Action::Reboot, _) => format!("the reboot of {node}"),
            (Action::LeaveRules, _) => format!("the edit of the HA rules that name {node}"),
            (Action::LeaveSettings, _) => {
                format!("the edit of the storages and jobs that name {node}")
            }
            (_, Some(target)) => format!("the migration of {guest} from {node} to {target}"),
            (_, None) => format!("the start of {guest} on {node}"),
        }
    }

    /// The result if it has failed for this reason.
    pub fn failure(&self, why: impl fmt::Display) -> OrderResult {
        let message = format!("{} has failed: {why}", self.description());
        OrderResult::new(self, OrderState::Failed, message)
    }

    /// Makes it the order for a guest.
    pub fn for_guest(self, guest: u32, target: Option<&str>) -> Self {
        let id = format!("{}-{guest}", self.id);
        Self { id, guests: vec![guest], target: target.map(str::to_owned), ..self }
    }
}

/// How far an order has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum OrderState {
    /// Something keeps it from starting.
    Waiting,
    /// It has started.
    Running,
    /// It has succeeded.
    Done,
    /// It has failed, or was refused.
    Failed,
}

/// An agent's answer to an order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct OrderResult {
    /// The order's ID.
    #[schemars(length(max = 80))]
    pub id: String,
    /// `Waiting`, `Running`, `Done` or `Failed`.
    pub state: OrderState,
    /// Why it waits or has failed.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 1024))]
    pub message: String,
    /// What a check or an upgrade has found.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub findings: Option<Findings>,
}

impl OrderResult {
    /// A result without findings.
    pub fn new(order: &Order, state: OrderState, message: impl Into<String>) -> Self {
        Self { id: order.id.clone(), state, message: message.into(), findings: None }
    }
}

/// The state of a node's packages and jobs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct Findings {
    /// The number of packages that the upgrade installs or completes.
    #[schemars(with = "i32", range(min = 0, max = i32::MAX))]
    pub packages: u32,
    /// Another kernel would boot, or a package has asked for a reboot.
    pub needs_reboot: bool,
    /// The edited configuration files that the upgrade has not replaced with their new versions.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 256)))]
    pub kept_files: Vec<String>,
    /// When a backup job starts on this node, in seconds since 1970, if that is within 30 minutes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 9_007_199_254_740_991_i64))]
    pub backup_due_seconds: Option<i64>,
    /// Why Ceph cannot do without the node.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub ceph_objection: Option<String>,
}

/// What an agent does while its cluster has a maintenance.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Work {
    /// The node that has the permission to be down.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 63))]
    pub excused_node: Option<String>,
    /// The orders for this node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 128))]
    pub orders: Vec<Order>,
    /// The stopped guests whose `onboot` is switched off for now, so that a boot does not start them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "Vec<i32>", length(max = 4096), inner(range(min = 1, max = i32::MAX)))]
    pub kept_off: Vec<u32>,
}

/// What an agent reports while its cluster has a maintenance.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct WorkReport {
    /// The answers to its orders.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 128))]
    pub results: Vec<OrderResult>,
    /// An order runs, which may have been withdrawn.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_working: bool,
    /// A program holds the lock of dpkg.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_installing: bool,
    /// The work on this node that a reboot would abort.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub busy: Option<String>,
    /// The guests whose `onboot` the agent has switched off.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "Vec<i32>", length(max = 4096), inner(range(min = 1, max = i32::MAX)))]
    pub kept_off: Vec<u32>,
    /// The node's room for guests. Absent if that is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub capacity: Option<Capacity>,
}

impl WorkReport {
    /// The answer to an order, if the agent has received that.
    pub fn result(&self, order: &Order) -> Option<&OrderResult> {
        self.results.iter().find(|result| result.id == order.id)
    }
}

/// A node's memory and processor.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Capacity {
    /// The memory that further guests could use.
    #[schemars(with = "i32", range(min = 0, max = i32::MAX))]
    pub free_mebibytes: u32,
    /// The memory that the running guests use.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4096))]
    pub guests: Vec<GuestMemory>,
    /// The vendor of the processor.
    #[schemars(length(max = 128))]
    pub vendor: String,
    /// Its model.
    #[schemars(length(max = 128))]
    pub processor: String,
}

/// The memory that a guest uses.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct GuestMemory {
    /// The guest's ID.
    #[schemars(with = "i32", range(min = 1, max = i32::MAX))]
    pub guest: u32,
    /// The amount, rounded up.
    #[schemars(with = "i32", range(min = 0, max = i32::MAX))]
    pub mebibytes: u32,
}
